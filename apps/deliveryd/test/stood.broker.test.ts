// A daemon stands between two steps for longer than its lease, and then goes on by its old picture (ADR 146).
import { Bucket, Publisher } from '@plane3/link';
import { bucketStream, refused } from '@plane3/protocol';
import { Reader } from '@plane3/reader';
import type { IssuedAgent } from '@plane3/space/nats';
import { eventually, type Relay } from '@plane3/testkit';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { HoldList } from '../src/holds.ts';
import { goOnBehindLostEnd } from '../src/index.ts';
import { Witness } from '../src/witness.ts';
import { keepAway } from './power-cuts.ts';
import type { RunningDaemon } from './running-daemon.ts';
import { must, NAMES, SHORT_LEASE_MS, World } from './world.ts';

const ACL = bucketStream(NAMES.buckets.acl);
const STATE = bucketStream(NAMES.buckets.state);

let world: World;
/** Of the daemon that is to stand. */
let relay: Relay;
beforeEach(async () => {
  world = await World.start({ leaseTtlMs: SHORT_LEASE_MS });
});
afterEach(() => {
  vi.restoreAllMocks();
  return world.stop();
});

const first = (flags: Parameters<World['daemon']>[0] = {}) =>
  world.daemon(flags, (itsOwn) => {
    relay = itsOwn;
  });

type Step = (...args: never[]) => Promise<unknown>;
/** At its next such call it stands while `meanwhile` runs. Answers when that call is over. */
function standsAt<K extends string>(
  of: Record<K, Step>,
  step: K,
  meanwhile: () => Promise<unknown>,
  isIt = (_: unknown) => true,
): Promise<unknown> {
  const goOn = of[step];
  const spy = vi.spyOn(of as Record<string, Step>, step as string);
  return new Promise((ok, fail) => {
    spy.mockImplementation(async function (this: unknown, ...args) {
      if (!isIt(args[0])) return goOn.apply(this, args);
      spy.mockRestore();
      relay.hold();
      await meanwhile().catch(fail);
      relay.release();
      return goOn.apply(this, args).finally(() => ok(undefined));
    });
  });
}

async function stateRow(key: string): Promise<unknown> {
  const state = new Bucket(await world.links.get('delivery-vault'), undefined, NAMES.buckets.state);
  return JSON.parse(Buffer.from(must(await state.get(key))?.value ?? []).toString());
}

test('a start takes the note of a successor for no loss of rights', async () => {
  await world.agent('mia');
  const stood = standsAt(Witness.prototype, 'judge', async () => {
    const successor = await world.daemon();
    await world.settled((await world.agent('nora')).revision);
    await successor.stop();
  });
  await expect(first()).rejects.toMatchObject({ code: 'lease-lost' });
  await stood;
});

/** It serves shard 0, and would take that again. */
const STANDING_BY = { shards: 2, shard: '0', standby: '1', standbyMs: 600_000 };

/** While the daemon is kept away a right goes, and a power cut leaves an empty revision in that place. */
async function loseRevocation(flags: Parameters<World['daemon']>[0] = {}) {
  const mia = await world.agent('mia');
  const daemon = await first(flags);
  const cutPower = world.synced(ACL);
  keepAway(daemon);
  must(await world.agents.set(mia.lifecycle, { read: [] }));
  await cutPower('newer');
  return daemon;
}

/** Lets it in again. Answers the code with which it ends, unless it serves. */
function verdictOf(daemon: RunningDaemon): Promise<string> {
  const terms = daemon.logged('daemon.ready');
  let code: string | undefined;
  void daemon.delivery.ended.then((e) => {
    code = e.code;
  });
  relay.refuse(false);
  return eventually(() => code ?? (daemon.logged('daemon.ready') > terms && 'serves'));
}

/** At its next judgement the daemon stands until it is in doubt and `meanwhile` has run. Behind that the sign is written over. */
function standsAtJudgement(daemon: RunningDaemon, meanwhile: () => Promise<unknown>): void {
  const { judge } = Witness.prototype;
  const spy = vi.spyOn(Witness.prototype, 'judge');
  spy.mockImplementationOnce(async function (this: Witness, byCursor) {
    const before = daemon.logged('lease.doubt');
    relay.hold();
    await eventually(() => daemon.logged('lease.doubt') > before);
    await meanwhile();
    relay.release();
    return judge.call(this, byCursor).finally(() => world.agent('nora'));
  });
}

/** Answers when a successor has put its fence. It ends before it judges, once `isOver`. */
function successorThatFails(isOver: () => boolean): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  vi.spyOn(HoldList.prototype, 'load').mockImplementationOnce(async () => {
    resolve();
    await eventually(isOver);
    return refused('rejected');
  });
  void world.daemon({ shard: '0' }).catch(() => {});
  return promise;
}

test.each(['nobody', 'one that fails'])(
  'a true loss outlasts its sign where %s has come in between',
  async (who) => {
    const daemon = await loseRevocation();
    standsAtJudgement(daemon, async () => {
      if (who === 'nobody') return;
      vi.spyOn(HoldList.prototype, 'load').mockResolvedValueOnce(refused('rejected'));
      await world.daemon().catch(() => {});
    });
    expect(await verdictOf(daemon)).toBe('rights-lost');
  },
);

