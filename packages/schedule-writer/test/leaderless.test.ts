import { type JetStreamApi, NO_LEADER, type Publisher } from '@plane3/link';
import { done, refused, unknown } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { ensureDurable } from '../src/nats/check.ts';
import { NatsSchedules } from '../src/nats/schedules.ts';
import { request, waiting } from './support/facts.ts';
import { rig } from './support/rig.ts';

const MINUTE = 60_000;
const WISH = { stream: 'S', name: 'timerw_main', filter: 'f', ackWaitMs: 1 };
const LED = done({ cluster: { leader: 'n1' } });
const TIMEOUT = unknown('timeout');
const LEADERLESS = refused('no-leader', WISH.name);
const FAULT = { kind: 'refused', reason: 'no-leader' } as const;

/** Looks get these answers, and the last one from then on. */
const cluster = (answersMaking: boolean, looks: object[]) =>
  ({
    isClustered: true,
    consumerCreate: async (_: string, config: object) =>
      answersMaking ? done({ config }) : TIMEOUT,
    consumerInfo: async () => (looks.length > 1 ? looks.shift() : looks[0]),
    consumerBringBack: async () => done(false),
  }) as unknown as JetStreamApi;

test.each([
  ['made, and has no leader', true, [NO_LEADER], LEADERLESS],
  ['not answered for, and has no leader', false, [NO_LEADER], LEADERLESS],
  ['told of by a follower', true, [done({ cluster: {} })], LEADERLESS],
  ['made, and silent', true, [TIMEOUT], TIMEOUT],
  ['on a single broker that names a cluster', true, [done({})], done(undefined)],
  ['not made', false, [refused('not-found')], TIMEOUT],
  ['led, though one broker denies it', true, [NO_LEADER, LED], done(undefined)],
])('a durable of requests that is %s', async (_, answersMaking, looks, outcome) => {
  expect(await ensureDurable(cluster(answersMaking, looks), WISH)).toEqual(outcome);
});

test('a durable of fires without a leader is named', async () => {
  const api = cluster(true, [NO_LEADER]);
  const schedules = new NatsSchedules({
    api,
    publisher: {} as Publisher,
    stream: 'S',
    prefix: 'p',
  });
  expect(await schedules.passedThrough('a')).toEqual(refused('no-leader', 'fire_a'));
});

test('a writer whose durable has no leader says so once, and serves when it has one', async () => {
  const r = rig();
  r.world.inject({ on: 'open', times: 20, with: FAULT });
  r.writer.start();
  await r.pass(MINUTE);
  expect(r.writer.status()).toMatchObject({ state: 'backing-off', leaderless: ['planted'] });
  await r.pass(3 * MINUTE);
  expect(r.writer.status().leaderless).toBeUndefined();
  expect(r.events).toMatchObject([
    { event: 'timers.backing-off', why: 'the durable planted has no leader' },
    { event: 'timers.serving' },
  ]);
});

test('a writer that is started again tells its trouble again', async () => {
  const r = rig();
  r.world.inject({ on: 'open', times: 100, with: { kind: 'unknown' } });
  for (let term = 0; term < 2; term++) {
    r.writer.start();
    await r.pass(1_000);
    await r.writer.stop();
  }
  expect(r.events.filter((e) => e.event === 'timers.backing-off')).toHaveLength(2);
});

test('fires behind a durable without a leader are told by the first pass, once an outage', async () => {
  const r = rig();
  r.writer.start();
  for (const id of ['t1', 't2']) {
    r.world.setStatus('flow', id, waiting(r.timers.wallMs() + 1_000));
    r.world.request(request(id));
    r.world.inject({ on: 'passed', times: 20, with: FAULT });
    await r.pass(1.2 * MINUTE);
    expect(r.writer.status()).toMatchObject({ state: 'serving', leaderless: ['planted'] });
    await r.pass(3 * MINUTE);
    expect(r.writer.status().leaderless).toBeUndefined();
  }
  const told = { event: 'timers.unheard', durable: 'planted', count: 1 };
  expect(r.events).toMatchObject([{ event: 'timers.serving' }, told, told]);
  expect(r.world.fires).toHaveLength(2);
});
