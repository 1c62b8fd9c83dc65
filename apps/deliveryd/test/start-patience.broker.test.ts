import { setTimeout as sleep } from 'node:timers/promises';
import { freePort } from '@plane3/broker';
import { JetStreamApi } from '@plane3/link';
import { unknown } from '@plane3/protocol';
import type { Relay } from '@plane3/testkit';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { createLogger, resolveSettings, startDelivery } from '../src/index.ts';
import { AGAIN_MS } from '../src/start-patience.ts';
import { NAMES, World } from './world.ts';

let world: World;
beforeAll(async () => {
  world = await World.start();
});
afterAll(() => world.stop());

/** Asked before the lease is taken, and when fan-out and reader run already. */
const QUESTIONS = {
  streams: `STREAM.INFO.${NAMES.streams.dlv}`,
  letters: '.dead.*.*.*',
};

/** What the daemons of this process ask of JetStream is not answered while `isLate` says so. */
function late(isLate: (question: string) => boolean): void {
  const { call } = JetStreamApi.prototype;
  const calls = vi.spyOn(JetStreamApi.prototype, 'call');
  onTestFinished(() => calls.mockRestore());
  calls.mockImplementation(async function (this: JetStreamApi, operation, payload) {
    const isLost = isLate(`${operation} ${JSON.stringify(payload)}`);
    return isLost ? unknown('timeout') : call.call(this, operation, payload);
  });
}

test('a start goes on behind questions that were not answered in time, and what waited comes', async () => {
  const before = await world.daemon();
  const bob = await world.agent('bob');
  await world.joinAs(bob, 'team');
  await before.stop();
  await (await world.foreign(await world.agent('poster'))).post('team', 'kept');
  const left = [QUESTIONS.streams, QUESTIONS.letters];
  late((question) => question.includes(left[0] ?? '\n') && left.shift() !== undefined);

  const daemon = await world.daemon();
  expect(daemon.log.filter((l) => l.event === 'start.unanswered')).toHaveLength(2);
  expect(await (await world.foreign(bob)).take(1)).toMatchObject([{ text: 'kept' }]);
  await daemon.stop();
});

test('one that is never answered ends it, which says what it had asked', async () => {
  late((question) => question.includes(QUESTIONS.letters));
  await expect(world.daemon({ brokerGoneMs: 1_000 })).rejects.toMatchObject({
    code: 'broker-unreachable',
    message: expect.stringContaining('changed rights'),
  });
});

test('no term follows for a start that was stopped while it paused', async () => {
  let write = (_line: string): void => {};
  const stopRequested = new Promise<void>((stop) => {
    write = (line) => (line.includes('start.unanswered') ? stop() : undefined);
  });
  late((question) => question.includes(QUESTIONS.letters));
  let told = 0;
  const starting = startDelivery({
    settings: resolveSettings({ flags: { space: 'main', root: world.root }, env: {} }),
    log: createLogger({ space: 'main', level: 'info', destination: { write } }),
    stopRequested,
    onHeld: async () => void told++,
  });
  await expect(starting).rejects.toMatchObject({ code: 'cancelled' });
  await sleep(AGAIN_MS); // begun later than its pause, so it ends later
  expect(told).toBe(1);
});

test('a start is not begun anew with a broker that was away meanwhile', async () => {
  let relay: Relay;
  let isFirst = true;
  late(() => {
    if (!isFirst) return false;
    isFirst = false;
    relay.cut();
    return true;
  });
  const through = (r: Relay): void => {
    relay = r;
  };
  await expect(world.daemon({}, through)).rejects.toMatchObject({ code: 'broker-unreachable' });
});

test('the status of a start that waits says at which step', async () => {
  const http = `127.0.0.1:${await freePort('127.0.0.1')}`;
  const { call } = JetStreamApi.prototype;
  const calls = vi.spyOn(JetStreamApi.prototype, 'call');
  onTestFinished(() => calls.mockRestore());
  let told: unknown;
  calls.mockImplementation(async function (this: JetStreamApi, operation, payload) {
    if (told === undefined && JSON.stringify(payload ?? '').includes(QUESTIONS.letters)) {
      told = null; // the status asks the broker too
      const headers = { authorization: `Bearer ${httpToken}` };
      told = await (await fetch(`http://${http}/statusz`, { headers })).json();
    }
    return call.call(this, operation, payload);
  });
  const httpToken = 't'.repeat(32);
  const flags = { space: 'main', root: world.root, http };
  const delivery = await startDelivery({
    settings: { ...resolveSettings({ flags, env: {} }), httpToken },
    log: createLogger({ space: 'main', level: 'silent' }),
  });
  onTestFinished(async () => void (await delivery.close()));
  expect(told).toMatchObject({ state: 'starting', reason: 'the start is at: changed rights' });
  expect(delivery.status().state).not.toBe('starting');
});
