import { setTimeout as sleep } from 'node:timers/promises';
import { cursorsOf, goOnBehindLostEnd } from '@plane3/deliveryd';
import type { Answer } from '@plane3/fan-out';
import { NatsCopyStore } from '@plane3/fan-out/nats';
import { Bucket, earlierLivesOf, JetStreamApi } from '@plane3/link';
import { bucketStream, lifecycleKey } from '@plane3/protocol';
import type { IssuedAgent } from '@plane3/space/nats';
import { setChannel } from '@plane3/space/nats';
import { eventually } from '@plane3/testkit';
import { expect, onTestFinished, test, vi } from 'vitest';
import { YOUNGER_BY_MS_MIN } from '../src/lost-places.ts';
import {
  behindOnePost,
  keepAway,
  readUntil,
  reboot,
  scene,
  untilNewTerm,
  up,
} from './power-cuts.ts';
import { must, NAMES, namesIn, type World } from './world.ts';

// A power cut takes the ends of some streams, and others have written past the old end before anybody looks (ADR 91).

const { chat, inbox } = NAMES.streams;
const members = bucketStream(NAMES.buckets.members);
const state = bucketStream(NAMES.buckets.state);

test('the copy of a lost post confirms no new post that has got its sequence', async () => {
  const { world, daemon, member, post } = await behindOnePost();
  const cutPower = world.synced(chat, inbox, state, members);
  await post('old 1', 'old 2', 'old 3');
  await member.take(3);
  keepAway(daemon);
  await cutPower();
  const sent = ['new 1', 'new 2', 'new 3', 'new 4'];
  await post(...sent);
  await untilNewTerm(daemon);
  expect(await readUntil(member, 'new 4')).toEqual(expect.arrayContaining(sent));
});

test('nor does the confirmation of a lost post that was written down', async () => {
  const { world, daemon, mia, member, post } = await behindOnePost();
  const cutPower = world.synced(chat, inbox);
  await world.limitInbox(1); // room for the copy, none for the cursor
  await post('old');
  await readUntil(member, 'old');
  await eventually(() => world.stateRow(`confirmed.${lifecycleKey(mia.lifecycle)}`));
  keepAway(daemon);
  await cutPower();
  await post('new 1', 'new 2');
  await untilNewTerm(daemon);
  expect(await readUntil(member, 'new 2')).toContain('new 1');
});

test('a change of class counts though it has the revision of a lost one', async () => {
  const { world, daemon, mia, post } = await scene();
  await world.joinAs(mia, 'team');
  const cutPower = world.synced(bucketStream(NAMES.buckets.channels));
  await world.channel('team', 'live');
  keepAway(daemon);
  await cutPower();
  await eventually(async () =>
    must(await setChannel(world.links, 'team', { deliveryClass: 'durable' })),
  );
  daemon.relay.refuse(false);
  const classOf = async () => (await world.callAs(mia, 'list', {})).channels;
  await eventually(async () =>
    (await classOf()).some((c) => c.channel === 'team' && c.class === 'durable'),
  );
  await post('owed');
  await expect.poll(() => world.pending(mia)).toBe(1);
});

test('a leave that is repeated behind a power cut is written down, though another shard has written past the lost one', async () => {
  const { world, daemon, mia } = await scene(
    { shards: 2, shard: '0' },
    namesIn(0, 'mia').next().value,
  );
  await world.daemon({ shard: '1' });
  const ned = await world.agent(namesIn(1, 'ned').next().value, { read: ['>'] });
  const leave = (who: IssuedAgent) =>
    eventually(() => world.callAs(who, 'leave', { channel: 'team' }));
  const end = async (): Promise<number> => {
    const api = new JetStreamApi(await world.links.get('delivery-vault'));
    return must(await api.streamInfo(members)).state.last_seq;
  };
  await world.joinAs(mia, 'team');
  const cutPower = world.synced(members);
  await leave(mia);
  const lostEnd = await end();
  keepAway(daemon);
  await cutPower();
  for (let n = 0; (await end()) < lostEnd + 2; n++)
    await eventually(() => world.joinAs(ned, `c${n}`));
  await untilNewTerm(daemon);
  expect(await leave(mia)).not.toHaveProperty('alreadyLeft');
});

