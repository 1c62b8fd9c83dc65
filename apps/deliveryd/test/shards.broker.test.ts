import { Caller } from '@plane3/endpoint/nats';
import { Trials } from '@plane3/fan-out';
import { Bucket, incarnationOf, JetStreamApi } from '@plane3/link';
import { isPlane3Error, leaseKey } from '@plane3/protocol';
import type { IssuedAgent } from '@plane3/space/nats';
import { eventually } from '@plane3/testkit';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { encodeClassRow } from '../src/class-history.ts';
import {
  createLogger,
  type Delivery,
  type DeliveryOptions,
  resolveMesh,
  resolveSettings,
  startDelivery,
} from '../src/index.ts';
import { makeShard } from '../src/shard.ts';
import type { ForeignAgent } from './foreign-agent.ts';
import type { RunningDaemon, WorldSettings } from './running-daemon.ts';
import { must, NAMES, namesIn, SHORT_LEASE_MS, World } from './world.ts';

const SHARDS = 2;

let world: World;
let left: RunningDaemon;
let right: RunningDaemon;
beforeAll(async () => {
  world = await World.start({ leaseTtlMs: SHORT_LEASE_MS });
  left = await world.daemon({ shards: SHARDS, shard: '0' });
  right = await world.daemon({ shard: '1', standby: '0', standbyMs: 0 });
});
afterAll(() => world.stop());

const texts = (frames: readonly { text: string }[]): string[] => frames.map((f) => f.text);
const confirm = async (at: ForeignAgent, count: number): Promise<string[]> => {
  const got = await at.take(count);
  for (const f of got) await f.ack();
  return texts(got);
};

test('however many copies a shard clears away, it takes none of another shard along', async () => {
  const [busy, slow] = (await Promise.all(
    ['much', 'little'].map(async (channel, shard) => {
      const agent = await world.agent(namesIn(shard, channel).next().value, { read: [channel] });
      await world.joinAs(agent, channel);
      return world.foreign(agent);
    }),
  )) as [ForeignAgent, ForeignAgent];
  const poster = await world.foreign(await world.agent('flooder', { read: ['much', 'little'] }));
  await poster.post('little', 'in hand');
  const [inHand] = await slow.take(1);
  await Promise.all(Array.from({ length: 60 }, (_, n) => poster.post('much', `${n}`)));
  await Promise.all((await busy.take(60)).map((f) => f.ack()));
  const copies = async () => (await world.footprint()).copies;
  await eventually(async () => (await copies()) <= 1);
  expect(await copies()).toBe(1);
  await inHand?.ack();
});

test('on its own rail a daemon does nothing for a member of another shard', async () => {
  const agent = await world.agent(namesIn(0, 'stray').next().value, { read: ['astray'] });
  const at = { link: await world.link(agent), prefix: NAMES.prefix, caller: agent.lifecycle };
  const caller = must(await Caller.open(at));
  const instanceId = String(right.log.find((l) => l.event === 'daemon.ready')?.['incarnation']);
  const channel = 'astray';
  const joined = await caller.call('join', { channel }, { instanceId });
  await world.joinAs(agent, channel);
  await world.callAs(agent, 'leave', { channel });
  const attached = await caller.call(
    'attach',
    { mode: 'dlv', window: 64, bytes: 1 << 20 },
    { instanceId },
  );
  const poster = await world.foreign(await world.agent('behind', { read: [channel] }));
  await poster.post(channel, 'behind the leave');
  expect(texts(await (await world.foreign(agent)).pull(1, 1_000))).toEqual([]);
  const refusal = {
    code: 'failed-precondition',
    outcome: 'not-executed',
    details: [{ kind: 'plane3.other-shard' }],
  };
  expect([joined, attached]).toMatchObject([refusal, refusal]);
  expect(await caller.call('health', {}, { instanceId })).toMatchObject({ ok: true });
});

