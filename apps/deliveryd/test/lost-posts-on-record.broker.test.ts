import { goOnBehindLostEnd } from '@plane3/deliveryd';
import { JetStreamApi } from '@plane3/link';
import { bucketStream, lifecycleKey } from '@plane3/protocol';
import { eventually } from '@plane3/testkit';
import { expect, test } from 'vitest';
import {
  behindOnePost,
  evictAll,
  keepAway,
  readUntil,
  reboot,
  scene,
  untilNewTerm,
} from './power-cuts.ts';
import { must, NAMES, namesIn } from './world.ts';

// Dead letters, notices and marks name posts by their sequences, which a power cut gives out again (ADR 92).

const { chat, dead, inbox } = NAMES.streams;

test('the failures and the dead letter of a lost post are not those of the new one', async () => {
  const flags = { attemptsMax: 1 };
  const { world, daemon: first, member, post } = await behindOnePost();
  await first.stop();
  const cutPower = world.synced(chat, inbox);
  // Behind a start, as the new one will be: both get the same place in the store.
  const daemon = await world.daemon(flags);
  const refuse = async (text: string) => {
    const [frame] = await member.take(1);
    expect(frame?.text).toBe(text);
    await frame?.term('bad');
  };
  const letters = async () => (await world.ask('dead-letters', {})).letters.length;
  await world.limitInbox(1); // the entry stays, and so do its failures
  await post('old');
  await refuse('old');
  await expect.poll(letters).toBe(1);
  keepAway(daemon);
  await reboot(cutPower);
  await post('new');
  await untilNewTerm(daemon);
  await refuse('new');
  await expect.poll(letters).toBe(2);
});

test('the letter of a post that was pushed out before a cursor had passed it is put back', async () => {
  const { world, daemon, mia, post } = await scene({ attemptsMax: 1 });
  await world.joinAs(mia, 'team');
  const member = await world.foreign(mia);
  await world.limitInbox(1); // no room for a cursor
  await post('old');
  await (await member.take(1))[0]?.term('bad');
  const { id } = await eventually(async () => (await world.ask('dead-letters', {})).letters[0]);
  await daemon.stop();
  await world.limitInbox(undefined);
  await evictAll(world);
  await world.daemon();
  const retry = async () => (await world.ask('dead-letter-retry', { ids: [id] })).results;
  await expect.poll(retry).toMatchObject([{ result: 'retried' }]);
});

test('the letter of a lost post is not put back beyond the last post, where its entry would hold up a leave', async () => {
  const { world, daemon, mia, post } = await scene({ attemptsMax: 1 });
  await world.joinAs(mia, 'team');
  const member = await world.foreign(mia);
  const cutPower = world.synced(chat, inbox);
  await post('old');
  await (await member.take(1))[0]?.term('bad');
  const { id } = await eventually(async () => (await world.ask('dead-letters', {})).letters[0]);
  await daemon.stop();
  await cutPower();
  await world.daemon();
  const { results } = await world.ask('dead-letter-retry', { ids: [id] });
  expect(results).toMatchObject([{ result: 'leaving' }]);
  await world.callAs(mia, 'leave', { channel: 'team' });
});

test('who has acknowledged the notice of lost posts is told of new ones that are pushed out in their places', async () => {
  const { world, daemon, mia, post } = await scene();
  const { relay } = daemon;
  const gaps = async () => (await eventually(() => world.callAs(mia, 'list', {}))).gaps;
  const told = [{ from: 2, to: 3, reason: 'evicted' }];
  await world.joinAs(mia, 'team');
  await post('kept');
  await world.fannedOut(1);
  const cutPower = world.synced(chat);
  keepAway(daemon);
  await post('old 1', 'old 2');
  await evictAll(world);
  // No cursor gets behind the notice.
  const isNoted = new Promise<void>((ok) =>
    relay.onceSeen('toServer', '"evicted"', () => ok(relay.drop('toClient'))),
  );
  relay.refuse(false);
  await isNoted;
  keepAway(daemon);
  relay.pass();
  await cutPower();
  await world.limitInbox(0);
  relay.refuse(false);
  expect(await gaps()).toMatchObject(told);
  await eventually(() => world.callAs(mia, 'ack-gaps', { upTo: 3 }));
  await post('new 1', 'new 2');
  await evictAll(world);
  await world.limitInbox(undefined);
  await world.fannedOut(3);
  expect(await gaps()).toMatchObject(told);
});

test('a cursor that stands on evicted posts hides no lost end', async () => {
  const { world, daemon, member, post } = await behindOnePost();
  const cutPower = world.synced(chat);
  keepAway(daemon);
  await post('old 1', 'old 2');
  await evictAll(world);
  daemon.relay.refuse(false);
  await world.fannedOut(3);
  await daemon.stop();
  await cutPower();
  const sent = ['new 1', 'new 2', 'new 3'];
  await post(...sent);
  await expect(world.daemon()).rejects.toMatchObject({ code: 'end-lost' });
  expect(must(await goOnBehindLostEnd(world.links))).toEqual({ copied: 3, left: 1 });
  await world.daemon();
  expect(await readUntil(member, 'new 3')).toEqual(sent);
});

