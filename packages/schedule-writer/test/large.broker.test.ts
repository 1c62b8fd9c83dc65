// What is large is read in parts: a broker cuts off whoever asks for 64 MiB at once.
import type { ScheduleWriter } from '@plane3/schedule-writer';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { startSpace, type TestSpace, writerOn } from './support/broker.ts';
import { body, IID, PREFIX, subject, waiting } from './support/facts.ts';

const DAY_MS = 86_400_000;
const PAD = 'x'.repeat(1_000_000);
const timeout = 90_000;

let space: TestSpace;
let writer: ScheduleWriter;
beforeEach(async () => {
  space = await startSpace();
  await space.makeStreams();
  writer = writerOn(space);
});
afterEach(async () => {
  await writer.stop();
  await space.stop();
});

const ask = (timerId: string, payload: string | Uint8Array) =>
  space.agent.nc.request(`${PREFIX}.ept.eve.${IID}.1.${timerId}.schedule`, payload, { timeout });

test.each<[string, (timerId: string) => Promise<unknown>]>([
  ['requests', (timerId) => ask(timerId, PAD)],
  [
    'checkpoints',
    async (timerId) => {
      await space.setStatus(timerId, { ...waiting(Date.now() + DAY_MS), pad: PAD }, 'eve');
      await ask(timerId, body(timerId, 1));
    },
  ],
])(
  'a hundred %s of a megabyte cut no connection off, and keep no timer from firing and no pass from its end',
  async (_, leave) => {
    for (let i = 0; i < 100; i++) await leave(`e${i}`);
    await space.setStatus('t1', waiting(Date.now()));
    await space.agent.nc.request(subject('t1'), body('t1', 1), { timeout });
    writer.start();
    await expect.poll(() => space.fires(), { timeout }).toHaveLength(1);
    await expect.poll(() => writer.status().timers, { timeout }).toBeDefined();
    expect(space.nats.lines.filter((line) => line.includes('MaxPending'))).toEqual([]);
  },
  240_000,
);
