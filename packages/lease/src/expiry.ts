import type { Outcome } from '@plane3/protocol';
import { bounded } from './bounded.ts';
import type { RowRefusal, Timing } from './model.ts';
import type { ExpiryProbePort, ProbeSeen, Timers } from './ports.ts';

/** A row still there this long after its TTL does not expire; the broker's tick is below 1 s. */
export const EXPIRY_SLACK_MS = 2_000;

/**
 * `pending`: not judged yet. `proved`: a key of this bucket ended at its age. `broken`: one did
 * not.
 */
export type ExpiryVerdict = 'pending' | 'proved' | 'broken';

export interface ExpiryPorts {
  readonly probe: ExpiryProbePort;
  readonly timers: Timers;
}

/**
 * Proves that rows of this bucket really end (I30): the settings' echo is no proof. A proof takes a
 * whole TTL, so it never delays a start: a start judges the key that the last start left behind, at
 * once, by two times of the broker's own clock; writes it anew; and judges that one in the
 * background. Nobody depends on it for safety: a rival who has seen one revision for a whole TTL
 * supersedes it whether or not the broker expired it.
 */
export class ExpiryProof {
  readonly #ports: ExpiryPorts;
  readonly #timing: Pick<Timing, 'ttlMs' | 'callTimeoutMs'>;
  readonly #onVerdict: (v: ExpiryVerdict) => void;
  #cancel: () => void = () => {};
  #stopped = false;
  /** The key was written behind one of before the clock was set back: it may end as late as that one. */
  #isHeldBack = false;
  #verdict: ExpiryVerdict = 'pending';

  constructor(
    ports: ExpiryPorts,
    timing: Pick<Timing, 'ttlMs' | 'callTimeoutMs'>,
    onVerdict: (v: ExpiryVerdict) => void,
  ) {
    this.#ports = ports;
    this.#timing = timing;
    this.#onVerdict = onVerdict;
  }

  get verdict(): ExpiryVerdict {
    return this.#verdict;
  }

  /** `broken` if the last start's key has outlived its age; else the background proof begins. */
  start(): Promise<ExpiryVerdict> {
    return this.#round(false);
  }

  stop(): void {
    this.#stopped = true;
    this.#cancel();
  }

  /**
   * Only the broker's own times, of the key as it was and as it is written anew, tell how long it was
   * there: its clock may have been set back since. `isMine`: written here, an age ago.
   */
  async #round(isMine: boolean): Promise<ExpiryVerdict> {
    const old = await this.#read();
    if (isMine && old.kind === 'done' && old.value === undefined) return this.#judge('proved');
    const wrote = await this.#write();
    const mine = wrote.kind === 'done' ? await this.#read() : undefined;
    if (mine?.kind === 'done' && mine.value !== undefined) {
      const nowMs = mine.value.storedMs;
      const was = old.kind === 'done' && !this.#isHeldBack ? old.value : undefined;
      if (
        was !== undefined &&
        nowMs - Math.max(was.storedMs, was.firstStoredMs) >= this.#outlivedMs
      )
        return this.#judge('broken');
      this.#isHeldBack = mine.value.firstStoredMs > nowMs;
    }
    this.#later(() => this.#round(wrote.kind === 'done'));
    return this.#verdict;
  }

  #read(): Promise<Outcome<ProbeSeen | undefined, RowRefusal>> {
    const { probe, timers } = this.#ports;
    return bounded(timers, probe.read(), this.#timing.callTimeoutMs);
  }

  #write(): Promise<Outcome<number, RowRefusal>> {
    const { probe, timers } = this.#ports;
    return bounded(timers, probe.write(), this.#timing.callTimeoutMs);
  }

  get #outlivedMs(): number {
    return this.#timing.ttlMs + EXPIRY_SLACK_MS;
  }

  #later(f: () => Promise<unknown>): void {
    if (this.#stopped) return;
    this.#cancel = this.#ports.timers.after(this.#outlivedMs, () => {
      f().catch(() => this.#later(f));
    });
  }

  #judge(v: ExpiryVerdict): ExpiryVerdict {
    if (this.#stopped) return this.#verdict;
    this.#verdict = v;
    this.#onVerdict(v);
    return v;
  }
}
