import { type Gap, GapLedger } from '@plane3/fan-out';
import { ManualTime, MemoryGapStore } from '@plane3/fan-out/memory';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { MERGE_WITHIN_MS, NOTICES_PER_ROW_MAX } from '../src/gap-row.ts';
import type { Answer } from '../src/model.ts';
import { key } from './world.ts';

/** A member acknowledges by numbers that run over all rows: none may come to stand for another loss. */

const BOB = key('bob');
const CHANNELS = ['team', 'ops'];
const JOINED = CHANNELS.map((channel) => ({ channel, incarnation: 'a1', joinCursor: 0 }));
const APART_MS = MERGE_WITHIN_MS + 1;
const FAR_SEQ = 1_000;

const seq = fc.integer({ min: 1, max: 20 });
/** What becomes of the next writes; so many that a step may fail altogether. */
const faults = fc.oneof(
  fc.array(fc.constantFrom('lost-answer' as const, 'not-done' as const), { maxLength: 1 }),
  fc.constant(Array.from({ length: 10 }, () => 'not-done' as const)),
);
const loss = fc.record({
  lose: seq,
  channel: fc.constantFrom(...CHANNELS),
  member: fc.constantFrom(undefined, undefined, BOB),
  afterMs: fc.constantFrom(0, APART_MS),
  faults,
});
const step = fc.oneof(
  { weight: 8, arbitrary: loss },
  { weight: 6, arbitrary: fc.record({ upTo: seq, faults }) },
  { weight: 3, arbitrary: fc.constant('restart' as const) },
  { weight: 1, arbitrary: fc.constant('fill a row' as const) },
);

test('a loss that was noted is listed until the member has acknowledged it', async () => {
  const steps = fc.array(step, { maxLength: 14, size: 'max' });
  const property = fc.asyncProperty(steps, async (todo) => {
    const [store, time] = [new MemoryGapStore(), new ManualTime()];
    let ledger = new GapLedger(store, time);
    const noted: { channel: string; at: number }[] = [];
    const acknowledged: Gap[] = [];
    const note = async (channel: string, at: number, afterMs: number, member?: string) => {
      time.advance(afterMs);
      const lost = { incarnation: 'a1', channel, member, from: at, to: at };
      const answer = await new Promise<Answer>((told) =>
        ledger.note([{ ...lost, reason: 'evicted' }], told),
      );
      if (answer.kind === 'stored') noted.push({ channel, at });
    };
    for (const s of todo) {
      const fates = typeof s === 'string' ? [] : [...s.faults];
      store.fault = () => fates.shift() ?? 'none';
      if (s === 'restart') {
        ledger = new GapLedger(store, time);
        await ledger.load();
      } else if (s === 'fill a row') {
        for (let n = 1; n <= NOTICES_PER_ROW_MAX; n++) await note('team', n * FAR_SEQ, APART_MS);
      } else if ('lose' in s) await note(s.channel, s.lose, s.afterMs, s.member);
      else {
        acknowledged.push(...ledger.gapsOf(BOB, JOINED).filter((g) => g.to <= s.upTo));
        await ledger.acknowledge(BOB, JOINED, s.upTo);
      }
    }
    const told = [...acknowledged, ...ledger.gapsOf(BOB, JOINED)];
    const silent = noted.filter(
      ({ channel, at }) => !told.some((g) => g.channel === channel && g.from <= at && at <= g.to),
    );
    expect(silent).toEqual([]);
  });
  await fc.assert(property, { numRuns: 3_000 });
});
