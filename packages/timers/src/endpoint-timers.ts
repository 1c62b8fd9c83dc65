import { isDeepStrictEqual } from 'node:util';
import { type Link, leaveIfCutOff, Publisher } from '@plane3/link';
import {
  causeOf,
  done,
  isId,
  isUid,
  type NotDone,
  type Outcome,
  Plane3Error,
  refused,
  type SpaceNames,
  TIMER_AHEAD_MS_MAX,
  timerSubject,
  unknown,
} from '@plane3/protocol';
import { Checkpoints, translated } from './checkpoint.ts';
import { type FireCounts, FireLoop, forgetFires } from './fires.ts';
import type { Expiry, SeenCheckpoint, Timer, TimerRefusal } from './model.ts';

export interface TimersOptions {
  readonly names: SpaceNames;
  readonly endpoint: string;
  /** Of this instance, and of no other endpoint's; its credential is minted for it. */
  readonly instanceId: string;
  /** Of this run of the instance: 1 to 64 letters, digits, - and _, as the endpoint's name. */
  readonly epoch: string;
  /** Under the profile `endpoint-author`, in the space account. */
  readonly space: Link;
  /** Under the profile `record-writer`, in the vault. */
  readonly records: Link;
}

/**
 * The timers of one endpoint instance. The checkpoint row is the truth: it says whether a run
 * waits, for which generation and until when; a request only asks the schedule writer to look at
 * it. Every call may be repeated after an `unknown`, with the same arguments.
 */
export class EndpointTimers {
  readonly #o: TimersOptions;
  readonly #checkpoints: Checkpoints;
  readonly #publisher: Publisher;
  #fires: FireLoop | undefined;
  /** Until every loop has begun, or ended for the next. */
  #changing: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  /** @throws Plane3Error `usage` for a name under which nothing would ever fire */
  constructor(options: TimersOptions) {
    this.#o = { ...options };
    const { records, names, endpoint, instanceId, epoch } = options;
    if (!isId(endpoint) || !isId(epoch) || !isUid(instanceId))
      throw new Plane3Error('usage', {
        detail: `no subject for the timers of ${JSON.stringify({ endpoint, instanceId, epoch })}`,
        help: `endpoint and epoch are ${BAD_ID.detail}; an instance id is made by newUid()`,
      });
    this.#checkpoints = new Checkpoints(records, names.buckets.records, endpoint);
    this.#publisher = new Publisher(options.space);
  }

  /**
   * `done`: the run waits, and the request is stored: it will fire, whatever goes down. `refused`: it
   * will not, unless it waits for another deadline. A settled timer may be requested anew; one that
   * has expired for this very deadline stays so.
   */
  async request(timerId: string, deadlineMs: number): Promise<Outcome<Timer, TimerRefusal>> {
    const wrong = wrongArguments(timerId, deadlineMs);
    if (wrong !== undefined) return wrong;
    for (let tries = 0; tries < REQUEST_TRIES_MAX; tries++) {
      const asked = await this.#request(timerId, deadlineMs);
      // Whoever wrote first may have asked for the same.
      if (asked.kind !== 'refused' || asked.reason !== 'conflict') return asked;
    }
    return unknown('its checkpoint changes all the time');
  }

  async #request(timerId: string, deadlineMs: number): Promise<Outcome<Timer, TimerRefusal>> {
    const seen = await this.#checkpoints.read(timerId);
    if (seen.kind !== 'done') return seen;
    const { status, revision } = seen.value ?? { status: undefined, revision: 0 };
    // Asked for once more after an answer that was lost: it has fired since.
    if (status?.state === 'expired' && status.deadline === deadlineMs)
      return done({ timerId, generation: status.deadlineGeneration, deadlineMs });
    if (status?.state !== 'waiting') {
      const generation = (status?.deadlineGeneration ?? 0) + 1;
      return this.#wait({ timerId, generation, deadlineMs }, status, revision);
    }
    const { deadline, deadlineGeneration: generation } = status;
    const isOther = deadline !== deadlineMs;
    // Whoever wrote it may have died before it asked. Another instance would get an expiry that is
    // not its own.
    if (isOther && status['instanceId'] === this.#o.instanceId)
      await this.#ask({ timerId, generation, deadlineMs: deadline });
    if (isOther)
      return refused('waiting', `until ${new Date(deadline).toJSON() ?? deadline}: extend it`);
    return this.#repeat({ timerId, generation, deadlineMs }, status, revision);
  }

