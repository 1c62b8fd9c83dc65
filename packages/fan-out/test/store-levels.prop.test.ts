import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Admission, READ_EVERY_MS, StoreLevels } from '../src/store-levels.ts';

/** The level of one member beside its real store, while entries come and go in the middle of measurements. */

const MEMBER = `local.bob.${'u'.repeat(26)}`;
const BYTES_MAX = 100;
const ENTRIES_MAX = 16;
const HEAVY_BYTES = 25;
const RUNS = { numRuns: 5_000 };

class Member {
  readonly #levels = new StoreLevels({ entriesMax: ENTRIES_MAX, bytesMax: BYTES_MAX });
  readonly #store: { readonly bytes: number }[];
  #measuring: Generator<void> | undefined;
  #isCountAsked = false;
  nowMs = 0;
  /** Others are before it in the queue for ever. */
  isNeverRead = false;

  /** After a recovery, which takes its entries for `meanBytes` each. */
  constructor(sizes: readonly number[], meanBytes: number) {
    this.#store = sizes.map((bytes) => ({ bytes }));
    this.#levels.begin(new Map([[MEMBER, sizes.length]]), meanBytes);
  }

  get bytes(): number {
    return this.#store.reduce((sum, e) => sum + e.bytes, 0);
  }

  hasRoomFor(bytes: number, part = 1): boolean {
    return this.#store.length < ENTRIES_MAX * part && this.bytes + bytes <= BYTES_MAX * part;
  }

  post(bytes: number): boolean {
    return this.#take(this.#levels.admit(MEMBER, bytes, this.nowMs), bytes);
  }

  mention(bytes: number): boolean {
    return this.#take(this.#levels.admitMention(MEMBER, bytes, this.nowMs), bytes);
  }

  removeOldest(count: number): void {
    for (const e of this.#store.splice(0, count)) this.#levels.roomMade(MEMBER, e.bytes);
  }

  /** Its write is answered after so many questions of a measurement. */
  putBack(bytes: number, answers: number): void {
    this.#store.push({ bytes });
    this.measure(answers);
    this.#levels.roomTaken(MEMBER, bytes);
  }

  removeUntold(count: number): void {
    this.#store.splice(0, count);
  }

  /** Lets so many questions of a measurement be answered. */
  measure(answers = Number.POSITIVE_INFINITY): void {
    for (let i = 0; i < answers && this.#measuring !== undefined; i++)
      if (this.#measuring.next().done) this.#measuring = undefined;
  }

  #take(admission: Admission, bytes: number): boolean {
    this.#isCountAsked ||= admission.endsWith('measure');
    if (this.#isCountAsked) this.#measuring ??= this.#measurement();
    return !admission.startsWith('no') && this.#store.push({ bytes }) > 0;
  }

  *#measurement(): Generator<void> {
    while (this.#isCountAsked) {
      const before = this.#levels.levelOf(MEMBER);
      yield;
      const entries = this.#store.length;
      yield;
      this.#isCountAsked = false;
      const next = this.#levels.counted(MEMBER, entries, before, this.nowMs);
      if (next === 'read' && !this.isNeverRead) yield* this.#read();
    }
  }

  *#read(): Generator<void> {
    const before = this.#levels.levelOf(MEMBER);
    yield;
    const heaviestBytes = Math.max(0, ...this.#store.map((e) => e.bytes));
    const read = { entries: this.#store.length, bytes: this.bytes, heaviestBytes };
    yield;
    this.#levels.measured(MEMBER, read, before, this.nowMs);
  }
}

const size = fc.constantFrom(1, 10, HEAVY_BYTES);
const few = fc.integer({ min: 1, max: 5 });
const step = fc.oneof(
  fc.record({ post: size, times: few }),
  fc.record({ mention: size }),
  fc.record({ putBack: size, answers: fc.nat(5) }),
  fc.record({ remove: few }),
  fc.record({ measure: few }),
  fc.record({ waitMs: fc.constant(READ_EVERY_MS) }),
);
const story = fc.record({
  isNeverRead: fc.boolean(),
  sizes: fc.array(size, { maxLength: 8 }),
  meanBytes: fc.constantFrom(0, 1, 25),
  steps: fc.array(step, { maxLength: 40, size: 'max' }),
});
type Story = typeof story extends fc.Arbitrary<infer S> ? S : never;

function play(
  { sizes, meanBytes, steps, isNeverRead }: Story,
  onRefusal: (hadRoom: boolean) => void,
) {
  const m = new Member(sizes, meanBytes);
  m.isNeverRead = isNeverRead;
  for (const s of steps) {
    if ('mention' in s) {
      if (!m.mention(s.mention)) onRefusal(m.hasRoomFor(s.mention, 1 / 2));
    } else if ('putBack' in s) m.putBack(s.putBack, s.answers);
    else if ('remove' in s) m.removeOldest(s.remove);
    else if ('measure' in s) m.measure(s.measure);
    else if ('waitMs' in s) m.nowMs += s.waitMs;
    else for (let i = 0; i < s.times; i++) if (!m.post(s.post)) onRefusal(m.hasRoomFor(s.post));
  }
  return m;
}

test('no post or mention is refused that there is room for', async () => {
  const law = (hadRoom: boolean) => expect(hadRoom).toBe(false);
  await fc.assert(
    fc.property(story, (s) => void play(s, law)),
    RUNS,
  );
});

test('a member that has room and goes away is not refused for good', async () => {
  await fc.assert(
    fc.property(story, (s) => {
      const m = play(s, () => {});
      const isTakenLater = () => {
        m.measure();
        m.nowMs += READ_EVERY_MS;
        return m.post(1);
      };
      return !m.hasRoomFor(1) || isTakenLater() || isTakenLater() || isTakenLater();
    }),
    RUNS,
  );
});

test('however light a recovery took its entries for, a member grows by an eighth before they are read', async () => {
  const sizes = fc.array(size, { maxLength: 2 * ENTRIES_MAX, size: 'max' });
  await fc.assert(
    fc.property(sizes, sizes, (stored, posts) => {
      const m = new Member(stored, 0);
      const bytesMax = Math.max(BYTES_MAX, m.bytes + BYTES_MAX / 8) + HEAVY_BYTES;
      for (const bytes of posts) {
        m.post(bytes);
        m.measure();
      }
      expect(m.bytes).toBeLessThanOrEqual(bytesMax);
    }),
    RUNS,
  );
});

test('counts alone hold the limit, and refuse nothing for entries that left untold', async () => {
  const posts = fc.array(size, { maxLength: 40, size: 'max' });
  await fc.assert(
    fc.property(fc.array(size, { maxLength: 4 }), fc.nat(4), posts, (first, untold, later) => {
      const m = new Member([], 0);
      m.isNeverRead = true;
      for (const bytes of first) m.post(bytes);
      m.removeUntold(untold);
      for (const bytes of later) {
        m.measure();
        expect(m.post(bytes) || !m.hasRoomFor(bytes)).toBe(true);
      }
      expect(m.bytes).toBeLessThanOrEqual(BYTES_MAX + (1 + untold) * HEAVY_BYTES);
    }),
    RUNS,
  );
});
