import type { ConsumerInfo, StreamInfo } from '@plane3/link';
import { done, Plane3Error, refused, unknown } from '@plane3/protocol';
import { beforeEach, expect, it } from 'vitest';
import {
  awaitDurables,
  awaitFollowers,
  awaitRestoredDurables,
  deleteStream,
  isRemnant,
  outwaitTransfers,
  requireLed,
  requirePeers,
} from '../src/backup/cluster.ts';
import { withWayToBrokers } from '../src/backup/place.ts';
import { awaitCaughtUp, isOrphaned, lastinglyApart } from '../src/catching-up.ts';
import { onceLed, type Time } from '../src/once-ready.ts';
import { proved } from '../src/proved.ts';

let nowMs = 0;
const time: Time = {
  nowMs: () => nowMs,
  sleep: async (ms) => {
    nowMs += ms;
  },
};
beforeEach(() => {
  nowMs = 0;
});

it('only a cluster is given the time to abandon the transfer of an earlier restore', async () => {
  await outwaitTransfers({ isClustered: false }, time);
  expect(nowMs).toBe(0);
  await outwaitTransfers({ isClustered: true }, time);
  expect(nowMs).toBeGreaterThan(6_000);
});

it('a deletion without an answer is repeated, but not for ever', async () => {
  const silentFor = (tries: number) => ({
    call: async () => (tries-- > 0 ? unknown('timeout') : refused('not-found' as const, '')),
  });
  await deleteStream(silentFor(2), 'CHAT');
  await expect(deleteStream(silentFor(3), 'CHAT')).rejects.toThrow('timeout');
});

it('of a stream that finds no leader it is said what gives it one', () => {
  requireLed(refused('not-found'));
  expect(() => requireLed(unknown('CHAT has no leader'))).toThrow(
    expect.objectContaining({ help: expect.stringContaining('restart the brokers') }),
  );
});

const peer = (name: string) => ({ name, current: true, active: 1e6 });

/** A stream on three brokers, of which the third differs so, or is none of its peers. */
const stream = (third: () => object | undefined) => async () => {
  const replicas = [peer('node-2'), ...(third() ? [{ ...peer('node-3'), ...third() }] : [])];
  return done({ config: { name: 'CHAT', num_replicas: 3 }, cluster: { replicas } } as StreamInfo);
};

it.each([
  [{ offline: true }, 'node-3'],
  [{ active: 5e9 }, 'node-3'],
  [{ active: 0, current: false }, 'node-3'],
  [undefined, 'lacks a broker'],
  [
    { offline: true, name: 'Server name unknown at this time (peerID: iE6EAnck)' },
    'a broker of CHAT other than node-2 is away',
  ],
])('a broker that is away is told: %j', async (third, told) => {
  const looks = [stream(() => third), stream(() => third)];
  await expect(requirePeers(looks, time)).rejects.toThrow(told);
});

it('one that answers a moment later, and lags, is there', async () => {
  const late = stream(() => ({ current: false, lag: 9, active: nowMs < 1_000 ? 0 : 1e6 }));
  await expect(requirePeers([late], time)).resolves.toBeUndefined();
});

it('a follower is waited for while it comes nearer, though it seemed current at first', async () => {
  const slow = stream(() => ({ lag: nowMs < 6_000 ? 0 : Math.max(0, 300_000 - nowMs) }));
  await awaitFollowers([slow], time);
  expect(nowMs).toBeGreaterThan(301_000);
});

it.each([
  ['node-3 lacks 7', stream(() => ({ current: false, lag: 7 })), 68_000],
  ['node-3 of CHAT is away', stream(() => ({ active: 5e9, lag: nowMs })), 68_000],
  ['no leader', async () => unknown('no leader'), 68_000],
  ['node-3 lacks', stream(() => ({ lag: nowMs + 1 })), 3_600_000],
])('the wait for followers ends: %s', async (told, look, afterMs) => {
  await expect(awaitFollowers([look], time)).rejects.toThrow(told);
  expect(nowMs).toBe(afterMs);
});

it('a broker that has left one stream and answers for another is there', async () => {
  const looks = [stream(() => ({ active: 9e9 })), stream(() => ({}))];
  await expect(requirePeers(looks, time)).resolves.toBeUndefined();
});

it.each([
  [0, 9e9, true],
  [1, 9e9, false],
  [0, 1e6, false],
])('a stream up to %i, a peer silent for %i ns: remnant %s', async (last_seq, active, is) => {
  const info = proved(await stream(() => ({ active }))());
  expect(isRemnant({ ...info, state: { ...info.state, last_seq } })).toBe(is);
});

it('an election is waited for, but not for ever', async () => {
  const none = async () => unknown('no leader');
  const elected = () => (nowMs < 9_000 ? none() : stream(() => ({}))());
  expect(await onceLed(elected, time)).toMatchObject({ kind: 'done' });
  expect(await onceLed(none, time)).toMatchObject({ kind: 'unknown' });
});

const WHOLE = { leader: 'node-1', replicas: [peer('node-2'), peer('node-3')] };
const LONE = { leader: 'node-1' };

/** Waits for durables that lie so, or are silent, beside a consumer that has one replica for good. */
function durablesAwaited(places: () => (object | undefined)[], name = 'dm'): Promise<void> {
  const consumerList = async (_: string, tell: (c: ConsumerInfo) => void) => {
    const silent: string[] = [];
    tell({ name: 'walk', config: {}, cluster: LONE } as ConsumerInfo);
    for (const cluster of places())
      if (cluster === undefined) silent.push(name);
      else tell({ name, config: { durable_name: name, num_replicas: 0 }, cluster } as ConsumerInfo);
    return done({ silent });
  };
  return awaitDurables(async () => ({ consumerList }), ['DM'], { replicas: 3 }, time);
}

