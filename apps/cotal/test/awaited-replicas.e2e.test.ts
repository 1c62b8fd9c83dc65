import { setTimeout as sleep } from 'node:timers/promises';
import { spaceNames } from '@plane3/protocol';
import { spacePaths } from '@plane3/space';
import { expect, onTestFinished, test, vi } from 'vitest';
import * as cluster from '../src/backup/cluster.ts';
import { type Context, meshOf } from '../src/context.ts';
import { awaitReplicas } from '../src/external-broker.ts';
import { Mesh } from './cli.ts';

test('new replicas are looked at for longer than a one-shot credential lives', async () => {
  const mesh = new Mesh();
  onTestFinished(() => mesh.end());
  await mesh.ok('up');
  const answers = new Set<string>();
  const waits = vi.spyOn(cluster, 'awaitFollowers');
  onTestFinished(() => {
    waits.mockRestore();
    vi.useRealTimers();
  });
  waits.mockImplementation(async (looks) => {
    vi.useRealTimers();
    await sleep(5_000);
    for (const look of looks) answers.add((await look()).kind);
  });
  vi.setSystemTime(Date.now() - 297_000);
  const { root } = mesh;
  const out = { step: () => {}, warn: expect.unreachable };
  const ctx = {
    root,
    space: 'main',
    names: spaceNames('main'),
    paths: spacePaths(root, 'main'),
    out,
  };
  await awaitReplicas(meshOf(ctx as unknown as Context));
  expect([...answers]).toEqual(['done']);
});
