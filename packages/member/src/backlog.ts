import type { AttachData } from '@plane3/endpoint';

/** The daemon is asked again at most this often: for what waits behind a full window, and by reads that wait. */
const ASK_EVERY_MS = 1_000;
/** With so much the window may be full by its bytes: only the daemon knows how large the next post is. */
const HEAVY_BYTES = 64 << 10;
/** The daemon counts a copy until it has heard of its confirm: it is asked again after each of these. */
export const RECOUNT_PAUSES_MS = [10, 50, 200, 700];

/**
 * How much waits at the daemon behind what it has handed over: by its last answer, less what has
 * come since. Pure.
 */
export class Backlog {
  #behind = 0;
  /** Handed over by the time of the answer and not here yet. */
  #underWay = 0;
  /** Without that number nothing that comes is known to be of those behind. */
  #isUnderWayKnown = true;
  #came = 0;
  #window = Number.POSITIVE_INFINITY;
  #atMs = Number.NEGATIVE_INFINITY;

  /** `held`: unconfirmed posts that are here. */
  answered(data: AttachData, held: number, nowMs: number): void {
    this.#behind = data.behind ?? 0;
    this.#underWay = Math.max(0, (data.handedOver ?? 0) - held);
    this.#isUnderWayKnown = data.handedOver !== undefined;
    this.#window = data.window;
    this.#came = 0;
    this.#atMs = nowMs;
  }

  came(): void {
    this.#came++;
  }

  wentBack(): void {
    this.#came--;
  }

  /** `onDurable`: those have left the daemon too, and are not here. */
  behind(onDurable: number): number {
    if (!this.#isUnderWayKnown) return this.#behind;
    return Math.max(0, this.#behind - Math.max(0, this.#came + onDurable - this.#underWay));
  }

  /** Only the daemon's own "none" shows that nothing waits: a number may be short by what it was removing. */
  get isAtEnd(): boolean {
    return this.#behind === 0;
  }

  /** Whether the daemon could tell what is owed. */
  get canTell(): boolean {
    return this.#isUnderWayKnown;
  }

  /** All that the daemon told of is here, and its number may have been short. */
  isUsedUp(onDurable: number): boolean {
    return !this.isAtEnd && onDurable === 0 && this.behind(0) === 0;
  }

  /** More has come than the daemon had told of, and fills the window: that nothing waits would be a guess. */
  isOutrun(held: number, onDurable: number): boolean {
    return (
      held + onDurable >= this.#window && this.#came + onDurable > this.#underWay + this.#behind
    );
  }

  /** With a full window more may wait than was told, and only the daemon knows. */
  isDue(held: number, heldBytes: number, nowMs: number): boolean {
    return this.mayBeFull(held, heldBytes) && nowMs - this.#atMs >= ASK_EVERY_MS;
  }

  /** For how much longer the daemon's "nothing waits" spares a read that waits the question: it hands over unasked. */
  freshMs(nowMs: number): number {
    return this.isAtEnd ? Math.max(0, this.#atMs + ASK_EVERY_MS - nowMs) : 0;
  }

  mayBeFull(held: number, heldBytes: number): boolean {
    return held >= this.#window || heldBytes >= HEAVY_BYTES;
  }
}
