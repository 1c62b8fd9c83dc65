import { judgeRelease, limitsOf, type StoredEntry, settingsOf } from '@plane3/reader';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { INCARNATION, World } from './world.ts';

const NAMES = ['ann', 'bob'] as const;
const CHANNELS = ['a', 'b'] as const;
const ROOM_FOR_ALL = 1 << 20;
const SETTINGS = {
  windowEntries: 3,
  windowBytes: 100,
  pageEntries: 4,
  purgeFrom: 2,
  purgesCopies: true,
  ackWaitMs: 1_000,
  sweepMs: 100,
  refusedFirstMs: 200,
  refusedCeilingMs: 1_000,
};

type Name = (typeof NAMES)[number];
type Act =
  | { do: 'post'; m: Name; c: 'a' | 'b'; mention: boolean; bytes: number; told: boolean }
  | { do: 'tell' }
  | { do: 'attach'; m: Name; forMs: number }
  | { do: 'detach'; m: Name }
  | { do: 'ack'; m: Name; how: 'ack' | 'term' | 'nak' | 'forged' | 'unheard' | 'term unheard' }
  | { do: 'pull'; m: Name }
  /** Whatever lies there. */
  | { do: 'refuse'; m: Name }
  | { do: 'rights'; m: Name; allow: ('a' | 'b')[]; told: boolean }
  | { do: 'leave'; m: Name; c: 'a' | 'b' }
  | { do: 'view'; current: boolean }
  | { do: 'fan-out'; passed: boolean }
  | { do: 'faults'; per: number }
  | { do: 'retract'; m: Name }
  | { do: 'kill' }
  | { do: 'wait'; ms: number };

const m = fc.constantFrom(...NAMES);
const c = fc.constantFrom(...CHANNELS);
const act: fc.Arbitrary<Act> = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.record({
      do: fc.constant('post' as const),
      m,
      c,
      mention: fc.boolean(),
      bytes: fc.integer({ min: 1, max: 60 }),
      told: fc.boolean(),
    }),
  },
  {
    weight: 5,
    arbitrary: fc.record({
      do: fc.constant('attach' as const),
      m,
      forMs: fc.integer({ min: 50, max: 5_000 }),
    }),
  },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('detach' as const), m }) },
  { weight: 2, arbitrary: fc.constant<Act>({ do: 'tell' }) },
  {
    weight: 6,
    arbitrary: fc.record({
      do: fc.constant('ack' as const),
      m,
      how: fc.constantFrom(
        ...(['ack', 'ack', 'term', 'nak', 'forged', 'unheard', 'term unheard'] as const),
      ),
    }),
  },
  { weight: 4, arbitrary: fc.record({ do: fc.constant('pull' as const), m }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constant('refuse' as const), m }) },
  {
    weight: 3,
    arbitrary: fc.record({
      do: fc.constant('rights' as const),
      m,
      allow: fc.subarray([...CHANNELS]),
      told: fc.boolean(),
    }),
  },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('leave' as const), m, c }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('view' as const), current: fc.boolean() }) },
  {
    weight: 1,
    arbitrary: fc.record({ do: fc.constant('fan-out' as const), passed: fc.boolean() }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      do: fc.constant('faults' as const),
      per: fc.integer({ min: 0, max: 3 }),
    }),
  },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('retract' as const), m }) },
  { weight: 1, arbitrary: fc.constant<Act>({ do: 'kill' }) },
  {
    weight: 4,
    arbitrary: fc.record({
      do: fc.constant('wait' as const),
      ms: fc.integer({ min: 1, max: 3_000 }),
    }),
  },
);

/** What really occurred over all runs: a law that nothing tries proves nothing. */
const HARD_CASES = [
  ...['redelivered', 'adopted', 'publishesRepeated', 'readsFailed', 'spentPurged'],
  ...['left', 'not-allowed', 'expired', 'detached', 'refused'],
];
const occurred = new Map<string, number>();
let purged = 0;
const note = (w: World): void => {
  const { disposed, takenBack, acksIgnored, durables, disconnects, deadLetters, ...plain } =
    w.reader.status().counters;
  const all = { ...plain, ...disposed, ...takenBack, ...acksIgnored, ...deadLetters };
  for (const [k, n] of Object.entries(all)) occurred.set(k, (occurred.get(k) ?? 0) + n);
};

