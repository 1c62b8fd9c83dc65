import { setTimeout as sleep } from 'node:timers/promises';
import type { ViewState } from '@plane3/link';
import { eventually } from '@plane3/testkit';
import { expect, test } from 'vitest';
import { apiCall } from './support/links.ts';
import {
  createRequests,
  deleteConsumers,
  put,
  remove,
  type ViewWorld,
  viewWorld,
} from './support/view-world.ts';

test('S98 after a reconnect it is not current before the first full pass', async () => {
  const w = await viewWorld({ view: { freshnessMs: 5_000 } }); // the last proof would still do
  for (let i = 0; i < 20; i++) await put(w.b, `peer.${i}`, 'here');
  await w.view.start();
  expect(w.view.lookup('peer.3')).toMatchObject({ kind: 'done', value: { value: 'here' } });
  expect(w.view.lookup('nobody')).toEqual({ kind: 'done', value: undefined });

  w.relay.refuse(true);
  w.relay.cut();
  await eventually(() => !w.l.connected);
  await put(w.b, 'newcomer', 'here');
  await remove(w.b, 'peer.3');
  const told: string[] = [];
  w.view.onChange((key, value) => told.push(`${key} ${value}`));
  const atState: [ViewState, Record<string, string>][] = [];
  w.view.onState((s) => atState.push([s, w.contents()]));
  const during = (): void => {
    expect(w.view.state).toBe('stale');
    for (const key of ['peer.3', 'newcomer', 'nobody'])
      expect(w.view.lookup(key)).toEqual({ kind: 'unknown', cause: w.view.reason });
  };
  during();
  expect(w.view.get('peer.3')?.value).toBe('here'); // readable, as it was then
  expect(w.view.size).toBe(20);
  expect(w.view.reason).toBe('disconnected');

  // At the very moment of the new connection, so that the refill is under way and cannot end.
  w.l.onEvent((e) => e.kind === 'reconnected' && w.relay.hold('toClient'));
  w.relay.refuse(false);
  await eventually(() => w.l.connected && w.view.reason === 'reconnected');
  during();
  await sleep(300);
  during();
  w.relay.release('toClient');
  await eventually(() => w.view.state === 'current');
  expect(w.view.lookup('peer.3')).toEqual({ kind: 'done', value: undefined });
  expect(w.view.lookup('newcomer')).toMatchObject({ kind: 'done', value: { value: 'here' } });
  expect(told.sort()).toEqual(['newcomer here', 'peer.3 undefined']);
  expect(atState.map(([s]) => s)).toEqual(['current']);
  expect(Object.keys(atState[0]?.[1] ?? {})).toHaveLength(20);
  await expect.poll(() => w.consumers()).toHaveLength(1);
});

test('S100 while nothing arrives it is stale, and its rows are what they were', async () => {
  const w = await viewWorld({ view: { freshnessMs: 3_000 } }); // no busy machine makes it stale
  for (let i = 0; i < 20; i++) await put(w.b, `peer.${i}`, 'here');
  await w.view.start();
  const before = w.contents();
  const told: unknown[] = [];
  w.view.onChange((...change) => told.push(change));
  const states: ViewState[] = [];
  w.view.onState((s) => states.push(s));
  w.relay.hold('toClient');
  await eventually(() => w.view.state === 'stale');
  for (let i = 0; i < 30; i++) {
    await sleep(100);
    expect(w.view.state).toBe('stale');
    expect(w.contents()).toEqual(before);
  }
  expect(w.view.reason).toBe('unanswered');
  expect(w.view.facts()).toMatchObject({ state: 'stale', size: 20, rebuilds: 0 });
  expect(w.view.facts().proofAgeMs).toBeGreaterThan(3_000);
  w.relay.release('toClient');
  await eventually(() => w.view.state === 'current');
  expect(w.contents()).toEqual(before);
  expect(told).toEqual([]);
  expect(states).toEqual(['stale', 'current']);
});

test('S150 what changed after a restart that lost the consumer is seen within 5 s', async () => {
  const w = await viewWorld({ view: { checkEveryMs: 1_000, freshnessMs: 5_000 } }); // the defaults
  await put(w.b, 'M1', 'allowed');
  await put(w.b, 'M2', 'allowed');
  await w.view.start();
  const beganAt = Date.now();
  w.relay.refuse(true); // so that the loss can be seen
  await w.nats.restart();
  await eventually(() => w.admin.connected);
  expect(await w.consumers()).toEqual([]);
  w.relay.refuse(false);
  await put(w.b, 'M9', 'allowed');
  await remove(w.b, 'M1');
  await eventually(
    () => w.view.state === 'current' && w.view.get('M1') === undefined && w.view.get('M9'),
  );
  expect(w.contents()).toEqual({ M2: 'allowed', M9: 'allowed' });
  const facts = w.view.facts();
  expect(facts.lastEventAt).toBeGreaterThanOrEqual(beganAt);
  expect(facts).toMatchObject({ rebuilds: 1, incarnation: 1, losses: { disconnected: 1 } });
  await expect.poll(() => w.consumers()).toHaveLength(1);
});

