import { setTimeout as sleep } from 'node:timers/promises';
import { incarnationOf, JetStreamApi, newLifeMark, Publisher } from '@plane3/link';
import { bucketStream, handOverFenceSubject, inboxCursorSubject } from '@plane3/protocol';
import type { IssuedAgent } from '@plane3/space/nats';
import { eventually } from '@plane3/testkit';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { ForeignAgent } from './foreign-agent.ts';
import { must, NAMES, World } from './world.ts';

let world: World;
let poster: ForeignAgent;
beforeEach(async () => {
  world = await World.start({ leaseTtlMs: 10_000 });
  poster = await world.foreign(await world.agent('poster'));
});
afterEach(() => world.stop());

test('a channel stream made anew under a daemon that may take it up: its members are owed it from its first post', async () => {
  const daemon = await world.daemon({ onRecreated: 'restart' });
  const mia = await world.agent('mia');
  for (let i = 0; i < 5; i++) await poster.post('team', `old ${i}`);
  expect(await world.joinAs(mia, 'team')).toMatchObject({ joinCursor: 5 });
  await world.remakeStream(NAMES.streams.chat);
  // Sequences begin again: by the old cursor none of these would be owed.
  await eventually(() => poster.post('team', 'new 1'));
  await poster.post('team', 'new 2');
  await expect.poll(() => world.pending(mia)).toBe(2);
  const got = await (await world.foreign(mia)).take(2);
  expect(got.map((f) => f.text)).toEqual(['new 1', 'new 2']);
  expect((await world.ask('status', {})).state).toBe('serving');
  expect(daemon.logged('daemon.ready')).toBeGreaterThan(1);
});

test('a member can leave the membership that was made anew with its channel stream', async () => {
  await world.daemon({ onRecreated: 'restart' });
  const agent = await world.agent('mia');
  const mia = await world.member(agent);
  expect(await mia.join('team')).toMatchObject({ durable: true });
  await world.remakeStream(NAMES.streams.chat);
  await eventually(() => poster.post('team', 'new'));
  await expect.poll(() => world.pending(agent)).toBe(1);
  expect(await mia.leave('team')).toMatchObject({ kind: 'done', value: { alreadyLeft: false } });
});

test('nor does it stand for ever where the leave was asked for while no daemon was there', async () => {
  const daemon = await world.daemon({ onRecreated: 'restart' });
  const mia = await world.member(await world.agent('mia'));
  expect(await mia.join('team')).toMatchObject({ durable: true });
  await daemon.stop();
  expect(await mia.leave('team')).toMatchObject({ kind: 'refused', reason: 'not-serving' });
  await world.remakeStream(NAMES.streams.chat);
  await world.daemon({ onRecreated: 'restart' });
  const memberships = async () => {
    const list = await mia.list();
    return list.ok ? list.data.memberships : list.code;
  };
  await expect.poll(memberships).toEqual([]);
});

test('a channel stream that is noted to have lost its end is gone on with by those that run, too', async () => {
  await world.daemon();
  const [mia, nora] = [await world.agent('mia'), await world.agent('nora')];
  await world.joinAs(mia, 'team');
  await poster.post('team', 'before');
  await expect.poll(() => world.pending(mia)).toBe(1);
  const { chat } = NAMES.streams;
  const maker = new JetStreamApi(await world.links.get('provisioner'));
  const info = must(await maker.streamInfo(chat));
  const mark = newLifeMark('later', { incarnation: incarnationOf(info), lastSeq: 1 });
  must(await maker.call(`STREAM.UPDATE.${chat}`, { ...info.config, metadata: mark }));
  // No consumer breaks by it: the next join is the first to notice.
  await eventually(() => world.joinAs(nora, 'team'));
  await poster.post('team', 'after');
  await expect.poll(() => world.pending(mia)).toBe(2);
  await expect.poll(() => world.pending(nora)).toBe(1);
});

test('a daemon that starts on a membership bucket made anew says so instead of owing nobody anything', async () => {
  const mia = await world.agent('mia');
  const first = await world.daemon();
  await world.joinAs(mia, 'team');
  await poster.post('team', 'one');
  await expect.poll(() => world.pending(mia)).toBe(1);
  await first.stop();
  await world.remakeStream(`KV_${NAMES.buckets.members}`);
  await expect(world.daemon()).rejects.toThrow('members ends at 0');
});

