import { FanOut } from '@plane3/fan-out';
import { NatsCopyStore } from '@plane3/fan-out/nats';
import { NatsEntryStore } from '@plane3/reader/nats';
import { eventually } from '@plane3/testkit';
import { expect, onTestFinished, test, vi } from 'vitest';
import { entriesOf } from './behind.ts';
import { World } from './world.ts';

/** Set up before a daemon binds the method. Its calls wait between `hold` and `release`. */
function gateOf<K extends string>(of: Record<K, (...args: never[]) => unknown>, name: K) {
  const original = of[name];
  let held: Promise<void> | undefined;
  let release = (): void => {};
  of[name] = function (this: unknown, ...args) {
    const call = () => original.apply(this, args);
    return held === undefined ? call() : held.then(call);
  };
  onTestFinished(() => {
    of[name] = original;
    release();
  });
  const hold = (): void => {
    held = new Promise((ok) => {
      release = ok;
    });
  };
  return { hold, release: () => release() };
}

test('a mention that a failed leave has condemned does not stand for the copy of a later join', async () => {
  const world = await World.start();
  onTestFinished(() => world.stop());
  const cursor = gateOf(NatsCopyStore.prototype, 'writeCursor');
  const removals = gateOf(NatsEntryStore.prototype, 'remove');
  const daemon = await world.daemon();
  await world.channel('team', 'live');
  const poster = await world.foreign(await world.agent('poster'));
  const bob = await world.agent('bob');

  cursor.hold();
  removals.hold();
  const seq = await poster.post('team', 'owed', { mentions: ['bob'] });
  await eventually(async () => (await entriesOf(world, bob)) === 1);
  await expect(world.callAs(bob, 'leave', { channel: 'team' })).rejects.toThrow('unavailable');

  await world.channel('team', 'durable');
  const catchUp = vi.spyOn(FanOut.prototype, 'catchUp');
  onTestFinished(() => catchUp.mockRestore());
  const join = () => world.joinAs(bob, 'team', seq - 1);
  const asked = join().catch(() => {}); // it goes on where that takes too long
  await eventually(async () => (await world.footprint()).memberships === 1);
  cursor.release();
  // The removal is slower than the join, unless that waits for it.
  const waits = () => daemon.log.some((line) => String(line['why']).startsWith('catch-up'));
  await eventually(() => waits() || catchUp.mock.settledResults[0]?.type === 'fulfilled');
  removals.release();
  await asked;

  expect(await eventually(join)).toMatchObject({ joinCursor: seq - 1 });
  expect(await world.pending(bob)).toBe(1);
  expect(await (await world.foreign(bob)).take(1)).toMatchObject([{ text: 'owed' }]);
});
