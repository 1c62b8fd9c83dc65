import type { TimerSubject } from '@plane3/protocol';
import { thrownText } from '@plane3/protocol';
import type { Arming, Blame, Settled } from './arming.ts';
import type { Counters } from './counters.ts';
import { judge } from './judge.ts';
import type { FailureKind } from './machine.ts';
import type { CheckpointSeen, JudgedRequest } from './model.ts';
import { FLOOD_MIN, restMs } from './pace.ts';
import { Patience } from './patience.ts';
import type { Clock, Delivery, Session, Timers } from './ports.ts';

export interface PumpSettings {
  /** Requests that were taken and have no answer yet; half of them are armed together. */
  readonly takenMax: number;
  /** Hand-overs after which a checkpoint that is not there, or not that far, counts as an error. */
  readonly patienceDeliveries: number;
  /** One pull waits this long for requests; also how soon a lost answer is noticed. */
  readonly pullWaitMs: number;
  readonly retryMsMin: number;
  readonly retryMsMax: number;
}

/** So many requests in a row that met an outage end the session: opening it anew says why. */
export const OUTAGES_MAX = 16;

export interface PumpEnd {
  readonly failure: FailureKind;
  readonly why: string;
}

export interface PumpDeps {
  readonly prefix: string;
  readonly session: Session;
  readonly arming: Arming;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly counters: Counters;
  readonly settings: PumpSettings;
}

interface Taken {
  readonly judged: JudgedRequest;
  readonly first: Delivery;
  /** The same request, come again at the same time. */
  readonly repeats: Delivery[];
}

const COUNTED = {
  armed: 'armed',
  'fired-now': 'firedNow',
  'already-armed': 'alreadyArmed',
  'already-fired': 'alreadyFired',
  stale: 'stale',
  settled: 'settled',
} as const;

/**
 * From the durable to armed schedules, in one life of the session.
 *
 * Requests go in batches, one at a time: what comes meanwhile makes the next one. Alone a request
 * is armed at once; of many each step is one write to the connection, and no more than a batch is
 * ever handled without a pause in which others of the process have their turn.
 */
export class Pump {
  readonly #d: PumpDeps;
  readonly #patience = new Patience();
  #taken: Delivery[] = [];
  #inFlight = 0;
  #isArming = false;
  #outages = 0;
  #stopping = false;
  #end: PumpEnd | undefined;
  #wake: (() => void) | undefined;

  constructor(deps: PumpDeps) {
    this.#d = deps;
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  /** Runs until something fails; `undefined` after {@link stop}. */
  async run(): Promise<PumpEnd | undefined> {
    const { session, settings, counters } = this.#d;
    let straysSeen = 0;
    while (!this.#stopping && this.#end === undefined) {
      // A quarter of them is worth a round trip, and comes while one batch is under way.
      await this.#below(Math.ceil((settings.takenMax * 3) / 4));
      if (this.#stopping || this.#end !== undefined) break;
      const room = settings.takenMax - this.#inFlight;
      const pulled = await session.requests.pull(room, settings.pullWaitMs, (d) => this.#take(d));
      const strays = session.requests.strays();
      counters.add('strays', strays - straysSeen);
      straysSeen = strays;
      if (pulled.kind === 'unknown') this.#fail('fault', `pull: ${pulled.cause}`);
      else if (pulled.kind === 'refused')
        this.#fail('unavailable', `pull: ${pulled.reason} ${pulled.detail}`);
    }
    return this.#stopping ? undefined : this.#end;
  }

  /** Takes nothing more; resolves when all that was taken has been answered. */
  async stop(): Promise<void> {
    this.#stopping = true;
    this.#wake?.();
    await this.#below(1);
  }

  async #below(count: number): Promise<void> {
    while (this.#inFlight >= count) {
      await new Promise<void>((ok) => {
        const before = this.#wake;
        this.#wake = () => {
          before?.();
          ok();
        };
      });
    }
  }

  #fail(failure: FailureKind, why: string): void {
    this.#end ??= { failure, why };
  }

  #take(d: Delivery): void {
    if (this.#stopping || this.#end !== undefined) {
      d.retry(0);
      return;
    }
    this.#d.counters.add('received');
    this.#inFlight++;
    this.#taken.push(d);
    if (!this.#isArming) void this.#armAll();
  }

