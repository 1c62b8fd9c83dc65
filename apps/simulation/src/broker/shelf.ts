import type { Stamp } from './clock.ts';
import type { Filter } from './subjects.ts';
import type { Message } from './wire.ts';

export interface Stored extends Stamp {
  readonly seq: number;
  readonly subject: string;
  readonly headers: Buffer | undefined;
  /** The first value of each header. */
  readonly named: ReadonlyMap<string, string>;
  readonly body: Buffer;
  /** Gone after this moment. */
  readonly endsMs: number;
}

/** What the broker's store adds to a message. */
const RECORD_BYTES = 30;

export const storedBytes = (m: Pick<Stored, 'headers' | 'body' | 'subject'>): number =>
  RECORD_BYTES + (m.headers?.length ?? 0) + m.body.length + m.subject.length;

/** First place in an ascending list whose value is at least `seq`. */
function placeOf(list: readonly number[], seq: number): number {
  let low = 0;
  let high = list.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((list[middle] as number) < seq) low = middle + 1;
    else high = middle;
  }
  return low;
}

function takeOut(list: number[], seq: number): void {
  const at = placeOf(list, seq);
  if (list[at] === seq) list.splice(at, 1);
}

/** The stored messages of a stream with their indexes. */
export class Shelf {
  readonly #messages = new Map<number, Stored>();
  readonly #order: number[] = [];
  readonly #subjects = new Map<string, number[]>();
  /** No message ends by itself before this. */
  #soonestMs = Number.POSITIVE_INFINITY;
  last: number;
  bytes = 0;
  onRemoved: (m: Stored) => void = () => {};
  /** What was removed, for whoever has asked for that by setting it. */
  removed: Stored[] | undefined;

  constructor(last: number) {
    this.last = last;
  }

  get count(): number {
    return this.#order.length;
  }
  get first(): number {
    return this.#order[0] ?? (this.last === 0 ? 0 : this.last + 1);
  }
  get subjects(): ReadonlyMap<string, readonly number[]> {
    return this.#subjects;
  }

  add(m: Message, named: Stored['named'], ms: number, endsMs: number): Stored {
    const seq = ++this.last;
    const { subject, headers, body } = m;
    const stored = { seq, subject, headers, named, body, ms, ns: seq % 1_000_000, endsMs };
    this.#put(stored);
    return stored;
  }

  get(seq: number): Stored | undefined {
    return this.#messages.get(seq);
  }
  lastOf(subject: string): Stored | undefined {
    const seq = this.#subjects.get(subject)?.at(-1);
    return seq === undefined ? undefined : this.#messages.get(seq);
  }
  countOf(subject: string): number {
    return this.#subjects.get(subject)?.length ?? 0;
  }

  /** The first one that matches at or above `fromSeq`. */
  next(filter: Filter, fromSeq: number): Stored | undefined {
    for (let i = placeOf(this.#order, fromSeq); i < this.#order.length; i++) {
      const m = this.#messages.get(this.#order[i] as number) as Stored;
      if (filter.matches(m.subject)) return m;
    }
    return undefined;
  }

  /** How many match at or above `fromSeq`. */
  countFrom(filter: Filter, fromSeq: number): number {
    let count = 0;
    for (const [subject, seqs] of this.#subjects) {
      const last = seqs.at(-1) as number;
      if (last >= fromSeq && filter.matches(subject)) count += seqs.length - placeOf(seqs, fromSeq);
    }
    return count;
  }

  /** The last sequence of each subject that matches, ascending. */
  lastPerSubject(filter: Filter): number[] {
    const found: number[] = [];
    for (const [subject, seqs] of this.#subjects)
      if (filter.matches(subject)) found.push(seqs.at(-1) as number);
    return found.sort((a, b) => a - b);
  }

  remove(seq: number): boolean {
    const m = this.#messages.get(seq);
    if (m === undefined) return false;
    this.#messages.delete(seq);
    takeOut(this.#order, seq);
    const ofSubject = this.#subjects.get(m.subject) as number[];
    takeOut(ofSubject, seq);
    if (ofSubject.length === 0) this.#subjects.delete(m.subject);
    this.bytes -= storedBytes(m);
    this.removed?.push(m);
    this.onRemoved(m);
    return true;
  }

  /** Removes what matches below `beforeSeq`; answers how many. */
  purge(filter: Filter, beforeSeq: number): number {
    const gone = this.#order.filter(
      (seq) => seq < beforeSeq && filter.matches((this.#messages.get(seq) as Stored).subject),
    );
    for (const seq of gone) this.remove(seq);
    return gone.length;
  }

  dropFirst(): void {
    this.remove(this.#order[0] as number);
  }
  dropFirstOf(subject: string): void {
    this.remove(this.#subjects.get(subject)?.[0] as number);
  }

  dropEnded(nowMs: number): void {
    if (nowMs < this.#soonestMs) return;
    this.#soonestMs = Number.POSITIVE_INFINITY;
    for (const seq of [...this.#order]) {
      const { endsMs } = this.#messages.get(seq) as Stored;
      if (endsMs <= nowMs) this.remove(seq);
      else this.#soonestMs = Math.min(this.#soonestMs, endsMs);
    }
  }

  all(): Stored[] {
    return this.#order.map((seq) => this.#messages.get(seq) as Stored);
  }

  /** Takes back everything since `then`, as a disk does that had not written it yet. */
  goBack(then: { readonly messages: readonly Stored[]; readonly last: number }): void {
    this.#messages.clear();
    this.#subjects.clear();
    this.#order.length = 0;
    this.bytes = 0;
    this.removed &&= [];
    this.restore(then.messages, then.last);
  }

  /** Answers what is back: a broker that is killed forgets some removals (ADR 72). */
  forgetRemovals(isForgotten: (m: Stored) => boolean): Stored[] {
    const back = this.removed?.splice(0).filter(isForgotten) ?? [];
    this.restore(back, this.last);
    return back;
  }

  /** As it was when it was written down. */
  restore(messages: readonly Stored[], last: number): void {
    for (const m of messages) this.#put(m);
    this.last = last;
  }

  #put(m: Stored): void {
    this.#messages.set(m.seq, m);
    insert(this.#order, m.seq);
    const ofSubject = this.#subjects.get(m.subject);
    if (ofSubject === undefined) this.#subjects.set(m.subject, [m.seq]);
    else insert(ofSubject, m.seq);
    this.bytes += storedBytes(m);
    this.#soonestMs = Math.min(this.#soonestMs, m.endsMs);
  }
}

function insert(list: number[], seq: number): void {
  const last = list.at(-1);
  if (last === undefined || last < seq) list.push(seq);
  else list.splice(placeOf(list, seq), 0, seq);
}