test('the confirmation of a lost post is not written down behind the cut, where it would pass for a new one', async () => {
  const { world, daemon, member, post } = await behindOnePost();
  const { relay } = daemon;
  const cutPower = world.synced(chat, inbox, bucketStream(NAMES.buckets.state));
  await world.limitInbox(1); // room for the copy, none for the cursor
  await post('old');
  const isMarking = new Promise<void>((ok) =>
    relay.onceSeen('toServer', '.confirmed.', () => ok(relay.drop('toClient'))),
  );
  await readUntil(member, 'old');
  await isMarking;
  keepAway(daemon);
  relay.pass();
  await cutPower();
  const from = relay.captured('toServer').length;
  // The term lasts until it is told that the member store has lost its end.
  relay.onceSeen('toServer', `MSG.GET.${inbox}`, () =>
    setTimeout(relay.holdFor(`MSG.GET.${inbox}`), 1_000),
  );
  await untilNewTerm(daemon);
  expect(relay.captured('toServer', from)).not.toMatch(/PUB \$KV\.\S+\.confirmed\./);
});

test('a retry that outlasts a power cut does not take the letter that has got the place of its own', async () => {
  const flags = { shards: 2, attemptsMax: 1 };
  const { world, daemon, mia, post } = await scene(
    { ...flags, shard: [0] },
    namesIn(0, 'mia').next().value,
  );
  await world.daemon({ ...flags, shard: [1] });
  const ned = await world.agent(namesIn(1, 'ned').next().value);
  const { relay } = daemon;
  const letterOf = async ({ lifecycle }: typeof mia) => {
    const api = new JetStreamApi(await world.links.get('delivery-vault'));
    return must(await api.lastOf(dead, `${NAMES.prefix}.dead.${lifecycleKey(lifecycle)}`))?.seq;
  };
  const refusedBy = async (who: typeof mia): Promise<number> => {
    const member = await world.foreign(who);
    return eventually(async () => {
      await (await member.pull(1, 100))[0]?.term('bad');
      return (await world.pending(who)) === 0 && letterOf(who);
    });
  };
  for (const who of [mia, ned]) await world.joinAs(who, 'team');
  await post('refused');
  await world.fannedOut(1);
  const cutPower = world.synced(dead);
  const id = await refusedBy(mia);
  const isReading = new Promise<void>((ok) =>
    relay.onceSeen('toClient', '.dead-letter-retry.', () =>
      relay.onceSeen('toServer', `DIRECT.GET.${inbox}`, () => ok(relay.drop('toClient'))),
    ),
  );
  const { incarnation } = daemon.delivery.status();
  void world
    .askAs('operator', 'dead-letter-retry', { ids: [id] }, 30_000, incarnation ?? undefined)
    .catch(() => {});
  await isReading;
  keepAway(daemon);
  relay.pass();
  await cutPower();
  expect(await refusedBy(ned)).toBe(id);
  relay.refuse(false);
  // While fan-out recovers the retry may end as `leaving`, with nothing put back.
  await eventually(() => world.callAs(mia, 'leave', { channel: 'team' })); // it waits for the retry
  expect(await letterOf(ned)).toBe(id);
});

test.concurrent.for(['direct', 'dlv'] as const)(
  'the retried letter of a lost post and the new post in its place each bear their own signature, %s (seed 100551936)',
  async (handOver, t) => {
    const { world, daemon, mia, post } = await scene({ attemptsMax: 1 }, 'mia', t.onTestFinished);
    await world.joinAs(mia, 'team');
    const cutPower = world.synced(chat, inbox);
    await post('old');
    await (await (await world.foreign(mia)).take(1))[0]?.term('bad');
    const { id } = await eventually(async () => (await world.ask('dead-letters', {})).letters[0]);
    await eventually(async () => (await world.footprint()).entries === 0);
    await daemon.stop();
    await reboot(cutPower);
    await world.daemon();
    const member = await world.member(mia, { handOver });
    t.onTestFinished(() => member.close());
    const next = async () => {
      const item = await eventually(async () => (await member.receive({ waitMs: 250 })).items[0]);
      await item.confirm();
      return item.message.parts;
    };
    await post('new');
    expect(await next()).toMatchObject([{ text: 'new' }]);
    await world.fannedOut(1);
    await eventually(async () => (await world.footprint()).entries === 0);
    await world.ask('dead-letter-retry', { ids: [id] });
    expect(await next()).toMatchObject([{ text: 'old' }]);
  },
);