test('also where the process has lost that shard, and takes it again', async () => {
  const daemon = await loseRevocation(STANDING_BY);
  standsAtJudgement(daemon, () => successorThatFails(() => daemon.logged('shard.lost') > 0));
  expect(await verdictOf(daemon)).toBe('rights-lost');
});

/** The daemon has noted a revocation and is kept away; a power cut takes it. */
async function loseSeenRevocation(
  daemon: RunningDaemon,
  mia: IssuedAgent,
  cutPower: () => Promise<void>,
) {
  const { revision } = must(await world.agents.set(mia.lifecycle, { read: [] }));
  await expect.poll(() => stateRow('seen')).toMatchObject({ revision });
  keepAway(daemon);
  await cutPower();
}

async function acceptLostRights(): Promise<RunningDaemon> {
  await expect(world.daemon({ shard: '0' })).rejects.toMatchObject({ code: 'rights-lost' });
  return world.daemon({ shard: '0', onRecreated: 'restart' });
}

test('a loss that a successor has accepted is not found again', async () => {
  const [mia, daemon] = [await world.agent('mia'), await first()];
  await loseSeenRevocation(daemon, mia, world.synced(ACL));
  await (await acceptLostRights()).stop();
  expect(await verdictOf(daemon)).toBe('serves');
});

test('nor by who takes that shard again, also where the cut has taken an acceptance of its own', async () => {
  const mia = await world.agent('mia');
  const state = await world.links.get('delivery-vault');
  must(
    await new Bucket(state, new Publisher(state), NAMES.buckets.state).put(
      'seen',
      Buffer.from('?'),
    ),
  );
  await expect(world.daemon(STANDING_BY)).rejects.toMatchObject({ code: 'rights-lost' });
  const cutPower = world.synced(ACL, STATE);
  const daemon = await first({ ...STANDING_BY, onRecreated: 'restart' });
  await loseSeenRevocation(daemon, mia, cutPower);
  const successor = await acceptLostRights();
  const verdict = verdictOf(daemon);
  await eventually(() => daemon.logged('shard.lost') > 0);
  await successor.stop();
  expect(await verdict).toBe('serves');
});

test.each([
  ['alone', 'serves'],
  ['beside rights that only the former one misses', 'rights-lost'],
])('a successor accepts memberships that were made anew %s', async (_, verdict) => {
  const [mia, daemon] = [await world.agent('mia'), await first()];
  await world.joinAs(mia, 'team');
  await expect.poll(() => stateRow('seen')).toHaveProperty('members');
  if (verdict === 'serves') keepAway(daemon);
  else await loseSeenRevocation(daemon, mia, world.synced(ACL, STATE));
  await world.remakeStream(bucketStream(NAMES.buckets.members));
  await (await world.daemon({ onRecreated: 'restart' })).stop();
  expect(await verdictOf(daemon)).toBe(verdict);
});

test('a resume does not undo the hold that a successor has answered', async () => {
  await world.agent('mia');
  const old = await first();
  const hold = () => world.ask('hold', { member: 'local.mia' }, 2_000);
  await eventually(hold);
  const stood = standsAt(HoldList.prototype, 'load', async () => {
    await world.daemon();
    await eventually(hold);
  });
  await Promise.all([world.askAs('operator', 'resume', { member: 'local.mia' }, 2_000), stood]);
  await old.delivery.ended;
  await old.stop();
  expect(await stateRow('holds')).toMatchObject({ holds: [expect.anything()] });
});

test('a start writes no class over that of a successor', async () => {
  await world.channel('team', 'durable');
  const meanwhile = async () => {
    await world.daemon();
    await world.channel('team', 'live');
  };
  const stood = standsAt(Bucket.prototype, 'put', meanwhile, (key) => key === 'class.team');
  await expect(first()).rejects.toMatchObject({ code: 'lease-lost' });
  await stood;
  expect(await stateRow('class.team')).toMatchObject({ now: 'live' });
});

test('a leave drops no letter of a mention from behind a repair', async () => {
  await world.channel('team', 'live');
  const bob = await world.agent('bob');
  const poster = await world.foreign(await world.agent('poster'));
  const flags = { attemptsMax: 1, ackWaitMs: 60_000, detachGraceMs: 60_000 };
  const old = await first(flags);
  const letters = async () =>
    (await eventually(() => world.ask('dead-letters', {}, 2_000))).letters;
  const { dispose } = Reader.prototype;
  const stood = Promise.withResolvers<unknown>();
  const meanwhile = async () => {
    must(await goOnBehindLostEnd(world.links));
    await world.daemon(flags);
    await poster.post('team', 'later', { mentions: ['bob'] });
    for (const frame of await (await world.foreign(bob)).take(1)) await frame.term();
    await eventually(async () => (await letters()).length === 1);
  };
  vi.spyOn(Reader.prototype, 'dispose').mockImplementationOnce(async function (this: Reader, d) {
    const disposed = await dispose.call(this, d);
    relay.hold();
    await meanwhile().then(stood.resolve, stood.reject);
    relay.release();
    return disposed;
  });
  await Promise.all([
    world.callAs(bob, 'leave', { channel: 'team' }).catch(() => {}),
    stood.promise,
  ]);
  await old.delivery.ended;
  await old.stop();
  expect(await letters()).toHaveLength(1);
});
