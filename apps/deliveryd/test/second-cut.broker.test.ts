import { cursorsOf, goOnBehindLostEnd } from '@plane3/deliveryd';
import { JetStreamApi } from '@plane3/link';
import { eventually } from '@plane3/testkit';
import { expect, test } from 'vitest';
import { evictAll, keepAway, readUntil, reboot, scene, up } from './power-cuts.ts';
import { must, NAMES, namesIn, World } from './world.ts';

// A shard is to go on from a place that the post at its cursor does not vouch for (ADR 94).

const { chat, inbox } = NAMES.streams;
const SENT = ['new 1', 'new 2', 'new 3'];

const CASES = ['copies', 'posts', 'copies and posts'].flatMap((lost) =>
  ['has not run since', 'has run', 'outlasts the cut'].map((daemon) => ({ lost, daemon })),
);

test.concurrent.for(CASES)(
  'a cut takes $lost that a repair has counted as left; the daemon $daemon',
  async (c, t) => {
    const { world, daemon, mia, post } = await scene({}, 'mia', t.onTestFinished);
    await world.joinAs(mia, 'team');
    await post('kept');
    await world.fannedOut(1);
    const streams = c.lost.split(' and ').map((what) => (what === 'posts' ? chat : inbox));
    const cutPower = world.synced(...streams);
    await post('old 1', 'old 2');
    await world.fannedOut(3);
    await daemon.stop();
    must(await goOnBehindLostEnd(world.links));
    const next = c.daemon === 'has not run since' ? undefined : await world.daemon();
    if (next !== undefined) await world.joinAs(mia, 'team'); // it counts in the new life now
    const outlasting = c.daemon === 'outlasts the cut' ? next : undefined;
    if (outlasting === undefined) await next?.stop();
    else keepAway(outlasting);
    await reboot(() => cutPower('as old', 'as now'));
    await post(...SENT);
    if (outlasting !== undefined) {
      outlasting.relay.refuse(false);
      await Promise.race([outlasting.delivery.ended, world.fannedOut(4).catch(() => {})]);
      await outlasting.stop();
    }
    await up(world);
    const old = streams.length === 1 ? ['old 1', 'old 2'] : [];
    expect(await readUntil(await world.foreign(mia), 'new 3')).toEqual(['kept', ...old, ...SENT]);
  },
);

test.concurrent('so it does where the cursor has moved on since the repair (seed 100520568)', async (t) => {
  const { world, daemon, mia, post } = await scene({}, 'mia', t.onTestFinished);
  await world.joinAs(mia, 'team');
  const cutPower = world.synced(chat);
  await post('old 1');
  await world.fannedOut(1);
  must(await goOnBehindLostEnd(world.links));
  await post('old 2');
  await world.fannedOut(2);
  await daemon.stop();
  await cutPower('as old', 'as now');
  await post(...SENT);
  await up(world);
  expect(await readUntil(await world.foreign(mia), 'new 3')).toEqual(['old 1', 'old 2', ...SENT]);
});

test.concurrent('a cut takes the cursor back behind two repairs', async (t) => {
  const { world, daemon, mia, post } = await scene({}, 'mia', t.onTestFinished);
  await world.joinAs(mia, 'team');
  await post('kept');
  await world.fannedOut(1);
  await daemon.stop();
  const cutPower = world.synced(inbox);
  must(await goOnBehindLostEnd(world.links));
  const next = await world.daemon();
  // The first cursor behind a repair does not depend on its own time.
  expect(await world.cursor()).toHaveProperty('postAtMs');
  await world.joinAs(mia, 'team');
  await post('old');
  await world.fannedOut(2);
  await next.stop();
  must(await goOnBehindLostEnd(world.links));
  await cutPower();
  await post('new');
  await up(world);
  expect(await readUntil(await world.foreign(mia), 'new')).toEqual(['kept', 'old', 'new']);
});