  /** Until nothing is left; never rejects. */
  async #armAll(): Promise<void> {
    this.#isArming = true;
    await Promise.resolve(); // what came in the same piece of the connection goes along
    const { settings, clock } = this.#d;
    const countMax = Math.ceil(settings.takenMax / 2);
    while (this.#taken.length > 0) {
      const beganMs = clock.monotonicMs();
      const batch = this.#taken.slice(0, countMax);
      this.#taken = this.#taken.slice(countMax);
      // Without an answer they come again after the acknowledgement wait.
      await this.#armTogether(batch).catch((e: unknown) => void this.#defect(e));
      this.#inFlight -= batch.length;
      const wake = this.#wake;
      this.#wake = undefined;
      wake?.();
      const isFlood = batch.some((d) => d.waiting >= FLOOD_MIN);
      if (isFlood) await this.#rest(batch.length, clock.monotonicMs() - beganMs);
    }
    this.#isArming = false;
  }

  async #rest(count: number, tookMs: number): Promise<void> {
    if (this.#stopping) return;
    await new Promise<void>((ok) => this.#d.timers.after(restMs(count, tookMs), ok));
  }

  /** Each step for all of them in one go, so that the connection writes once. Never rejects. */
  async #armTogether(batch: readonly Delivery[]): Promise<void> {
    const all = this.#judge(batch);
    const reads = new Map<string, Promise<CheckpointSeen>>();
    const seen = await Promise.all(
      all.map(({ judged: { timer } }) =>
        reads.getOrInsertComputed(`${timer.endpoint} ${timer.timerId}`, () => this.#read(timer)),
      ),
    );
    const settled = await Promise.all(
      all.map(async (t, i) => ({ t, s: await this.#settle(t, seen[i] as CheckpointSeen) })),
    );
    for (const { t, s } of settled) {
      this.#answer(t.first, s);
      for (const d of t.repeats) this.#answer(d, again(s));
    }
  }

  /** Ends those that are wrong by themselves; one that came several times is looked at once. */
  #judge(batch: readonly Delivery[]): readonly Taken[] {
    const all = new Map<string, Taken>();
    for (const d of batch) {
      const judged = this.#judgeOne(d);
      if (judged.kind !== 'request') {
        this.#answer(d, judged);
        continue;
      }
      const name = `${d.facts.subject} ${judged.request.generation}`;
      const same = all.get(name);
      if (same === undefined) all.set(name, { judged, first: d, repeats: [] });
      else same.repeats.push(d);
    }
    return [...all.values()];
  }

  /** Whatever is wrong with one request stays with it. */
  #judgeOne(d: Delivery): JudgedRequest | Settled {
    try {
      return judge(this.#d.prefix, d.facts);
    } catch (e) {
      return { kind: 'retry', why: this.#defect(e), blame: 'request' };
    }
  }

  async #read({ endpoint, timerId }: TimerSubject): Promise<CheckpointSeen> {
    try {
      return await this.#d.session.checkpoints.status(endpoint, timerId);
    } catch (e) {
      return { kind: 'unknown', cause: this.#defect(e) };
    }
  }

  async #settle({ judged, first }: Taken, checkpoint: CheckpointSeen): Promise<Settled> {
    const { arming, clock, settings } = this.#d;
    const isNew = first.deliveries === 1;
    const isLastLook = first.deliveries >= settings.patienceDeliveries;
    const known = { checkpoint, isNew, isLastLook };
    try {
      const settled = await arming.request(judged, known);
      const waits = settled.kind === 'retry' && settled.blame === 'request';
      if (!waits || !isNew || this.#patience.grant(judged.timer, clock.wallMs())) return settled;
      return await arming.request(judged, { ...known, isLastLook: true });
    } catch (e) {
      return { kind: 'retry', why: this.#defect(e), blame: 'outage' };
    }
  }

  #defect(e: unknown): string {
    this.#d.counters.add('defects');
    return `defect: ${thrownText(e)}`;
  }

  #answer(d: Delivery, settled: Settled): void {
    const { counters, clock } = this.#d;
    if (settled.kind === 'retry') {
      if (settled.isUnavailable) this.#fail('unavailable', settled.why);
      this.#putBack(d, settled.blame, settled.why);
      return;
    }
    this.#outages = 0;
    if (settled.kind === 'refuse') {
      counters.refuse(d.facts.subject, settled, clock.wallMs());
      d.terminate(settled.reason);
      return;
    }
    counters.add(COUNTED[settled.kind]);
    d.done();
  }

  #putBack(d: Delivery, blame: Blame, why: string): void {
    const { counters, settings } = this.#d;
    counters.add('retried');
    const doublings = Math.min(d.deliveries - 1, 30);
    d.retry(Math.min(settings.retryMsMax, settings.retryMsMin * 2 ** doublings));
    if (blame !== 'outage') return;
    this.#outages++;
    if (this.#outages >= OUTAGES_MAX) this.#fail('fault', why);
  }
}

/** What became of the same request once more. */
function again(s: Settled): Settled {
  if (s.kind === 'retry') return { ...s, blame: 'request' }; // an outage counts with the first
  if (s.kind === 'armed') return { kind: 'already-armed' };
  return s.kind === 'fired-now' ? { kind: 'already-fired' } : s;
}