/** Holds the laws while a world is driven at random, and knows what really happened. */
class Auditor {
  readonly w: World;
  readonly keys = new Map<Name, string>();
  readonly generations = new Map<string, number>();
  /** Entry ids that their member truly confirmed, by whatever copy. */
  readonly confirmed = new Set<string>();
  readonly posted: StoredEntry[] = [];
  readonly pulled: { member: string; copySeq: number; storedNs: string; entryId: string }[] = [];
  /** Copies that their member refused. */
  readonly refused = new Set<number>();
  /** By entry id: how many copies had ever been stored when its dead letter was. */
  readonly buried = new Map<string, number>();
  /** Found inside of the reader's own calls, where a throw would be lost. */
  readonly violations: string[] = [];
  #faultEvery = 0;
  #calls = 0;

  constructor(attemptsMax = 2, sharedBytesMax = ROOM_FOR_ALL) {
    this.w = new World({ ...SETTINGS, attemptsMax, sharedBytesMax });
    const { w } = this;
    for (const n of NAMES) {
      this.keys.set(n, w.member(n, [...CHANNELS]));
      for (const ch of CHANNELS) this.generations.set(`${n}|${ch}`, 1);
    }
    w.removesMany = true;
    w.handOver.fault = () => this.#fault();
    w.store.fault = () => this.#fault();
    w.charges.fault = () => this.#fault();
    w.dead.fault = () => this.#fault();
    w.dead.onBury = ({ entry }) => {
      const { entryId, storeSeq } = entry;
      if (this.buried.has(entryId)) this.violations.push(`buried twice ${entryId}`);
      if (!w.store.entries.has(storeSeq)) this.violations.push(`buried after it left ${entryId}`);
      this.buried.set(entryId, w.handOver.history.length);
    };
    const publish = w.handOver.publish.bind(w.handOver);
    w.handOver.publish = (copy, onAnswer, fence) => {
      if (copy.isAllowed(copy.entry) && this.verdict(copy.entry).kind !== 'allow')
        this.violations.push(`handed over ${copy.entry.entryId}.${copy.handOver}`);
      publish(copy, onAnswer, fence);
    };
    const removing = (e: StoredEntry | undefined): void => {
      if (e === undefined) return;
      const v = this.verdict(e);
      const isDue = v.kind !== 'refuse' || v.effect !== 'dispose';
      const owed = isDue && !this.buried.has(e.entryId);
      if (owed && !this.confirmed.has(e.entryId)) this.violations.push(`removed ${e.entryId}`);
    };
    const remove = w.store.remove.bind(w.store);
    w.store.remove = (storeSeq) => {
      removing(w.store.entries.get(storeSeq));
      return remove(storeSeq);
    };
    const removeBelow = w.store.removeBelow.bind(w.store);
    w.store.removeBelow = (member, below) => {
      const these = w.store.of(member).filter((e) => e.storeSeq < below);
      for (const e of these) removing(e);
      purged += these.length;
      return removeBelow(member, below);
    };
    const removeCopiesBelow = w.handOver.removeCopiesBelow.bind(w.handOver);
    w.handOver.removeCopiesBelow = (below, of) => {
      for (const { copySeq, entryId, member, storeSeq = 0 } of w.handOver.copies.values()) {
        const isNewest =
          w.handOver.history.findLast((c) => c.entryId === entryId)?.copySeq === copySeq;
        const isOfUse = isNewest && w.store.entries.has(storeSeq) && !this.refused.has(copySeq);
        if (copySeq < below && (of ?? member) === member && isOfUse)
          this.violations.push(`purged the copy of ${entryId}`);
      }
      return removeCopiesBelow(below, of);
    };
  }

  #fault(): 'before' | 'after' | undefined {
    if (this.#faultEvery === 0 || ++this.#calls % (this.#faultEvery + 2) !== 0) return undefined;
    return this.#calls % 2 === 0 ? 'before' : 'after';
  }

  key = (n: Name): string => this.keys.get(n) ?? '';

  verdict(e: StoredEntry) {
    const { rights, memberships } = this.w;
    return judgeRelease(e, {
      rights: { current: rights.isCurrent(), row: rights.rowOf(e.entry.member) },
      membership: memberships.generationState({
        member: e.entry.member,
        channel: e.channel,
        generation: e.entry.generation,
      }),
      leaveBoundary: 'hard',
    });
  }

