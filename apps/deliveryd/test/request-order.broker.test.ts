import { Caller } from '@plane3/endpoint/nats';
import { bucketStream } from '@plane3/protocol';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { must, NAMES, World } from './world.ts';

let world: World;
beforeEach(async () => {
  world = await World.start();
});
afterEach(() => world.stop());

const ARGS = {
  attach: { mode: 'direct', window: 1, bytes: 1_024 },
  detach: { mode: 'direct' },
  join: { channel: 'team' },
  leave: { channel: 'team' },
} as const;

test.each([
  ['attach', 'detach', { attached: 0, active: 0 }],
  ['detach', 'attach', { attached: 1, active: 0 }],
  ['join', 'leave', { attached: 0, active: 0 }],
  ['leave', 'join', { attached: 0, active: 1 }],
] as const)('a first %s ahead of its rights is not overtaken by a %s', async (first, last, end) => {
  const { relay, delivery } = await world.daemon();
  const count = (part: string, name: string) => delivery.status().parts[part]?.counters?.[name];
  const releaseRights = relay.holdFor(`CONSUMER.CREATE.${bucketStream(NAMES.buckets.acl)}`);
  const agent = await world.agent('hasty');
  const link = await world.link(agent);
  const caller = must(await Caller.open({ link, prefix: NAMES.prefix, caller: agent.lifecycle }));
  const send = (command: keyof typeof ARGS) =>
    caller.call(command, ARGS[command], { deadlineMs: 30_000 });
  const received = count('endpoint', 'received') ?? 0;

  // The daemon hears the first request, its row and the last request; nobody hears its question.
  relay.hold('toServer');
  const firstAnswer = send(first);
  await expect.poll(() => count('endpoint', 'received')).toBe(received + 1);
  releaseRights();
  await expect.poll(() => count('views', 'rights.rows')).toBe(1);
  const lastAnswer = send(last);
  await expect.poll(() => count('endpoint', 'received')).toBe(received + 2);
  relay.release('toServer');

  await firstAnswer; // may say that it was undone
  expect(await lastAnswer).toMatchObject({ ok: true });
  const { members } = await world.ask('members', { channel: 'team' });
  expect({
    attached: count('reader', 'attached'),
    active: members.filter((m) => m.state === 'active').length,
  }).toEqual(end);
  caller.close();
});
