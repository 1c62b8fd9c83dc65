import assert from 'node:assert/strict';
import type { LifecycleKey, Outcome } from '@plane3/protocol';
import type {
  Decision,
  Event,
  Frontier,
  MembershipRow,
  Settings,
  State,
  WriteRefusal,
} from '@plane3/registry';

/** What a port does with a question: the hard cases by name. */
export type Mode = 'ok' | 'lost' | 'landed-unknown' | 'late' | 'refused';

export interface Copy {
  readonly member: LifecycleKey;
  readonly channel: string;
  readonly seq: number;
  readonly generation: number;
}

export type AnyAnswer = Extract<Decision, { kind: 'answer' }>['answer'];
export type Effect =
  | Exclude<Extract<Decision, { token: number }>, { kind: 'read-decided' }>
  | Extract<Decision, { kind: 'bound' }>
  /** With what its read saw, if its answer is late. */
  | { readonly kind: 'read-for-sweep'; readonly frontier: Frontier };

/** Windows so small that a few posts and a few moments leave them. */
export const SMALL: Partial<Settings> = {
  joinsMax: 2,
  catchUpsMax: 1,
  closesMax: 1,
  conflictsMax: 2,
  windowPosts: 8,
  windowAgeMs: 20,
  compactMarginMs: 2,
  compactionsMax: 1,
};

interface History {
  readonly joinCursor: number;
  leaveCursor: number | undefined;
  state: MembershipRow['state'];
  /** The highest post that was ever copied under it. */
  copied: number;
}

export const INCARNATION = 'chat1';
export const copyId = (c: Copy): string => `${c.channel}/${c.member}#${c.seq}@${c.generation}`;

/** Every generation that there ever was, also of rows that are forgotten. */
export class Histories {
  readonly #keys = new Map<string, Map<number, History>>();

  of(key: string, generation: number): History | undefined {
    return this.#keys.get(key)?.get(generation);
  }

  lastLeave(key: string): number {
    const generations = [...(this.#keys.get(key)?.values() ?? [])];
    return Math.max(0, ...generations.map((h) => h.leaveCursor ?? 0));
  }

  /** A row comes to be in the store. */
  remember(key: string, row: MembershipRow): void {
    const generations = this.#keys.get(key) ?? new Map<number, History>();
    this.#keys.set(key, generations);
    const known = generations.get(row.generation);
    const { joinCursor, leaveCursor, state } = row;
    if (known === undefined) {
      for (const [g, h] of generations) {
        assert.ok(row.generation > g, `${key}: generation ${row.generation} after ${g}`);
        assert.ok(joinCursor >= (h.leaveCursor ?? 0), `${key} reaches back behind a leave`);
      }
      generations.set(row.generation, { joinCursor, leaveCursor, state, copied: 0 });
      return;
    }
    assert.equal(known.joinCursor, joinCursor, 'a join cursor never moves');
    if (known.state === 'closed') assert.equal(known.leaveCursor, leaveCursor);
    else assert.ok((known.leaveCursor ?? 0) <= (leaveCursor ?? Number.POSITIVE_INFINITY));
    if (state === 'closed')
      assert.ok(known.copied <= (leaveCursor ?? 0), 'a copy lies behind the leave cursor');
    known.leaveCursor = leaveCursor;
    known.state = state;
  }

  /** A row goes from the store: nothing but a closed one ever does. */
  forgotten(key: string, row: MembershipRow | undefined): void {
    if (row === undefined) return; // the marker of a leave that found nothing
    assert.equal(row.state, 'closed', `${key} was removed as ${row.state}`);
  }

  copied(key: string, c: Copy): void {
    const id = copyId(c);
    const mine = this.of(key, c.generation);
    assert.ok(mine !== undefined, `${id}: no such generation`);
    assert.ok(mine.joinCursor < c.seq, `${id} lies before its join cursor`);
    for (const [g, h] of this.#keys.get(key) ?? [])
      assert.ok(
        g >= c.generation || (h.leaveCursor ?? 0) < c.seq,
        `${id} belongs to an earlier interval`,
      );
    mine.copied = Math.max(mine.copied, c.seq);
  }
}

/** What the ports and the checks of the model see of it. */
export interface WorldView {
  readonly state: State;
  readonly posts: readonly string[];
  readonly postedAtMs: readonly number[];
  readonly nowMs: number;
  readonly inbox: Map<string, Copy>;
  readonly surfaced: ReadonlySet<string>;
  readonly rows: ReadonlyMap<string, { row: MembershipRow; revision: number }>;
  readonly storeSeq: number;
  readonly effects: readonly Effect[];
  readonly late: Extract<Decision, { kind: 'write-row' | 'remove-row' }>[];
  readonly open: ReadonlyMap<number, unknown>;
  readonly settled: Set<Effect>;
  readonly frontier: Frontier;
  see(what: string): void;
  send(event: Event): void;
  commit(e: Extract<Decision, { kind: 'write-row' | 'remove-row' }>): Outcome<number, WriteRefusal>;
  copyRange(e: Extract<Decision, { kind: 'catch-up' }>, most: number): void;
  owed(member: string, channel: string, generation: number, from: number, to: number): Copy[];
}