  async run(a: Act): Promise<void> {
    const { w } = this;
    const waiting: Promise<unknown>[] = [];
    switch (a.do) {
      case 'post': {
        const generation = this.generations.get(`${a.m}|${a.c}`) ?? 1;
        const kind = a.mention ? 'mention' : 'durable';
        const e = w.put(this.key(a.m), { channel: a.c, kind, generation, bytes: a.bytes });
        this.posted.push(e);
        if (a.told) w.reader.noteStored(e);
        else w.untold.set(e.storeSeq, this.key(a.m));
        break;
      }
      case 'tell':
        this.#tellLate();
        break;
      case 'attach':
        w.attachments.tell({ kind: 'present', member: this.key(a.m), forMs: a.forMs });
        break;
      case 'detach':
        w.attachments.tell({ kind: 'absent', member: this.key(a.m) });
        break;
      case 'pull':
        this.pulled.push(...w.handOver.of(this.key(a.m)));
        break;
      case 'refuse':
        this.pulled.unshift(...w.handOver.of(this.key(a.m)));
        for (const _ of w.handOver.of(this.key(a.m))) this.#ack(this.key(a.m), 'term');
        break;
      case 'ack':
        this.#ack(this.key(a.m), a.how);
        break;
      case 'rights':
        w.rights.set(this.key(a.m), a.allow);
        if (a.told) waiting.push(this.#narrowed(a.m, a.allow));
        break;
      case 'leave':
        waiting.push(this.#leave(a.m, a.c));
        break;
      case 'view':
        w.rights.current = a.current;
        break;
      case 'fan-out':
        w.mayLeave = () => a.passed;
        w.reader.progressed();
        break;
      case 'faults':
        this.#faultEvery = a.per;
        break;
      case 'retract':
        waiting.push(w.reader.retract(this.key(a.m)));
        break;
      case 'kill':
        note(w);
        await this.#boot();
        break;
      case 'wait':
        await w.time.advance(a.ms);
        break;
    }
    // Left to itself a failure would lose the acts that have led to it.
    for (const act of waiting) act.catch((e) => this.violations.push(String(e)));
    if (waiting.length > 0) await w.time.advance(500);
    else await w.time.settle();
  }

  async #boot(): Promise<void> {
    this.#faultEvery = 0;
    await this.w.boot();
  }

  /** The answer to a write comes at last. */
  #tellLate(): void {
    const { w } = this;
    const [storeSeq] = w.untold.keys();
    if (storeSeq === undefined) return;
    w.untold.delete(storeSeq);
    const e = w.store.entries.get(storeSeq);
    if (e !== undefined) w.reader.noteStored(e);
  }

  #ack(member: string, how: Extract<Act, { do: 'ack' }>['how']): void {
    const i = this.pulled.findIndex((p) => p.member === member);
    const [copy] = i < 0 ? [] : this.pulled.splice(i, 1);
    if (copy === undefined) return;
    const full = { ...copy, storeSeq: undefined, handOver: 1, bytes: 0 };
    if (how === 'forged') {
      this.w.handOver.say({
        durable: `dlv_${member.replaceAll('.', '-')}`,
        seq: copy.copySeq,
        storedNs: `${copy.storedNs}1`,
        payload: 'ack',
      });
      return;
    }
    if (how === 'ack' || how === 'unheard') this.confirmed.add(copy.entryId);
    const isRefusal = how === 'term' || how === 'term unheard';
    if (isRefusal) this.refused.add(copy.copySeq);
    this.w.handOver.ack(full, {
      payload: isRefusal ? 'term' : how === 'unheard' ? 'ack' : how,
      heard: how !== 'unheard' && how !== 'term unheard',
    });
  }

  /** What the member's durable may still give out: not what it refused. */
  #inReachOf(member: string): { entryId: string }[] {
    return this.w.handOver.of(member).filter((c) => !this.refused.has(c.copySeq));
  }

  /** Once it is answered, nothing of other channels lies within reach. A later leave has its own answer. */
  async #narrowed(n: Name, allow: readonly string[]): Promise<void> {
    const member = this.key(n);
    const { revision } = this.w.rights.rowOf(member) ?? { revision: 0 };
    const { reader } = this.w;
    await reader.rightsChanged(member);
    if (this.w.reader !== reader) return; // killed meanwhile: nobody hears its answer
    if (this.w.rights.rowOf(member)?.revision !== revision) return;
    for (const copy of this.#inReachOf(member)) {
      const e = this.posted.find((p) => p.entryId === copy.entryId);
      if (e !== undefined && this.w.store.entries.has(e.storeSeq) && !this.confirmed.has(e.entryId))
        expect(allow, `still within reach: ${e.entryId}`).toContain(e.channel);
    }
  }

  async #leave(n: Name, channel: 'a' | 'b'): Promise<void> {
    const member = this.key(n);
    const generation = this.generations.get(`${n}|${channel}`) ?? 1;
    const interval = { incarnation: INCARNATION, joinCursor: 0 };
    this.w.memberships.set(member, channel, generation, {
      kind: 'closed',
      leaveCursor: 1_000_000,
      ...interval,
    });
    this.generations.set(`${n}|${channel}`, generation + 1);
    this.w.memberships.set(member, channel, generation + 1, { kind: 'open', ...interval });
    const o = await this.w.reader.dispose({ member, channel, generation, reason: 'left' });
    if (o.kind !== 'done') return;
    for (const copy of this.#inReachOf(member)) {
      const e = this.posted.find((p) => p.entryId === copy.entryId);
      const meant = e?.channel === channel && e.entry.generation === generation;
      if (meant) expect(this.confirmed.has(copy.entryId), 'surfaces after a leave').toBe(true);
    }
  }

  bounds(): void {
    for (const [entryId, from] of this.buried)
      expect(
        this.w.handOver.history.slice(from).filter((c) => c.entryId === entryId),
        'handed over as a dead letter',
      ).toEqual([]);
    expect(this.violations).toEqual([]);
    const limits = limitsOf(settingsOf(SETTINGS));
    const s = this.w.reader.status();
    // A start adopts also what was confirmed and could not leave the store yet.
    expect(s.handedOver).toBeLessThanOrEqual(NAMES.length * limits.heldMax);
    expect(s.attached + s.lingering).toBeLessThanOrEqual(NAMES.length);
  }

  /** Everything is put right: then whatever is owed reaches its member and is confirmed. */
  async finish(): Promise<void> {
    const { w } = this;
    w.rights.current = true;
    w.mayLeave = () => true;
    await this.#boot();
    for (const n of NAMES) {
      w.rights.set(this.key(n), [...CHANNELS]);
      void w.reader.rightsChanged(this.key(n));
    }
    for (let round = 0; round < 60 && w.store.entries.size > 0; round++) {
      for (const n of NAMES) {
        await w.attach(this.key(n), 60_000);
        for (const copy of w.handOver.of(this.key(n))) {
          this.confirmed.add(copy.entryId);
          w.handOver.ack(copy);
        }
      }
      await w.time.advance(500);
    }
    expect([...w.store.entries.values()].map((e) => e.entryId)).toEqual([]);
    await w.time.advance(20_000);
    note(w);
    expect(this.violations).toEqual([]);
    expect(w.handOver.copies.size).toBe(0);
    expect(w.reader.status()).toMatchObject({ handedOver: 0, leavingParked: 0, openPublishes: 0 });
  }
}

