import { setTimeout as sleep } from 'node:timers/promises';
import { bucketSubject, lifecycleKey } from '@plane3/protocol';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { untakenWrites } from './untaken.ts';
import { NAMES, World } from './world.ts';

let world: World;
beforeAll(async () => {
  world = await World.start();
});
afterAll(() => world.stop());

const electing = (bucket: string) =>
  untakenWrites((subject) => subject.startsWith(bucketSubject(bucket, '')));

test('the first start of a space outlasts an election of the state bucket', async () => {
  const election = electing(NAMES.buckets.state);
  const elected = async () => {
    await expect.poll(() => election.mock.calls.length).toBeGreaterThan(0);
    await sleep(300);
    election.mockRestore();
  };
  const [daemon] = await Promise.all([world.daemon(), elected()]);
  await daemon.stop();
});

test('a hold that nobody took is to be repeated', async () => {
  const daemon = await world.daemon();
  const member = lifecycleKey((await world.agent('bob')).lifecycle);
  const election = electing(NAMES.buckets.state);
  expect(await world.askAs('operator', 'hold', { member })).toMatchObject({ code: 'unavailable' });
  election.mockRestore();
  await daemon.stop();
});
