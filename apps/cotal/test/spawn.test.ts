import { chownSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { devNull, tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, vi } from 'vitest';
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
