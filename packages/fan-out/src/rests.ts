import type { Clock, Timers } from './ports.ts';

/**
 * So long work goes on without a rest. A megabyte of dense JSON takes 0.1 s to judge, and sixteen may wait:
 * in one go they took 2 s, in which no lease was renewed.
 */
const WORK_MS_MAX = 50;
const REST_MS = 1;

/** Leaves a turn to all else of the process behind work that has no wait of its own. */
export class Rests {
  readonly #ports: { readonly clock: Clock; readonly timers: Timers };
  #workedMs = 0;
  #rest: Promise<void> | undefined;

  constructor(ports: { readonly clock: Clock; readonly timers: Timers }) {
    this.#ports = ports;
  }

  get isDue(): boolean {
    return this.#workedMs >= WORK_MS_MAX;
  }

  /** Counts the time until `run` returns, not that of a promise which it answers. */
  work<T>(run: () => T): T {
    const fromMs = this.#ports.clock.monotonicMs();
    const result = run();
    this.#workedMs += this.#ports.clock.monotonicMs() - fromMs;
    return result;
  }

  /** One for all who wait. They go on in their order, so the next may be due before the last has its turn. */
  take(): Promise<void> {
    this.#rest ??= new Promise((over) => {
      this.#ports.timers.after(REST_MS, () => {
        this.#workedMs = 0;
        this.#rest = undefined;
        over();
      });
    });
    return this.#rest;
  }
}
