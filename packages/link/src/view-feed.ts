import { hash, randomBytes } from 'node:crypto';
import type { ConsumerInfo } from '@nats-io/jetstream';
import { type Msg, nanos } from '@nats-io/nats-core';
import { done, HEADER, type Outcome, parseAck, refused } from '@plane3/protocol';
import type { ApiRefusal, JetStreamApi } from './api.ts';
import { isBrokerMade, isMarker } from './bucket.ts';
import { headerOf } from './header-of.ts';
import { hasFirstLeader, Leaps } from './leaps.ts';
import type { Link } from './link.ts';
import type { LinkSubscription } from './link-types.ts';

/** The broker removes the consumer of a view that is gone after this time. */
const ABANDONED_AFTER_MS = 30_000;
/** The broker has no flow control without heartbeats. None is needed: the checks find a consumer that stalls. */
const FLOW_CONTROL = { flow_control: true, idle_heartbeat: nanos(3_600_000) };

export interface Row {
  readonly key: string;
  readonly revision: number;
  /** `undefined`: deleted. */
  readonly value: Uint8Array | undefined;
  /** It bears headers that only the broker may set: made by trickery, its value decides nothing. */
  readonly forged: boolean;
  /** It has a time to live of its own. */
  readonly expires: boolean;
}

/** One message of the consumer. */
export interface Delivery {
  readonly row: Row;
  /** How many matching messages the stream had beyond this one. */
  readonly pending: number;
}

/** What the broker says about the consumer. */
export interface Progress {
  /** Matching messages that were not delivered, as far as the consumer has heard of them. */
  readonly pending: number;
  /** Its own sequence of the last message that it sent. */
  readonly delivered: number;
  /**
   * Sequence of the stream up to which it has looked. Of its filter only: what does not match
   * moves this at the creation and with the next message that matches.
   */
  readonly lookedUpTo: number;
  /** The broker knows of our subscription. */
  readonly bound: boolean;
}

/**
 * The ordered consumer of one view: pushed under flow control, in memory, unacknowledged. It is deleted before it is
 * made again, so there is never a second one. But a cluster does not answer for one that a dead broker
 * leads: there nobody waits for the deletion, and the next one has another name.
 *
 * Rights needed: on the bucket's stream `CONSUMER.CREATE.<stream>.<name>.<filter>`,
 * `CONSUMER.DELETE`, `CONSUMER.INFO` and `STREAM.INFO`; `$JS.FC.<stream>.>`; the own reply inbox.
 */
export class ViewFeed {
  #name = newName();
  #isCreationUnanswered = false;
  readonly #link: Link;
  readonly #api: JetStreamApi;
  readonly #stream: string;
  readonly #filter: string;
  readonly #keyAt: number;
  readonly #keyLengthMax: number;
  readonly #isBrief: boolean;
  #subscription: LinkSubscription | undefined;
  #leaps: Leaps<Delivery> | undefined;
  #opened = 0;
  #arrived = 0;
  #broker: string | undefined;
  #received = 0;
  #lastEventMs = Number.NEGATIVE_INFINITY;
  #lastEventAt: number | undefined;

  constructor(
    link: Link,
    api: JetStreamApi,
    bucket: {
      stream: string;
      prefix: string;
      filter: string;
      isBrief?: boolean;
      keyLengthMax?: number;
    },
  ) {
    this.#link = link;
    this.#api = api;
    this.#stream = bucket.stream;
    this.#filter = `${bucket.prefix}${bucket.filter}`;
    this.#keyAt = bucket.prefix.length;
    this.#keyLengthMax = bucket.keyLengthMax ?? Number.POSITIVE_INFINITY;
    this.#isBrief = bucket.isBrief ?? false;
  }

  get name(): string {
    return this.#name;
  }

  /** Which one of a cluster led the consumer when it was made. */
  get broker(): string | undefined {
    return this.#broker;
  }

  /** Messages of this consumer passed on so far: its own sequence, without a gap. */
  get received(): number {
    return this.#received;
  }

  /** `performance.now()` of the last message of any of its consumers. */
  get lastEventMs(): number {
    return this.#lastEventMs;
  }
  /** The same by the wall clock. */
  get lastEventAt(): number | undefined {
    return this.#lastEventAt;
  }

