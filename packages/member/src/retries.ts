/**
 * When what failed is tried again: after {@link RetryPace.firstMs}, then twice as late each time up
 * to a ceiling, and after so many attempts no more. Pure; one timer serves all, see `nextMs`.
 */
export interface RetryPace {
  readonly firstMs: number;
  readonly ceilingMs: number;
  readonly attemptsMax: number;
}
/** What was given up is remembered for the newest ones. */
export const GIVEN_UP_MAX = 500;
const RETRY_PACE: RetryPace = { firstMs: 1_000, ceilingMs: 60_000, attemptsMax: 10 };

export interface Failed<T> {
  readonly what: T;
  readonly attempts: number;
  readonly reason: string;
  /** On the clock of whoever tells it; `undefined`: it is given up. */
  readonly dueMs: number | undefined;
}

export class Retries<T> {
  readonly #pace: RetryPace;
  readonly #failed = new Map<T, Failed<T>>();
  /** Being tried now. */
  readonly #out = new Set<T>();

  constructor(pace: RetryPace = RETRY_PACE) {
    this.#pace = pace;
  }

  /** From the first failure to the last. */
  get patienceMs(): number {
    const { firstMs, ceilingMs, attemptsMax } = this.#pace;
    let [ms, left] = [0, attemptsMax - 1];
    for (let pauseMs = firstMs; left > 0 && pauseMs > 0 && pauseMs < ceilingMs; pauseMs *= 2)
      [ms, left] = [ms + pauseMs, left - 1];
    return left > 0 ? ms + left * ceilingMs : ms;
  }

  get all(): readonly Failed<T>[] {
    return [...this.#failed.values()];
  }

  /** Without a due time it is given up, and forgotten here. */
  failed(what: T, reason: string, nowMs: number): Failed<T> {
    const { firstMs, ceilingMs, attemptsMax } = this.#pace;
    const attempts = (this.#failed.get(what)?.attempts ?? 0) + 1;
    const afterMs = Math.min(firstMs * 2 ** (attempts - 1), ceilingMs);
    const dueMs = attempts < attemptsMax ? nowMs + afterMs : undefined;
    const failed = { what, attempts, reason, dueMs };
    this.over(what);
    if (dueMs !== undefined) this.#failed.set(what, failed);
    return failed;
  }

  over(what: T): void {
    this.#out.delete(what);
    this.#failed.delete(what);
  }

  /** What is to be tried now; each is due again only once it has `failed` again. */
  take(nowMs: number): readonly T[] {
    const due = this.#scheduled().flatMap((f) => (f.dueMs <= nowMs ? [f.what] : []));
    for (const what of due) this.#out.add(what);
    return due;
  }

  /** When the next one is due. */
  get nextMs(): number | undefined {
    const next = Math.min(...this.#scheduled().map((f) => f.dueMs));
    return Number.isFinite(next) ? next : undefined;
  }

  #scheduled(): { readonly what: T; readonly dueMs: number }[] {
    return this.all.flatMap(({ what, dueMs }) =>
      dueMs === undefined || this.#out.has(what) ? [] : [{ what, dueMs }],
    );
  }
}
