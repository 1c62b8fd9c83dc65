import { type LifecycleKey, parseEntryId } from '@plane3/protocol';
import type { Post } from './post.ts';
import { pair } from './rights-ledger.ts';

/** A daemon counts on the room of an entry once its removal is answered: as a rule, and where answers are late or lost. */
const ANSWERED_MS = { usual: 20, hindered: 15_000 };

/** So many daemons have to end at a post before it is put aside. */
const ENDS_AT_A_POST = 3;

/** A range that a member was told it cannot get. */
export interface Told {
  readonly channel: string;
  readonly from: number;
  readonly to: number;
}

/** An entry's time in the member store. */
interface Stay {
  readonly member: LifecycleKey;
  readonly postSeq: number;
  /** Where it lies. A killed broker can bring back what was removed before a retry stored it again. */
  readonly storeSeqs: Set<number>;
  /** How often it lay there when it was stored last. */
  readonly times: number;
  leftMs: number;
}

/**
 * Which losses are allowed. To have been told is not enough, or a daemon could pass over whatever it
 * likes: the post has left the channel stream, its member had no room for it, or daemons kept ending at it.
 */
export class LossLedger {
  /** Posts that the channel stream has no more. */
  readonly trimmed = new Set<number>();
  readonly #entriesMax: number;
  readonly #nowMs: () => number;
  readonly #postedMs = new Map<number, number>();
  readonly #hinderedMs: number[] = [];
  readonly #endsMs: number[] = [];
  readonly #putAside = new Set<number>();
  readonly #told = new Map<LifecycleKey, Told[]>();
  readonly #joinedAt = new Map<string, number>();
  /** By store id. */
  readonly #stays = new Map<string, Stay>();

  constructor(entriesMax: number, nowMs: () => number) {
    this.#nowMs = nowMs;
    this.#entriesMax = entriesMax;
  }

  posted(seq: number): void {
    this.#postedMs.set(seq, this.#nowMs());
  }

  answersHindered(): void {
    this.#hinderedMs.push(this.#nowMs());
  }

  daemonEnded(): void {
    this.#endsMs.push(this.#nowMs());
  }

  /** A daemon says that others have ended at it. Faults that lie in wait for a copy can bring that about (seed 101001676). */
  putAside(seq: number): void {
    const ends = this.#endsMs.filter((ms) => ms >= (this.#postedMs.get(seq) ?? 0));
    if (ends.length >= ENDS_AT_A_POST) this.#putAside.add(seq);
  }

  /** The channel stream has dropped that post, or it was put aside. */
  isUnread(seq: number): boolean {
    return this.trimmed.has(seq) || this.#putAside.has(seq);
  }

  joined(member: LifecycleKey, channel: string, frontier: number): void {
    this.#joinedAt.set(pair(member, channel), frontier);
  }

  told(member: LifecycleKey, gap: Told): void {
    this.#told.set(member, [...(this.#told.get(member) ?? []), gap]);
  }

  entryStored(id: string, storeSeq: number): void {
    const entry = parseEntryId(id);
    if (entry === undefined) return;
    const leftMs = Number.POSITIVE_INFINITY;
    const storeSeqs = new Set(this.#stays.get(id)?.storeSeqs).add(storeSeq);
    this.#stays.set(id, {
      member: entry.member,
      postSeq: entry.seq,
      storeSeqs,
      times: storeSeqs.size,
      leftMs,
    });
  }

  entryRemoved(id: string, storeSeq: number): void {
    const stay = this.#stays.get(id);
    stay?.storeSeqs.delete(storeSeq);
    if (stay?.storeSeqs.size === 0) stay.leftMs = this.#nowMs();
  }

  /** The store has only these. */
  wentBack(entries: readonly (readonly [id: string, storeSeq: number])[]): void {
    for (const { storeSeqs } of this.#stays.values()) storeSeqs.clear();
    for (const entry of entries) this.entryStored(...entry);
  }

  /** Why the member has to get the post; `undefined`: it need not. `part` of the limit counts for it. */
  objection(member: LifecycleKey, { channel, seq }: Post, part: number): string | undefined {
    const gaps = this.#told.get(member) ?? [];
    if (!gaps.some((g) => g.channel === channel && seq >= g.from && seq <= g.to)) return 'untold';
    if (this.isUnread(seq)) return undefined;
    // A join catches up on older posts while newer ones take room.
    const decidedAtSeq = Math.max(seq, this.#joinedAt.get(pair(member, channel)) ?? 0);
    const postedMs = this.#postedMs.get(seq) ?? 0;
    // Where its copy was lost on the way, those that went with it have their room by the next try (seed 101012085).
    const isHindered = this.#hinderedMs.some(
      (ms) => Math.abs(postedMs - ms) <= ANSWERED_MS.hindered,
    );
    const isBeside = (other: number): boolean =>
      isHindered && (this.#postedMs.get(other) ?? 0) <= postedMs + ANSWERED_MS.usual;
    const before = [...this.#stays.values()]
      .filter((s) => s.member === member && this.#answeredMs(s) >= postedMs)
      .filter((s) => s.postSeq <= decidedAtSeq || isBeside(s.postSeq))
      .reduce((sum, s) => sum + s.times, 0);
    return before >= this.#entriesMax * part ? undefined : `told, with only ${before} before it`;
  }

  #answeredMs({ leftMs }: Stay): number {
    const usualMs = leftMs + ANSWERED_MS.usual;
    const hinderedMs = this.#hinderedMs.findLast((ms) => ms <= usualMs);
    return Math.max(usualMs, hinderedMs === undefined ? 0 : hinderedMs + ANSWERED_MS.hindered);
  }
}
