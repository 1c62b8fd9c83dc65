import {
  type ApiRefusal,
  Bucket,
  BucketView,
  incarnationOf,
  JetStreamApi,
  type Link,
  type Publisher,
  type PublishRefusal,
  type StreamInfo,
  type ViewFacts,
} from '@plane3/link';
import {
  bucketStream,
  done,
  type LifecycleKey,
  type NotDone,
  type Outcome,
  refused,
  unknown,
} from '@plane3/protocol';
import type { MembershipRow, StoredRow, StoreRefusal, WriteRefusal } from '../membership.ts';
import type { MembershipStore, StoreSink } from '../ports.ts';
import { decodeRow, encodeRow } from '../row.ts';
import { MarkerRoom, markerSeconds, memberIn } from './markers.ts';

export interface NatsMembershipStoreOptions {
  readonly link: Link;
  readonly publisher: Publisher;
  /** `cotal_members_<s>`, in the vault. */
  readonly bucket: string;
  /** Whose markers stay until `expireMarkers`, so that no leave is undone (ADR 65). Default: nobody's. */
  readonly isLive?: (member: LifecycleKey) => boolean;
  readonly checkEveryMs?: number;
  readonly freshnessMs?: number;
}

/** Between two questions whether the bucket is still the same, after an unanswered one. */
const VERIFY_AGAIN_MS = 250;
const RECREATED = 'the bucket was recreated';

/**
 * Rows in the members bucket. A view that had to load anew proves nothing by itself: its bucket
 * may have been recreated, and then "gone" would mean nothing. What it tells is held back until
 * the leader has named the incarnation that was loaded first.
 */
export class NatsMembershipStore implements MembershipStore {
  readonly #api: JetStreamApi;
  readonly #bucket: Bucket;
  readonly #stream: string;
  readonly #view: BucketView<MembershipRow>;
  readonly #isLive: (member: LifecycleKey) => boolean;
  readonly #room = new MarkerRoom();
  #sink: StoreSink | undefined;
  #incarnation: string | undefined;
  /** Every write that is sent from now on is stored above it. */
  #highest = 0;
  /** The bucket can end what is left of a removed row; an old one keeps it. */
  #markersEnd = false;
  #verifiedLoads = 0;
  #verifying = false;
  #closed = false;
  #recreated = false;
  readonly #held: (() => void)[] = [];
  #timer: NodeJS.Timeout | undefined;