test.each(['a join', 'a change of class'])(
  'no daemon goes on by %s that lies behind lost posts, whose sequences new ones have',
  async (what) => {
    const { world, daemon, mia, post } = await scene();
    if (what !== 'a join') await world.channel('team', 'live');
    await post('kept');
    await world.fannedOut(1);
    const cutPower = world.synced(chat, inbox);
    await post('old 1', 'old 2');
    await world.fannedOut(3);
    if (what === 'a join') await world.joinAs(mia, 'team');
    else await world.channel('team', 'durable');
    await daemon.stop();
    await reboot(cutPower);
    await post('new 1', 'new 2', 'new 3');
    await expect(world.daemon()).rejects.toMatchObject({ code: 'end-lost' });
  },
);

test.each(['a copy', 'a join'])(
  'nor one that outlasts the power cut, where %s lies beyond its cursor',
  async (what) => {
    const { world, daemon, mia, post } = await scene();
    const isJoin = what === 'a join';
    if (!isJoin) await world.joinAs(mia, 'team');
    await post('kept');
    await world.fannedOut(1);
    const cutPower = world.synced(chat);
    await world.limitInbox(isJoin ? 0 : 1); // no room for a cursor
    await post('old');
    if (isJoin) await world.joinAs(mia, 'team');
    else await expect.poll(() => world.pending(mia)).toBe(2);
    keepAway(daemon);
    await Promise.all([cutPower(), sleep(isJoin ? YOUNGER_BY_MS_MIN + 100 : 0)]);
    await post('new 1', 'new 2');
    await world.limitInbox(undefined);
    daemon.relay.refuse(false);
    expect(await daemon.delivery.ended).toMatchObject({ code: 'end-lost' });
  },
);

test.concurrent.for([
  ['a join', 'another join'],
  ['a class', 'the class of another channel'],
  ['a class', 'the same class again'],
])('%s behind lost posts is not hidden by %s behind new ones', async ([, later], t) => {
  const { world, daemon, mia, post } = await scene({}, 'mia', t.onTestFinished);
  const isJoin = later === 'another join';
  const ned = await world.agent('ned');
  if (!isJoin) await world.channel('team', 'live');
  await post('kept');
  await world.fannedOut(1);
  const cutPower = world.synced(chat);
  await world.limitInbox(0); // no room for a cursor
  await post('old');
  if (isJoin) await world.joinAs(mia, 'team');
  else await world.channel('team', 'durable');
  keepAway(daemon);
  await reboot(cutPower);
  await post('new 1', 'new 2');
  await world.limitInbox(undefined);
  const channel = later === 'the same class again' ? 'team' : 'other';
  if (!isJoin)
    await eventually(async () =>
      must(await setChannel(world.links, channel, { deliveryClass: 'live' })),
    );
  daemon.relay.refuse(false);
  // It is answered before fan-out has looked.
  if (isJoin) void eventually(() => world.joinAs(ned, 'team')).catch(() => {});
  const passed = world.fannedOut(3).then(
    () => 'new 1 was passed over',
    () => {},
  );
  expect(await Promise.race([daemon.delivery.ended, passed])).toMatchObject({ code: 'end-lost' });
});

test('where only the note of a class beyond the cursor is lost, another term begins', async () => {
  const { world, daemon, post } = await scene();
  await world.channel('other', 'live');
  await post('kept');
  await Promise.all([world.fannedOut(1), sleep(YOUNGER_BY_MS_MIN + 100)]);
  const cutPower = world.synced(state);
  await world.limitInbox(0);
  await post('waits');
  await world.channel('other', 'durable');
  keepAway(daemon);
  await cutPower();
  await world.limitInbox(undefined);
  await untilNewTerm(daemon);
});

