import type { Desk, Term } from './desk.ts';

/** Members that get a turn before everything else of the process gets one. */
const TURNS_AT_ONCE = 64;

/** Turns go round: a member that has more to hand over goes to the end of the queue. */
export class Turns {
  readonly #term: Term;
  readonly #afterSome: () => void;
  readonly #waiting = new Set<Desk>();
  #isAwake = false;

  constructor(term: Term, afterSome: () => void) {
    this.#term = term;
    this.#afterSome = afterSome;
  }

  get isBehind(): boolean {
    return this.#waiting.size > 0;
  }

  /** At once where nobody else waits for one, unless the member has just had it. */
  ask(desk: Desk, hasJustHad: boolean): void {
    if (this.#waiting.has(desk)) return;
    if (!hasJustHad && !this.isBehind && this.#term.issuer.takesTurn) this.#give(desk);
    else {
      this.#waiting.add(desk);
      this.wake();
    }
  }

  /** Also for when there is room again for publishes. */
  wake(): void {
    const term = this.#term;
    if (this.#isAwake || term.ended || !this.isBehind) return;
    this.#isAwake = true;
    term.ports.timers.soon(() => {
      this.#isAwake = false;
      let turns = 0;
      for (const desk of this.#waiting) {
        if (!term.issuer.takesTurn || turns++ >= TURNS_AT_ONCE) break;
        this.#waiting.delete(desk);
        this.#give(desk);
      }
      if (term.issuer.takesTurn) this.wake();
      this.#afterSome();
    });
  }

  clear(): void {
    this.#waiting.clear();
  }

  #give(desk: Desk): void {
    const term = this.#term;
    term.tell(desk, { kind: 'turn', nowMs: term.nowMs(), budget: term.settings.turnEntries });
  }
}
