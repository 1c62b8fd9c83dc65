import { parseTimer } from '@plane3/protocol';
import type { Stored } from '../broker/shelf.ts';
import { broken, type Violation } from './violation.ts';

interface Timer {
  /** By generation. */
  readonly deadlinesMs: Map<number, number>;
  readonly fired: Set<number>;
  /** The generation that its checkpoint waits in; `undefined`: it was answered. */
  waitsIn: number | undefined;
  /** Where its schedule lies. */
  armedAt: number | undefined;
}

/**
 * What was asked of the schedule writer, and what fired. A deadline that was moved or answered may
 * still fire, as no daemon may have run since: its author ignores that.
 */
export class TimerLedger {
  readonly #prefix: string;
  readonly #timers = new Map<string, Timer>();

  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  /** Its checkpoint waits in that generation from now on. */
  asked(timerId: string, generation: number, deadlineMs: number): void {
    const timer = this.#timers.get(timerId) ?? {
      deadlinesMs: new Map(),
      fired: new Set(),
      waitsIn: undefined,
      armedAt: undefined,
    };
    this.#timers.set(timerId, timer);
    timer.deadlinesMs.set(generation, deadlineMs);
    timer.waitsIn = generation;
  }

  answered(timerId: string): void {
    const timer = this.#timers.get(timerId);
    if (timer !== undefined) timer.waitsIn = undefined;
  }

  /** Something came into the stream of timers. */
  stored(m: Stored): Violation | undefined {
    const at = parseTimer(this.#prefix, m.subject);
    if (at === undefined) return undefined;
    const timer = this.#timers.get(at.timerId);
    if (timer === undefined) return broken('nothing is made up', m.subject);
    if (at.verb === 'armed') timer.armedAt = m.named.has('Nats-Schedule') ? m.seq : undefined;
    if (at.verb !== 'fire') return undefined;
    const { generation } = JSON.parse(m.body.toString()) as { generation: number };
    const deadlineMs = timer.deadlinesMs.get(generation);
    const what = `${at.timerId} in generation ${generation}`;
    if (deadlineMs === undefined) return broken('nothing is made up', `${what} fired`);
    if (m.ms < deadlineMs) return broken('no timer is early', `${what} at ${m.ms}`);
    if (timer.fired.has(generation)) return broken('a timer fires once', what);
    timer.fired.add(generation);
    return undefined;
  }

  /** A power cut has left these in the stream of timers. A fire that is gone has to come again. */
  wentBack(messages: readonly Stored[]): void {
    for (const timer of this.#timers.values()) {
      timer.fired.clear();
      timer.armedAt = undefined;
    }
    for (const m of messages) this.stored(m);
  }

  removed(m: Stored): void {
    for (const timer of this.#timers.values())
      if (timer.armedAt === m.seq) timer.armedAt = undefined;
  }

  /** Those that wait and have not fired. */
  missing(): string[] {
    return [...this.#timers]
      .filter(([, t]) => t.waitsIn !== undefined && !t.fired.has(t.waitsIn))
      .map(([id, t]) => `${id} in generation ${t.waitsIn}`);
  }

  /** Those that were answered and are armed still. */
  leftovers(): string[] {
    return [...this.#timers]
      .filter(([, t]) => t.waitsIn === undefined && t.armedAt !== undefined)
      .map(([id]) => id);
  }
}
