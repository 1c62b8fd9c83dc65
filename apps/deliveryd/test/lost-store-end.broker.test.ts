import { eventually } from '@plane3/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { NAMES, namesIn, World } from './world.ts';

const CONFIRMED = 4;
/** More than the sequences that are lost. */
const NEW = 30;

test('who comes back late from a power cut removes nothing by sequences that others were given since', async () => {
  const world = await World.start({ leaseTtlMs: 120_000 });
  onTestFinished(() => world.stop());
  const late = await world.daemon({ shards: 2, shard: '0', ackWaitMs: 60_000 });
  await world.daemon({ shard: '1' });
  const mia = await world.agent(namesIn(0, 'mia').next().value);
  const ned = await world.agent(namesIn(1, 'ned').next().value, { read: ['news'] });
  const poster = await world.foreign(await world.agent('poster', { read: ['team', 'news'] }));
  await world.joinAs(mia, 'team');
  await world.joinAs(ned, 'news');
  const counter = (name: string) => late.delivery.status().parts['reader']?.counters?.[name] ?? 0;

  const cutPower = world.synced(NAMES.streams.inbox);
  for (let n = 0; n < CONFIRMED; n++) await poster.post('team', `old ${n}`);
  const frames = await (await world.foreign(mia)).take(CONFIRMED);
  // Its cursor is behind them, so they may leave the store; but no removal gets through.
  await world.joinAs(await world.agent(namesIn(0, 'zoe').next().value), 'team');
  await expect.poll(() => counter('handed_over')).toBe(CONFIRMED);
  late.relay.drop('toServer');
  for (const frame of frames) await frame.ack();
  await expect.poll(() => counter('handed_over_now')).toBe(0);
  late.relay.refuse(true);
  await cutPower();

  for (let n = 0; n < NEW; n++) await eventually(() => poster.post('news', `new ${n}`));
  await expect.poll(() => world.pending(ned).catch(() => 0)).toBe(NEW);
  // A broker that has just come back is slow to say where the store ends.
  await new Promise<void>((asked) => {
    late.relay.onceSeen('toServer', `STREAM.MSG.GET.${NAMES.streams.inbox}`, () => {
      late.relay.hold('toClient');
      asked();
    });
    late.relay.pass('toServer');
    late.relay.refuse(false);
  });
  const failed = counter('removals_failed');
  await expect.poll(() => counter('removals_failed')).toBeGreaterThan(failed);
  late.relay.release('toClient');
  await eventually(() => late.log.some((l) => l.event === 'fence.refused'));
  expect(await world.pending(ned)).toBe(NEW);
});
