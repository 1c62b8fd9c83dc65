// A worker loads a helper once for all its files (vitest.config): a hook of its own would serve the first alone.
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

const root = fileURLToPath(new URL('..', import.meta.url));
const within = (folder, o) => readdirSync(folder, o).map((f) => path.join(folder, f));

test('no helper of tests registers a hook when it is loaded', () => {
  const helpers = ['apps', 'packages']
    .flatMap((kind) => within(path.join(root, kind)))
    .flatMap((folder) => within(path.join(folder, 'test'), { recursive: true }))
    .filter((file) => /(?<!\.test|\.setup)\.ts$/.test(file));
  expect(helpers.length).toBeGreaterThan(50);
  const hook = /^(before|after)(All|Each)\(/m;
  expect(helpers.filter((file) => hook.test(readFileSync(file, 'utf8')))).toEqual([]);
});