test.concurrent('a cursor that has passed nothing but evicted posts hides no lost end', async (t) => {
  const { world, daemon, mia, post } = await scene({}, 'mia', t.onTestFinished);
  await world.joinAs(mia, 'team');
  await daemon.stop();
  const cutPower = world.synced(chat);
  await post('old 1', 'old 2');
  await evictAll(world);
  const next = await world.daemon();
  await world.fannedOut(2);
  await next.stop();
  await reboot(cutPower);
  await post(...SENT);
  await up(world);
  expect(await readUntil(await world.foreign(mia), 'new 3')).toEqual(SENT);
});

test.concurrent.for(['before', 'behind'])(
  'a shard loses its only cursor %s a repair: its members get their posts, and no others twice',
  async (when, t) => {
    const first = { shards: 2, shard: [0] };
    const { world, daemon, mia, post } = await scene(
      first,
      namesIn(0, 'mia').next().value,
      t.onTestFinished,
    );
    const ned = await world.agent(namesIn(1, 'ned').next().value ?? '');
    await world.joinAs(mia, 'team');
    await post('before ned', 'owed');
    await world.fannedOut(2);
    const cutPower = world.synced(inbox);
    const second = await world.daemon({ shards: 2, shard: [1] });
    await world.joinAs(ned, 'team', 1);
    await t.expect.poll(() => world.pending(ned)).toBe(1);
    await Promise.all([daemon.stop(), second.stop()]);
    if (when === 'before') await cutPower();
    must(await goOnBehindLostEnd(world.links));
    if (when === 'behind') await cutPower();
    await up(world, { shards: 2 });
    await post('new'); // not before: a shard may copy it in the refused start, and again behind the repair
    expect(await readUntil(await world.foreign(ned), 'new')).toEqual(['owed', 'new']);
    expect(await readUntil(await world.foreign(mia), 'new')).toEqual(['before ned', 'owed', 'new']);
  },
);

test.concurrent.for([0, 1])(
  'a repair does not send shard %i back to where the other one is',
  async (ahead, t) => {
    const { world, daemon, mia, post } = await scene(
      { shards: 2 },
      namesIn(ahead, 'mia').next().value,
      t.onTestFinished,
    );
    const ned = await world.agent(namesIn(1 - ahead, 'ned').next().value ?? '');
    for (const member of [mia, ned]) await world.joinAs(member, 'team');
    await daemon.stop();
    const alone = await world.daemon({ shards: 2, shard: [ahead] });
    await post('old');
    const vault = new JetStreamApi(await world.links.get('backup-vault'));
    await eventually(async () => must(await cursorsOf(vault, NAMES)).some((c) => c.seq === 1));
    await alone.stop();
    must(await goOnBehindLostEnd(world.links));
    await post('new');
    await world.daemon({ shards: 2 });
    // It has asked while no daemon answered.
    const late = await world.agent(namesIn(ahead, 'late').next().value ?? '');
    await world.joinAs(late, 'team', 0);
    for (const member of [mia, ned, late])
      expect(await readUntil(await world.foreign(member), 'new')).toEqual(['old', 'new']);
  },
);

test.concurrent.for(['no cursor', 'the cursor of a former channel stream'])(
  'behind a repair a cut leaves %s',
  async (which, t) => {
    const flags = { onRecreated: 'restart' } as const;
    const world = await World.start({ leaseTtlMs: 120_000 });
    t.onTestFinished(() => world.stop());
    if (which !== 'no cursor') {
      await (await world.daemon()).stop();
      await world.remakeStream(chat);
    }
    const cutPower = world.synced(inbox);
    const daemon = await world.daemon(flags);
    const mia = await world.agent('mia');
    const poster = await world.foreign(await world.agent('poster'));
    await poster.post('team', 'before the join');
    await world.joinAs(mia, 'team');
    await poster.post('team', 'old');
    await world.fannedOut(2);
    await daemon.stop();
    must(await goOnBehindLostEnd(world.links));
    await cutPower();
    await eventually(() => poster.post('team', 'new'));
    await up(world, flags);
    expect(await readUntil(await world.foreign(mia), 'new')).toEqual(['old', 'new']);
  },
);
