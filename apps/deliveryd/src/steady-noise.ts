/** Lines of one kind that are written within the first window; what comes beyond them is counted. */
const LINES_MAX = 10;
const WINDOW_MS = 60_000;
/** What goes on repeating is written once in a window that is twice as long each time, up to this. */
const WINDOW_MAX_MS = 3_600_000;
/** Kinds that are told apart; beyond them all share one. */
const KINDS_MAX = 256;

interface Kind {
  sinceMs: number;
  windowMs: number;
  lines: number;
  linesMax: number;
  unwritten: number;
}

/**
 * Keeps the log short: what repeats is counted, not repeated, whoever makes it repeat. A trouble of
 * a day costs some forty lines; the next one that is written says how many were not.
 */
export class SteadyNoise {
  readonly #nowMs: () => number;
  readonly #kinds = new Map<string, Kind>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** `undefined`: not to be written; otherwise how many lines of the kind were not written before. */
  admit(kind: string): number | undefined {
    const nowMs = this.#nowMs();
    const key = this.#kinds.size < KINDS_MAX || this.#kinds.has(kind) ? kind : '';
    const k = this.#kinds.getOrInsertComputed(key, () => ({
      ...FRESH,
      sinceMs: nowMs,
      lines: 0,
      unwritten: 0,
    }));
    if (nowMs - k.sinceMs >= k.windowMs) {
      const goesOn = k.lines >= k.linesMax && nowMs - k.sinceMs < 2 * k.windowMs;
      Object.assign(k, goesOn ? { windowMs: Math.min(2 * k.windowMs, WINDOW_MAX_MS) } : FRESH);
      if (goesOn) k.linesMax = 1;
      k.sinceMs = nowMs;
      k.lines = 0;
    }
    if (k.lines >= k.linesMax) {
      k.unwritten++;
      return undefined;
    }
    k.lines++;
    const { unwritten } = k;
    k.unwritten = 0;
    return unwritten;
  }
}

const FRESH = { windowMs: WINDOW_MS, linesMax: LINES_MAX } as const;
