import { execFile } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { test } from 'vitest';

// A process of its own: it loads the built packages, and this one their sources.
async function run(script) {
  const root = mkdtempSync(path.join(process.env.PLANE3_RUN_DIR, 'cut-'));
  await promisify(execFile)(process.execPath, [fileURLToPath(script), root]);
}

test('a cluster keeps its replicas, and a majority of it takes a revocation', () =>
  run(new URL('./cut-off.mjs', import.meta.url)));

test('the manager leaves a broker that is cut off', () =>
  run(new URL('./cut-off-manager.mjs', import.meta.url)));
