import { isDeepStrictEqual } from 'node:util';
import type { Row } from './view-feed.ts';

export interface ViewRow<T> {
  readonly value: T;
  readonly revision: number;
}

type ChangeListener<T> = (key: string, value: T | undefined, revision: number) => void;

/** Keys and values, and the keys of which only a marker is left. */
class Contents<T> {
  readonly rows = new Map<string, ViewRow<T>>();
  /** Deleted, forged or unreadable: known to the stream, without a value for us. */
  readonly blanks = new Map<string, number>();
  /** The blanks that are not deleted. */
  readonly foreign = new Set<string>();
  /** Those that are, and do not expire. */
  readonly stayingMarkers = new Map<string, number>();
  revision = 0;
  /** Of the last row or marker that came. */
  delivered = 0;

  get known(): number {
    return this.rows.size + this.blanks.size;
  }

  /** Whether these have, at a revision that the earlier ones had reached, something else than they. */
  contradicts(earlier: Contents<T>): boolean {
    for (const [key, row] of this.rows)
      if (row.revision <= earlier.revision && !isDeepStrictEqual(row, earlier.rows.get(key)))
        return true;
    for (const [key, revision] of this.blanks)
      if (revision <= earlier.revision && earlier.blanks.get(key) !== revision) return true;
    return false;
  }
}

/** One load: filled beside the contents in use until it is complete. */
export interface Filling {
  /** True after {@link complete}: from then on rows go straight into the contents in use. */
  readonly live: boolean;
  /** Highest sequence that was delivered. */
  readonly revision: number;
  /** Keys that the stream has something for. */
  readonly known: number;
  apply(row: Row): void;
  /** Before {@link complete}: the stream has lost rows that are in use, and may have grown past them since. */
  contradicts(): boolean;
  /**
   * Takes the place of the contents in use and tells every difference. Revisions of two streams
   * say nothing about each other: with `sameStream` false every row counts as changed.
   */
  complete(lastSeq: number, sameStream: boolean): void;
}

/** The contents of a view. No I/O, no clock. */
export class ViewRows<T> {
  readonly #parse: (bytes: Uint8Array, key: string) => T | undefined;
  readonly #listeners = new Set<ChangeListener<T>>();
  #current = new Contents<T>();
  #highest = 0;

  readonly #call: <A>(fn: (x: A) => void, x: A) => void;

  /** `call` calls listeners and contains what they throw. */
  constructor(
    parse: (bytes: Uint8Array, key: string) => T | undefined,
    call: <A>(fn: (x: A) => void, x: A) => void,
  ) {
    this.#parse = parse;
    this.#call = call;
  }

  get(key: string): ViewRow<T> | undefined {
    return this.#current.rows.get(key);
  }
  entries(): IterableIterator<[string, ViewRow<T>]> {
    return this.#current.rows.entries();
  }
  get stayingMarkers(): ReadonlyMap<string, number> {
    return this.#current.stayingMarkers;
  }
  get size(): number {
    return this.#current.rows.size;
  }
  get foreign(): ReadonlySet<string> {
    return this.#current.foreign;
  }
  get revision(): number {
    return this.#current.revision;
  }
  get isEndEmpty(): boolean {
    return this.#current.delivered < this.#current.revision;
  }
  /** Keys that the stream has something for. */
  get known(): number {
    return this.#current.known;
  }
  /** Highest sequence that was seen or proved since the last load. */
  get highest(): number {
    return this.#highest;
  }

  onChange(listener: ChangeListener<T>): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Nothing up to `seq` is missing. */
  reach(seq: number): void {
    this.#current.revision = Math.max(this.#current.revision, seq);
    this.#highest = Math.max(this.#highest, seq);
  }

  refill(): Filling {
    const next = new Contents<T>();
    let live = false;
    return {
      get live() {
        return live;
      },
      get revision() {
        return next.revision;
      },
      get known() {
        return next.known;
      },
      apply: (row) => {
        if (live && next !== this.#current) return; // an older load
        this.#apply(next, row);
        if (!live) return;
        this.#highest = Math.max(this.#highest, row.revision);
        this.#tell(row.key, next.rows.get(row.key)?.value, row.revision);
      },
      contradicts: () => next.contradicts(this.#current),
      complete: (lastSeq, sameStream) => {
        live = true;
        next.revision = Math.max(next.revision, lastSeq);
        this.#highest = next.revision;
        this.#replaceBy(next, sameStream);
      },
    };
  }

  #apply(contents: Contents<T>, row: Row): void {
    const usable = row.value !== undefined && !row.forged;
    const value = usable ? this.#read(row.value as Uint8Array, row.key) : undefined;
    contents.foreign.delete(row.key);
    contents.stayingMarkers.delete(row.key);
    if (value === undefined) {
      if (row.value !== undefined) contents.foreign.add(row.key);
      else if (!row.expires) contents.stayingMarkers.set(row.key, row.revision);
      contents.rows.delete(row.key);
      contents.blanks.set(row.key, row.revision);
    } else {
      contents.blanks.delete(row.key);
      contents.rows.set(row.key, { value, revision: row.revision });
    }
    contents.delivered = row.revision;
    contents.revision = Math.max(contents.revision, row.revision);
  }

  #read(bytes: Uint8Array, key: string): T | undefined {
    try {
      return this.#parse(bytes, key);
    } catch {
      return undefined; // counted as foreign, like any other row that is none
    }
  }

  #replaceBy(next: Contents<T>, sameStream: boolean): void {
    const old = this.#current;
    this.#current = next;
    for (const [key] of old.rows)
      if (!next.rows.has(key)) this.#tell(key, undefined, next.blanks.get(key) ?? next.revision);
    for (const [key, row] of next.rows)
      if (!sameStream || old.rows.get(key)?.revision !== row.revision)
        this.#tell(key, row.value, row.revision);
  }

  #tell(key: string, value: T | undefined, revision: number): void {
    for (const listener of [...this.#listeners])
      this.#call(() => listener(key, value, revision), undefined);
  }
}
