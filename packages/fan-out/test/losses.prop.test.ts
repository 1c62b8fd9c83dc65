import type { FanOut } from '@plane3/fan-out';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeGapRow, type GapRow } from '../src/gap-row.ts';
import { breathe, key, peer, World } from './world.ts';

/**
 * Nothing is lost in silence: whatever of a channel is behind the cursor was stored for each of its
 * members, or a notice that names it is stored, whichever operations fail and whenever it crashes.
 */
const ENTRIES_MAX = 4;
const BOB = key('bob');
const MEMBERS = [BOB, key('carol')];

type Step =
  | { do: 'post'; from: string; channel: string }
  | { do: 'evict'; share: number }
  | { do: 'take'; who: string }
  | { do: 'breathe' }
  | { do: 'pass'; ms: number }
  | { do: 'crash' };

const steps: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.record({
      do: fc.constant('post' as const),
      from: fc.constantFrom('alice', 'erin'),
      channel: fc.constantFrom('team', 'ops'),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({ do: fc.constant('evict' as const), share: fc.constantFrom(0.5, 1) }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ do: fc.constant('take' as const), who: fc.constantFrom(...MEMBERS) }),
  },
  { weight: 5, arbitrary: fc.constant({ do: 'breathe' as const }) },
  {
    weight: 3,
    arbitrary: fc.record({ do: fc.constant('pass' as const), ms: fc.constantFrom(50, 500, 3_000) }),
  },
  { weight: 1, arbitrary: fc.constant({ do: 'crash' as const }) },
);

const faults = fc.array(fc.constantFrom('none', 'none', 'lost-answer', 'not-done'), {
  maxLength: 40,
});

class Model {
  readonly w = new World();
  daemon!: FanOut;
  /** `seq>member` of each copy that was ever stored. */
  readonly stored = new Set<string>();
  readonly posts: { seq: number; channel: string }[] = [];

  constructor(putFaults: string[], noteFaults: string[]) {
    const { w } = this;
    w.chat.perSubjectMax = 6;
    for (const n of ['bob', 'carol'])
      for (const c of ['team', 'ops']) w.directory.join(peer(n), c, 0, 1);
    w.inbox.fault = (op) => (op === 'put' ? ((putFaults.shift() ?? 'none') as 'none') : 'none');
    w.gapStore.fault = () => (noteFaults.shift() ?? 'none') as 'none';
  }

  async start(): Promise<void> {
    this.daemon = await this.w.started({
      settings: { storeLimits: { entriesMax: ENTRIES_MAX } },
    });
  }

  async step(s: Step): Promise<void> {
    const { w } = this;
    if (s.do === 'post')
      this.posts.push({ seq: w.post({ from: s.from, channel: s.channel }), channel: s.channel });
    else if (s.do === 'evict') w.chat.evictThrough(Math.floor(w.chat.lastSeq * s.share));
    else if (s.do === 'take') {
      const mine = w.inbox.copies.find(
        (c) => c.member === s.who && c.entry.seq <= (w.inbox.cursor?.seq ?? 0),
      );
      if (mine !== undefined) w.inbox.remove(mine.storeSeq);
      this.daemon.roomMade(s.who, mine?.body.length ?? 0);
    } else if (s.do === 'breathe') await breathe();
    else if (s.do === 'pass') w.time.advance(s.ms);
    else {
      const term = this.daemon['term'];
      if (term !== undefined) term.over = true;
      await this.start();
    }
    this.check();
  }

  check(): void {
    const { w } = this;
    for (const c of w.inbox.copies) this.stored.add(`${c.entry.seq}>${c.member}`);
    const rows = new Map<string, GapRow | undefined>(
      [...w.gapStore.rows].map(([k, r]) => [k, decodeGapRow(r.value)]),
    );
    const told = (k: string, seq: number, channel?: string): boolean =>
      rows.get(k)?.notices.some((n) => n.from <= seq && n.to >= seq && n.channel === channel) ===
      true;
    const cursor = w.inbox.cursor?.seq ?? 0;
    const silent = this.posts.flatMap(({ seq, channel }) =>
      MEMBERS.filter(
        (m) =>
          seq <= cursor &&
          !this.stored.has(`${seq}>${m}`) &&
          !told('gaps.space', seq) &&
          !told(`gaps.channel.${channel}`, seq) &&
          !told(`gaps.member.${m}`, seq, channel),
      ).map((m) => `${seq}>${m}`),
    );
    expect(silent).toEqual([]);
  }
}

test('every post behind the cursor was stored for each member or is named by a stored notice', async () => {
  const sometimes = { evicted: 0, overLimit: 0, recoveries: 0 };
  await fc.assert(
    fc.property(
      fc.array(steps, { minLength: 20, maxLength: 80 }),
      faults,
      faults,
      async (todo, put, note) => {
        const m = new Model([...put], [...note]);
        await m.start();
        for (const s of todo) await m.step(s);
        m.w.inbox.fault = () => 'none';
        m.w.gapStore.fault = () => 'none';
        expect(await m.w.settle(m.daemon)).toBe(true);
        m.check();
        const { evicted, overLimit, recoveries } = m.daemon.status().counters;
        sometimes.evicted += evicted;
        sometimes.overLimit += overLimit;
        sometimes.recoveries += recoveries;
      },
    ),
    { numRuns: 150 },
  );
  expect(sometimes.evicted).toBeGreaterThan(20);
  expect(sometimes.overLimit).toBeGreaterThan(20);
  expect(sometimes.recoveries).toBeGreaterThan(20);
}, 60_000);