  constructor(o: NatsMembershipStoreOptions) {
    this.#api = new JetStreamApi(o.link);
    this.#bucket = new Bucket(o.link, o.publisher, o.bucket);
    this.#stream = bucketStream(o.bucket);
    this.#isLive = o.isLive ?? (() => false);
    this.#view = new BucketView(o.link, o.bucket, {
      parse: (bytes, key) => decodeRow(key, bytes),
      ...(o.checkEveryMs === undefined ? {} : { checkEveryMs: o.checkEveryMs }),
      ...(o.freshnessMs === undefined ? {} : { freshnessMs: o.freshnessMs }),
    });
  }

  /** Rows of the bucket that are none: unreadable, or made by the broker out of an answer. */
  get foreign(): number {
    return this.#view.foreign;
  }

  /** Last sequence of the bucket that was read. */
  get revision(): number {
    return this.#view.revision;
  }

  async load(sink: StoreSink): Promise<Outcome<readonly StoredRow[], StoreRefusal>> {
    const info = await this.#api.streamInfo(this.#stream);
    if (info.kind !== 'done') return translateRead(info);
    const started = await this.#view.start();
    if (started.kind !== 'done') return translateRead(started);
    // From here to the end of the snapshot nothing else runs.
    this.#incarnation = incarnationOf(info.value);
    this.#highest = info.value.state.last_seq;
    this.#markersEnd = info.value.config.allow_msg_ttl === true;
    this.#sink = sink;
    this.#verifiedLoads = this.#view.loads;
    this.#view.onChange((key, row, revision) => this.#tell(() => sink.changed(key, row, revision)));
    this.#view.onState(() => this.#isVerified());
    return done(
      Array.from(this.#view.entries(), ([, r]) => ({ row: r.value, revision: r.revision })),
    );
  }

  /** What another bucket of that name holds, or does not hold, is no answer. */
  async read(key: string): Promise<Outcome<StoredRow | undefined, StoreRefusal>> {
    const o = await this.#bucket.get(key);
    if (o.kind !== 'done') return translateRead(o);
    if (this.#incarnation !== undefined) {
      const same = await this.lastSeq(); // asked after the read: recreated before it is noticed
      if (same.kind !== 'done') return same;
    }
    if (o.value === undefined) return done(undefined);
    const row = decodeRow(key, o.value.value);
    if (row === undefined) return refused('malformed', key);
    return done({ row, revision: o.value.revision });
  }

  async write(
    key: string,
    row: MembershipRow,
    expected: number,
  ): Promise<Outcome<number, WriteRefusal>> {
    return this.#written(() => this.#bucket.put(key, encodeRow(row), expected));
  }

  async remove(key: string, expected: number): Promise<Outcome<number, WriteRefusal>> {
    const isLive = this.#isLive(memberIn(key));
    const stays = isLive && this.#room.take(key, this.#view.stayingMarkers);
    const seconds = markerSeconds(Date.now(), isLive ? this.#view.expiringMarkers : 0);
    const ttlSeconds = this.#markersEnd && !stays ? seconds : undefined;
    return this.#written(() => this.#bucket.remove(key, expected, { ttlSeconds }));
  }

  /** Lets the markers of retired members go. Nothing depends on it: what fails goes with a later call. */
  async expireMarkers(isMeant: (member: LifecycleKey) => boolean): Promise<void> {
    if (!this.#markersEnd) return;
    const meant = [...this.#view.stayingMarkers].filter(([k]) => isMeant(memberIn(k)));
    for (const [key, revision] of meant)
      if (this.#closed || (await this.remove(key, revision)).kind === 'unknown') return;
  }

  /** A sequence that was given out before belongs to another bucket of that name. */
  async #written(
    write: () => Promise<Outcome<number, PublishRefusal>>,
  ): Promise<Outcome<number, WriteRefusal>> {
    const floor = this.#highest;
    const o = translateWrite(await write());
    if (o.kind !== 'done') return o;
    if (o.value <= floor) {
      this.#lost();
      return unknown(RECREATED);
    }
    this.#highest = Math.max(this.#highest, o.value);
    return o;
  }

  async lastSeq(): Promise<Outcome<number, StoreRefusal>> {
    const floor = this.#highest;
    const info = await this.#api.streamInfo(this.#stream);
    if (info.kind !== 'done') return translateRead(info);
    if (this.#incarnation !== undefined && !this.#isSame(info.value, floor))
      return unknown(RECREATED);
    this.#highest = Math.max(this.#highest, info.value.state.last_seq);
    return done(info.value.state.last_seq);
  }

  isCurrent(): boolean {
    return this.#isVerified() && this.#view.state === 'current';
  }

  /** State and age of the view behind it, for people. */
  facts(): ViewFacts {
    return this.#view.facts();
  }

  async close(): Promise<void> {
    this.#closed = true;
    clearTimeout(this.#timer);
    this.#held.length = 0;
    await this.#view.stop();
  }

  #tell(change: () => void): void {
    if (this.#closed || this.#recreated) return;
    if (this.#isVerified()) change();
    else this.#held.push(change);
  }

  /** Whether the contents are those of the bucket that was loaded first; asks if not known. */
  #isVerified(): boolean {
    if (this.#view.hasLostRows) this.#lost();
    if (this.#recreated) return false;
    if (this.#held.length === 0 && this.#view.loads === this.#verifiedLoads) return true;
    if (!this.#verifying && !this.#closed && this.#incarnation !== undefined) void this.#verify();
    return false;
  }

  async #verify(): Promise<void> {
    this.#verifying = true;
    const { loads } = this.#view;
    const floor = this.#highest;
    const info = await this.#api.streamInfo(this.#stream);
    this.#verifying = false;
    if (this.#closed) return;
    if (info.kind !== 'done') {
      this.#timer = setTimeout(() => this.#isVerified(), VERIFY_AGAIN_MS);
      this.#timer.unref();
      return;
    }
    if (!this.#isSame(info.value, floor)) return;
    this.#verifiedLoads = loads;
    if (this.#view.loads !== loads) return void this.#isVerified();
    for (const change of this.#held.splice(0)) change();
  }

  /**
   * One that ends before what was known when it was asked has lost rows, as by a power loss: going
   * on with those in memory would hide it until the next start.
   */
  #isSame(info: StreamInfo, floor: number): boolean {
    if (incarnationOf(info) === this.#incarnation && info.state.last_seq >= floor) return true;
    this.#lost();
    return false;
  }

  #lost(): void {
    if (this.#recreated) return;
    this.#recreated = true;
    this.#held.length = 0;
    this.#sink?.recreated();
  }
}

function translateRead(o: NotDone<ApiRefusal>): NotDone<StoreRefusal> {
  if (o.kind === 'unknown') return o;
  if (o.reason === 'not-found') return refused('missing', o.detail);
  return refused(o.reason === 'conflict' ? 'rejected' : o.reason, o.detail);
}

function translateWrite(o: Outcome<number, PublishRefusal>): Outcome<number, WriteRefusal> {
  if (o.kind !== 'refused') return o;
  if (o.reason === 'wrong-sequence') return refused('conflict', o.detail);
  return refused(o.reason, o.detail);
}
