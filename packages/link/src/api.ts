import type { ConsumerConfig, ConsumerInfo, StreamInfo } from '@nats-io/jetstream';
import type { Msg } from '@nats-io/nats-core';
import {
  apiSubject,
  done,
  type Outcome,
  refused,
  SharedReads,
  shownSubject,
  unknown,
} from '@plane3/protocol';
import {
  type Answer,
  answerIn,
  NO_LEADER,
  ofLeader,
  orNothing,
  outcomeOf,
  untilLeaderAnswers,
} from './api-answers.ts';
import type { ApiRefusal } from './api-codes.ts';
import { batchRoomOf } from './batch-room.ts';
import { type ConsumerPage, consumerPageOf } from './consumer-page.ts';
import { type BatchRead, DirectBatch } from './direct-batch.ts';
import { clusterBatch } from './leader-batch.ts';
import type { LeaderReads, Read } from './leader-reads.ts';
import type { Link } from './link.ts';
import { doubtMissing } from './missing-stream.ts';
import { deletedDespite, type PurgeRange, purgedAnyway } from './removals.ts';
import {
  type Replies,
  type ReplyFailure,
  type ReplySink,
  type Request,
  repliesOf,
} from './replies.ts';
import { fromApi } from './stored-message.ts';

export type { ApiRefusal };

/** A consumer without a name would be one that nobody can find again. */
export type NamedConsumerConfig = Partial<ConsumerConfig> &
  ({ durable_name: string } | { name: string });

const API_TIMEOUT_MS = 2_000;
/** For whoever lists consumers: a cluster that lacks the broker of one lists the others only after 4 s. */
export const CONSUMER_LIST_TIMEOUT_MS = 10_000;
/** An election takes up to nine seconds, and may need a second round. */
export const ELECTED_WITHIN_MS = 20_000;
const EMPTY = new Uint8Array(0);
const NO_RESPONDERS = 503;
/** Nobody hears a call for a moment while the broker takes a token of the account, as at each revocation (ADR 133). */
const UNHEARD = { repeatsMax: 5, everyMs: 10 };
/** A page holds up to 100,000 subjects. */
const SUBJECT_PAGES_MAX = 100;
/** From there on a list of subjects is empty, and still says their number. */
const BEHIND_ALL = 2 ** 30;
/** A page holds 256 consumers. */
const CONSUMER_PAGES_MAX = 1_000;
/** A stream may be made anew, or lose its end: so long its last sequence is gone by. */
const END_KNOWN_MS = 1_000;

type StoredAt = Outcome<number | undefined, ApiRefusal>;
interface Call {
  readonly request: Request;
  readonly settle: (answer: Answer<unknown>) => void;
  repeats: number;
}

/** By `<stream> <seq>`. No read waits for another's turn: those who ask bound their own. */
const timeReads = new WeakMap<Link, SharedReads<string, StoredAt>>();

/**
 * JetStream's API as outcomes. Answered by the stream's leader, bounded in time. A denied subject
 * answers `permission-denied` as soon as the broker says so, not after the timeout.
 */
export class JetStreamApi implements LeaderReads, ReplySink<Call> {
  readonly #link: Link;
  readonly #replies: Replies;
  readonly #privateHead: string;
  readonly #timeoutMs: number;
  /** Last sequences that `consumerIsBeyondEnd` asked for, by stream: a thousand idle consumers cost one call. */
  readonly #ends = new Map<string, { readonly seq: Promise<number>; readonly untilMs: number }>();

  constructor(link: Link, o: { readonly timeoutMs?: number } = {}) {
    this.#link = link;
    this.#replies = repliesOf(link);
    this.#privateHead = link.privateHead;
    this.#timeoutMs = o.timeoutMs ?? API_TIMEOUT_MS;
  }

  get isClustered(): boolean {
    return this.#link.isClustered;
  }