  /**
   * Starts over: the last message of every key, then everything new. Answers how many the first
   * part has. `onGap` is called at most once, when messages are missing; nothing is delivered
   * after it. With as many `replicas` as the stream has it outlives the brokers that the stream does.
   */
  async open(
    replicas: number,
    onDelivery: (d: Delivery) => void,
    onGap: () => void,
  ): Promise<Outcome<number, ApiRefusal>> {
    const closing = this.close();
    if (this.#link.isClustered) this.#name = newName();
    else {
      const closed = await closing;
      if (closed.kind !== 'done') return closed;
    }
    this.#arrived = 0;
    this.#received = 0;
    let creating: Promise<Outcome<ConsumerInfo, ApiRefusal>> | undefined;
    const release = (d: Delivery): void => {
      this.#received++;
      this.#link.guard(this.#stream, onDelivery, d);
    };
    const giveUp = (): void => {
      this.silence();
      onGap();
    };
    const isFirstLeader = async (): Promise<boolean> => {
      const made = await creating; // rows may come before its answer
      return made?.kind === 'done' && hasFirstLeader(this.#api, made.value);
    };
    if (this.#link.isClustered)
      this.#leaps = new Leaps(1, { isFirstLeader, release, onGap: giveUp });
    const subject = `${this.#link.inboxPrefix}.${this.name}.${++this.#opened}`;
    const subscribed = await this.#link.subscribe(subject, (m) =>
      this.#onMessage(m, release, giveUp),
    );
    if (subscribed.kind === 'refused') return refused('permission-denied', subject);
    if (subscribed.kind === 'unknown') return subscribed;
    this.#subscription = subscribed.value;
    creating = this.#api.consumerCreate(this.#stream, {
      name: this.name,
      deliver_subject: subject,
      deliver_policy: 'last_per_subject',
      filter_subject: this.#filter,
      ack_policy: 'none',
      mem_storage: true,
      num_replicas: this.#isBrief ? 1 : replicas,
      inactive_threshold: nanos(ABANDONED_AFTER_MS),
      ...FLOW_CONTROL,
    });
    const created = await creating;
    this.#isCreationUnanswered = created.kind === 'unknown' && created.cause === 'timeout';
    if (created.kind !== 'done') return created;
    this.#broker = created.value.cluster?.leader;
    // Some may have been delivered before the answer; together they are the first part.
    return done(created.value.num_pending + created.value.delivered.consumer_seq);
  }

  /**
   * For some minutes a cluster still gives new consumers to a broker that was killed. Says once that the
   * last one may have met that fate, so that another try is worth it.
   */
  takeUnanswered(): boolean {
    const was = this.#isCreationUnanswered;
    this.#isCreationUnanswered = false;
    return was;
  }

  /** How far the consumer is; `not-found`: it is gone. */
  async progress(): Promise<Outcome<Progress, ApiRefusal>> {
    const info = await this.#api.consumerInfo(this.#stream, this.name);
    if (info.kind !== 'done') return info;
    const { delivered, num_pending, push_bound } = info.value;
    return done({
      pending: num_pending,
      delivered: delivered.consumer_seq,
      lookedUpTo: delivered.stream_seq,
      bound: push_bound === true,
    });
  }

  /** Nothing is delivered any more; the broker stops sending. */
  silence(): void {
    this.#subscription?.unsubscribe();
    this.#subscription = undefined;
    this.#leaps?.end();
    this.#leaps = undefined;
  }

  /** Silent at once; `done` when the consumer is proved to be gone. */
  async close(): Promise<Outcome<void, ApiRefusal>> {
    this.silence();
    if (this.#opened === 0) return done(undefined);
    const deleted = await this.#api.consumerDelete(this.#stream, this.name);
    return deleted.kind === 'done' ? done(undefined) : deleted;
  }

  #onMessage(m: Msg, release: (d: Delivery) => void, onGap: () => void): void {
    if (m.reply?.startsWith('$JS.FC.')) m.respond();
    const at = parseAck(m.reply ?? '');
    if (at === undefined) return; // not of the consumer: nothing else may count here
    if (at.consumerSeq !== ++this.#arrived) {
      onGap();
      return;
    }
    this.#lastEventMs = performance.now();
    this.#lastEventAt = Date.now();
    const delivery = { row: this.#rowOf(m, at.seq), pending: at.waiting };
    if (this.#leaps === undefined) release(delivery);
    else this.#leaps.take(delivery, at.seq, m.subject.length + m.data.length);
  }

  #rowOf(m: Msg, revision: number): Row {
    const message = { header: headerOf(m) };
    const key = m.subject.slice(this.#keyAt);
    return {
      key: key.length > this.#keyLengthMax ? `#${hash('sha256', key)}` : key,
      revision,
      value: isMarker(message) ? undefined : m.data,
      forged: isBrokerMade(message),
      expires: message.header(HEADER.ttl) !== undefined,
    };
  }
}

const newName = (): string => `view_${randomBytes(8).toString('hex')}`;