async function keepLastOfEach(world: World): Promise<void> {
  const provisioner = new JetStreamApi(await world.links.get('provisioner'));
  const { config } = must(await provisioner.streamInfo(chat));
  for (const to of [{ ...config, max_msgs_per_subject: 1 }, config])
    must(await provisioner.call(`STREAM.UPDATE.${chat}`, to));
}

test('a lost end is noticed though the new post at the cursor is pushed out, and only then', async () => {
  const { world, daemon, mia, post } = await scene();
  const quiet = await world.foreign(mia);
  await quiet.post('team', 'kept');
  await post('pushed out');
  await world.fannedOut(2);
  await daemon.stop();
  await post('kept too');
  await keepLastOfEach(world);
  const next = await world.daemon();
  const cutPower = world.synced(chat);
  await post('old 1', 'old 2');
  await world.fannedOut(5);
  await next.stop();
  await reboot(cutPower);
  await eventually(() => quiet.post('team', 'owed'));
  await post('at the cursor', 'behind it');
  await keepLastOfEach(world);
  await expect(world.daemon()).rejects.toMatchObject({ code: 'end-lost' });
  expect(must(await goOnBehindLostEnd(world.links)).left).toBeLessThan(4);
});

test.each([
  ['is noticed', true],
  ['is not made up', false],
])(
  'a lost end %s where the post of the last copy beyond the cursor is pushed out',
  async (_, isCut) => {
    const cursors = vi.spyOn(NatsCopyStore.prototype, 'writeCursor');
    onTestFinished(() => cursors.mockRestore());
    const { world, daemon, mia, post } = await scene({ ackWaitMs: 60_000 });
    const busy = await world.foreign(await world.agent('busy'));
    await world.joinAs(mia, 'team');
    await busy.post('team', 'kept');
    await world.fannedOut(1);
    const cutPower = world.synced(chat);
    const { promise: unwritten, resolve: giveUp } = Promise.withResolvers<Answer>();
    cursors.mockReturnValue(unwritten);
    await post('old');
    await busy.post('team', 'old and pushed out');
    await expect.poll(() => world.pending(mia)).toBe(3);
    giveUp({ kind: 'unknown', cause: 'timeout' });
    await daemon.stop();
    cursors.mockRestore();
    expect(await world.cursor()).toMatchObject({ seq: 1 });
    await reboot(isCut ? cutPower : async () => {});
    if (isCut) await post('owed');
    for (const text of ['pushed out', 'last']) await eventually(() => busy.post('team', text));
    await keepLastOfEach(world);
    await (isCut ? up(world) : world.daemon());
    expect(await readUntil(await world.foreign(mia), 'last')).toContain(isCut ? 'owed' : 'old');
  },
);

test('the repair goes by the shard that has seen the loss, though another one has come further since', async () => {
  const { world, daemon, mia, post } = await scene({ shards: 2 }, namesIn(0, 'mia').next().value);
  await world.joinAs(mia, 'team');
  await post('kept');
  await expect.poll(() => world.pending(mia)).toBe(1);
  await daemon.stop();
  const cutPower = world.synced(chat);
  const first = await world.daemon({ shards: 2, shard: [0] });
  await post('old 1', 'old 2');
  await world.fannedOut(3);
  await first.stop();
  await cutPower();
  const second = await world.daemon({ shards: 2, shard: [1] });
  await post('new 1', 'new 2', 'new 3');
  const vault = new JetStreamApi(await world.links.get('backup-vault'));
  await eventually(async () => must(await cursorsOf(vault, NAMES)).some((c) => c.seq === 4));
  await second.stop();
  expect(must(await goOnBehindLostEnd(world.links))).toEqual({ copied: 3, left: 1 });
  // The other one too: a join of its own in a lost place may have hidden new posts from it.
  const posts = new JetStreamApi(await world.links.get('delivery'));
  expect(earlierLivesOf(must(await posts.streamInfo(chat)))).toMatchObject([
    { copiedSeqs: [1, 1] },
  ]);
});