test('two daemons serve one space, and one takes the shard of the other over without a loss', async () => {
  const agents = await Promise.all(
    [0, 1].map((shard) => world.agent(namesIn(shard, 'member').next().value)),
  );
  const members = await Promise.all(agents.map((a) => world.foreign(a)));
  const [first, second] = members as [ForeignAgent, ForeignAgent];
  const poster = await world.foreign(await world.agent('poster'));
  for (const a of agents) await world.joinAs(a, 'team');

  await poster.post('team', 'to both', { mentions: agents.map((a) => a.lifecycle.actor) });
  expect(await confirm(first, 1)).toEqual(['to both']);
  expect(await confirm(second, 1)).toEqual(['to both']);
  await expect.poll(() => Promise.all(agents.map((a) => world.pending(a)))).toEqual([0, 0]);

  await poster.post('team', 'waits in the store');
  await expect.poll(() => Promise.all(agents.map((a) => world.pending(a)))).toEqual([1, 1]);
  left.kill();
  await poster.post('team', 'while nobody serves the one');
  const both = ['waits in the store', 'while nobody serves the one'];
  expect(await confirm(second, 2)).toEqual(both);
  await eventually(() => right.log.some((l) => l.event === 'shard.taken'));
  expect(await confirm(first, 2)).toEqual(both);
  expect(await first.pull(64, 300)).toEqual([]);
  await expect.poll(() => Promise.all(agents.map((a) => world.pending(a)))).toEqual([0, 0]);
  expect(
    await world.callAs(agents[0] as (typeof agents)[0], 'leave', { channel: 'team' }),
  ).toMatchObject({ disposed: 0 });
});

test('each shard has its own note of a class, and its own serve key', async () => {
  const vault = await world.links.get('delivery-vault');
  for (const key of ['class.=defaults', 'serve-key']) {
    const rows = [0, 1].map(async (index) => {
      const { state } = makeShard(index, SHARDS, NAMES).names.buckets;
      return must(await new Bucket(vault, undefined, state).lastRevision(key));
    });
    expect(await Promise.all(rows)).not.toContain(0);
  }
});

test('a sender is told of the copies of all shards, or that nobody knows them all', async () => {
  const [here, there] = await Promise.all(
    [0, 1].map((shard) => world.agent(namesIn(shard, 'reader').next().value, { read: ['news'] })),
  );
  for (const a of [here, there]) await world.joinAs(a as IssuedAgent, 'news');
  const sender = await world.member(await world.agent('sender', { read: ['news'] }));
  const posted = await sender.post('news', 'to both');
  const { seq } = posted.kind === 'done' ? posted.value : { seq: 0 };
  await confirm(await world.foreign(there as IssuedAgent), 1);
  await expect
    .poll(() => sender.receipt('news', seq))
    .toMatchObject({ ok: true, data: { stored: 2, confirmed: 1, pending: 1, unknown: 0 } });
});

const code = (start: Promise<unknown>): Promise<unknown> =>
  start.then(
    () => 'serves',
    (e: unknown) => (isPlane3Error(e) ? e.code : e),
  );

test('a daemon with another count of shards, or for one that is not there, is refused', async () => {
  expect(await code(world.daemon({ shards: 3, shard: '2' }))).toBe('settings-invalid');
  expect(await code(world.daemon({ shard: '2' }))).toBe('settings-invalid');
});

test('what every shard has a part of is asked of each, not of whoever answers first', async () => {
  const answer = await world.askAs('operator', 'pending', {});
  expect(answer).toMatchObject({ ok: false, code: 'failed-precondition' });
});

const nobody = () => Promise.all([left.stop(), right.stop()]);

/** Ends with its test: one that fails leaves no lease in the way of the next. */
async function daemon(settings: WorldSettings = {}): Promise<RunningDaemon> {
  const running = await world.daemon(settings);
  onTestFinished(() => running.stop());
  return running;
}

