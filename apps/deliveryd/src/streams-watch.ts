import type { Outcome } from '@plane3/protocol';
import type { StreamSpec } from '@plane3/space';

/** One stream at a time, so that an idle daemon asks little: each has its turn within a minute. */
const TURN_MS = 4_000;
/** One that is not well is looked at in each turn: `cotal up` repairs it, and then waits for the daemon to say that it serves. */
const TROUBLED_TURN_MS = 2_000;
/** A stream is without a leader for some seconds at each election. */
const UNANSWERED_MAX_MS = 15_000;

export interface StreamsTrouble {
  readonly kind: 'stream-changed' | 'stream-unanswered';
  readonly text: string;
}

export interface StreamsWatchParts {
  readonly specs: readonly StreamSpec[];
  /** The settings for which a start would refuse it. `undefined`: no connection or no right, which others tell of. */
  readonly changesOf: (spec: StreamSpec) => Promise<Outcome<readonly string[]> | undefined>;
  /** Told once for each change of a stream. */
  readonly onChanged: (text: string) => void;
}

const changedText = (what: string): string => `somebody has changed ${what}`;

/**
 * Goes on looking at what a start has checked. A setting that somebody changes beside the daemon can drop memberships
 * or refuse removals, and one stream of a cluster can lose its majority while all others answer: neither shows anywhere else.
 */
export class StreamsWatch {
  readonly #p: StreamsWatchParts;
  readonly #changed = new Map<StreamSpec, string>();
  /** The first and the last look in a row that had no answer. */
  readonly #unanswered = new Map<StreamSpec, { readonly sinceMs: number; readonly atMs: number }>();
  #turns = 0;
  #timer: NodeJS.Timeout | undefined;
  #isStopped = false;

  constructor(parts: StreamsWatchParts) {
    this.#p = parts;
  }

  /** By the last looks. */
  get trouble(): StreamsTrouble | undefined {
    if (this.#changed.size > 0)
      return { kind: 'stream-changed', text: changedText([...this.#changed.values()].join(', ')) };
    const names = [...this.#unanswered]
      .filter(([, u]) => u.atMs - u.sinceMs >= UNANSWERED_MAX_MS)
      .map(([spec]) => spec.config.name);
    if (names.length === 0) return undefined;
    return {
      kind: 'stream-unanswered',
      text: `the broker does not answer for ${names.join(', ')}`,
    };
  }

  start(): void {
    if (this.#isStopped) return;
    const isWell = this.#changed.size + this.#unanswered.size === 0;
    const turn = (): void => void this.#turn().then(() => this.start());
    this.#timer = setTimeout(turn, isWell ? TURN_MS : TROUBLED_TURN_MS).unref();
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  async #turn(): Promise<void> {
    const { specs } = this.#p;
    const next = specs[this.#turns++ % specs.length];
    const due = specs.filter((s) => s === next || this.#changed.has(s) || this.#unanswered.has(s));
    await Promise.all(due.map((spec) => this.#look(spec)));
  }

  async #look(spec: StreamSpec): Promise<void> {
    const seen = await this.#p.changesOf(spec);
    if (this.#isStopped) return;
    const atMs = performance.now();
    const { sinceMs = atMs } = this.#unanswered.get(spec) ?? {};
    if (seen?.kind === 'unknown') this.#unanswered.set(spec, { sinceMs, atMs });
    else this.#unanswered.delete(spec);
    if (seen?.kind !== 'done') return;
    const what = `${spec.config.name} (${seen.value.join(', ')})`;
    if (seen.value.length === 0) this.#changed.delete(spec);
    else if (this.#changed.get(spec) !== what) {
      this.#changed.set(spec, what);
      this.#p.onChanged(changedText(what));
    }
  }
}