test.concurrent.for(['before', 'after'])(
  'a lost post that was decided and left no trace counts for no class that is changed %s the daemon is back',
  async (when, t) => {
    const { world, daemon, mia, post } = await scene({}, 'mia', t.onTestFinished);
    await world.joinAs(mia, 'team');
    await world.channel('team', 'live');
    await post('kept');
    await world.fannedOut(1);
    const cutPower = world.synced(chat);
    await world.limitInbox(0); // no room for a cursor
    await post('old');
    await eventually(() => daemon.delivery.status().parts['fan_out']?.counters?.['posts'] === 2);
    keepAway(daemon);
    await cutPower();
    await world.limitInbox(undefined);
    if (when === 'after') {
      const from = daemon.log.length;
      daemon.relay.refuse(false);
      await eventually(() => daemon.log.slice(from).some((l) => l['phase'] === 'running'));
      // Its catch-up does not wait for the lost post.
      await world.joinAs(await world.agent('ned'), 'team');
      await world.channel('team', 'durable');
    } else
      await eventually(async () =>
        must(await setChannel(world.links, 'team', { deliveryClass: 'durable' })),
      );
    await post('new 1', 'new 2');
    daemon.relay.refuse(false);
    expect(await readUntil(await world.foreign(mia), 'new 2')).toEqual(['new 1', 'new 2']);
  },
);

test('the repair goes by a shard whose cursor is of before the last repair, too', async () => {
  const { world, daemon, mia, post } = await scene({ shards: 2 }, namesIn(1, 'mia').next().value);
  await world.joinAs(mia, 'team');
  await post('kept');
  const vault = async () => new JetStreamApi(await world.links.get('backup-vault'));
  const areAt = (...seqs: number[]) =>
    expect
      .poll(async () =>
        must(await cursorsOf(await vault(), NAMES))
          .map((c) => c.seq)
          .sort(),
      )
      .toEqual(seqs);
  await areAt(1, 1);
  await daemon.stop();
  must(await goOnBehindLostEnd(world.links));
  // Its memberships count in the new life, and its cursor goes back to the old one.
  const cutPower = world.synced(inbox);
  const second = await world.daemon({ shards: 2, shard: [1] });
  await world.joinAs(mia, 'team');
  await second.stop();
  await cutPower();
  const first = await world.daemon({ shards: 2, shard: [0] });
  await post('owed');
  await areAt(1, 2);
  await first.stop();
  must(await goOnBehindLostEnd(world.links));
  await world.daemon({ shards: 2 });
  await expect.poll(() => world.pending(mia)).toBe(2);
});

test('it does not go by one that has not run since the stream was made anew: that begins at the first post anyway', async () => {
  const { world, daemon, post } = await scene({ shards: 2 });
  await daemon.stop();
  await world.remakeStream(chat);
  const first = await world.daemon({ shards: 2, shard: [0], onRecreated: 'restart' });
  await post('copied');
  await world.fannedOut(1);
  await first.stop();
  expect(must(await goOnBehindLostEnd(world.links)).left).toBe(1);
});

test('a change of class that is seen before a power cut, and written down behind it, goes by no cursor that is lost', async () => {
  const { world, daemon, mia, post } = await scene();
  const { relay } = daemon;
  await world.joinAs(mia, 'team');
  await world.channel('team', 'live');
  await post('kept');
  await world.fannedOut(1);
  const cutPower = world.synced(chat, inbox);
  await post('old 1', 'old 2');
  await world.fannedOut(3);
  const isSeen = new Promise<void>((ok) =>
    relay.onceSeen('toClient', '{"deliveryClass":"durable"}', () => ok(relay.hold('toServer'))),
  );
  must(await setChannel(world.links, 'team', { deliveryClass: 'durable' }));
  await isSeen;
  await eventually(() => relay.heldBytes('toServer') > 0);
  keepAway(daemon);
  relay.release();
  await reboot(cutPower);
  const sent = ['new 1', 'new 2', 'new 3'];
  await post(...sent);
  // The term lasts until it is told that the member store has lost its end.
  relay.onceSeen('toServer', `MSG.GET.${inbox}`, () =>
    setTimeout(relay.holdFor(`MSG.GET.${inbox}`), 1_000),
  );
  await untilNewTerm(daemon);
  expect(await readUntil(await world.foreign(mia), 'new 3')).toEqual(sent);
});

