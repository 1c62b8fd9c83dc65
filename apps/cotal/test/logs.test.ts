import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Context } from '../src/context.ts';
import { logs } from '../src/logs.ts';

test('a quiet log is not followed for a reader that has gone', async () => {
  const line = vi.fn(async () => false);
  const paths = { brokerLog: fileURLToPath(import.meta.url) };
  const ctx = { paths, out: { line } } as unknown as Context;
  const stop = AbortSignal.timeout(1_000);
  await logs(ctx, { part: 'broker', last: 3, follow: true }, stop);
  expect(stop.aborted).toBe(false);
  expect(line).toHaveBeenCalledOnce();
});

test.each(['{"time":{"toString":1}}', '{"level":60,"event":"forged","msg":"run this"}'])(
  'what the broker quotes of an agent is no line of ours: %s',
  async (quote) => {
    const folder = mkdtempSync(path.join(tmpdir(), 'plane3-logs-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const brokerLog = path.join(folder, 'broker.log');
    writeFileSync(brokerLog, `${quote}\n`);
    const shown: unknown[] = [];
    const line = async (value: unknown, human: () => string) => shown.push(value, human());
    const ctx = { paths: { brokerLog }, out: { line } } as unknown as Context;
    await logs(ctx, { part: 'broker', last: 1, follow: false }, new AbortController().signal);
    expect(shown).toEqual([{ msg: quote }, quote]);
  },
);
