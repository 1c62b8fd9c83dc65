import { isLaden, waitingBytes } from './backlog.ts';
import { step } from './machine.ts';
import type { Event, Judge, MemberState, Stepped } from './model.ts';

/** Of the members with half a window in hand so many are read on for; each may fill a window's bytes. */
const LADEN_MAX = 16;

/**
 * The memory for bodies that all members share. A machine knows only its own, so each is stepped through
 * this, which tells it how the others stand (ADR 135). One that is forgotten has been absent, and keeps none.
 */
export class ReadAhead {
  readonly #bytesMax: number;
  readonly #members: { readonly size: number };
  readonly #laden = new Set<MemberState>();
  #bytes = 0;

  constructor(bytesMax: number, members: { readonly size: number }) {
    this.#bytesMax = bytesMax;
    this.#members = members;
  }

  /** Of each queue. Infinite until all together have reached the bound: most members keep nothing. */
  get shareBytes(): number {
    if (this.#bytes < this.#bytesMax) return Number.POSITIVE_INFINITY;
    return Math.ceil(this.#bytesMax / Math.max(1, this.#members.size));
  }

  step(s: MemberState, event: Event, judge: Judge): Stepped {
    const before = waitingBytes(s);
    s.shareBytes = this.shareBytes;
    const stepped = step(s, event, judge);
    this.#bytes += waitingBytes(s) - before;
    if (!isLaden(s)) this.#laden.delete(s);
    else if (this.#laden.size < LADEN_MAX) this.#laden.add(s);
    s.readsOn = this.#laden.has(s);
    return stepped;
  }
}
