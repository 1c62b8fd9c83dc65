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
  readonly #laden = new Set<MemberState>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get isCrowded(): boolean {
    return this.#bytes >= this.#bytesMax;
  }

  step(s: MemberState, event: Event, judge: Judge): Stepped {
    const before = waitingBytes(s);
    s.isCrowded = this.isCrowded;
    const stepped = step(s, event, judge);
    this.#bytes += waitingBytes(s) - before;
    if (!isLaden(s)) this.#laden.delete(s);
    else if (this.#laden.size < LADEN_MAX) this.#laden.add(s);
    s.readsOn = this.#laden.has(s);
    return stepped;
  }
}
