import type { Process } from '../host/process.ts';
import { broken, type Violation } from './violation.ts';

/** Who holds the lease of each shard. What no fence holds back, only a holder may send. */
export class LeaseLedger {
  /** By the subject of a lease row. */
  readonly #holders = new Map<string, Process>();
  /** When another one last took a lease of this process. */
  readonly #oustedAtMs = new Map<Process, number>();
  #writing: { readonly by: Process; readonly atMs: number } | undefined;
  #excusedUntilMs = Number.NEGATIVE_INFINITY;

  /** The broker's clock is set ahead: a lease may end before its holder has any reason to doubt it (seed 413). */
  mayEndEarly(atMs: number, ttlMs: number): void {
    this.#excusedUntilMs = atMs + ttlMs;
  }

  /** The broker has a write of a lease row in hand; `by`: unknown where its connection has ended. */
  writing(by: Process | undefined, atMs: number): void {
    this.#writing = by === undefined ? undefined : { by, atMs };
  }

  /** It has stored that row. */
  stored(subject: string): void {
    if (this.#writing === undefined) return;
    const { by, atMs } = this.#writing;
    const before = this.#holders.get(subject);
    if (before !== undefined && before !== by) this.#oustedAtMs.set(before, atMs);
    this.#holders.set(subject, by);
  }

  /** Another one has taken a lease of it since then. */
  isOusted(process: Process, sinceMs: number): boolean {
    return (this.#oustedAtMs.get(process) ?? Number.NEGATIVE_INFINITY) >= sinceMs;
  }

  /** A process sent a direct frame, a schedule or a row at that moment. */
  acted(by: Process, subject: string, atMs: number): Violation | undefined {
    if (atMs <= (this.#oustedAtMs.get(by) ?? Number.POSITIVE_INFINITY)) return undefined;
    if (atMs <= this.#excusedUntilMs) return undefined;
    if ([...this.#holders.values()].includes(by)) return undefined;
    return broken('only the holder acts', `${by.name} sent ${subject}`);
  }
}
