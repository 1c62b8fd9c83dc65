import {
  batchFromOf,
  type GroupCommit,
  type HeaderList,
  JetStreamApi,
  type Lane,
  type Link,
  NO_STREAM,
  type NotStored,
  OpenWindow,
  type Publisher,
  provedNextOf,
  type StoredSink,
  within,
} from '@plane3/link';
import {
  done,
  HEADER,
  handOverBlankSubject,
  handOverDurable,
  handOverFenceSubject,
  handOverSubject,
  type LifecycleKey,
  type Outcome,
  parseLifecycle,
  refused,
  type SpaceNames,
  streamIncarnation,
  unknown,
} from '@plane3/protocol';
import type { AckSeen } from '../confirmation.ts';
import type {
  CopyToHandOver,
  FloorSeen,
  HandOver,
  HandOverAnswer,
  StoredCopy,
  StoreRefusal,
} from '../ports.ts';
import { Barrier } from './barrier.ts';
import { publishBlank } from './blanks.ts';
import { EndGuard, type EndNews } from './end-guard.ts';
import { FenceRaise } from './fence-raise.ts';
import { JUNK_MAX, purgeBeforeFences } from './junk.ts';
import { purgeJunk } from './junk-purge.ts';
import { keptAckOf } from './kept-acks.ts';
import { LastingPurges } from './lasting-purges.ts';
import { FULL_OF_JUNK, type Listed, listCopies } from './listing.ts';
import { MemberDurable } from './member-durable.ts';
import { PostHeaders, type SignFrame } from './post-headers.ts';
import { inOurWords, notWritten } from './refusals.ts';
import { copyOfStored } from './stored-copy.ts';
import { Tap } from './tap.ts';

/** How often one copy is sent again at once under a renewed fence. */
const RENEWALS_MAX = 8;
/**
 * Removals without an answer. A stop takes back the copies of all members at once, and a broker of a
 * cluster drops all that waits there once it is 10,000 requests.
 */
const REMOVALS_OPEN_MAX = 1_024;
/** For the proof of the stream's end. Brokers take four seconds to list consumers while one of them is gone. */
const HELD_MS_MAX = 6_000;
const BLANKS_AT_ONCE = 512;

export interface NatsHandOverOptions {
  /** The space account's connection. */
  readonly link: Link;
  readonly publisher: Publisher;
  readonly names: SpaceNames;
  readonly shard?: number;
  /** Of the space; default 1. */
  readonly shardCount?: number;
  /** Of the members' durables. */
  readonly ackWaitMs: number;
  /** Copies expire by themselves after this, where the stream allows it. */
  readonly copyTtlMs: number;
  /** So many copies that wait together are one atomic batch. Unset: only where the stream is replicated (ADR 100). */
  readonly batchFrom?: number | undefined;
  readonly sign: SignFrame;
  /** A list that meets more messages which are no copies purges them with all copies; default 50,000 (ADR 140). */
  readonly junkMax?: number;
  /** For the log: junk is purged, and copies may go with it. */
  readonly onJunk?: () => void;
  /** As the reader's port. Absent: no junk is purged that lies behind the fence. */
  readonly holdsFence?: () => Promise<Outcome<void>>;
  /**
   * The fence to write under after a copy was refused for the one given, where that was no
   * successor's doing; `undefined`: the refusal stands.
   */
  readonly renewFence?: (refused: number) => Promise<number | undefined>;
  /** So long behind an unanswered copy the fence is renewed too; default 30 s. */
  readonly raiseAfterMs?: number;
  /** For the log. */
  readonly onEndNews?: (news: EndNews) => void;
}

/** A publish that is not answered yet. */
interface Open {
  readonly copy: CopyToHandOver;
  readonly onAnswer: (answer: HandOverAnswer) => void;
  readonly fence: number;
  /** Renewals of the fence that it may still take. */
  readonly renewals: number;
}

/** The hand-over stream (wire contract sections 4 and 5). */
export class NatsHandOver implements HandOver {
  readonly #o: NatsHandOverOptions;
  readonly #api: JetStreamApi;
  readonly #tap: Tap;
  readonly #barrier: Barrier;
  readonly #stream: string;
  readonly #head: string;
  readonly #lane: Lane<Open>;
  readonly #groups: GroupCommit<Open>;
  readonly #posts: PostHeaders;
  readonly #removals = new OpenWindow(REMOVALS_OPEN_MAX);
  readonly #purges: LastingPurges;
  readonly #guard: EndGuard;
  readonly #durable: MemberDurable;
  readonly #raise: FenceRaise;
  /** They wait for the guard or the fence, in order; no more than the caller has publishes open. */
  readonly #held: Open[] = [];
  readonly #returns = new Set<() => void>();
  #fence = 0;
  /** The header lines that name it. */
  #expected: HeaderList = [];
  /** Not by the greeting: a single broker may name a cluster there, and its durables must end with it (ADR 74). */
  #isReplicated = false;
  /** The header by which a message expires; none where the stream does not allow it. */
  #ttl: HeaderList = [];
  /** The publisher and the link outlive a term: what still waits here is not sent after its end. */
  #closed = false;