  /** Another deadline, later or earlier; what was armed before it does not count any more. */
  async extend(timerId: string, deadlineMs: number): Promise<Outcome<Timer, TimerRefusal>> {
    const wrong = wrongArguments(timerId, deadlineMs);
    if (wrong !== undefined) return wrong;
    const seen = await this.#checkpoints.read(timerId);
    if (seen.kind !== 'done') return seen;
    if (seen.value?.status.state !== 'waiting') return refused('not-waiting', timerId);
    const { status, revision } = seen.value;
    const isRepeated = status.deadline === deadlineMs;
    const generation = status.deadlineGeneration + (isRepeated ? 0 : 1);
    const timer = { timerId, generation, deadlineMs };
    if (!isRepeated) return this.#wait(timer, status, revision);
    const asked = await this.#repeat(timer, status, revision);
    return asked.kind === 'refused' ? unknown(causeOf(asked)) : asked;
  }

  /**
   * The run is answered: from now on nothing expires it. `not-waiting`: it had been settled before,
   * perhaps by its own expiry.
   */
  async cancel(timerId: string): Promise<Outcome<Timer, TimerRefusal>> {
    if (!isTimerId(timerId)) return BAD_ID;
    const seen = await this.#checkpoints.read(timerId);
    if (seen.kind !== 'done') return seen;
    if (seen.value?.status.state !== 'waiting') return refused('not-waiting', timerId);
    const { status, revision } = seen.value;
    // An earlier expiry whose handler has failed is over too, whatever is asked for later.
    const { expiredBy: _, expiredIn: __, ...rest } = status;
    const resumed = { ...rest, state: 'resumed' as const };
    const written = await this.#replace(timerId, resumed, status, revision);
    if (written.kind !== 'done') return written;
    const { deadlineGeneration: generation, deadline: deadlineMs } = status;
    const timer = { timerId, generation, deadlineMs };
    // So that the schedule goes at once; without it the next reconciliation takes it away.
    await this.#ask(timer);
    return done(timer);
  }

