/** The cells of one place: a key, its value, the next place of its bucket, and its ordinal. */
const [KEY, VALUE, NEXT, ORDINAL, CELLS] = [0, 1, 2, 3, 4];
const NOWHERE = -1;
/** Powers of two. An emptied table of more than `kept` places is given up. */
const PLACES = { first: 4, kept: 8 };
/** 2^32 by the golden ratio: sequences at any fixed distance spread over the buckets. */
const SPREAD = 0x9e3779b1 | 0;
const NO_CELLS: unknown[] = [];
const NO_BUCKETS = [NOWHERE, NOWHERE];

/**
 * A `Map` by whole numbers, for entries that come and go by the thousand a second. Its order, and
 * what a loop sees of changes, are those of a `Map`.
 *
 * A table that a `Map` has outgrown keeps its entries and points to the next one. So once one is among
 * the engine's old objects, all that pass through the later ones become old too, and wait for a full
 * collection. This one moves its entries up in place (ADR 71).
 */
export class SeqMap<Value> {
  /** In the order of insertion. The place of a deleted entry has no key. */
  private cells = NO_CELLS;
  /** The first place of each. */
  private buckets = NO_BUCKETS;
  /** Bits of a hash that name no bucket. */
  private shift = 31;
  /** Behind the last place that is taken. */
  private end = 0;
  private count = 0;
  private inserted = 0;

  get size(): number {
    return this.count;
  }

  has(key: number): boolean {
    return this.placeOf(key) !== NOWHERE;
  }

  get(key: number): Value | undefined {
    const at = this.placeOf(key);
    return at === NOWHERE ? undefined : (this.cells[at + VALUE] as Value);
  }

  set(key: number, value: Value): void {
    const at = this.placeOf(key);
    if (at !== NOWHERE) {
      this.cells[at + VALUE] = value;
      return;
    }
    if (this.end === this.cells.length) this.makeRoom();
    this.append(key, value, ++this.inserted);
    this.count++;
  }

  delete(key: number): boolean {
    const { cells, buckets } = this;
    const bucket = this.bucketOf(key);
    let before = NOWHERE;
    let at = buckets[bucket] as number;
    for (; at !== NOWHERE && cells[at + KEY] !== key; at = cells[at + NEXT] as number) before = at;
    if (at === NOWHERE) return false;
    if (before === NOWHERE) buckets[bucket] = cells[at + NEXT] as number;
    else cells[before + NEXT] = cells[at + NEXT];
    cells[at + KEY] = undefined;
    cells[at + VALUE] = undefined;
    if (--this.count > 0) return true;
    this.end = 0;
    if (cells.length > PLACES.kept * CELLS) this.clear();
    return true;
  }

  clear(): void {
    this.cells.fill(undefined, 0, this.end);
    this.cells = NO_CELLS;
    this.buckets = NO_BUCKETS;
    this.shift = 31;
    this.end = 0;
    this.count = 0;
  }

  keys(): IterableIterator<number> {
    return new Walk(this, KEY);
  }

  values(): IterableIterator<Value> {
    return new Walk(this, VALUE);
  }

  *[Symbol.iterator](): IterableIterator<[number, Value]> {
    for (const key of this.keys()) yield [key, this.get(key) as Value];
  }

  /** @internal */
  cellAt(at: number): unknown {
    return this.cells[at];
  }

  /** @internal Of the first entry that was inserted after the one of that ordinal, which lay at `last`. */
  placeBehind(last: number, ordinal: number): number {
    const { cells, end } = this;
    const isUnmoved = last !== NOWHERE && last < end && cells[last + ORDINAL] === ordinal;
    let at = isUnmoved ? last + CELLS : 0;
    while (
      at < end &&
      (cells[at + KEY] === undefined || (cells[at + ORDINAL] as number) <= ordinal)
    )
      at += CELLS;
    return at < end ? at : NOWHERE;
  }

  private bucketOf(key: number): number {
    return Math.imul(key, SPREAD) >>> this.shift;
  }

  private placeOf(key: number): number {
    const { cells } = this;
    let at = this.buckets[this.bucketOf(key)] as number;
    while (at !== NOWHERE && cells[at + KEY] !== key) at = cells[at + NEXT] as number;
    return at;
  }

  private append(key: number, value: unknown, ordinal: unknown): void {
    const { cells, buckets, end } = this;
    const bucket = this.bucketOf(key);
    cells[end + KEY] = key;
    cells[end + VALUE] = value;
    cells[end + NEXT] = buckets[bucket];
    cells[end + ORDINAL] = ordinal;
    buckets[bucket] = end;
    this.end += CELLS;
  }

  /** Closes the gaps. Afterwards a third of the places at least is free, and of a large table a quarter taken. */
  private makeRoom(): void {
    const { cells, end } = this;
    let places = Math.max(PLACES.first, cells.length / CELLS);
    if (3 * this.count > 2 * places) places *= 2;
    while (places > PLACES.kept && 4 * this.count < places) places /= 2;
    if (places * CELLS !== cells.length) {
      this.cells = new Array(places * CELLS).fill(undefined);
      this.buckets = new Array(places);
      this.shift = Math.clz32(places - 1);
    }
    this.buckets.fill(NOWHERE);
    this.end = 0;
    for (let at = 0; at < end; at += CELLS) {
      const key = cells[at + KEY] as number | undefined;
      if (key !== undefined) this.append(key, cells[at + VALUE], cells[at + ORDINAL]);
    }
    cells.fill(undefined, cells === this.cells ? this.end : 0);
  }
}

/** One cell of each entry. A generator would make an object for each step. */
class Walk<T> implements IterableIterator<T> {
  private readonly map: SeqMap<unknown>;
  private readonly cell: number;
  private at = NOWHERE;
  private ordinal = 0;
  private done = false;

  constructor(map: SeqMap<unknown>, cell: number) {
    this.map = map;
    this.cell = cell;
  }

  next(): IteratorResult<T> {
    const { map } = this;
    const at = this.done ? NOWHERE : map.placeBehind(this.at, this.ordinal);
    const done = at === NOWHERE;
    this.at = at;
    this.done = done;
    if (!done) this.ordinal = map.cellAt(at + ORDINAL) as number;
    return { value: done ? undefined : map.cellAt(at + this.cell), done } as IteratorResult<T>;
  }

  [Symbol.iterator](): this {
    return this;
  }
}

/** The `Set` of a {@link SeqMap}. */
export class SeqSet {
  private readonly map = new SeqMap<undefined>();

  get size(): number {
    return this.map.size;
  }

  has(seq: number): boolean {
    return this.map.has(seq);
  }

  add(seq: number): void {
    this.map.set(seq, undefined);
  }

  delete(seq: number): boolean {
    return this.map.delete(seq);
  }

  [Symbol.iterator](): IterableIterator<number> {
    return this.map.keys();
  }
}
