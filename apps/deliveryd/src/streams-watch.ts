import type { Outcome } from '@plane3/protocol';
import type { StreamSpec } from '@plane3/space';

const LOOK_EVERY_MS = 15_000;
/** While something is wrong: `cotal up` repairs a stream, and then waits for the daemon to say that it serves. */
const LOOK_AGAIN_MS = 2_000;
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
  /** Told once for each set of changes. */
  readonly onChanged: (text: string) => void;
}

/**
 * Goes on looking at what a start has checked. A setting that somebody changes beside the daemon can drop memberships
 * or refuse removals, and one stream of a cluster can lose its majority while all others answer: neither shows anywhere else.
 */
export class StreamsWatch {
  readonly #p: StreamsWatchParts;
  #timer: NodeJS.Timeout | undefined;
  #isStopped = false;
  #changed: string | undefined;
  #unanswered:
    | { readonly text: string; readonly sinceMs: number; readonly atMs: number }
    | undefined;

  constructor(parts: StreamsWatchParts) {
    this.#p = parts;
  }

  /** By the last look. */
  get trouble(): StreamsTrouble | undefined {
    if (this.#changed !== undefined) return { kind: 'stream-changed', text: this.#changed };
    const u = this.#unanswered;
    if (u === undefined || u.atMs - u.sinceMs < UNANSWERED_MAX_MS) return undefined;
    return { kind: 'stream-unanswered', text: u.text };
  }

  start(): void {
    if (this.#isStopped) return;
    const isWell = this.#changed === undefined && this.#unanswered === undefined;
    const look = (): void => void this.#look().then(() => this.start());
    this.#timer = setTimeout(look, isWell ? LOOK_EVERY_MS : LOOK_AGAIN_MS).unref();
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  async #look(): Promise<void> {
    const changes: string[] = [];
    for (const spec of this.#p.specs) {
      const seen = await this.#p.changesOf(spec);
      if (this.#isStopped) return;
      if (seen?.kind !== 'done') {
        const atMs = performance.now();
        const text = `the broker does not answer for ${spec.config.name}`;
        const { sinceMs = atMs } = this.#unanswered ?? {};
        this.#unanswered = seen?.kind === 'unknown' ? { text, sinceMs, atMs } : undefined;
        return;
      }
      if (seen.value.length > 0) changes.push(`${spec.config.name} (${seen.value.join(', ')})`);
    }
    this.#unanswered = undefined;
    const text = changes.length === 0 ? undefined : `somebody has changed ${changes.join(', ')}`;
    if (text !== undefined && text !== this.#changed) this.#p.onChanged(text);
    this.#changed = text;
  }
}