  /**
   * Calls `handler` once for each expiry; again, and marked so, after a process that ended or a
   * handler that threw. The checkpoint is `expired` by then. One loop at a time, and none behind a close (`closed`).
   */
  async onExpired(handler: (e: Expiry) => Promise<void> | void): Promise<Outcome<void, string>> {
    if (this.#isClosed) return refused('closed');
    const before = this.#fires;
    const { names, endpoint, instanceId, space } = this.#o;
    const owner = { prefix: names.prefix, endpoint, instanceId };
    const parts = { names, owner, space, checkpoints: this.#checkpoints, onExpired: handler };
    const fires = new FireLoop(parts);
    this.#fires = fires; // at once, so that a close finds it
    const started = Promise.all([before?.close(), this.#changing]).then(() => fires.start());
    this.#changing = started.catch(() => {});
    return started;
  }

  /** `undefined` before {@link onExpired}. */
  counts(): FireCounts | undefined {
    return this.#fires?.counts();
  }

  /**
   * The links stay open. Timers fire on, and who opens the same instance again hears them; unless
   * it ends for good: then nothing is kept for it, nor for another process of it. No handler is called afterwards; one that runs is not waited for.
   */
  async close(o: { readonly forGood?: boolean } = {}): Promise<void> {
    const { space, names, instanceId } = this.#o;
    this.#isClosed = true;
    await Promise.all([this.#fires?.close(), this.#changing]);
    if (o.forGood === true) await forgetFires(space, names, instanceId);
    this.#publisher.close();
  }

  async #wait(
    timer: Timer,
    before: SeenCheckpoint | undefined,
    revision: number,
  ): Promise<Outcome<Timer, TimerRefusal>> {
    const { instanceId, epoch } = this.#o;
    const status: SeenCheckpoint = {
      ...before,
      // Whose timer it is: the request says it too, but is kept for a day only.
      instanceId,
      epoch,
      state: 'waiting',
      deadlineGeneration: timer.generation,
      deadline: timer.deadlineMs,
    };
    const written = await this.#replace(timer.timerId, status, before, revision);
    if (written.kind !== 'done') return written;
    if (before?.state === 'waiting') return this.#askAgain(timer);
    const asked = await this.#ask(timer);
    if (asked.kind !== 'refused') return asked;
    const settled = before ?? { ...status, state: 'resumed' };
    const undone = await this.#checkpoints.write(timer.timerId, settled, written.value);
    return undone.kind === 'done' ? asked : unknown(causeOf(asked));
  }

  /** Whoever wrote the checkpoint takes it back if its own request is refused, unless it was written since. */
  async #repeat(
    timer: Timer,
    status: SeenCheckpoint,
    revision: number,
  ): Promise<Outcome<Timer, TimerRefusal>> {
    if (status['repeatedIn'] !== timer.generation) {
      const kept = await this.#replace(timer.timerId, marked(status), status, revision);
      if (kept.kind === 'refused' && kept.reason !== 'conflict') {
        await this.#ask(timer); // whoever wrote it may have died before it asked
        return unknown(causeOf(kept));
      }
      if (kept.kind !== 'done') return kept;
    }
    return this.#askAgain(timer);
  }

  /** A repeat's mark that comes between is no conflict. */
  async #replace(
    timerId: string,
    next: SeenCheckpoint,
    before: SeenCheckpoint | undefined,
    revision: number,
  ): Promise<Outcome<number, TimerRefusal>> {
    const written = await this.#checkpoints.write(timerId, next, revision);
    const isLost = written.kind === 'refused' && written.reason === 'conflict';
    if (!isLost || before?.state !== 'waiting') return written;
    const now = await this.#checkpoints.read(timerId);
    if (now.kind !== 'done' || now.value === undefined) return written;
    if (!isDeepStrictEqual(now.value.status, marked(before))) return written;
    return isDeepStrictEqual(now.value.status, next)
      ? done(now.value.revision)
      : this.#checkpoints.write(timerId, next, now.value.revision);
  }

  /** Of a timer that waited before: the writer finds it without a request too, only later. */
  async #askAgain(timer: Timer): Promise<Outcome<Timer, TimerRefusal>> {
    const asked = await this.#ask(timer);
    return asked.kind === 'refused' ? unknown(causeOf(asked)) : asked;
  }

  async #ask(timer: Timer): Promise<Outcome<Timer, TimerRefusal>> {
    const { names, endpoint, instanceId, epoch } = this.#o;
    const { timerId, generation, deadlineMs: deadline } = timer;
    const at = { endpoint, instanceId, epoch, timerId, verb: 'schedule' as const };
    const body = new TextEncoder().encode(JSON.stringify({ v: 1, timerId, generation, deadline }));
    const stored = await this.#publisher.publish(timerSubject(names.prefix, at), body, undefined);
    leaveIfCutOff(this.#o.space, stored);
    if (stored.kind === 'refused') return translated(stored.reason, stored.detail);
    return stored.kind === 'done' ? done(timer) : stored;
  }
}

const marked = (s: SeenCheckpoint): SeenCheckpoint => ({ ...s, repeatedIn: s.deadlineGeneration });

const REQUEST_TRIES_MAX = 3;
const BAD_ID = refused('bad-timer-id', '1 to 64 letters, digits, - and _');
/** A number would pass the pattern, and be refused only by the writer. */
const isTimerId = (id: unknown): boolean => typeof id === 'string' && isId(id);

function wrongArguments(timerId: string, deadlineMs: number): NotDone<TimerRefusal> | undefined {
  if (!isTimerId(timerId)) return BAD_ID;
  const isTime = Number.isSafeInteger(deadlineMs) && deadlineMs >= 0;
  if (isTime && deadlineMs - Date.now() <= TIMER_AHEAD_MS_MAX) return undefined;
  return refused(
    'deadline-too-far',
    'whole milliseconds since the epoch, at most 31 days less a minute ahead',
  );
}