it.each([
  ['lies on one broker', LONE],
  ['is still being placed', { ...WHOLE, desired: {} }],
  ['has no leader', { replicas: WHOLE.replicas }],
  ['misses a follower', { ...LONE, replicas: [peer('node-2'), { current: false, active: 0 }] }],
  ['is silent', undefined],
])('a durable that %s is waited for, but not for ever', async (_, place) => {
  await durablesAwaited(() => [WHOLE, nowMs < 30_000 ? place : WHOLE]);
  expect(nowMs).toBe(30_000);
  await expect(durablesAwaited(() => [WHOLE, place])).rejects.toThrow('1 durables lack a replica');
});

it("an agent's read of history is not waited for", async () => {
  await durablesAwaited(() => [LONE, { ...WHOLE, desired: {} }, undefined], 'chathist_local-bob');
  expect(nowMs).toBe(0);
});

it('durables are waited for while the brokers begin with one after the other', async () => {
  const place = (fromMs: number) => (nowMs < fromMs ? LONE : { ...LONE, desired: {} });
  await durablesAwaited(() => (nowMs < 150_000 ? [50_000, 100_000].map(place) : [WHOLE, WHOLE]));
  expect(nowMs).toBe(150_000);
});

it('a restore waits for durables that are not listed yet, and only warns of one that never is', async () => {
  const consumerList = async (_: string, tell: (c: ConsumerInfo) => void) => {
    if (nowMs >= 9_000) tell({ name: 'dm', config: {}, cluster: WHOLE } as ConsumerInfo);
    return done({ silent: [] });
  };
  const restored = (consumer_count: number) => {
    const head = {
      config: { num_replicas: 3 },
      state: { messages: 0, last_seq: 0, consumer_count },
    };
    return awaitRestoredDurables(
      async () => ({ consumerList }),
      { name: 'DM', role: 'dm', head },
      time,
    );
  };
  expect(await restored(1)).toBeUndefined();
  expect(nowMs).toBe(9_000);
  expect(await restored(2)).toContain('1 durables lack a replica');
});

const at = (follower: number, leader = 600) =>
  [follower, leader].map((lastSeq, n) => ({
    account: 'space',
    stream: 'DM',
    replicas: 2,
    broker: `b${n}`,
    isLeader: n === 1,
    isRestoring: false,
    lastSeq,
  }));

it.each([
  ['level', [at(600)], undefined],
  ['behind under load', [at(590), at(600, 610)], undefined],
  ['ahead of a leader that has answered first', [at(601), at(601, 601)], undefined],
  ['still catching up', [at(7), at(9)], expect.stringContaining('up to 9 of 600')],
  ['ahead for good', [at(700), at(700)], expect.stringContaining('needs an empty store')],
])('doctor looks twice at a replica that is not level: %s', async (_, answers, told) => {
  expect(await lastinglyApart(async () => answers.shift() ?? [])).toEqual(told);
  expect(answers).toEqual([]);
});

it('a broker that catches up is waited for, while it comes nearer', async () => {
  const streams = [{ account: 'space', name: 'DM' }];
  await awaitCaughtUp({} as never, [], time, async () => at(7));
  await awaitCaughtUp({} as never, streams, time, async () => at(nowMs / 1_000));
  expect(nowMs).toBe(600_000);
  await expect(awaitCaughtUp({} as never, streams, time, async () => at(7))).rejects.toThrow(
    '7 of 600',
  );
});

it.each([
  ['an election', at(7).map((e) => ({ ...e, isLeader: false }))],
  ['a leader that is slow to answer', at(7).slice(0, 1)],
  ['silence', []],
])('and also where the first look has met %s', async (_, first) => {
  const ask = async () => (nowMs === 0 ? first : at(nowMs / 1_000));
  await awaitCaughtUp({} as never, [{ account: 'space', name: 'DM' }], time, ask);
  expect(nowMs).toBe(600_000);
});

it('no more than the leader had at first, and not where brokers cannot tell', async () => {
  const streams = [{ account: 'space', name: 'DM' }];
  await awaitCaughtUp({} as never, streams, time, async () => undefined);
  await awaitCaughtUp({} as never, streams, time, async () => at(nowMs, nowMs + 600));
  expect(nowMs).toBe(1_000);
});

const marked = (ends: ReturnType<typeof at>) => ends.map((e) => ({ ...e, isRestoring: true }));

it.each([
  ['is empty at all its brokers, and has no leader', at(0, 0), false, true],
  ['has a leader', at(0, 0), true, false],
  ['has something at one', at(0, 5), false, false],
  ['is marked as unfinished, whatever it has', marked(at(7, 9).slice(1)), false, true],
  ['is marked, and has a leader', marked(at(7, 9)), true, false],
  ['may have something at one that is silent', at(0, 0).slice(1), false, false],
])('a stream that %s: is it all that a lost broker has left?', (_, ends, isLed, is) => {
  const told = ends.map((e) => ({ ...e, isLeader: isLed && e.isLeader }));
  expect(isOrphaned({ account: 'space', name: 'DM' }, told)).toBe(is);
  expect(isOrphaned({ account: 'vault', name: 'DM' }, told)).toBe(false);
});

it('only brokers that were not reached are taken for lost', () => {
  const unreached = new Plane3Error('broker-unreachable');
  expect(withWayToBrokers(unreached)).toMatchObject({ help: expect.stringContaining('anew') });
  const unled = new Plane3Error('broker-unreachable', { help: 'repeat the command' });
  expect(withWayToBrokers(unled)).toBe(unled);
});
