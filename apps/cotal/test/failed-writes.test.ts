import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Plane3Error, spaceNames } from '@plane3/protocol';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type MeshContext, openContext } from '../src/context.ts';
import { anyFailedWrite, SILENT_MS_MAX, stopIfWriteFailed } from '../src/failed-writes.ts';
import { Output } from '../src/output.ts';

test.each([
  ['own', SILENT_MS_MAX - 1, false],
  ['own', Number.POSITIVE_INFINITY, true],
  ['external', Number.POSITIVE_INFINITY, false],
])('an %s broker that tells its health after %d ms is stopped: %s', async (broker, afterMs, is) => {
  const root = mkdtempSync(path.join(tmpdir(), 'silent-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const out = Object.assign(new Output({ json: true, quiet: true }), { warn: vi.fn() });
  const mesh = { ...openContext({ root }, out), record: { broker } } as MeshContext;
  mkdirSync(mesh.paths.jetStreamFolder, { recursive: true });
  const ask = async (_: MeshContext, waitMs = 0) =>
    waitMs < afterMs ? { text: 'silent', isSuspected: true } : undefined;
  expect(await stopIfWriteFailed(mesh, ask)).toBe(is);
});

test.each([
  ['OURS', true],
  ['OTHER', false],
])('a failed write at one broker of a cluster, in account %s, is told: %s', async (account, is) => {
  const errors = [
    { type: 'STREAM', account, error: 'stream write error: read 1.blk: input/output error' },
  ];
  const data = Buffer.from(JSON.stringify({ server: { name: 'node-2' }, data: { errors } }));
  const nc = { requestMany: async () => [{ data }] };
  const links = {
    names: spaceNames('main'),
    trust: { accountKey: () => 'OURS' },
    get: async () => ({ nc, isClustered: true, serverVersion: '2.15.1' }),
    provisionerOf: () => Promise.reject(new Plane3Error('broker-unreachable')),
  };
  expect(await anyFailedWrite(links as never)).toEqual(
    is ? { text: expect.stringContaining('node-2'), isSuspected: false } : undefined,
  );
});
