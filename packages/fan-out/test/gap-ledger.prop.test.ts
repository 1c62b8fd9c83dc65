import { setImmediate } from 'node:timers/promises';
import { type Gap, GapLedger } from '@plane3/fan-out';
import { ManualTime, MemoryGapStore } from '@plane3/fan-out/memory';
import { refused } from '@plane3/protocol';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { MERGE_WITHIN_MS, memberKey, NOTICES_PER_ROW_MAX } from '../src/gap-row.ts';
import type { Answer } from '../src/model.ts';
import { key } from './world.ts';

/** A member acknowledges by numbers that run over all rows: none may come to stand for another loss. */

const BOB = key('bob');
const CHANNELS = ['team', 'ops'];
const JOINED = CHANNELS.map((channel) => ({ channel, incarnation: 'a1', joinCursor: 0 }));
const APART_MS = MERGE_WITHIN_MS + 1;
const RESTART_MS = 1_000;
/** More than the faults of a step can use up. */
const ACKNOWLEDGE_TRIES_MAX = 10;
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
const stepsMax = (maxLength: number) => fc.array(step, { maxLength, size: 'max' });
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

/** Daemon after daemon on one store, and what Bob was told by them. */
class Run {
  readonly store = new MemoryGapStore();
  readonly #time = new ManualTime();
  ledger = new GapLedger(this.store, this.#time);
  readonly #noted: { channel: string; at: number }[] = [];
  readonly #acknowledged: Gap[] = [];

  async play(steps: readonly Step[]): Promise<void> {
    for (const s of steps) {
      const fates = typeof s === 'string' ? [] : [...s.faults];
      this.store.fault = () => fates.shift() ?? 'none';
      if (s === 'restart') {
        this.#time.advance(RESTART_MS);
        this.ledger = new GapLedger(this.store, this.#time);
        await this.ledger.load();
      } else if (s === 'fill a row') {
        for (let n = 1; n <= NOTICES_PER_ROW_MAX; n++)
          await this.#note('team', n * FAR_SEQ, APART_MS);
      } else if ('lose' in s) await this.#note(s.channel, s.lose, s.afterMs, s.member);
      else await this.acknowledge(s.upTo);
    }
    this.store.fault = () => 'none';
  }

  acknowledge(upTo: number) {
    this.#acknowledged.push(...this.listed().filter((g) => g.to <= upTo));
    return this.ledger.acknowledge(BOB, JOINED, upTo);
  }

  listed = (): Gap[] => this.ledger.gapsOf(BOB, JOINED);

  /** Noted, and neither listed now nor ever acknowledged. */
  silent() {
    const told = [...this.#acknowledged, ...this.listed()];
    return this.#noted.filter(
      ({ channel, at }) => !told.some((g) => g.channel === channel && g.from <= at && at <= g.to),
    );
  }

  async #note(channel: string, at: number, afterMs: number, member?: string): Promise<void> {
    this.#time.advance(afterMs);
    const answer = await note(this.ledger, channel, at, member);
    if (answer.kind === 'stored') this.#noted.push({ channel, at });
  }
}

const note = (ledger: GapLedger, channel: string, at: number, member?: string) =>
  new Promise<Answer>((told) =>
    ledger.note(
      [{ incarnation: 'a1', channel, member, from: at, to: at, reason: 'evicted' }],
      told,
    ),
  );

test('a loss that was noted is listed until the member has acknowledged it', async () => {
  const property = fc.property(stepsMax(14), async (steps) => {
    const run = new Run();
    await run.play(steps);
    expect(run.silent()).toEqual([]);
  });
  await fc.assert(property, { numRuns: 3_000 });
});

test('so it is when a former daemon has stored the same loss late, under a number of its own', async () => {
  const property = fc.property(stepsMax(3), loss, stepsMax(6), async (before, late, after) => {
    const run = new Run();
    await run.play(before);
    const former = run.ledger;
    await run.play(['restart']);
    await note(former, late.channel, late.lose, late.member);
    await run.play([...after, late]);
    expect(run.silent()).toEqual([]);
  });
  await fc.assert(property, { numRuns: 2_000 });
});

test('an acknowledgement that is answered holds, whatever became of the tries before it', async () => {
  const isLate = fc.boolean();
  const property = fc.property(
    stepsMax(8),
    seq,
    faults,
    isLate,
    async (steps, upTo, fates, late) => {
      const run = new Run();
      await run.play([...steps, 'restart']); // all that is listed is stored
      const former = run.ledger;
      await run.play(['restart']);
      if (late) await note(former, 'elsewhere', FAR_SEQ, BOB);
      const left = [...fates];
      run.store.fault = () => left.shift() ?? 'none';
      for (let tries = 1; (await run.acknowledge(upTo)).kind !== 'done'; tries++)
        expect(tries).toBeLessThan(ACKNOWLEDGE_TRIES_MAX);
      await run.play(['restart']);
      expect(run.listed().filter((g) => g.to <= upTo)).toEqual([]);
    },
  );
  await fc.assert(property, { numRuns: 1_000 });
});

test('losses in rows that cannot be written are not told again for being acknowledged', async () => {
  const property = fc.property(stepsMax(6), loss, async (steps, last) => {
    const run = new Run();
    await run.play(steps);
    const { store } = run;
    const write = store.write.bind(store);
    store.write = async (key, ...rest) =>
      key === memberKey(BOB) ? write(key, ...rest) : refused('store-full');
    await run.play([last]);
    await run.acknowledge(Number.MAX_SAFE_INTEGER);
    await setImmediate(); // the writes that it set off
    expect(run.listed()).toEqual([]);
  });
  await fc.assert(property, { numRuns: 1_000 });
});