test('a member store that is purged under an idle daemon is filled again without another post', async () => {
  await world.daemon();
  const mia = await world.agent('mia');
  await world.joinAs(mia, 'team');
  await poster.post('team', 'one');
  await expect.poll(() => world.cursor()).toMatchObject({ seq: 1 }); // nothing more is written that would meet the loss
  const vault = new JetStreamApi(await world.links.get('delivery-vault'));
  must(await vault.purge(NAMES.streams.inbox, { subject: `${NAMES.prefix}.dinbox.>` }));
  const got = await (await world.foreign(mia)).take(1, 25_000);
  expect(got.map((f) => f.text)).toEqual(['one']);
});

test('a daemon that runs while the rights lose their end, as by a power loss, does not go on by older ones', async () => {
  const daemon = await world.daemon();
  const mia = await world.agent('mia');
  await loseEnd('acl', async () => {
    const { revision } = must(await world.agents.set(mia.lifecycle, { read: [] }));
    await world.settled(revision);
    await poster.post('team', 'after it');
  });
  expect(await Promise.race([daemon.delivery.ended, sleep(15_000)])).toMatchObject({
    code: 'rights-lost',
    message: expect.stringContaining('acl ends at'),
    help: expect.stringContaining('cotal agent list'),
  });
});

test('a cursor that landed late, by older rights, does not hide that the rights lost their end', async () => {
  const daemon = await world.daemon();
  const mia = await world.agent('mia');
  const link = await world.links.get('delivery-vault');
  const subject = inboxCursorSubject(NAMES.prefix, 0);
  const last = () => new JetStreamApi(link).lastOf(NAMES.streams.inbox, subject);
  const late = await eventually(async () => must(await last()));
  const cutPower = world.synced(bucketStream(NAMES.buckets.acl));
  await world.settled(must(await world.agents.set(mia.lifecycle, { read: [] })).revision);
  await poster.post('team', 'after it');
  await expect.poll(async () => must(await last())?.seq).toBeGreaterThan(late.seq);
  await daemon.stop();
  must(await new Publisher(link).publish(subject, late.body, []));
  await cutPower();
  await expect(world.daemon()).rejects.toThrow('acl ends at');
});

test('memberships that lost their end are gone on with: who is missing joins again, the others stay', async () => {
  const daemon = await world.daemon();
  const [mia, nora] = [await world.agent('mia'), await world.agent('nora')];
  const zoe = await world.agent('zoe');
  await world.joinAs(mia, 'team');
  await loseEnd('members', async () => {
    // So nora's next generation is below the one that her stored copy bears.
    await world.joinAs(zoe, 'team');
    await world.joinAs(nora, 'team');
    await poster.post('team', 'before');
  });
  await eventually(() => daemon.log.some((l) => l.event === 'bucket.end-lost'));
  expect(await eventually(() => world.joinAs(nora, 'team'))).toMatchObject({ joinCursor: 1 });
  await poster.post('team', 'after');
  const texts = async (agent: IssuedAgent, count: number) =>
    (await (await world.foreign(agent)).take(count)).map((f) => f.text);
  expect(await texts(mia, 2)).toEqual(['before', 'after']);
  expect(await texts(nora, 1)).toEqual(['after']);
});

/** The broker forgets what `change` wrote into the bucket, and not the cursor that was written by it. */
async function loseEnd(role: 'acl' | 'members', change: () => Promise<void>): Promise<void> {
  const stream = bucketStream(NAMES.buckets[role]);
  const vault = new JetStreamApi(await world.links.get('delivery-vault'));
  const cutPower = world.synced(stream);
  const kept = must(await vault.streamInfo(stream)).state.last_seq;
  await change();
  // A cursor names what the daemon's view had then, which need not be the last write.
  await expect.poll(async () => (await world.cursor()).revisions?.[role]).toBeGreaterThan(kept);
  await cutPower();
}

// Seed 100031217: copies from a connection that had broken landed behind a leave, under the fence of then.
test('a hand-over stream whose sequences come again gets a fence that no earlier term has named', async () => {
  const daemon = await world.daemon();
  const { dlv } = NAMES.streams;
  const api = new JetStreamApi(await world.links.get('delivery'));
  const fence = async () => must(await api.lastOf(dlv, handOverFenceSubject(NAMES.prefix, 0)))?.seq;
  const before = await fence();
  const { config } = must(await api.streamInfo(dlv));
  must(await new JetStreamApi(await world.links.get('restorer')).call(`STREAM.DELETE.${dlv}`));
  const maker = new JetStreamApi(await world.links.get('provisioner'));
  must(await maker.call(`STREAM.CREATE.${dlv}`, { ...config, first_seq: before }));
  await eventually(() => daemon.logged('daemon.ready') > 1);
  expect(await fence()).not.toBe(before);
});
