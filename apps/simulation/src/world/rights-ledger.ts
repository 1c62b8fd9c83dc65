import type { LifecycleKey } from '@plane3/protocol';
import { VIEW_FRESHNESS_MS } from './stage.ts';
import { broken, type Violation } from './violation.ts';

/** A right that is away. */
interface Away {
  /** When the row without it was written. */
  readonly sinceMs: number;
  /** The frontier when every daemon had said that this row is in force. */
  settledAt?: number;
}

/** What an entry is, for its rights. */
export interface Readable {
  readonly member: LifecycleKey;
  readonly channel: string;
  readonly seq: number;
}

export const pair = (member: LifecycleKey, channel: string): string => `${member} ${channel}`;
const textOf = (r: Readable): string => `${r.seq} on ${r.channel} for ${r.member}`;

/** Read rights that were taken away, and from which moment on that binds a daemon. */
export class RightsLedger {
  readonly #away = new Map<string, Away>();
  readonly #everAway = new Set<string>();
  readonly #backAtMs = new Map<string, number>();
  readonly #heldUntilMs = new Map<LifecycleKey, number>();

  /** The row without this channel is written; no daemon need know yet. */
  narrowing(member: LifecycleKey, channel: string, nowMs: number): void {
    this.#away.set(pair(member, channel), { sinceMs: nowMs });
    this.#everAway.add(pair(member, channel));
  }
  wasNarrowed(member: LifecycleKey, channel: string): boolean {
    return this.#everAway.has(pair(member, channel));
  }
  /** The daemons said that it is in force. */
  narrowed(member: LifecycleKey, channel: string, frontier: number): void {
    const away = this.#away.get(pair(member, channel));
    if (away !== undefined) away.settledAt = frontier;
  }
  widened(member: LifecycleKey, channel: string, nowMs: number): void {
    this.#away.delete(pair(member, channel));
    this.#backAtMs.set(pair(member, channel), nowMs);
  }

  /** Until then it, or a channel of it, may be on hold. */
  mayBeHeld(member: LifecycleKey, untilMs: number): void {
    this.#heldUntilMs.set(member, untilMs);
  }

  /** From that moment on no daemon can have gone by a hold, or by a row without that right. */
  isFreeSince(member: LifecycleKey, channel: string, sinceMs: number): boolean {
    const key = pair(member, channel);
    const isOver = (atMs = Number.NEGATIVE_INFINITY) => atMs + VIEW_FRESHNESS_MS < sinceMs;
    return (
      !this.#away.has(key) &&
      isOver(this.#backAtMs.get(key)) &&
      isOver(this.#heldUntilMs.get(member))
    );
  }

  /** A daemon sent a copy at that moment. One that has not heard of the row has to know that it is deaf. */
  sent(r: Readable, atMs: number): Violation | undefined {
    const away = this.#away.get(pair(r.member, r.channel));
    if (away === undefined || atMs <= away.sinceMs + VIEW_FRESHNESS_MS) return undefined;
    return broken('nothing by stale rights', textOf(r));
  }

  /** A copy has come within reach of its member. */
  released(r: Readable): Violation | undefined {
    const away = this.#away.get(pair(r.member, r.channel));
    return away?.settledAt === undefined ? undefined : broken('nothing without a right', textOf(r));
  }

  /** Stored for a mention: it would be released when the right comes back. */
  mentioned(r: Readable): Violation | undefined {
    const settledAt = this.#away.get(pair(r.member, r.channel))?.settledAt;
    if (settledAt === undefined || r.seq <= settledAt) return undefined;
    return broken('no mention without a right', textOf(r));
  }
}
