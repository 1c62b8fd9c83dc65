import { isStrandedAt, type JetStreamApi, type Link, type Msg } from '@plane3/link';
import {
  type AckSubject,
  causeOf,
  done,
  handOverFilter,
  type Outcome,
  parseAck,
  type SpaceNames,
  unknown,
} from '@plane3/protocol';
import type { StoreRefusal } from '../ports.ts';
import { inOurWords } from './refusals.ts';
import { StoredTimes } from './stored-times.ts';

/** A first pass over what lies in the stream that takes longer has failed. */
const LOAD_MS_MAX = 30_000;
const NS_PER_S = 1_000_000_000;
/** A lost connection takes its subscription along, and the next one makes a consumer of its own. */
const ABANDONED_AFTER_S = 2;
/** A first pass whose last copies vanish before their turn ends so much later. */
const HEARTBEAT_S = 1;

/** The brokers draw a replica for each consumer: the next may get a better one. */
export const STRANDED = unknown('its replica follows the stream no more');

/**
 * Follows the headers of all copies in the hand-over stream with one consumer: what lies there at
 * the start, and afterwards the stored time of each new copy. Measured at 6 µs a copy against 50
 * to 66 µs for a leader read. Nothing depends on it: what it does not know is read from the leader.
 * A lost connection ends it, and it is opened anew.
 */
export class Tap {
  readonly #link: Link;
  readonly #api: JetStreamApi;
  readonly #names: SpaceNames;
  readonly #times = new StoredTimes();
  #end: () => void = () => {};

  constructor(link: Link, api: JetStreamApi, names: SpaceNames) {
    this.#link = link;
    this.#api = api;
    this.#names = names;
  }

  timeOf(copySeq: number): string | undefined {
    return this.#times.of(copySeq);
  }

  /**
   * `onCopy` is called for every copy stored now, before this is answered, and not afterwards.
   * @param untilSeq nothing from there on is waited for: junk may be stored faster than it is read (ADR 144)
   */
  async open(
    onCopy: (message: Msg, at: AckSubject) => void,
    untilSeq = Number.POSITIVE_INFINITY,
  ): Promise<Outcome<void, StoreRefusal>> {
    this.close();
    if (!this.#link.connected) return unknown('disconnected');
    const { prefix, streams } = this.#names;
    const filter = handOverFilter(prefix);
    const name = `tap_${crypto.randomUUID().replaceAll('-', '')}`;
    const inbox = `${this.#link.inboxPrefix}.${name}`;
    let loading = true;
    const { promise: load, resolve: loaded } = Promise.withResolvers<Outcome<void, StoreRefusal>>();
    let next = 1;
    let readSeq = 0;
    /** Where the stream ended, by its leader, before the consumer was made. */
    let endSeq = Number.POSITIVE_INFINITY;
    let isAsking = false;
    /** The consumer sends no more; `isThrough`: nor does it count any. If its replica lags the rest comes later, and a heartbeat after it. */
    const atRest = async (isThrough: boolean): Promise<void> => {
      if (readSeq >= endSeq) return loaded(done(undefined));
      if (isAsking || !loading) return;
      isAsking = true;
      let unread = await this.#api.hasUnread(streams.dlv, filter, readSeq, endSeq);
      // It waits before copies that the disk does not give back, of which the leader says that there are none (ADR 101).
      if (unread.kind === 'done' && !unread.value && !isThrough) {
        const own = await this.#api.consumerInfo(streams.dlv, name);
        // That it is gone says nothing of the stream, nor do the zeros of a broker with an empty disk (ADR 113).
        if (own.kind !== 'done') unread = unknown(causeOf(own));
        else if (own.value.push_bound !== true) unread = unknown('its consumer is not bound');
        else unread = done(own.value.num_pending > 0 || own.value.delivered.consumer_seq >= next);
      }
      isAsking = false;
      if (unread.kind !== 'done') loaded(inOurWords(unread));
      else if (!unread.value) loaded(done(undefined));
    };
    const sub = this.#link.nc.subscribe(inbox, {
      callback: (err, m) => {
        if (err !== null) return;
        const at = parseAck(m.reply ?? '');
        if (at === undefined) {
          if (m.headers?.code !== 100) return;
          this.#answerFlow(m);
          const sent = sentAtRest(m);
          if (sent === undefined) return;
          if (sent === next - 1) void atRest(false);
          else loaded(unknown('a gap in the first pass'));
          return;
        }
        this.#times.note(at.seq, at.storedNs);
        if (!loading || readSeq >= untilSeq) return;
        if (at.consumerSeq !== next++) loaded(unknown('a gap in the first pass'));
        onCopy(m, at);
        readSeq = at.seq;
        if (readSeq >= untilSeq) loaded(done(undefined));
        else if (at.waiting === 0) void atRest(true);
      },
    });
    const end = (): void => {
      loaded(unknown('ended in the first pass'));
      try {
        sub.unsubscribe();
      } catch {
        // A closed connection has no subscription to end.
      }
    };
    this.#end = end;
    const info = await this.#api.streamInfo(streams.dlv);
    if (info.kind !== 'done') {
      end();
      return inOurWords(info);
    }
    endSeq = info.value.state.last_seq;
    const made = await this.#api.consumerCreate(streams.dlv, {
      name,
      deliver_subject: inbox,
      deliver_policy: 'all',
      filter_subject: filter,
      ack_policy: 'none',
      replay_policy: 'instant',
      headers_only: true,
      mem_storage: true,
      num_replicas: 1,
      max_deliver: 1,
      flow_control: true,
      idle_heartbeat: HEARTBEAT_S * NS_PER_S,
      inactive_threshold: ABANDONED_AFTER_S * NS_PER_S,
    });
    if (made.kind !== 'done') {
      end();
      return inOurWords(made);
    }
    if (isStrandedAt(info.value, made.value.cluster?.leader)) loaded(STRANDED);
    const nothing = made.value.num_pending === 0 && made.value.delivered.consumer_seq === 0;
    if (nothing) void atRest(true);
    const timer = setTimeout(() => loaded(unknown('the first pass took too long')), LOAD_MS_MAX);
    const answer = await load;
    loading = false;
    clearTimeout(timer);
    if (answer.kind !== 'done') end();
    return answer;
  }

  close(): void {
    this.#end();
    this.#end = () => {};
    this.#times.clear();
  }

  #answerFlow(m: Msg): void {
    if (m.reply !== undefined && m.reply !== '') m.respond();
    const stalled = stalledBy(m);
    if (stalled !== '') this.#link.nc.publish(stalled);
  }
}

const stalledBy = (m: Msg): string => m.headers?.get('Nats-Consumer-Stalled') ?? '';

/** How many messages a consumer has sent that has nothing more to send; else `undefined`. */
function sentAtRest(m: Msg): number | undefined {
  const sent = m.headers?.get('Nats-Last-Consumer') ?? '';
  return sent === '' || stalledBy(m) !== '' ? undefined : Number(sent);
}
