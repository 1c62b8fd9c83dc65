import type { LifecycleKey } from '@plane3/protocol';
import type { Wish } from './word-ledger.ts';
import type { World } from './world.ts';

/**
 * Whether the answer to a join or a leave is the last word. It is unless a request for the opposite can still be
 * begun: one without a date at any time, one with a date until then (ADR 124).
 */
export class LastWord {
  readonly #world: World;
  readonly #member: LifecycleKey;
  /** By wish and channel: until when a request that was not answered counts. */
  readonly #openUntilMs = new Map<string, number>();

  constructor(world: World, member: LifecycleKey) {
    this.#world = world;
    this.#member = member;
  }

  mayLand(wish: Wish, channel: string): boolean {
    const untilMs = this.#openUntilMs.get(`${wish} ${channel}`);
    if (untilMs === undefined) return false;
    return !this.#world.doDatesHold || this.#world.agenda.nowMs < untilMs;
  }

  /** A request begins that counts for so long. Answers what to call when it is granted. */
  asking(wish: Wish, channel: string, countsMs: number): () => void {
    const { agenda, ledger } = this.#world;
    const opposite = wish === 'join' ? 'leave' : 'join';
    const key = `${wish} ${channel}`;
    const before = this.#openUntilMs.get(key);
    const wasOpen = this.mayLand(opposite, channel);
    this.#openUntilMs.set(key, Math.max(before ?? 0, agenda.nowMs + countsMs));
    return () => {
      if (before === undefined) this.#openUntilMs.delete(key);
      else this.#openUntilMs.set(key, before);
      if (wasOpen || this.mayLand(opposite, channel)) return;
      if (this.#openUntilMs.delete(`${opposite} ${channel}`))
        ledger.saw(`a ${wish} behind a ${opposite} that was given up`);
      ledger.lastWord(this.#member, channel, wish);
    };
  }
}
