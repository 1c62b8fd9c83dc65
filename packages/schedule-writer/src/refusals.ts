import { done, type Outcome } from '@plane3/protocol';
import type { RefusalShelf, RefusedRequest, Timers, WriterEvent } from './ports.ts';

/** The last refused requests are kept for whoever asks why a timer did not come. */
export const REFUSALS_KEPT = 64;
/** One line per reason in this time; the others are counted. */
const LOG_EVERY_MS = 60_000;
/** Many refusals are written down together. */
const SAVE_AFTER_MS = 1_000;
const RETRY_AFTER_MS = 10_000;
/** Subjects and details are written by others. */
const TEXT_MAX = 512;

/** Refused requests: told once, kept in memory, and on a shelf that outlives this process. */
export class Refusals {
  readonly #timers: Timers;
  readonly #emit: (e: WriterEvent) => void;
  readonly #loggedAtMs = new Map<string, number>();
  #kept: RefusedRequest[] = [];
  #shelf: RefusalShelf | undefined;
  #isLoaded = false;
  #cancelSave: (() => void) | undefined;

  constructor(timers: Timers, emit: (e: WriterEvent) => void) {
    this.#timers = timers;
    this.#emit = emit;
  }

  /** Oldest first. */
  all(): readonly RefusedRequest[] {
    return [...this.#kept];
  }

  add(r: RefusedRequest): void {
    const subject = r.subject.slice(0, TEXT_MAX);
    const detail = r.detail.slice(0, TEXT_MAX);
    const { reason, atMs } = r;
    this.#kept.push({ subject, reason, detail, atMs });
    if (this.#kept.length > REFUSALS_KEPT) this.#kept.shift();
    this.#saveAfter(SAVE_AFTER_MS);
    const loggedAtMs = this.#loggedAtMs.get(reason);
    if (loggedAtMs !== undefined && atMs - loggedAtMs < LOG_EVERY_MS) return;
    this.#loggedAtMs.set(reason, atMs);
    this.#emit({ event: 'timers.refused', subject, reason, detail });
  }

  /** Takes up what earlier writers left there, and writes to it until `leaveShelf`. */
  keepOn(shelf: RefusalShelf): void {
    this.#shelf = shelf;
    void this.#keep(shelf);
  }

  leaveShelf(): void {
    this.#shelf = undefined;
    this.#cancelSave?.();
    this.#cancelSave = undefined;
  }

  #saveAfter(ms: number): void {
    const shelf = this.#shelf;
    if (shelf === undefined) return;
    this.#cancelSave ??= this.#timers.after(ms, () => {
      this.#cancelSave = undefined;
      void this.#keep(shelf);
    });
  }

  /** What is refused is tried again with the next refusal, or the next session. */
  async #keep(shelf: RefusalShelf): Promise<void> {
    const o = await this.#write(shelf).catch(() => undefined);
    if (o === undefined || o.kind === 'unknown') this.#saveAfter(RETRY_AFTER_MS);
  }

  async #write(shelf: RefusalShelf): Promise<Outcome<unknown>> {
    if (!this.#isLoaded) {
      const left = await shelf.load();
      if (left.kind !== 'done') return left; // unread they would be written over
      if (!this.#isLoaded) this.#kept = [...left.value, ...this.#kept].slice(-REFUSALS_KEPT);
      this.#isLoaded = true;
    }
    const isDue = this.#kept.length > 0 && this.#shelf === shelf;
    return isDue ? shelf.save(this.all()) : done(undefined);
  }
}
