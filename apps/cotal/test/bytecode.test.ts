import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { bytecodeFileOf, requireCompiled, scriptOf, writeBytecode } from '../src/bytecode.ts';

/** A file that says `source`, and bytecode that says `built`: the engine compares only their lengths. */
function scene(spoil: (bytecode: Buffer) => Buffer | undefined, execArgv: string[] = []): string {
  const folder = mkdtempSync(path.join(tmpdir(), 'bytecode-'));
  const flags = vi.spyOn(process, 'execArgv', 'get').mockReturnValue(execArgv);
  onTestFinished(() => {
    flags.mockRestore();
    rmSync(folder, { recursive: true });
  });
  const file = path.join(folder, 'verbs.cjs');
  const saying = (text: string): Buffer =>
    Buffer.from(`module.exports = ['${text}', __dirname, typeof require('node:fs')];`);
  writeFileSync(file, saying('source'));
  writeBytecode(file, scriptOf(file, saying('built.')));
  const bytecode = spoil(readFileSync(bytecodeFileOf(file)));
  if (bytecode === undefined) rmSync(bytecodeFileOf(file));
  else writeFileSync(bytecodeFileOf(file), bytecode);
  return file;
}

test.each([
  ['whole', 'built.', (b: Buffer) => b],
  ['missing', 'source', () => undefined],
  ['empty', 'source', () => Buffer.alloc(0)],
  ['cut short', 'source', (b: Buffer) => b.subarray(0, b.length - 8)],
  ['zeros', 'source', (b: Buffer) => b.fill(0)],
  ['zeros behind its head', 'source', (b: Buffer) => b.fill(0, 100)],
])('with bytecode that is %s, what runs is: %s', (_, says, spoil) => {
  const file = scene(spoil);
  const files = readdirSync(path.dirname(file));
  expect(requireCompiled(file)).toEqual([says, path.dirname(file), 'object']);
  expect(readdirSync(path.dirname(file))).toEqual(files);
});

test('a program with flags of its own does not read it, but for the manager’s', () => {
  expect(requireCompiled(scene((b) => b, ['--v8-pool-size=1']))).toContain('built.');
  expect(requireCompiled(scene((b) => b, ['--enable-source-maps']))).toContain('source');
});

test('a source that was changed runs, also where its length is the same', () => {
  const file = scene((b) => b);
  writeFileSync(file, readFileSync(file, 'utf8').replace('source', 'edited'));
  expect(requireCompiled(file)).toContain('edited');
});
