import { existsSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { LogFile } from '../src/log-file.ts';
import { runDeliveryd } from '../src/run.ts';

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(path.join(tmpdir(), 'log-'));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

it('never grows beyond its bound, keeps one predecessor and the last line', () => {
  const file = path.join(dir, 'deep', 'a.log');
  const log = new LogFile(file, 1_000);
  for (let i = 0; i < 500; i++) log.write(`line ${i}\n`);
  for (const f of [file, `${file}.1`]) expect(statSync(f).size).toBeLessThan(1_020);
  expect(existsSync(`${file}.2`)).toBe(false);
  const kept = [`${file}.1`, file].map((f) => readFileSync(f, 'utf8')).join('');
  expect(kept.trimEnd().split('\n').at(-1)).toBe('line 499');
  const numbers = kept.match(/\d+/g)?.map(Number) ?? [];
  expect(numbers).toEqual(numbers.map((_, i) => 500 - numbers.length + i)); // no hole
});

it('is shared: one writer moves the file and the other follows', () => {
  const file = path.join(dir, 'a.log');
  const [a, b] = [new LogFile(file, 200), new LogFile(file, 200)];
  for (let i = 0; i < 100; i++) {
    a.write(`a ${i}\n`);
    b.write(`b ${i}\n`);
  }
  expect(readFileSync(file, 'utf8')).toContain('a 99\nb 99\n');
  expect(statSync(file).size + statSync(`${file}.1`).size).toBeLessThan(1_000);
});

it('goes on in a file of its own when a bound was reached before it began', () => {
  const file = path.join(dir, 'a.log');
  new LogFile(file, 10).write('a long line of before\n');
  new LogFile(file, 10).write('now\n');
  expect(readFileSync(file, 'utf8')).toBe('now\n');
  expect(readFileSync(`${file}.1`, 'utf8')).toContain('before');
});

it('is not begun where no mesh is', async () => {
  const root = path.join(dir, 'typo');
  expect(await runDeliveryd(['--root', root, '--space', 'main'])).toBe(2);
  expect(existsSync(root)).toBe(false);
});
