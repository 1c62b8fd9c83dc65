import type { Process, Turn } from './process.ts';

const isBefore = (a: Turn, b: Turn): boolean =>
  a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);

/** So many turns are given to the event loop at a time; promises are settled between them. */
const TURNS_AT_ONCE = 64;
const soon = globalThis.setImmediate;

/**
 * Virtual time: everything that happens, in one order. After each turn every promise that can settle
 * does, before the next turn begins, so one seed gives one run.
 */
export class Agenda {
  nowMs = 0;
  turns = 0;
  readonly #heap: Turn[] = [];
  #order = 0;
  #current: Process;
  #end: (() => void) | undefined;
  #fail: ((e: unknown) => void) | undefined;
  #endMs = 0;

  constructor(first: Process) {
    this.#current = first;
  }

  /** Whose turn it is. */
  get current(): Process {
    return this.#current;
  }

  at(atMs: number, process: Process, run: () => void): Turn {
    const turn: Turn = {
      atMs: Math.max(atMs, this.nowMs),
      order: this.#order++,
      process,
      isArrival: false,
      run,
    };
    this.#push(turn);
    return turn;
  }

  /** What came due while its process was stopped, now that it goes on. */
  again(turn: Turn): void {
    turn.atMs = this.nowMs;
    turn.order = this.#order++;
    this.#push(turn);
  }

  /** Lets things happen until that moment; fails with what a turn threw. */
  run(untilMs: number): Promise<void> {
    this.#endMs = untilMs;
    return new Promise((ok, fail) => {
      this.#end = ok;
      this.#fail = fail;
      this.#more();
    });
  }

  /** Ends `run` after this turn. */
  stop(): void {
    this.#endMs = Number.NEGATIVE_INFINITY;
  }

  #more(): void {
    for (let i = 0; i < TURNS_AT_ONCE; i++) soon(this.#turn);
    soon(() => {
      if (this.#end !== undefined) this.#more();
    });
  }

  readonly #turn = (): void => {
    if (this.#end === undefined) return;
    while (this.#heap[0]?.run === undefined && this.#heap.length > 0) this.#pop(); // cancelled
    const next = this.#heap[0];
    if (next === undefined || next.atMs > this.#endMs) {
      const end = this.#end;
      this.#end = undefined;
      if (this.#endMs > this.nowMs) this.nowMs = this.#endMs;
      end();
      return;
    }
    this.#pop();
    const { run } = next;
    if (run === undefined || next.process.defers(next)) return;
    this.nowMs = next.atMs;
    this.#current = next.process;
    this.turns++;
    try {
      run();
    } catch (e) {
      this.#end = undefined;
      this.#fail?.(e);
    }
  };

  #push(turn: Turn): void {
    const heap = this.#heap;
    let at = heap.push(turn) - 1;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (!isBefore(turn, heap[parent] as Turn)) break;
      heap[at] = heap[parent] as Turn;
      at = parent;
    }
    heap[at] = turn;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop() as Turn;
    if (heap.length === 0) return;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && isBefore(heap[child + 1] as Turn, heap[child] as Turn))
        child++;
      if (!isBefore(heap[child] as Turn, last)) break;
      heap[at] = heap[child] as Turn;
      at = child;
    }
    heap[at] = last;
  }
}
