import {
  brokerTimeOf,
  copiedLivesOf,
  earlierLivesOf,
  incarnationOf,
  JetStreamApi,
  type Link,
  lastStoredBy,
  provedNextOf,
} from '@plane3/link';
import { done, type Outcome } from '@plane3/protocol';
import type { Frontier, JoinPlace, PlaceLeft } from '../membership.ts';
import type { FrontierReader } from '../ports.ts';

/** What the broker's clock said, and when (monotonic) that was heard. */
interface BrokerTime {
  readonly brokerMs: number;
  readonly heardMs: number;
}

/** How old a reading of the broker's clock may be before another one is taken. */
const BROKER_TIME_AGE_MS_MAX = 10_000;

/**
 * The end of the channel stream by its leader. Needs the stream's info and, for the age of a
 * claimed cursor and the place of a join, reads of single messages; ages are by the broker's clock on both ends.
 */
export class NatsFrontier implements FrontierReader {
  readonly #api: JetStreamApi;
  readonly #stream: string;
  readonly #shard: number;
  #time: BrokerTime | undefined;

  /** `shard`: whose memberships go by it. */
  constructor(link: Link, stream: string, shard = 0) {
    this.#api = new JetStreamApi(link);
    this.#stream = stream;
    this.#shard = shard;
  }

  async read(): Promise<Outcome<Frontier>> {
    const info = await this.#api.streamInfo(this.#stream);
    if (info.kind !== 'done') return info;
    const { state } = info.value;
    this.#time = { brokerMs: brokerTimeOf(info.value), heardMs: performance.now() };
    const earlier = copiedLivesOf(info.value, this.#shard);
    const repairSeq = Math.min(
      earlierLivesOf(info.value)[0]?.lastSeq ?? 0,
      earlier[0]?.lastSeq ?? 0,
    );
    // The time of a last post that is gone may be forgotten.
    const lastMs = Date.parse(state.last_ts);
    return done({
      incarnation: incarnationOf(info.value),
      seq: state.last_seq,
      atMs: lastMs > 0 ? lastMs : this.#time.brokerMs,
      ...(earlier.length === 0 ? {} : { earlier, repairSeq }),
    });
  }

  async ageBehind(cursor: number): Promise<Outcome<number | undefined>> {
    const oldest = await provedNextOf(this.#api, this.#stream, '>', cursor + 1);
    if (oldest.kind !== 'done') return oldest;
    if (oldest.value === undefined) return done(undefined);
    const now = await this.#brokerNowMs();
    if (now.kind !== 'done') return now;
    return done(Math.max(0, now.value - Date.parse(oldest.value.time)));
  }

  async lastLeftOf({ seq, atMs }: JoinPlace): Promise<Outcome<PlaceLeft>> {
    const there = await this.#api.storedAtMs(this.#stream, seq);
    if (there.kind !== 'done') return there;
    if (there.value !== undefined && there.value <= atMs) return done({ seq, isLost: false });
    // The end first: the stream may be growing past the place.
    const end = await this.read();
    if (end.kind !== 'done') return end;
    const left = await lastStoredBy(this.#api, this.#stream, seq, atMs);
    // A damaged last post cannot be told from an unreadable one, but its time lies in memory.
    const isAtEnd = end.value.seq === seq && (end.value.atMs ?? Infinity) <= atMs;
    if (left.kind !== 'done') return isAtEnd ? done({ seq, isLost: false }) : left;
    const next = await provedNextOf(this.#api, this.#stream, '>', left.value + 1);
    if (next.kind !== 'done') return next;
    const isLost = end.value.seq < seq || (next.value !== undefined && next.value.seq <= seq);
    return done({ seq: left.value, isLost });
  }

  async #brokerNowMs(): Promise<Outcome<number>> {
    const isFresh = (t: BrokerTime | undefined): t is BrokerTime =>
      t !== undefined && performance.now() - t.heardMs <= BROKER_TIME_AGE_MS_MAX;
    if (!isFresh(this.#time)) {
      const read = await this.read();
      if (read.kind !== 'done') return read;
    }
    const time = this.#time as BrokerTime;
    return done(time.brokerMs + performance.now() - time.heardMs);
  }
}
