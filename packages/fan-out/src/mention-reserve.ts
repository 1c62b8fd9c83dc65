import type { LifecycleKey } from '@plane3/protocol';
import { MENTION_OVERRUN_PART, MENTION_PART, partOf, type StoreLimits } from './store-levels.ts';

/** Parts of a member's limits: for one sender, which by default is one post of the largest size, and for all. */
const SENDER_PART = 1 / 64;
const ALL_PART = 1 / 16;
/** The reserve gives nothing to a member that has this part of a limit waiting: the rest is for what it is owed. */
export const RESERVE_UNTIL_PART = MENTION_PART + MENTION_OVERRUN_PART + ALL_PART;
/** What sums of fractions leave over: far less than any copy takes. */
const ROUNDING_PART = 1e-12;

interface Spent {
  all: number;
  readonly bySender: Map<string, number>;
  /** By the sequence of the post. */
  readonly copies: Map<number, { readonly sender: string; readonly part: number }>;
}

/**
 * Where a member's room for mentions is taken, each sender still has a little of its own, so that one
 * cannot crowd out the others (I14, ADR 10). Holds at most one record for each copy that it let in.
 */
export class MentionReserve {
  readonly #limits: StoreLimits;
  readonly #spent = new Map<LifecycleKey, Spent>();

  constructor(limits: StoreLimits) {
    this.#limits = limits;
  }

  /** Whether the sender has room for so many `bytes` and `admit` agrees; it is charged then. */
  take(
    member: LifecycleKey,
    sender: string,
    seq: number,
    bytes: number,
    admit: () => boolean,
  ): boolean {
    this.giveBack(member, seq); // it may be decided a second time
    const part = partOf(bytes, this.#limits);
    const spent: Spent = this.#spent.get(member) ?? {
      all: 0,
      bySender: new Map(),
      copies: new Map(),
    };
    const own = (spent.bySender.get(sender) ?? 0) + part;
    if (own > SENDER_PART || spent.all + part > ALL_PART || !admit()) return false;
    spent.all += part;
    spent.bySender.set(sender, own);
    spent.copies.set(seq, { sender, part });
    this.#spent.set(member, spent);
    return true;
  }

  /** A mention has left the store. Beside withheld entries the member may never have its usual room again. */
  giveBack(member: LifecycleKey, seq: number): void {
    const spent = this.#spent.get(member);
    const copy = spent?.copies.get(seq);
    if (spent === undefined || copy === undefined) return;
    const { sender, part } = copy;
    const own = spent.bySender.get(sender) ?? 0;
    spent.copies.delete(seq);
    spent.all -= part;
    if (own - part > ROUNDING_PART) spent.bySender.set(sender, own - part);
    else spent.bySender.delete(sender);
    if (spent.bySender.size === 0) this.forget(member);
  }

  /** The member has its usual room again, or is retired. */
  forget(member: LifecycleKey): void {
    this.#spent.delete(member);
  }
}
