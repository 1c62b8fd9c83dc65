import { setTimeout as sleep } from 'node:timers/promises';
import { Bucket, Publisher } from '@plane3/link';
import { bucketSubject, lifecycleKey, refused } from '@plane3/protocol';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { must, NAMES, World } from './world.ts';

let world: World;
beforeAll(async () => {
  world = await World.start();
});
afterEach(() => void vi.restoreAllMocks());
afterAll(() => world.stop());

/** Nobody takes a write to that bucket, as while it elects its leader. */
function electing(bucket: string) {
  const { publishWith } = Publisher.prototype;
  const writes = vi.spyOn(Publisher.prototype, 'publishWith');
  return writes.mockImplementation(function (this: Publisher, subject, body, headers, onAnswer) {
    if (!subject.startsWith(bucketSubject(bucket, '')))
      return publishWith.call(this, subject, body, headers, onAnswer);
    queueMicrotask(() => onAnswer(refused('no-stream')));
  });
}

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

test('a display copy that nobody took is written with the next one', async () => {
  await world.channel('first', 'live');
  const election = electing(NAMES.buckets.channels);
  const daemon = await world.daemon();
  election.mockRestore();
  const display = new Bucket(await world.links.get('observer'), undefined, NAMES.buckets.channels);
  expect(must(await display.get('first'))).toBeUndefined();
  await world.channel('second', 'live');
  await expect.poll(async () => must(await display.get('first'))).toBeDefined();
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