/** A host's process for shard 1 that stands by for shard 0; it ends with its test too. */
async function hosted(
  onHeld: (incarnation: string) => Promise<void>,
  more: Partial<DeliveryOptions> = {},
): Promise<Delivery> {
  const flags = { space: 'main', root: world.root, shard: '1', standby: '0', standbyMs: 0 };
  const delivery = await startDelivery({
    settings: resolveSettings({ flags, env: {} }),
    log: createLogger({ space: 'main', level: 'info', destination: { write: () => {} } }),
    onHeld,
    ...more,
  });
  onTestFinished(async () => void (await delivery.close()));
  return delivery;
}

test('behind crashes the shards of a process take turns for the trial of a post', async () => {
  await nobody();
  const vault = await world.links.get('delivery-vault');
  const note = { incarnation: 'crashed', at: Date.now(), ends: 1, suspects: [] };
  for (const index of [0, 1]) {
    const state = new Bucket(vault, undefined, makeShard(index, SHARDS, NAMES).names.buckets.state);
    must(await state.put(`crashes.posts.${index}`, Buffer.from(JSON.stringify(note))));
  }
  const turns = vi.spyOn(Trials.prototype, 'inTurn');
  onTestFinished(() => turns.mockRestore());
  await daemon({ shard: '0,1' });
  await (await world.foreign(await world.agent('suspect', { read: ['tried'] }))).post('tried', '?');
  await eventually(() => turns.mock.calls.length >= SHARDS);
  expect(new Set(turns.mock.contexts).size).toBe(1);
});

test('a process ends as a whole when it is drained, and takes nothing over that another one has given back', async () => {
  await nobody();
  const one = await daemon({ shard: '0' });
  const other = await daemon({ shard: '1', standby: '0', standbyMs: 0 });
  const busy = await world.agent(namesIn(1, 'busy').next().value);
  const member = await world.foreign(busy);
  await world.joinAs(busy, 'team');
  await (await world.foreign(await world.agent('teller'))).post('team', 'in hand');
  await member.take(1);
  const drained = other.delivery.drain({ waitMs: 2_000 });
  await one.stop();
  expect(await drained).toEqual({ unconfirmed: 1 });
  await other.delivery.drained;
  await other.stop();

  const both = await daemon();
  const asked = await world.askAs('operator', 'drain', { waitMs: 0 }, 10_000, both.incarnation);
  expect(asked).toMatchObject({ ok: true });
  await both.delivery.drained;
  await both.stop();
});

test('a daemon whose shards are all served elsewhere says that it is there, and takes them over under the name that it tells', async () => {
  await nobody();
  const zero = await daemon({ shard: '0' });
  const one = await daemon({ shard: '1' });
  const told: string[] = [];
  let isAsked = false;
  const delivery = await hosted(async (incarnation) => {
    told.push(incarnation);
    // Shard 0 is held first and serves last.
    if (incarnation !== '') await eventually(() => isAsked);
  });
  expect(told).toEqual(['']);
  await zero.stop();
  await eventually(() => told.at(-1) !== '');
  await one.stop();
  await delivery.ready();
  isAsked = true;
  expect(delivery.incarnation).toBe(told.at(-1));
  await eventually(() => delivery.status().incarnation === delivery.incarnation);
});

test('a stop ends the start of one that stands by, while its host does not answer', async () => {
  await daemon();
  let stop = (): void => {};
  const stopRequested = new Promise<void>((ok) => {
    stop = ok;
  });
  expect(await code(hosted(() => new Promise(stop), { stopRequested }))).toBe('cancelled');
});

test('it serves a host that fails to tell the room of the store', async () => {
  const recorded = resolveMesh(
    resolveSettings({ flags: { space: 'main', root: world.root }, env: {} }),
  );
  const mesh = { ...recorded, storeBytesMax: () => expect.fail('no such file') };
  expect(await code(hosted(async () => {}, { mesh }))).toBe('serves');
});

