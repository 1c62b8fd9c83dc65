import { parseTimer } from '@plane3/protocol';
import type { Stored } from '../broker/shelf.ts';
import { broken, type Violation } from './violation.ts';

/** No daemon is replaced sooner, nor is an unanswered arming made again. */
const HELD_UP_MS = 2_000;

interface Timer {
  /** By generation. */
  readonly deadlinesMs: Map<number, number>;
  readonly fired: Set<number>;
  /** The generation that its checkpoint waits in. Of one that is `lost` the schedule may stay. */
  waitsIn: number | 'answered' | 'lost';
  /** Its checkpoint has gone back, perhaps behind a fire that a later one has replaced. */
  hasGoneBack: boolean;
  /** Once for each power cut since, or for a repair that was held up. */
  mayRepeat: boolean;
  /** Its schedule. */
  armed: { readonly seq: number; readonly generation: number } | undefined;
}

const generationOf = (m: Stored): number =>
  (JSON.parse(m.body.toString()) as { generation: number }).generation;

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
      waitsIn: generation,
      hasGoneBack: false,
      mayRepeat: false,
      armed: undefined,
    };
    this.#timers.set(timerId, timer);
    timer.deadlinesMs.set(generation, deadlineMs);
    timer.waitsIn = generation;
  }

  answered(timerId: string): void {
    const timer = this.#timers.get(timerId);
    if (timer !== undefined) timer.waitsIn = 'answered';
  }

  /** It has no id. Held up so long it may find its subject empty again, behind another one and its fire (ADR 148). */
  repairArriving(subject: string, sentAtMs: number, nowMs: number): void {
    const timer = this.#timers.get(parseTimer(this.#prefix, subject)?.timerId ?? '');
    if (timer !== undefined && nowMs - sentAtMs > HELD_UP_MS) timer.mayRepeat = true;
  }

  /** Something came into the stream of timers. */
  stored(m: Stored): Violation | undefined {
    const at = parseTimer(this.#prefix, m.subject);
    if (at === undefined) return undefined;
    const timer = this.#timers.get(at.timerId);
    if (timer === undefined) return broken('nothing is made up', m.subject);
    if (at.verb === 'armed')
      timer.armed = m.named.has('Nats-Schedule')
        ? { seq: m.seq, generation: generationOf(m) }
        : undefined;
    if (at.verb !== 'fire') return undefined;
    const generation = generationOf(m);
    const deadlineMs = timer.deadlinesMs.get(generation);
    const what = `${at.timerId} in generation ${generation}`;
    if (deadlineMs === undefined) return broken('nothing is made up', `${what} fired`);
    if (m.ms < deadlineMs) return broken('no timer is early', `${what} at ${m.ms}`);
    if (timer.fired.has(generation)) {
      if (!timer.mayRepeat) return broken('a timer fires once', what);
      timer.mayRepeat = false;
    }
    timer.fired.add(generation);
    return undefined;
  }

  /** A power cut has left these in the stream of timers. A fire that is gone has to come again. */
  wentBack(messages: readonly Stored[]): void {
    for (const timer of this.#timers.values()) {
      timer.fired.clear();
      timer.mayRepeat = timer.hasGoneBack;
      timer.armed = undefined;
    }
    for (const m of messages) this.stored(m);
  }

  /** The same of their checkpoints: each waits as its last row says. */
  checkpointsWentBack(rows: readonly Stored[]): void {
    for (const [id, timer] of this.#timers) {
      const row = rows.findLast((m) => m.subject.split('.').includes(id));
      const status = row && JSON.parse(row.body.toString());
      const ended = row === undefined ? 'lost' : 'answered';
      const waitsIn = status?.state === 'waiting' ? status.deadlineGeneration : ended;
      if (waitsIn !== timer.waitsIn) [timer.hasGoneBack, timer.mayRepeat] = [true, true];
      timer.waitsIn = waitsIn;
    }
  }

  removed(m: Stored): void {
    for (const timer of this.#timers.values())
      if (timer.armed?.seq === m.seq) timer.armed = undefined;
  }

  /** Those that wait and have not fired; one that is due after `farMs` only has to be armed. */
  missing(farMs: number): string[] {
    const isOpen = ({ waitsIn, fired, deadlinesMs, armed }: Timer): boolean => {
      if (typeof waitsIn !== 'number' || fired.has(waitsIn)) return false;
      return (deadlinesMs.get(waitsIn) ?? 0) <= farMs || armed?.generation !== waitsIn;
    };
    return [...this.#timers]
      .filter(([, t]) => isOpen(t))
      .map(([id, t]) => `${id} in generation ${t.waitsIn}`);
  }

  /** Those that were answered and are armed still. */
  leftovers(): string[] {
    return [...this.#timers]
      .filter(([, t]) => t.waitsIn === 'answered' && t.armed !== undefined)
      .map(([id]) => id);
  }
}
