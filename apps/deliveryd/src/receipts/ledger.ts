import {
  addCopy,
  addPlace,
  type Departure,
  newTally,
  rowsOf,
  type Tally,
  talliesOf,
} from './tally.ts';

/** Posts whose tallies are stored together. */
export const CHUNK_POSTS = 256;
/** Chunks that are kept: tallies of the last 32,768 posts of the channel stream. */
export const CHUNKS_MAX = 128;
/** Stretches that a daemon which ended without a word left uncounted. */
export const HOLES_MAX = 16;

/** A post, by its place in one incarnation of the channel stream. */
export interface PostPlace {
  readonly incarnation: string;
  readonly seq: number;
}

type Stretch = readonly [afterSeq: number, throughSeq: number];

/** What is known of the whole: everything between `floor` and `seq` but the holes. */
export interface Head extends PostPlace {
  /** Posts up to this one are not counted (any more). */
  readonly floor: number;
  readonly holes: readonly Stretch[];
}

export interface Chunk {
  readonly number: number;
  readonly tallies: Map<number, Tally>;
}

/** Most chunks are never touched again. They rest as a text, which takes a fifth of the room. */
class Kept implements Chunk {
  readonly number: number;
  /** Since it was stored last. */
  changed = false;
  #tallies: Map<number, Tally> | string;

  constructor({ number, tallies }: Chunk) {
    this.number = number;
    this.#tallies = tallies;
  }

  get tallies(): Map<number, Tally> {
    if (typeof this.#tallies === 'string') this.#tallies = talliesOf(JSON.parse(this.#tallies));
    return this.#tallies;
  }

  /** Tallies that it gave out before are no longer its own. */
  rest(): void {
    if (typeof this.#tallies !== 'string') this.#tallies = JSON.stringify(rowsOf(this.#tallies));
  }
}

export interface Saved {
  readonly head: Head;
  readonly chunks: readonly Chunk[];
}

/**
 * Tallies of the newest posts, by events. Pure. A post without a tally has no copy, if it lies where
 * everything was counted; elsewhere nobody can tell any more.
 */
export class ReceiptLedger {
  #incarnation = '';
  #floor = 0;
  #holes: Stretch[] = [];
  #newest = 0;
  #savedSeq: number | undefined;
  readonly #chunks = new Map<number, Kept>();
  /** Copies of one post come one after the other. */
  #last: { readonly seq: number; readonly tally: Tally; readonly chunk: Kept } | undefined;

  /**
   * With what is stored and the place up to which fan-out had passed for good when it began: copies of
   * later posts are told anew, all of them, since none could leave the store.
   */
  begin(saved: Saved | undefined, at: PostPlace): void {
    this.#reset(at.incarnation, at.seq);
    if (saved === undefined || saved.head.incarnation !== at.incarnation) return;
    const { floor, holes, seq } = saved.head;
    this.#floor = floor;
    this.#holes = [...holes];
    if (seq < at.seq) this.#holes.push([seq, at.seq]);
    while (this.#holes.length > HOLES_MAX)
      this.#floor = Math.max(this.#floor, this.#holes.shift()?.[1] ?? 0);
    for (const chunk of saved.chunks) this.#newest = Math.max(this.#newest, chunk.number);
    for (const chunk of saved.chunks)
      if (chunk.number > this.#newest - CHUNKS_MAX) this.#chunks.set(chunk.number, new Kept(chunk));
  }

  stored(post: PostPlace, storeSeq: number): void {
    if (post.incarnation !== this.#incarnation) return;
    const tally = this.#tallyOf(post.seq);
    if (tally !== undefined) addCopy(tally, storeSeq);
  }

  left(post: PostPlace, how: Departure): void {
    const tally = this.#known(post);
    if (tally !== undefined) tally[how]++;
  }

  /** A dead letter is an entry again, at another place. */
  putBack(post: PostPlace, storeSeq: number): void {
    const tally = this.#known(post);
    if (tally === undefined) return;
    addPlace(tally, storeSeq);
    tally.deadLettered = Math.max(0, tally.deadLettered - 1);
  }

  /** Good until the next `changes`. `expired`: nobody can tell any more. `undefined`: nobody was stored a copy. */
  at(post: PostPlace): Readonly<Tally> | 'expired' | undefined {
    if (post.incarnation !== this.#incarnation || this.#isUncounted(post.seq)) return 'expired';
    return this.#chunks.get(numberOf(post.seq))?.tallies.get(post.seq);
  }

  /**
   * What has changed since the last time, without the posts that fan-out has not passed for good: those
   * come again after a crash. `undefined`: nothing has.
   */
  changes(passed: PostPlace): Saved | undefined {
    if (passed.incarnation !== this.#incarnation) return undefined;
    this.#last = undefined;
    for (const chunk of this.#chunks.values()) if (!chunk.changed) chunk.rest();
    const changed = [...this.#chunks.values()].filter((chunk) => chunk.changed);
    if (changed.length === 0 && passed.seq === this.#savedSeq) return undefined;
    this.#savedSeq = passed.seq;
    const chunks = changed.map((chunk) => {
      const { number, tallies } = chunk;
      const covered = new Map([...tallies].filter(([seq]) => seq <= passed.seq));
      chunk.changed = covered.size < tallies.size;
      return { number, tallies: covered };
    });
    const { incarnation, seq } = passed;
    return { head: { incarnation, seq, floor: this.#floor, holes: this.#holes }, chunks };
  }

  /** They could not be stored. */
  unsaved(chunks: readonly Chunk[]): void {
    this.#savedSeq = undefined;
    for (const { number } of chunks) {
      const chunk = this.#chunks.get(number);
      if (chunk !== undefined) chunk.changed = true;
    }
  }

  #reset(incarnation: string, floor: number): void {
    this.#incarnation = incarnation;
    this.#floor = floor;
    this.#holes = [];
    this.#newest = 0;
    this.#savedSeq = undefined;
    this.#chunks.clear();
    this.#last = undefined;
  }

  #isUncounted(seq: number): boolean {
    return (
      seq <= this.#floor || this.#holes.some(([after, through]) => after < seq && seq <= through)
    );
  }

  #known({ incarnation, seq }: PostPlace): Tally | undefined {
    if (incarnation !== this.#incarnation) return undefined;
    const chunk = this.#chunks.get(numberOf(seq));
    const tally = chunk?.tallies.get(seq);
    if (chunk !== undefined && tally !== undefined) chunk.changed = true;
    return tally;
  }

  #tallyOf(seq: number): Tally | undefined {
    if (this.#last?.seq === seq) {
      this.#last.chunk.changed = true;
      return this.#last.tally;
    }
    if (this.#isUncounted(seq)) return undefined;
    const number = numberOf(seq);
    const chunk = this.#chunks.get(number) ?? this.#open(number);
    const tally = chunk.tallies.get(seq) ?? newTally();
    chunk.tallies.set(seq, tally);
    chunk.changed = true;
    this.#last = { seq, tally, chunk };
    return tally;
  }

  #open(number: number): Kept {
    const chunk = new Kept({ number, tallies: new Map() });
    this.#chunks.set(number, chunk);
    if (number <= this.#newest) return chunk;
    this.#newest = number;
    const oldest = number - CHUNKS_MAX + 1;
    this.#floor = Math.max(this.#floor, oldest * CHUNK_POSTS - 1);
    this.#holes = this.#holes.filter(([, through]) => through > this.#floor);
    for (const known of this.#chunks.keys()) if (known < oldest) this.#chunks.delete(known);
    return chunk;
  }
}

const numberOf = (seq: number): number => Math.floor(seq / CHUNK_POSTS);