  constructor(o: NatsHandOverOptions) {
    this.#o = o;
    this.#api = new JetStreamApi(o.link);
    this.#tap = new Tap(o.link, this.#api, o.names);
    this.#barrier = new Barrier({
      ...o,
      api: this.#api,
      remove: (seq) => void this.removeCopy(seq),
    });
    this.#purges = new LastingPurges({ ...o, api: this.#api, ttl: () => this.#ttl });
    this.#stream = o.names.streams.dlv;
    this.#guard = new EndGuard({
      link: o.link,
      api: this.#api,
      lists: new JetStreamApi(o.link, { timeoutMs: HELD_MS_MAX }),
      stream: this.#stream,
      useUp: (count) => this.#useUp(count),
      onNews: (news) => {
        o.onEndNews?.(news);
        // The broker of this connection may have stayed up.
        if (news.kind === 'end-lost') for (const listener of this.#returns) listener();
      },
    });
    this.#durable = new MemberDurable({
      ...o,
      api: this.#api,
      isReplicated: () => this.#isReplicated,
      proveEndAnew: () => {
        this.#guard.doubt();
        return this.#isProved();
      },
    });
    this.#raise = new FenceRaise(
      async () => this.#closed || (await this.#renewed(this.#fence)) !== undefined,
      o.raiseAfterMs,
    );
    this.#head = `${o.names.prefix}.dlv.`;
    const sink: StoredSink<Open> = {
      stored: ({ onAnswer }, _stream, copySeq, duplicate) => {
        this.#guard.reached(copySeq);
        onAnswer(done({ copySeq, duplicate }));
      },
      notStored: (open, why) => this.#notStored(open, why),
      isWanted: ({ copy }) => !this.#closed && copy.isAllowed(copy.entry),
    };
    this.#lane = o.publisher.lane(sink);
    this.#groups = o.publisher.groups(sink);
    this.#posts = new PostHeaders(o.sign, () =>
      this.#groups.hasBatches ? this.#ttl : [...this.#expected, ...this.#ttl],
    );
    this.useFence(0);
  }

  useFence(fenceSeq: number): void {
    this.#fence = fenceSeq;
    this.#expected = [
      [HEADER.expectSubjectSeq, String(fenceSeq)],
      [HEADER.expectSubject, handOverFenceSubject(this.#o.names.prefix, this.#o.shard ?? 0)],
    ];
    this.#posts.clear();
  }

  async open(): Promise<Outcome<readonly StoredCopy[], StoreRefusal>> {
    this.#closed = false;
    this.#barrier.open();
    const info = await this.#api.streamInfo(this.#stream);
    if (info.kind !== 'done') return inOurWords(info);
    const seconds = Math.max(1, Math.ceil(this.#o.copyTtlMs / 1_000));
    this.#ttl = info.value.config.allow_msg_ttl === true ? [[HEADER.ttl, `${seconds}s`]] : [];
    this.#groups.batchFrom = batchFromOf(info.value.config, this.#o.batchFrom);
    this.#posts.clear();
    this.#isReplicated = info.value.config.num_replicas > 1;
    // So that it knows how far adopted copies go. On a cluster that takes long, and durables tell it.
    if (!this.#isReplicated) await this.#guard.prove();
    const listed = await this.#list();
    if (listed.kind !== 'done') return listed;
    const { copies, bytes } = listed.value;
    if (!(await this.#hasUnlisted(info.value.state.bytes, bytes))) return done(copies);
    const { names, shardCount = 1 } = this.#o;
    const purged = await purgeBeforeFences({ api: this.#api, names }, this.#fence, shardCount);
    if (purged.kind === 'done' && purged.value > 0) this.#o.onJunk?.();
    if (purged.kind === 'unknown') return purged;
    return copies.length === 0 ? done(copies) : this.list();
  }

  /** Whether much lies where no list looks: before that one and still, for copies come and go meanwhile. */
  async #hasUnlisted(beforeBytes: number, listedBytes: number): Promise<boolean> {
    const isMuch = (allBytes: number) => allBytes - listedBytes > JUNK_MAX.bytes;
    if (!isMuch(beforeBytes)) return false;
    const now = await this.#api.streamInfo(this.#stream);
    return now.kind === 'done' && isMuch(now.value.state.bytes) && !this.#closed;
  }

  async list(): Promise<Outcome<readonly StoredCopy[], StoreRefusal>> {
    const listed = await this.#list();
    return listed.kind === 'done' ? done(listed.value.copies) : listed;
  }

  async #list(): Promise<Outcome<Listed, StoreRefusal>> {
    const { names, junkMax: messages = JUNK_MAX.messages } = this.#o;
    const from = { tap: this.#tap, prefix: names.prefix, isClosed: () => this.#closed };
    const listed = await listCopies(from, { junkMax: { ...JUNK_MAX, messages } });
    if (listed !== FULL_OF_JUNK) return listed;
    this.#o.onJunk?.(); // beforehand: the purge may take longer than its answer is waited for
    const end = await purgeJunk({
      ...this.#o,
      ...from,
      ttl: () => this.#ttl,
      fenceSeq: () => this.#fence,
    });
    return end.kind === 'done' ? listCopies(from, { untilSeq: end.value }) : end;
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#tap.close();
    this.#barrier.close();
  }

  onReturn(listener: () => void): () => void {
    const off = this.#o.link.onRestored(listener);
    this.#returns.add(listener);
    return () => {
      off();
      this.#returns.delete(listener);
    };
  }

  publish(copy: CopyToHandOver, onAnswer: (answer: HandOverAnswer) => void): void {
    this.#send({ copy, onAnswer, fence: this.#fence, renewals: RENEWALS_MAX });
  }

  #send(open: Open): void {
    const { entry, handOver, incarnation } = open.copy;
    const { entryId, body } = entry;
    const id = `${entryId}.h${handOver}.${incarnation}.${entry.storeSeq}`;
    if (!open.copy.isAllowed(entry)) {
      void this.#burn(id, open);
      return;
    }
    if (this.#held.length > 0 || !this.#guard.isProved || this.#raise.running !== undefined) {
      if (this.#held.push(open) === 1) void this.#sendHeld();
      return;
    }
    const own: [string, string][] = [
      [HEADER.msgId, id],
      [HEADER.entry, entryId],
      [HEADER.handOver, String(handOver)],
    ];
    if (handOver > 1) own.push([HEADER.redelivered, '1']);
    const shared = this.#posts.of(entry);
    const subject = `${this.#head}${entry.entry.member}`;
    // Without these lines a stale holder's copy would be stored.
    if (shared === undefined) queueMicrotask(() => open.onAnswer(refused('rejected', 'a header')));
    else if (this.#groups.hasBatches)
      this.#groups.publish({ subject, body, shared, own, expected: this.#expected, token: open });
    else this.#lane.publish(subject, body, shared, own, open);
    this.#purges.noteCopy(body.length);
  }

  async #isProved(): Promise<boolean> {
    return (await within(HELD_MS_MAX, this.#guard.prove()))?.kind === 'done';
  }

  async #sendHeld(): Promise<void> {
    await this.#raise.running;
    const isProved = this.#guard.isProved || (await this.#isProved());
    for (const open of this.#held.splice(0))
      if (isProved && !this.#closed) this.#send(open);
      else open.onAnswer(unknown('a durable may stand beyond the end of the stream'));
  }

  /**
   * An empty message under the copy's id, where no member reads (ADR 44). It releases nothing, so it
   * names no fence. The broker remembers the id without it.
   */
  async #burn(id: string, { onAnswer }: Open): Promise<void> {
    const headers: HeaderList = [[HEADER.msgId, id], ...this.#ttl];
    const o = await publishBlank(this.#o, headers);
    if (o.kind !== 'done') return onAnswer(answerOf(o));
    if (!o.value.duplicate) void this.removeCopy(o.value.seq);
    onAnswer(done({ copySeq: o.value.seq, duplicate: true }));
  }

  /** With blanks, which go again at once: a durable repeats no message that is gone. */
  async #useUp(count: number): Promise<Outcome<void, string>> {
    const subject = handOverBlankSubject(this.#o.names.prefix);
    const blank = () => publishBlank(this.#o, this.#ttl);
    for (let left = count; left > 0; left -= BLANKS_AT_ONCE) {
      if (this.#closed) return unknown('closed');
      const all = await Promise.all(Array.from({ length: Math.min(left, BLANKS_AT_ONCE) }, blank));
      const failed = all.find((o) => o.kind !== 'done');
      if (failed !== undefined) return failed;
    }
    await this.#api.purge(this.#stream, { subject });
    return done(undefined);
  }

  #notStored(open: Open, why: NotStored): void {
    const answer = answerOf(why);
    if (answer.kind === 'unknown') this.#raise.want();
    if (answer.kind !== 'refused' || answer.reason !== 'fence-lost') {
      open.onAnswer(answer);
      return;
    }
    void this.#renewed(open.fence).then((fence) => {
      if (fence === undefined) open.onAnswer(answer);
      else if (open.renewals > 0) this.#send({ ...open, fence, renewals: open.renewals - 1 });
      else open.onAnswer(unknown('the fence was renewed')); // somebody is as fast: tried again later
    });
  }

  async #renewed(before: number): Promise<number | undefined> {
    const fence = await this.#o.renewFence?.(before);
    if (fence !== undefined && fence !== this.#fence) this.useFence(fence);
    return fence;
  }

  storedNs(copySeq: number): string | undefined {
    return this.#tap.timeOf(copySeq);
  }

  async readCopy(copySeq: number): Promise<Outcome<StoredCopy | undefined, StoreRefusal>> {
    const o = await this.#api.atSeq(this.#stream, copySeq);
    if (o.kind !== 'done') return inOurWords(o);
    return done(o.value === undefined ? undefined : copyOfStored(this.#o.names.prefix, o.value));
  }

  removeCopy(copySeq: number): Promise<Outcome<boolean, StoreRefusal>> {
    return this.#removals.run(async () =>
      this.#closed
        ? unknown('closed')
        : inOurWords(await this.#api.deleteSeq(this.#stream, copySeq)),
    );
  }

  async removeCopiesBelow(
    copySeq: number,
    member?: LifecycleKey,
  ): Promise<Outcome<number, StoreRefusal>> {
    const subject = member === undefined ? `${this.#head}*.*.*` : this.#subjectOf(member);
    if (subject === undefined) return refused('rejected', 'not a lifecycle');
    return this.#closed ? unknown('closed') : this.#purges.below(copySeq, subject);
  }

  async beyondEnd(): Promise<Outcome<number, StoreRefusal>> {
    return this.#closed ? unknown('closed') : this.#purges.blankAtEnd();
  }

  async nextCopy(
    member: LifecycleKey,
    fromSeq: number,
  ): Promise<Outcome<number | undefined, StoreRefusal>> {
    const subject = this.#subjectOf(member);
    if (subject === undefined) return refused('rejected', 'not a lifecycle');
    const o = await provedNextOf(this.#api, this.#stream, subject, fromSeq);
    return o.kind === 'done' ? done(o.value?.seq) : inOurWords(o);
  }

  async followed(member: LifecycleKey): Promise<Outcome<void, StoreRefusal>> {
    if (!this.#o.link.isClustered) return done(undefined);
    const lifecycle = parseLifecycle(member);
    if (lifecycle === undefined) return refused('rejected', 'not a lifecycle');
    return this.#barrier.passedFor(handOverDurable(lifecycle), this.#ttl);
  }

  floorOf(member: LifecycleKey): Promise<Outcome<FloorSeen | undefined, StoreRefusal>> {
    return this.#durable.floorOf(member);
  }

  keptAckOf(copy: StoredCopy): Promise<Outcome<AckSeen | undefined, StoreRefusal>> {
    return keptAckOf(this.#api, this.#o.names, copy);
  }

  ensureDurable(
    member: LifecycleKey,
    beforeMade?: () => Promise<boolean>,
  ): Promise<Outcome<'present' | 'made' | 'repaired', StoreRefusal>> {
    return this.#durable.ensure(member, beforeMade);
  }

  async incarnation(): Promise<Outcome<string, StoreRefusal>> {
    const o = await this.#api.streamInfo(this.#stream);
    return o.kind === 'done' ? done(streamIncarnation(o.value.created)) : inOurWords(o);
  }

  #subjectOf(member: LifecycleKey): string | undefined {
    const lifecycle = parseLifecycle(member);
    return lifecycle && handOverSubject(this.#o.names.prefix, lifecycle);
  }
}

function answerOf(a: NotStored): HandOverAnswer {
  // The issuer reckons with earlier tries by itself. An unknown copy keeps the room of others, and holds up its member's leave.
  if (a === NO_STREAM) return refused('missing', NO_STREAM.cause);
  if (a.kind === 'unknown') return a;
  if (a.reason === 'wrong-sequence') return refused('fence-lost', a.detail);
  return a.reason === 'too-large' ? refused('too-large', a.detail) : notWritten(a);
}
