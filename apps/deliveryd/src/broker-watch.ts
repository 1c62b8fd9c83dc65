/**
 * Tells a broker that is away from a process that did not run. Looked at regularly: a look that
 * comes late by more than `LAG_MS_MAX` says that this process was starved or stopped, and the time
 * since the look before is no time of the broker's. Only time in which this process ran and the
 * connections stayed broken counts against the broker.
 */
const LAG_MS_MAX = 1_000;
/** So long a daemon that cannot serve keeps a lease that others may stand by for. */
export const IN_THE_WAY_MS_MAX = 60_000;

export interface BrokerLook {
  readonly nowMs: number;
  /** Whether one of the connections is broken at this moment. */
  readonly broken: boolean;
  /** It holds a lease over a connection that stands, and others may be waiting for that. */
  readonly isInTheWay?: boolean;
}

export type BrokerVerdict =
  | { readonly kind: 'here' }
  /** Broken, and ridden out: the links reconnect by themselves. */
  | { readonly kind: 'away'; readonly forMs: number }
  /** This process did not run; what is broken may be its own doing. */
  | { readonly kind: 'starved'; readonly lagMs: number }
  /** Away for longer than it may be. */
  | { readonly kind: 'gone'; readonly forMs: number };

export class BrokerWatch {
  readonly #everyMs: number;
  readonly #goneMs: number;
  /** `undefined`: not looked yet. A start may take long, and says nothing about this process. */
  #lastMs: number | undefined;
  #awayMs = 0;
  #inTheWayMs = 0;

  constructor(o: { readonly everyMs: number; readonly goneMs: number }) {
    this.#everyMs = o.everyMs;
    this.#goneMs = o.goneMs;
  }

  look({ nowMs, broken, isInTheWay }: BrokerLook): BrokerVerdict {
    const passedMs = this.#lastMs === undefined ? this.#everyMs : nowMs - this.#lastMs;
    const lagMs = Math.max(0, passedMs - this.#everyMs);
    this.#lastMs = nowMs;
    if (lagMs > LAG_MS_MAX) return { kind: 'starved', lagMs };
    this.#awayMs = broken ? this.#awayMs + passedMs : 0;
    this.#inTheWayMs = broken && isInTheWay ? this.#inTheWayMs + passedMs : 0;
    if (!broken) return { kind: 'here' };
    const forMs = this.#awayMs;
    const isGone = forMs >= this.#goneMs || this.#inTheWayMs >= IN_THE_WAY_MS_MAX;
    return { kind: isGone ? 'gone' : 'away', forMs };
  }
}
