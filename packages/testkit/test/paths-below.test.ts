import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { pathsBelow } from '../src/index.ts';

test('a folder that goes during the walk ends it no sooner', () => {
  const root = mkdtempSync(path.join(tmpdir(), 'plane3-paths-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const folder of ['a/goes/x', 'a/stays/y'])
    mkdirSync(path.join(root, folder), { recursive: true });
  const found: string[] = [];
  for (const below of pathsBelow(root)) {
    found.push(below);
    if (below === 'a/goes') rmSync(path.join(root, below), { recursive: true });
  }
  expect(found.sort()).toEqual(['a', 'a/goes', 'a/stays', 'a/stays/y']);
  expect(() => [...pathsBelow(path.join(root, 'none'))]).toThrow();
});