/** The ceiling in the tests of S151: spacings of 100, 200, 400, 800 ms, then of 0.8 to 1.6 s. */
const CEILING_MS = 1_600;

/**
 * Over 5 s the jitter alone allows 7 to 10 attempts; a slow machine makes fewer, and takes longer.
 * From the fifth on they are at least 0.8 s apart.
 */
async function expectBackOff(w: ViewWorld): Promise<void> {
  const begun = createRequests(w);
  const asked = (): number => createRequests(w) - begun;
  const beganMs = performance.now();
  await sleep(3_000);
  await eventually(() => asked() >= 3);
  const early = asked();
  const laterMs = performance.now();
  await sleep(2_000);
  expect(asked()).toBeLessThanOrEqual(10 + (performance.now() - beganMs - 5_000) / 800);
  expect(asked() - early).toBeLessThanOrEqual(1 + (performance.now() - laterMs) / 800);
  await eventually(() => asked() >= 4); // it does not give up
}

test('S151 a consumer that is refused for its number is asked for less and less often', async () => {
  const w = await viewWorld({
    view: { backOffMaxMs: CEILING_MS },
    bucket: { max_consumers: 1 },
  });
  await put(w.b, 'k', '1');
  await w.view.start();
  w.relay.hold();
  await deleteConsumers(w);
  const squatter = { name: 'squatter', ack_policy: 'none', inactive_threshold: 60_000_000_000 };
  await apiCall(w.admin, 'CONSUMER.CREATE.KV_b.squatter', {
    stream_name: 'KV_b',
    config: squatter,
  });
  await put(w.b, 'k', '2');
  w.relay.release();
  await eventually(() => w.view.reason === 'refused');
  await expectBackOff(w);
  expect(w.contents()).toEqual({ k: '1' });
  expect(await w.consumers()).toEqual(['squatter']);
  await apiCall(w.admin, 'CONSUMER.DELETE.KV_b.squatter', {});
  await eventually(() => w.view.state === 'current');
  expect(w.contents()).toEqual({ k: '2' });
  await expect.poll(() => w.consumers()).toHaveLength(1);
});

test('S151 a consumer that is denied is asked for less and less often', async () => {
  const w = await viewWorld({ view: { backOffMaxMs: CEILING_MS }, withRights: true });
  await put(w.b, 'k', '1');
  await w.view.start();
  const rest = ['STREAM.INFO.*', 'CONSUMER.DELETE.>', 'CONSUMER.INFO.>'];
  await w.regrant(rest.map((call) => `$JS.API.${call}`));
  await eventually(() => w.view.reason === 'denied');
  await put(w.b, 'k', '2');
  await expectBackOff(w);
  expect(w.view.facts()).toMatchObject({ state: 'stale', reason: 'denied', size: 1 });
  expect(await w.consumers()).toEqual([]); // the old one was deleted first
  await w.regrant(['>']);
  await eventually(() => w.view.state === 'current');
  expect(w.contents()).toEqual({ k: '2' });
  await expect.poll(() => w.consumers()).toHaveLength(1);
});

test('S151 a connection that is cut again and again leaves no trail of consumers', async () => {
  const w = await viewWorld({ view: { backOffMaxMs: CEILING_MS } });
  await put(w.b, 'k', '1');
  await w.view.start();
  const begun = createRequests(w);
  const beganMs = performance.now();
  let most = 0;
  for (let i = 0; i < 40; i++) {
    await sleep(i % 4 === 0 ? 5 : 130); // now in the middle of a load, now after it
    w.relay.cut();
    most = Math.max(most, (await w.consumers()).length);
  }
  expect(most).toBeLessThanOrEqual(2);
  // 40 cuts in about 4 s; the back-off alone allows 10 loads in 5 s, and each asks once.
  const overMs = Math.max(0, performance.now() - beganMs - 5_000);
  expect(createRequests(w) - begun).toBeLessThanOrEqual(10 + overMs / 800);
  expect(await w.view.waitFor(await put(w.b, 'k', '2'), 30_000)).toBe(true);
  await eventually(() => w.view.state === 'current');
  expect(w.contents()).toEqual({ k: '2' });
  await expect.poll(() => w.consumers()).toHaveLength(1);
});

test('S151 creations that are not known to have happened do not add up', async () => {
  const w = await viewWorld({ view: { backOffMaxMs: CEILING_MS } });
  await put(w.b, 'k', '1');
  await w.view.start();
  // Answers are lost, requests are not: each creation happens and is not known to have happened.
  w.relay.drop('toClient');
  await deleteConsumers(w);
  await put(w.b, 'k', '2');
  await sleep(2_500);
  expect((await w.consumers()).length).toBeLessThanOrEqual(1);
  w.relay.pass('toClient');
  w.relay.cut();
  await eventually(() => w.view.state === 'current');
  expect(w.contents()).toEqual({ k: '2' });
  await expect.poll(() => w.consumers()).toHaveLength(1);
});