test('a mention that waits while its channel is made durable is kept through the repair', async () => {
  const { world, daemon, post } = await scene();
  const ned = await world.agent('ned');
  await world.channel('team', 'live');
  await post('kept');
  await world.fannedOut(1);
  await world.limitInbox(0);
  await (await world.foreign(await world.agent('bob'))).post('team', 'hi', { mentions: ['ned'] });
  const postedMs = Date.now();
  const cutPower = world.synced(chat);
  await post('lost');
  await expect.poll(Date.now).toBeGreaterThan(postedMs);
  await world.channel('team', 'durable');
  await daemon.stop();
  await cutPower();
  await world.limitInbox(undefined);
  must(await goOnBehindLostEnd(world.links));
  await world.daemon();
  await expect.poll(() => world.pending(ned)).toBe(1);
});

test('a mention that waits is kept where the record that said live is lost', async () => {
  const { world, daemon } = await scene();
  const ned = await world.agent('ned');
  await world.channel('team', 'durable');
  const cutPower = world.synced(bucketStream(NAMES.buckets.channels));
  await world.channel('team', 'live');
  await daemon.stop();
  await (await world.foreign(await world.agent('bob'))).post('team', 'hi', { mentions: ['ned'] });
  await cutPower();
  await world.daemon();
  await expect.poll(() => world.pending(ned)).toBe(1);
});

test('a join that is half done at a power cut is not answered with a place that is lost', async () => {
  const { world, daemon, mia, post } = await scene();
  const { relay } = daemon;
  await post('kept');
  await world.fannedOut(1);
  const cutPower = world.synced(chat);
  await world.limitInbox(0); // no room for a cursor
  await post('old 1', 'old 2');
  const isHalfDone = new Promise<void>((ok) =>
    relay.onceSeen('toClient', '"joining"', () => ok(relay.drop('toServer'))),
  );
  void world.joinAs(mia, 'team').catch(() => {});
  await isHalfDone;
  keepAway(daemon);
  relay.pass();
  await cutPower();
  await world.limitInbox(undefined);
  relay.refuse(false);
  const joined = eventually(() => world.joinAs(mia, 'team')).catch(() => {});
  expect(await Promise.race([daemon.delivery.ended, joined])).toMatchObject({ code: 'end-lost' });
});

test('a member whose membership is lost is told that posts may be missing', async () => {
  const { world, mia } = await scene();
  const cutPower = world.synced(members);
  const member = await world.member(mia, { random: () => 0.98 }); // it looks soon
  onTestFinished(() => member.close());
  await member.join('team');
  await cutPower();
  const told = async () => (await member.receive({ waitMs: 500 })).notices[0];
  expect(await eventually(told)).toMatchObject({ reason: 'live-gap', channel: 'team' });
});

test('who leaves and joins again behind a reconnect is told of no gap', async () => {
  const { world, mia } = await scene();
  const relay = await world.relay();
  const member = await world.member(mia, { through: relay, random: () => 0 }); // it looks late
  onTestFinished(() => member.close());
  await member.join('team');
  const dialled = relay.accepted;
  relay.cut();
  await eventually(() => relay.accepted > dialled && member.state().connected);
  await member.leave('team');
  await member.join('team');
  expect((await member.receive()).notices).toEqual([]);
});

test('the feed writes a row again that a power cut has taken', async () => {
  const { world, mia } = await scene({ feedEveryMs: 2_000 });
  const isShown = (key: string) => async () => {
    const feed = new Bucket(await world.links.get('observer'), undefined, NAMES.buckets.membership);
    return must(await feed.get(key)) !== undefined;
  };
  await eventually(isShown('=feed'));
  const cutPower = world.synced(bucketStream(NAMES.buckets.membership));
  await world.joinAs(mia, 'team');
  await eventually(isShown('local.mia'));
  await cutPower();
  await eventually(isShown('local.mia'));
});
