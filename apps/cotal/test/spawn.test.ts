import { once } from 'node:events';
import { chownSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { devNull, tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { spawnSelf } from '../src/spawn.ts';

it.skipIf(process.getuid?.() !== 0)("root starts nothing of somebody else's mesh", () => {
  const root = mkdtempSync(path.join(tmpdir(), 'spawn-'));
  const stderrFile = path.join(root, 'manager.log');
  writeFileSync(stderrFile, '');
  chownSync(stderrFile, 65_534, 65_534);
  try {
    expect(() => spawnSelf(['manager'], { stderrFile })).toThrow(
      expect.objectContaining({ code: 'permission-denied' }),
    );
  } finally {
    rmSync(root, { recursive: true });
  }
});

it('a program that was removed while it ran says so, and starts nothing', () => {
  using _ = vi.spyOn(process, 'execPath', 'get').mockReturnValue('/gone/node');
  expect(() => spawnSelf(['manager'], { stderrFile: devNull })).toThrow(/\/gone\/node is gone/);
});

it.each([
  ['deliver', undefined, '1'],
  ['deliver', '4', '4'],
  ['manager', undefined, 'undefined'],
])('%s, where the operator has named %s arenas, is given %s', async (verb, named, given) => {
  const root = mkdtempSync(path.join(tmpdir(), 'spawn-'));
  const [script, stderrFile] = [path.join(root, 'main.js'), path.join(root, 'log')];
  const { argv, execArgv } = process;
  onTestFinished(() => {
    Object.assign(process, { argv, execArgv });
    vi.unstubAllEnvs();
    rmSync(root, { recursive: true });
  });
  writeFileSync(script, 'process.stderr.write(String(process.env.MALLOC_ARENA_MAX))');
  Object.assign(process, { argv: [process.execPath, script], execArgv: [] });
  vi.stubEnv('MALLOC_ARENA_MAX', named);
  const child = spawnSelf([verb], { stderrFile });
  child.ref();
  await once(child, 'exit');
  expect(readFileSync(stderrFile, 'utf8')).toBe(given);
});