test('a spare says that it stands by only while it sees all shards held, and takes them over', async () => {
  await nobody();
  const first = await daemon();
  const { delivery, relay } = await daemon({ standby: '0,1', standbyMs: 0 });
  const standsBy = () => delivery.status().stands_by;
  await expect.poll(standsBy).toBe(true);
  relay.refuse(true);
  relay.cut();
  await expect.poll(standsBy).toBeUndefined();
  relay.refuse(false);
  await first.stop();
  await delivery.ready();
  expect(standsBy()).toBeUndefined();
});

test('a start says when it is at the fence, whose answer may take minutes', async () => {
  await nobody();
  const first = await daemon();
  const { delivery, relay } = await daemon({ standby: '0,1', standbyMs: 0 });
  const reason = new Promise((ok) =>
    relay.onceSeen('toServer', 'dinbox._fence.', () => ok(delivery.status().reason)),
  );
  await first.stop();
  expect(await reason).toBe('the start is at: fence');
});

test('a process that only stands by ends as well when its broker stays away', async () => {
  await nobody();
  await daemon();
  const idle = await daemon({ shard: '1', standby: '0', brokerGoneMs: 1_000 });
  idle.relay.refuse(true);
  idle.relay.cut();
  expect(await idle.delivery.ended).toMatchObject({ code: 'broker-unreachable' });
});

test('a stop does not wait for a shard that is just being taken over', async () => {
  await nobody();
  const one = await daemon({ shard: '0' });
  let terms = 0;
  const delivery = await hosted(async () => {
    if (++terms > 1) await new Promise(() => {});
  });
  await one.stop();
  await eventually(() => terms > 1);
  expect(await delivery.close()).toEqual({ leaseReleased: true });
  const rows = new Bucket(await world.links.get('delivery-vault'), undefined, NAMES.buckets.lease);
  expect(await rows.get(leaseKey(0))).toEqual({ kind: 'done', value: undefined });
});

test.each([
  ['a shard of its own', { shard: '0' }, {}],
  ['as a spare', {}, { standby: '0,1', standbyMs: 0 }],
])(
  'a process that finds the channel stream without its end when it takes over %s ends',
  async (_, ofOne, ofOther) => {
    await nobody();
    const one = await daemon(ofOne);
    const other = await daemon(ofOther);
    const chat = new JetStreamApi(await world.links.get('delivery'));
    const info = must(await chat.streamInfo(NAMES.streams.chat));
    const changes = [{ was: 'live', throughSeq: info.state.last_seq + 1 }] as const;
    const row = encodeClassRow({ incarnation: incarnationOf(info), now: null, changes });
    const state = new Bucket(
      await world.links.get('delivery-vault'),
      undefined,
      NAMES.buckets.state,
    );
    must(await state.put('class.lost', row));
    await one.stop();
    expect(await other.delivery.ended).toMatchObject({ code: 'end-lost' });
    await other.stop();
    must(await state.remove('class.lost'));
  },
);

test('where the number of shards is lost no daemon makes up another one', async () => {
  await nobody();
  const state = new Bucket(await world.links.get('delivery-vault'), undefined, NAMES.buckets.state);
  must(await state.remove('shards'));
  expect(await code(daemon())).toBe('settings-invalid');
  expect(await code(daemon({ shards: 1 }))).toBe('settings-invalid');
  await (await daemon({ shards: SHARDS })).stop();
});

test('a process that loses all of its shards at once ends, as it does when it loses them one by one', async () => {
  await nobody();
  const both = await daemon({ shard: '0,1' });
  const rows = new Bucket(await world.links.get('delivery-vault'), undefined, NAMES.buckets.lease);
  const host = { boot: 'elsewhere', pid: 1, start: '1' };
  const other = { holder: 'local.delivery', incarnation: 'other', since: 1, ready: true, host };
  const row = new TextEncoder().encode(JSON.stringify(other));
  await Promise.all([0, 1].map((shard) => rows.put(leaseKey(shard), row).then(must)));
  expect(await both.delivery.ended).toMatchObject({ code: 'lease-lost' });
});