  /** Any call: `operation` is what follows `$JS.API.`. */
  call<T>(operation: string, payload?: unknown): Promise<Outcome<T, ApiRefusal>> {
    return this.#ask(operation, payload, outcomeOf<T>);
  }

  /**
   * The leader's answer. With `subjectsFilter` the state counts every stored subject that matches, all pages.
   * With `listsRemoved` instead it names each of its `num_deleted` sequences, however many, and those that are `lost`.
   */
  async streamInfo(
    stream: string,
    o: { readonly subjectsFilter?: string; readonly listsRemoved?: true } = {},
  ): Promise<Outcome<StreamInfo, ApiRefusal>> {
    if (o.subjectsFilter === undefined)
      return this.#streamInfo(stream, o.listsRemoved && { deleted_details: true });
    const subjects: Record<string, number> = {};
    let offset = 0;
    for (let page = 0; page < SUBJECT_PAGES_MAX; page++) {
      const answer = await this.#streamInfo(stream, {
        subjects_filter: o.subjectsFilter,
        offset,
      });
      if (answer.kind !== 'done') return answer;
      const found = answer.value.state.subjects ?? {};
      Object.assign(subjects, found);
      offset += Object.keys(found).length;
      if (offset >= answer.value.total || Object.keys(found).length === 0) {
        answer.value.state.subjects = subjects;
        return answer;
      }
    }
    return unknown('too many subjects');
  }

  /** Whether a stored message matches, by the leader's memory. */
  async hasSubject(stream: string, filter: string): Promise<Outcome<boolean, ApiRefusal>> {
    const info = await this.#streamInfo(stream, { subjects_filter: filter, offset: BEHIND_ALL });
    return info.kind === 'done' ? done(info.value.total > 0) : info;
  }

  async #streamInfo(stream: string, payload?: object): Promise<Outcome<StreamInfo, ApiRefusal>> {
    const info = await this.#askLeader(() =>
      this.call<StreamInfo>(`STREAM.INFO.${stream}`, payload).then((o) =>
        doubtMissing(this, stream, ofLeader(o)),
      ),
    );
    return info === NO_LEADER ? unknown(`${stream} has no leader`) : info;
  }

  /** `undefined`, here and below: none, or the broker's disk has failed the read. `provedLastOf` tells those apart. */
  lastOf(stream: string, subject: string): Promise<Read> {
    return this.#read(stream, { last_by_subj: subject });
  }

  async atSeq(stream: string, seq: number): Promise<Read> {
    return seq < 1 ? done(undefined) : this.#read(stream, { seq });
  }

  /**
   * When that message was stored, ms since the epoch; `undefined`: it is not there. The broker tells it only with
   * the whole message, so those who ask together on a link share one read. No answer is older than its question.
   */
  storedAtMs(stream: string, seq: number): Promise<StoredAt> {
    const read = async (place: string): Promise<StoredAt> => {
      const [name = '', at] = place.split(' ');
      const o = await this.atSeq(name, Number(at));
      return o.kind === 'done' ? done(o.value && Date.parse(o.value.time)) : o;
    };
    const reads = timeReads.getOrInsertComputed(
      this.#link,
      () => new SharedReads(read, Number.POSITIVE_INFINITY),
    );
    return reads.ask(`${stream} ${seq}`);
  }

  /** The first message of `subject`, which may hold wildcards, at or above `fromSeq`. */
  nextOf(stream: string, subject: string, fromSeq: number): Promise<Read> {
    return this.#read(stream, { seq: Math.max(fromSeq, 1), next_by_subj: subject });
  }

  /** The first message that was stored at that moment or later, ms since the epoch; the broker takes times to be in order. */
  firstSince(stream: string, atMs: number, subject = '>'): Promise<Read> {
    return this.#read(stream, { start_time: new Date(atMs).toISOString(), next_by_subj: subject });
  }

  /**
   * A consumer counts and reads what its own broker has, which may lag. Whether the leader has more of
   * `subject` behind `readSeq`, up to `endSeq`.
   */
  async hasUnread(
    stream: string,
    subject: string,
    readSeq: number,
    endSeq: number,
  ): Promise<Outcome<boolean, ApiRefusal>> {
    if (readSeq >= endSeq) return done(false);
    const next = await this.nextOf(stream, subject, readSeq + 1);
    return next.kind === 'done' ? done(next.value !== undefined && next.value.seq <= endSeq) : next;
  }

  /**
   * Up to `batchMax` messages of `subject` from `fromSeq` on, in one request (the stream needs
   * `allow_direct`). `complete`: the broker said that no further one exists. An answer that is
   * cut short or has a hole is `unknown`, never a shorter list. On a cluster any
   * replica answers, so the end may be an older one. The messages
   * there are the leader's, which is asked for each (ADR 46). A narrow way gets fewer bytes than wanted (ADR 68).
   */
  batchOf(
    stream: string,
    subject: string,
    fromSeq: number,
    batchMax: number,
    wantedBytes = Number.POSITIVE_INFINITY,
  ): Promise<Outcome<BatchRead, ApiRefusal>> {
    const room = batchRoomOf(this.#link);
    return room.run(wantedBytes, async (bytesMax, onCome) => {
      const seq = Math.max(fromSeq, 1);
      const payload = { seq, next_by_subj: subject, batch: batchMax, max_bytes: bytesMax };
      const request = { ...this.#request(`DIRECT.GET.${stream}`, payload), order: room.order };
      const direct = async () => {
        const batch = await new Promise<Outcome<BatchRead, ApiRefusal>>((ok) =>
          this.#replies.send(request, undefined, new DirectBatch(ok), undefined),
        );
        if (batch.kind === 'done') onCome?.();
        return batch;
      };
      if (!this.#link.isClustered) return direct();
      const nextOf = (from: number) => this.nextOf(stream, subject, from);
      return clusterBatch(this.#link, { fromSeq, batchMax, bytesMax }, direct, nextOf);
    });
  }

  /** False: it was not there. */
  deleteSeq(stream: string, seq: number): Promise<Outcome<boolean, ApiRefusal>> {
    return this.#ask(`STREAM.MSG.DELETE.${stream}`, { seq, no_erase: true }, (answer) => {
      if (answer.kind === 'error') return deletedDespite(this, stream, seq, answer.error);
      return answer.kind === 'done' ? done(true) : answer;
    });
  }

  /** Answers how many went, where the broker tells it. */
  async purge(stream: string, o: PurgeRange): Promise<Outcome<number, ApiRefusal>> {
    if (o.upToSeq !== undefined && o.upToSeq <= 1) return done(0); // the broker would take that for no bound
    const answer = await this.call<{ purged: number }>(`STREAM.PURGE.${stream}`, {
      filter: o.subject,
      ...(o.upToSeq === undefined ? {} : { seq: o.upToSeq }),
    });
    if (answer === NO_LEADER) return purgedAnyway(this, stream, o);
    return answer.kind === 'done' ? done(answer.value.purged) : answer;
  }

  consumerInfo(stream: string, name: string): Promise<Outcome<ConsumerInfo, ApiRefusal>> {
    return this.call(`CONSUMER.INFO.${stream}.${name}`);
  }

  /** One page of the stream's consumers, from that place of the list on. */
  consumerPage(stream: string, offset: number): Promise<Outcome<ConsumerPage, ApiRefusal>> {
    return consumerPageOf(this, stream, offset);
  }

  /** All pages, one consumer after the other. `silent`: those of which nothing is told, the unreadable too. */
  async consumerList(
    stream: string,
    onConsumer: (c: ConsumerInfo) => void,
  ): Promise<Outcome<Pick<ConsumerPage, 'silent'>, ApiRefusal>> {
    const silent: string[] = [];
    for (let page = 0, offset = 0; page < CONSUMER_PAGES_MAX; page++) {
      const o = await this.consumerPage(stream, offset);
      if (o.kind !== 'done') return o;
      for (const c of o.value.consumers) onConsumer(c);
      silent.push(...o.value.silent, ...o.value.unreadable);
      if (o.value.isLast) return done({ silent });
      offset += o.value.listed;
    }
    return unknown('the list of consumers does not end');
  }

  /** The same configuration again is `done`, another one under the name is `conflict`. */
  consumerCreate(
    stream: string,
    config: NamedConsumerConfig,
  ): Promise<Outcome<ConsumerInfo, ApiRefusal>> {
    return this.#consumer(stream, config, 'create');
  }

  /** The same for whoever asks once. A cluster may pick a dead broker to lead a durable, and answers after an election. */
  durableCreate(
    stream: string,
    config: NamedConsumerConfig,
  ): Promise<Outcome<ConsumerInfo, ApiRefusal>> {
    const timeoutMs = Math.max(this.#timeoutMs, this.isClustered ? ELECTED_WITHIN_MS : 0);
    return new JetStreamApi(this.#link, { timeoutMs }).consumerCreate(stream, config);
  }

  /** Changes what is given; the rest of the configuration and the position stay. */
  async consumerUpdate(
    stream: string,
    name: string,
    config: Partial<ConsumerConfig>,
  ): Promise<Outcome<ConsumerInfo, ApiRefusal>> {
    const now = await this.consumerInfo(stream, name);
    if (now.kind !== 'done') return now; // the broker takes a missing setting for its default
    return this.#consumer(stream, { ...now.value.config, ...config, name }, 'update');
  }

  /**
   * Whether a consumer, as it was seen just now, stands beyond the end of its stream, where it gives
   * nothing out. An agent can move one there (ADR 37), and a power cut can leave it there (ADR 55).
   */
  async consumerIsBeyondEnd({
    stream_name: stream,
    delivered,
    config,
  }: ConsumerInfo): Promise<Outcome<boolean, ApiRefusal>> {
    // A move sets its own count back, too. What lies in a single broker's memory outlives no cut.
    const isSuspect = delivered.consumer_seq === 0 || this.#link.isClustered || !config.mem_storage;
    if (!isSuspect || delivered.stream_seq < (config.opt_start_seq ?? 1)) return done(false);
    // An end that another has asked for may be older than the look at this one: it can only acquit.
    const end = this.#ends.get(stream);
    const isKnown = end !== undefined && performance.now() < end.untilMs;
    if (isKnown && delivered.stream_seq <= (await end.seq)) return done(false);
    const asked = this.streamInfo(stream);
    this.#ends.set(stream, {
      seq: asked.then((o) => (o.kind === 'done' ? o.value.state.last_seq : 0)),
      untilMs: performance.now() + END_KNOWN_MS,
    });
    const now = await asked;
    return now.kind === 'done' ? done(delivered.stream_seq > now.value.state.last_seq) : now;
  }

  /**
   * One that is beyond the end gives out anew all from its beginning on, for nobody knows where it
   * stood, once `before` has said yes. False: it was not there.
   */
  async consumerBringBack(
    c: ConsumerInfo,
    before: () => Promise<boolean> = async () => true,
  ): Promise<Outcome<boolean, ApiRefusal>> {
    const beyond = await this.consumerIsBeyondEnd(c);
    if (beyond.kind !== 'done' || !beyond.value) return beyond;
    if (!(await before())) return unknown('not to be brought back yet');
    const reset = await this.consumerReset(c, c.config.opt_start_seq ?? 1);
    return reset.kind === 'done' ? done(true) : reset;
  }

  /** It goes on at `seq`, from nats-server 2.14. A replica that is away for long may not learn of it. */
  consumerReset(c: ConsumerInfo, seq: number): Promise<Outcome<unknown, ApiRefusal>> {
    return this.call(`CONSUMER.RESET.${c.stream_name}.${c.name}`, { seq });
  }

  /** Has another broker lead it; the pulls that wait there end. */
  consumerStepDown(
    stream: string,
    name: string,
    preferred?: string,
  ): Promise<Outcome<unknown, ApiRefusal>> {
    const to = preferred === undefined ? undefined : { placement: { preferred } };
    return this.call(`CONSUMER.LEADER.STEPDOWN.${stream}.${name}`, to);
  }

  /** False: there was none. */
  async consumerDelete(stream: string, name: string): Promise<Outcome<boolean, ApiRefusal>> {
    const answer = await this.call<unknown>(`CONSUMER.DELETE.${stream}.${name}`);
    if (answer.kind === 'done') return done(true);
    return answer.kind === 'refused' && answer.reason === 'not-found' ? done(false) : answer;
  }

  async #consumer(
    stream: string,
    config: NamedConsumerConfig,
    action: 'create' | 'update',
  ): Promise<Outcome<ConsumerInfo, ApiRefusal>> {
    const name = config.name ?? config.durable_name;
    // A single filter stands in the subject, so that grants can pin it.
    const filter = config.filter_subject === undefined ? '' : `.${config.filter_subject}`;
    const payload = { stream_name: stream, config, action };
    const made = await this.call<ConsumerInfo>(
      `CONSUMER.CREATE.${stream}.${name}${filter}`,
      payload,
    );
    if (made.kind === 'refused' && action === 'create') return doubtMissing(this, stream, made);
    // The broker has nothing to say of one that somebody ended before it answered.
    return made.kind === 'done' && made.value.config === undefined
      ? unknown('the consumer was ended at once')
      : made;
  }

  async #read(stream: string, query: object): Promise<Read> {
    const o = await this.#askLeader(() => this.#ask(`STREAM.MSG.GET.${stream}`, query, orNothing));
    return o.kind === 'done' ? done(o.value && fromApi(o.value.message)) : o;
  }

  #askLeader<O>(read: () => Promise<O>): Promise<O> {
    return this.isClustered ? untilLeaderAnswers(read) : read();
  }

  /**
   * One promise a call, and no function that awaits it: a thousand removals are open at a time, and
   * each layer of them would outlive the collector's nursery. `read` must not throw.
   */
  #ask<T, V>(
    operation: string,
    payload: unknown,
    read: (answer: Answer<T>) => Outcome<V, ApiRefusal> | Promise<Outcome<V, ApiRefusal>>,
  ): Promise<Outcome<V, ApiRefusal>> {
    return new Promise((ok) => {
      const settle: Call['settle'] = (answer) => ok(read(answer as Answer<T>));
      this.#send({ request: this.#request(operation, payload), settle, repeats: 0 });
    });
  }

  #send(call: Call): void {
    this.#replies.send(call.request, undefined, this, call);
  }

  #request(operation: string, payload: unknown): Request {
    return {
      subject: apiSubject(operation, this.#privateHead),
      body: payload === undefined ? EMPTY : Buffer.from(JSON.stringify(payload)),
      timeoutMs: this.#timeoutMs,
    };
  }

  /** Called by what reads the answers. */
  onReply(call: Call, message: Msg): boolean {
    if (message.data.length > 0 || message.headers?.code !== NO_RESPONDERS)
      call.settle(answerIn(message));
    else if (call.repeats++ < UNHEARD.repeatsMax)
      setTimeout(() => this.#send(call), UNHEARD.everyMs);
    else call.settle(unknown('no JetStream answers')); // none for this account, or not up yet
    return true;
  }

  /** Called by what reads the answers. */
  onFailure({ settle }: Call, failure: ReplyFailure, detail: string): void {
    if (failure !== 'denied') settle(unknown(failure));
    else settle(refused('permission-denied', shownSubject(detail, this.#privateHead)));
  }
}
