import {
  BROKER_HEADERS,
  bucketStream,
  bucketSubject,
  done,
  HEADER,
  type Outcome,
  refused,
} from '@plane3/protocol';
import { type ApiRefusal, JetStreamApi } from './api.ts';
import type { HeaderList } from './header-block.ts';
import type { Link } from './link.ts';
import { provedLastOf } from './proved-reads.ts';
import { Publisher, type PublishRefusal } from './publisher.ts';
import type { StoredMessage } from './stored-message.ts';

export interface KvEntry {
  readonly key: string;
  readonly value: Uint8Array;
  readonly revision: number;
  /** When it was written, RFC 3339 with nanoseconds. */
  readonly time: string;
}

const OPERATION = 'KV-Operation';
const MARKER_REASON = 'Nats-Marker-Reason';
type WithHeaders = Pick<StoredMessage, 'header'>;
/** A creation over a marker that changes under it is tried this often. */
const CREATE_ATTEMPTS_MAX = 3;
/** So often a row is looked at that is to be replaced. */
const REPLACE_LOOKS_MAX = 2;

/** A row that stands for nothing: a KV delete or purge, or the broker's mark of an expiry. */
export const isMarker = (m: WithHeaders): boolean =>
  m.header(OPERATION) !== undefined || m.header(MARKER_REASON) !== undefined;

/**
 * A row that bears headers which only the broker sets: it is one of the broker's own answers, put
 * there through the reply subject of somebody's publish. Nobody wrote it as a row.
 */
export const isBrokerMade = (m: WithHeaders): boolean =>
  BROKER_HEADERS.some((name) => m.header(name) !== undefined);

const ttlOf = (seconds: number | undefined): HeaderList =>
  seconds === undefined ? [] : [[HEADER.ttl, `${seconds}s`]];

const isValue = (m: WithHeaders): boolean => !isMarker(m) && !isBrokerMade(m);

/**
 * Leader reads and compare-and-set on one bucket, by the KV subjects `$KV.<bucket>.<key>`. A
 * revision is the sequence in the bucket's stream.
 */
export class Bucket {
  readonly name: string;
  readonly stream: string;
  readonly #api: JetStreamApi;
  readonly #publisher: Publisher;
  readonly #mayCount: boolean;

  /** `mayCount` false, for a credential without `STREAM.INFO`: a row that the broker fails to read passes for absent. */
  constructor(
    link: Link,
    publisher: Publisher | undefined,
    name: string,
    { mayCount = true } = {},
  ) {
    this.#mayCount = mayCount;
    this.#api = new JetStreamApi(link);
    this.#publisher = publisher ?? new Publisher(link);
    this.name = name;
    this.stream = bucketStream(name);
  }

  /**
   * `undefined` = proved absent, deleted, or a row that nobody wrote as one: what a view leaves
   * out is no value here either.
   */
  async get(key: string): Promise<Outcome<KvEntry | undefined, ApiRefusal>> {
    const last = await this.#last(key);
    if (last.kind !== 'done') return last;
    const m = last.value;
    if (m === undefined || !isValue(m)) return done(undefined);
    return done({ key, value: m.body, revision: m.seq, time: m.time });
  }

  /** Of whatever was written last under the key, a deletion too; 0 when nothing is stored. */
  async lastRevision(key: string): Promise<Outcome<number, ApiRefusal>> {
    const last = await this.#last(key);
    return last.kind === 'done' ? done(last.value?.seq ?? 0) : last;
  }

  /**
   * Writes and answers the new revision. With `expectedRevision` only if the key's last revision
   * is that one, else `wrong-sequence`. 0 = there must be no value, as {@link get} sees it.
   * `ttlSeconds` needs a bucket that allows it; every write sets it anew.
   */
  put(
    key: string,
    value: Uint8Array,
    expectedRevision?: number,
    o: { readonly ttlSeconds?: number } = {},
  ): Promise<Outcome<number, PublishRefusal>> {
    return this.#writeOver(key, value, expectedRevision, ttlOf(o.ttlSeconds));
  }

  /**
   * Writes over what is there now, and nothing later: held up on its way, it fits no more behind the next write (ADR 126).
   * A row that the broker fails to read is written over without that.
   */
  async replace(key: string, value: Uint8Array): Promise<Outcome<number, PublishRefusal>> {
    for (let look = 1; look <= REPLACE_LOOKS_MAX; look++) {
      // The write proves it.
      const last = await this.#api.lastOf(this.stream, bucketSubject(this.name, key));
      if (last.kind === 'unknown') return last;
      if (last.kind === 'refused') break;
      const o = await this.#write(key, value, last.value?.seq ?? 0, []);
      if (o.kind !== 'refused' || o.reason !== 'wrong-sequence') return o;
    }
    return this.put(key, value);
  }

  /**
   * Writes a KV delete marker; with `expectedRevision` by compare-and-set, as {@link put}. It stays for good, or for
   * `ttlSeconds`.
   */
  remove(
    key: string,
    expectedRevision?: number,
    o: { readonly ttlSeconds?: number | undefined } = {},
  ): Promise<Outcome<number, PublishRefusal>> {
    const headers: HeaderList = [[OPERATION, 'DEL'], ...ttlOf(o.ttlSeconds)];
    return this.#writeOver(key, new Uint8Array(0), expectedRevision, headers);
  }

  /** Where no value is expected, a marker that lies there is written over. */
  async #writeOver(
    key: string,
    value: Uint8Array,
    expectedRevision: number | undefined,
    more: HeaderList,
  ): Promise<Outcome<number, PublishRefusal>> {
    let expected = expectedRevision;
    for (let attempt = 1; ; attempt++) {
      const written = await this.#write(key, value, expected, more);
      const refusedAsExisting = written.kind === 'refused' && written.reason === 'wrong-sequence';
      if (!refusedAsExisting || expectedRevision !== 0 || attempt === CREATE_ATTEMPTS_MAX)
        return written;
      const last = await this.#last(key);
      if (last.kind === 'unknown') return last;
      if (last.kind === 'refused') return written;
      const m = last.value;
      if (m !== undefined && isValue(m)) return written;
      expected = m?.seq ?? 0;
    }
  }

  async #write(
    key: string,
    value: Uint8Array,
    expected: number | undefined,
    more: HeaderList,
  ): Promise<Outcome<number, PublishRefusal>> {
    const headers: HeaderList =
      expected === undefined ? more : [[HEADER.expectSubjectSeq, String(expected)], ...more];
    const subject = bucketSubject(this.name, key);
    const stored = await this.#publisher.publish(subject, value, headers);
    if (stored.kind !== 'done') return stored;
    if (stored.value.stream !== this.stream)
      return refused('rejected', `${subject} is stored in ${stored.value.stream}`);
    return done(stored.value.seq);
  }

  #last(key: string): Promise<Outcome<StoredMessage | undefined, ApiRefusal>> {
    const subject = bucketSubject(this.name, key);
    return this.#mayCount
      ? provedLastOf(this.#api, this.stream, subject)
      : this.#api.lastOf(this.stream, subject);
  }
}
