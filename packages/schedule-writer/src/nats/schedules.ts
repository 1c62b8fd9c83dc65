import {
  type ApiRefusal,
  type JetStreamApi,
  NO_STREAM,
  type Publisher,
  provedLastOf,
  type StoredMessage,
} from '@plane3/link';
import {
  causeOf,
  done,
  fireDurable,
  HEADER,
  type Outcome,
  readFire,
  refused,
  type TimerSubject,
  timerSubject,
} from '@plane3/protocol';
import {
  type Armed,
  type ArmedSeen,
  type ArmOrder,
  armingId,
  type FiredSeen,
  isFor,
} from '../model.ts';
import type { ArmRefusal, Schedules } from '../ports.ts';
import { at, isDate, readArmed, SCHEDULE, TARGET } from './armed-message.ts';
import { ledDurable } from './led-durable.ts';

/** Any agent can plant more on a fire subject: the timer then fires again. */
const HIDDEN_READS_MAX = 8;

/** The armed and fire subjects of a space, in its timer stream. */
export class NatsSchedules implements Schedules {
  readonly #api: JetStreamApi;
  readonly #publisher: Publisher;
  readonly #stream: string;
  readonly #prefix: string;

  constructor(o: {
    readonly api: JetStreamApi;
    readonly publisher: Publisher;
    readonly stream: string;
    readonly prefix: string;
  }) {
    this.#api = o.api;
    this.#publisher = o.publisher;
    this.#stream = o.stream;
    this.#prefix = o.prefix;
  }

  async armed(timer: TimerSubject): Promise<ArmedSeen> {
    const last = await this.#api.lastOf(this.#stream, this.#subject(timer, 'armed'));
    if (last.kind !== 'done') return { kind: 'unknown', cause: causeOf(last) };
    const m = last.value;
    if (m === undefined) return { kind: 'nothing' };
    const armed = readArmed(this.#prefix, timer, (name) => m.header(name), m.body);
    return armed === undefined
      ? { kind: 'planted', seq: m.seq }
      : { kind: 'schedule', seq: m.seq, armed };
  }

  async lastFire(timer: TimerSubject, awaited?: Armed): Promise<FiredSeen> {
    const last = await provedLastOf(this.#api, this.#stream, this.#subject(timer, 'fire'));
    if (last.kind !== 'done') return { kind: 'unknown', cause: causeOf(last) };
    const m = last.value;
    if (m === undefined) return { kind: 'none' };
    const seen = this.#firedBy(timer, m);
    if (awaited === undefined || !isDate(awaited.deadlineMs)) return seen;
    const isOlder = seen.kind !== 'fired' || seen.generation < awaited.generation;
    const mayHide = isOlder && Date.parse(m.time) >= awaited.deadlineMs;
    return mayHide ? ((await this.#hiddenFire(timer, awaited, m.seq)) ?? seen) : seen;
  }

  /** The last fire of `awaited` below that sequence. None is stored before its deadline. */
  async #hiddenFire(
    timer: TimerSubject,
    awaited: Armed,
    belowSeq: number,
  ): Promise<FiredSeen | undefined> {
    const subject = this.#subject(timer, 'fire');
    let found: FiredSeen | undefined;
    let next = await this.#api.firstSince(this.#stream, awaited.deadlineMs, subject);
    for (let n = 0; n < HIDDEN_READS_MAX; n++) {
      if (next.kind !== 'done') return { kind: 'unknown', cause: causeOf(next) };
      if (next.value === undefined || next.value.seq >= belowSeq) break;
      const seen = this.#firedBy(timer, next.value);
      if (seen.kind === 'fired' && isFor(seen, awaited)) found = seen;
      next = await this.#api.nextOf(this.#stream, subject, next.value.seq + 1);
    }
    return found;
  }

  #firedBy(timer: TimerSubject, m: StoredMessage): FiredSeen {
    const fire = readFire(this.#prefix, timer, (name) => m.header(name), m.body);
    return fire === undefined ? { kind: 'none' } : { kind: 'fired', seq: m.seq, ...fire };
  }

  async passedThrough(instanceId: string): Promise<Outcome<number, ApiRefusal | 'no-leader'>> {
    const durable = await ledDurable(this.#api, this.#stream, fireDurable(instanceId));
    if (durable.kind === 'refused' && durable.reason === 'not-found') return done(0);
    if (durable.kind !== 'done') return durable;
    const stream = await this.#api.streamInfo(this.#stream);
    if (stream.kind !== 'done') return stream;
    const { delivered, ack_floor, num_ack_pending } = durable.value;
    const lastSeq = stream.value.state.last_seq;
    if (delivered.stream_seq <= lastSeq)
      return done((num_ack_pending === 0 ? delivered : ack_floor).stream_seq);
    const floor = Math.min(ack_floor.stream_seq, lastSeq);
    const reset = await this.#api.consumerReset(durable.value, floor + 1);
    return reset.kind === 'done' ? done(floor) : reset;
  }

  async arm(order: ArmOrder): Promise<Outcome<number, ArmRefusal>> {
    const stored = await this.#publisher.publish(
      this.#subject(order.timer, 'armed'),
      Buffer.from(JSON.stringify(order.body)),
      [
        [SCHEDULE, at(order.atMs)],
        [TARGET, this.#subject(order.timer, 'fire')],
        [HEADER.expectSubjectSeq, String(order.expectedSeq)],
        ...(order.isRepair ? [] : [[HEADER.msgId, armingId(order)] as const]),
      ],
    );
    if (stored.kind === 'done') {
      const { seq, duplicate } = stored.value;
      return duplicate ? refused('armed-before', `at ${seq}`) : done(seq);
    }
    // The writer stands back for a while then, and keeps the request.
    if (stored === NO_STREAM) return refused('no-stream', NO_STREAM.cause);
    if (stored.kind === 'unknown') return stored;
    const { reason, detail } = stored;
    return refused(reason === 'too-large' ? 'rejected' : reason, detail);
  }

  async disarm(timer: TimerSubject, seq: number): Promise<Outcome<number, ArmRefusal>> {
    const purged = await this.#api.purge(this.#stream, {
      subject: this.#subject(timer, 'armed'),
      upToSeq: seq + 1,
    });
    if (purged.kind !== 'refused') return purged;
    const { reason, detail } = purged;
    if (reason === 'not-found') return refused('no-stream', detail);
    return refused(reason === 'permission-denied' ? reason : 'rejected', detail);
  }

  #subject(timer: TimerSubject, verb: 'armed' | 'fire'): string {
    return timerSubject(this.#prefix, { ...timer, verb });
  }
}