test('whatever happens: released only when allowed, gone only when confirmed, a dead letter or owed no more, bounded, and in the end all of it arrives', async () => {
  await fc.assert(
    fc.property(
      fc.array(act, { minLength: 30, maxLength: 90, size: 'max' }),
      fc.integer({ min: 1, max: 3 }),
      fc.constantFrom(ROOM_FOR_ALL, 1, 50),
      async (acts, attemptsMax, sharedBytesMax) => {
        const a = new Auditor(attemptsMax, sharedBytesMax);
        await a.w.boot();
        for (const x of acts) {
          await a.run(x);
          a.bounds();
        }
        await a.finish();
      },
    ),
    { numRuns: 120 },
  );
  for (const hard of HARD_CASES) expect(occurred.get(hard) ?? 0, hard).toBeGreaterThan(0);
  expect(purged).toBeGreaterThan(20);
  expect(occurred.get('removedUnknown')).toBe(0);
}, 60_000);

test("a daemon killed at any point raises an entry's hand-over count by at most one", async () => {
  const step = fc.oneof(
    fc.record({
      do: fc.constant('post' as const),
      m,
      c,
      mention: fc.constant(false),
      bytes: fc.constant(5),
      told: fc.boolean(),
    }),
    fc.record({ do: fc.constant('attach' as const), m, forMs: fc.constant(600_000) }),
    fc.record({ do: fc.constant('pull' as const), m }),
    fc.record({
      do: fc.constant('ack' as const),
      m,
      how: fc.constantFrom('ack' as const, 'unheard'),
    }),
    fc.constant<Act>({ do: 'kill' }),
  );
  await fc.assert(
    fc.property(fc.array(step, { minLength: 10, maxLength: 60, size: 'max' }), async (acts) => {
      const a = new Auditor();
      await a.w.boot();
      for (const x of acts) {
        const before = new Map<string, number>();
        for (const h of a.w.handOver.history) before.set(h.entryId, h.handOver);
        await a.run(x);
        for (const h of a.w.handOver.history)
          expect(h.handOver).toBeLessThanOrEqual((before.get(h.entryId) ?? 0) + 1);
      }
      // Nothing was taken back here, so nothing was handed over twice at all.
      const counts = new Map<string, number>();
      for (const h of a.w.handOver.history) counts.set(h.entryId, (counts.get(h.entryId) ?? 0) + 1);
      expect([...counts.values()].filter((n) => n > 1)).toEqual([]);
    }),
    { numRuns: 100 },
  );
}, 60_000);
