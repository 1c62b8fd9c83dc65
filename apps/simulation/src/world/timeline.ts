/** No fault that names no time lasts longer: an election, or reads that fail. */
const FAULT_MS_MAX = 12_000;

/** When things happened, so that a law is lifted for as long as a fault explains its breach, and no longer. */
export class Timeline {
  readonly #nowMs: () => number;
  readonly #spans: { readonly what: string; readonly fromMs: number; readonly toMs: number }[] = [];

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  began(what: string, forMs = FAULT_MS_MAX): void {
    const fromMs = this.#nowMs();
    this.#spans.push({ what, fromMs, toMs: fromMs + forMs });
  }

  /** When each of these began. */
  beginnings(what: string): number[] {
    return this.#spans.filter((s) => s.what === what).map((s) => s.fromMs);
  }

  /** Whether any of these lasted at some moment of that time. */
  has(any: readonly string[], fromMs: number, toMs: number): boolean {
    return this.#spans.some((s) => s.fromMs <= toMs && s.toMs >= fromMs && any.includes(s.what));
  }
}
