import { Bucket, Publisher } from '@plane3/link';
import { bucketSubject, lifecycleKey } from '@plane3/protocol';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { RunningDaemon } from './running-daemon.ts';
import { must, NAMES, World } from './world.ts';

/** More of either than a broker takes in one message by default. */
const MEMBERS = 9_000;
const CHANNELS = 15_000;

let world: World;
let daemon: RunningDaemon;
beforeAll(async () => {
  world = await World.start();
  daemon = await world.daemon();
});
afterAll(() => world.stop());

async function writeRows(
  profile: 'delivery-vault' | 'operator-vault',
  bucket: string,
  rows: readonly (readonly [key: string, value: object])[],
): Promise<void> {
  const publisher = new Publisher(await world.links.get(profile));
  const write = ([key, value]: readonly [string, object]) =>
    publisher.publish(bucketSubject(bucket, key), Buffer.from(JSON.stringify(value)), undefined);
  for (let i = 0; i < rows.length; i += 1_000)
    for (const o of await Promise.all(rows.slice(i, i + 1_000).map(write))) must(o);
  publisher.close();
}

test('all members of a channel are told, however many they are', async () => {
  const agent = await world.agent('first', { read: ['hall'] });
  await world.joinAs(agent, 'hall');
  const { members: bucket } = NAMES.buckets;
  const members = new Bucket(await world.links.get('delivery-vault'), undefined, bucket);
  const stored = must(await members.get(`hall/${lifecycleKey(agent.lifecycle)}`));
  const row = JSON.parse(new TextDecoder().decode(stored?.value));
  const { uid } = agent.lifecycle;
  const others = Array.from({ length: MEMBERS }, (_, i) => {
    const principal = `local.member_${i}`;
    return [`hall/${principal}.${uid}`, { ...row, principal }] as const;
  });
  await writeRows('delivery-vault', bucket, others);
  const all = async (): Promise<string[]> => {
    const found: string[] = [];
    for (let after: string | undefined; ;) {
      const args = { channel: 'hall', ...(after === undefined ? {} : { after }) };
      const page: { members: readonly { member: string }[]; next?: string } = await world.ask(
        'members',
        args,
      );
      found.push(...page.members.map((m) => m.member));
      after = page.next;
      if (after === undefined) return found;
    }
  };
  await expect.poll(async () => (await all()).length).toBe(MEMBERS + 1);
  expect(new Set(await all()).size).toBe(MEMBERS + 1);
});

test('who may read more channels than one answer holds is told its own first, and joins durable', async () => {
  const { channels } = NAMES.buckets;
  const agent = await world.agent('reader', { read: ['>'] });
  await world.joinAs(agent, 'zoo');
  const rows = Array.from(
    { length: CHANNELS },
    (_, i) => [`projects.number-${i}.talk`, { deliveryClass: 'durable' }] as const,
  );
  const questions = () => daemon.relay.captured('toServer').split('PUB $JS.API.STREAM.').length;
  const before = questions();
  await writeRows('operator-vault', channels, rows);
  const known = async () => (await world.ask('status', {})).parts['views']?.counters;
  // The defaults are a row too.
  const all = { 'channels.rows': CHANNELS + 1 };
  await expect.poll(known).toMatchObject(all);
  const listed = await world.callAs(agent, 'list', {});
  expect(listed.channels[0]?.channel).toBe('zoo');
  expect(listed.channels.length).toBeGreaterThan(5_000);
  const member = await world.member(agent);
  expect(await member.join('projects.last')).toMatchObject({ durable: true });
  // With three for each changed class the lease came into doubt.
  expect(questions() - before).toBeLessThan(CHANNELS);

  // Seven lists are what a second allows, also where a pattern covers none of them. None is refused.
  const narrow = await world.agent('narrow', { read: ['zoo.>'] });
  const beganMs = performance.now();
  for (let n = 0; n < 15; n++) await world.callAs(narrow, 'list', {});
  expect(performance.now() - beganMs).toBeGreaterThan(1_000);
});
