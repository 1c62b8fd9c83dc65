import {
  batchFromOf,
  type GroupCommit,
  type JetStreamApi,
  type Lane,
  type Publisher,
  readPage,
  type StoredMessage,
  type StoredSink,
  type StreamInfo,
} from '@plane3/link';
import {
  copyMessageId,
  done,
  HEADER,
  inboxCursorSubject,
  inboxFenceSubject,
  type LifecycleKey,
  lifecycleKey,
  type Outcome,
  parseEntryId,
  parseMemberSubject,
  type SpaceNames,
  storedEntryId,
  unknown,
} from '@plane3/protocol';
import type { HeaderLines } from '../copy.ts';
import type { Answer, FanOutCursor } from '../model.ts';
import type { CopyStore, CopyToStore, ReadRefusal, ScannedCopy } from '../ports.ts';
import { toAnswer, toRead } from './answers.ts';
import { CopyRuns } from './copy-runs.ts';
import { Cursors } from './cursors.ts';
import { LastHeaders } from './last-headers.ts';

/** Messages and bytes of one batched read. */
const BATCH_MAX = 512;
const BATCH_BYTES_MAX = 8 * 1024 * 1024;
/**
 * Copies from which on an atomic batch costs less than as many single writes, where each write waits
 * for the disk. Measured: docs/performance.md.
 */
export const BATCH_FROM_SYNCING = 24;

export interface NatsCopyStoreOptions {
  readonly api: JetStreamApi;
  readonly publisher: Publisher;
  readonly names: SpaceNames;
  readonly shard: number;
  /** How many the space has; default 1. */
  readonly shards?: number;
  /**
   * So many copies that wait together are written as one atomic batch, if the stream takes any. Unset:
   * only where it is replicated; then each write is dear, as it is on a broker that syncs always.
   */
  readonly batchFrom?: number | undefined;
}

/** The member store as the stream `INBOX` of the vault account (wire contract section 4). */
export class NatsCopyStore implements CopyStore {
  private readonly api: JetStreamApi;
  private readonly publisher: Publisher;
  private readonly prefix: string;
  private readonly stream: string;
  private readonly fenceSubject: string;
  private readonly cursors: Cursors;
  private readonly lane: Lane<(answer: Answer) => void>;
  private readonly subjects: string;
  private readonly groups: GroupCommit<(answer: Answer) => void>;
  private readonly runs: CopyRuns;
  private inRuns = false;
  /** Copies of others would end runs early, and the rest of one lies behind later posts of a member. */
  private readonly isShared: boolean;
  private readonly batchFrom: number | undefined;
  private fenceSeq = 0;
  private fence: HeaderLines = [];
  private readonly idOf = (copy: CopyToStore): string => copyMessageId(copy.messageId, this.holder);
  /** What tells the ids of this holder's copies from those of all others. */
  private holder = '';
  /** With the fence. */
  private headers = new LastHeaders([]);
  /** Without it: a group names it once. */
  private readonly groupHeaders = new LastHeaders([]);
  /** An age limit of the stream must not end a cursor that nobody had to move for a while. */
  private cursorTtl: HeaderLines = [];
  /** The last page that was asked for. */
  private pages: Promise<unknown> = Promise.resolve();

  constructor(o: NatsCopyStoreOptions) {
    this.api = o.api;
    this.publisher = o.publisher;
    this.prefix = o.names.prefix;
    this.stream = o.names.streams.inbox;
    this.subjects = `${this.prefix}.dinbox.`;
    const sink: StoredSink<(answer: Answer) => void> = {
      stored: (onAnswer, stream, storeSeq, duplicate) =>
        onAnswer(
          stream === this.stream
            ? { kind: 'stored', storeSeq, duplicate }
            : { kind: 'refused', reason: 'rejected', detail: `stored in ${stream}` },
        ),
      notStored: (onAnswer, outcome) => onAnswer(toAnswer(outcome, this.stream)),
    };
    this.lane = o.publisher.lane(sink);
    this.groups = o.publisher.groups(sink);
    this.batchFrom = o.batchFrom;
    this.isShared = (o.shards ?? 1) > 1;
    this.runs = new CopyRuns({
      // Fan-out bounds what is open. The rest of a run that is not sent whole would come behind later ones.
      core: o.publisher.plain({ unreadBytesMax: Number.POSITIVE_INFINITY }),
      lane: this.lane,
      subjects: this.subjects,
      idOf: this.idOf,
      alone: (copy, onAnswer) => this.publish(copy, onAnswer),
    });
    this.fenceSubject = inboxFenceSubject(this.prefix, o.shard);
    this.cursors = new Cursors({
      ...o,
      stream: this.stream,
      subject: inboxCursorSubject(this.prefix, o.shard),
    });
  }

  useFence(fenceSeq: number): void {
    this.runs.raised();
    this.fenceSeq = fenceSeq;
    this.holder = `f${fenceSeq.toString(36)}`;
    this.fence = [
      [HEADER.expectSubjectSeq, String(fenceSeq)],
      [HEADER.expectSubject, this.fenceSubject],
    ];
    this.headers = new LastHeaders(this.fence);
    this.groups.giveUp('the fence was raised');
  }

  async isReplaced(): ReturnType<CopyStore['isReplaced']> {
    const o = await this.api.lastOf(this.stream, this.fenceSubject);
    return o.kind === 'done' ? done((o.value?.seq ?? 0) > this.fenceSeq) : toRead(o);
  }

  put(copy: CopyToStore, onAnswer: (answer: Answer) => void): void {
    if (this.inRuns) this.runs.put(copy, onAnswer);
    else this.publish(copy, onAnswer);
  }

  private publish(copy: CopyToStore, onAnswer: (answer: Answer) => void): void {
    const shared = (this.groups.hasBatches ? this.groupHeaders : this.headers).of(copy.shared);
    const subject = this.subjects + copy.member;
    const own = [[HEADER.msgId, this.idOf(copy)]] as const;
    const { body } = copy;
    if (shared === undefined) {
      const detail = 'line break in a header';
      queueMicrotask(() => onAnswer({ kind: 'refused', reason: 'rejected', detail }));
    } else if (this.groups.hasBatches)
      this.groups.publish({ subject, body, shared, own, expected: this.fence, token: onAnswer });
    else this.lane.publish(subject, body, shared, own, onAnswer);
  }

  async isCopy(storeSeq: number, entry: string): Promise<Outcome<boolean, ReadRefusal>> {
    const o = await this.api.atSeq(this.stream, storeSeq);
    if (o.kind !== 'done') return toRead(o);
    const m = o.value;
    if (m === undefined || storedEntryId((name) => m.header(name)) !== entry) return done(false);
    return done(parseMemberSubject(this.prefix, 'dinbox', m.subject) !== undefined);
  }

  readCursor(): ReturnType<CopyStore['readCursor']> {
    return this.cursors.read();
  }

  writeCursor(
    cursor: FanOutCursor,
    note: Parameters<CopyStore['writeCursor']>[1],
  ): Promise<Answer> {
    return this.cursors.write({ ...cursor, ...note }, this.fence.concat(this.cursorTtl));
  }

  async scan(
    { member = '*.*.*', storeFloor = 0 }: Parameters<CopyStore['scan']>[0],
    onCopy: (copy: ScannedCopy) => unknown,
  ): Promise<Outcome<{ readonly storeSeq: number }, ReadRefusal>> {
    const info = await this.api.streamInfo(this.stream);
    if (info.kind !== 'done') return toRead(info);
    const storeSeq = info.value.state.last_seq;
    this.useAbilities(info.value.config);
    const subject = `${this.prefix}.dinbox.${member}`;
    let last = storeFloor;
    for (let complete = false; !complete && last < storeSeq;) {
      const o = await this.pageOf(subject, last + 1);
      if (o.kind !== 'done') return toRead(o);
      for (const m of o.value.messages) {
        last = m.seq;
        const copy = this.copyOf(m);
        if (copy !== undefined && onCopy(copy) === false) return unknown('ended');
      }
      complete = o.value.complete;
    }
    return done({ storeSeq });
  }

  /**
   * One at a time, whoever asks: many members' pages together take longer than their answers are waited
   * for, and so does everything else that is asked of the broker behind them.
   */
  private pageOf(subject: string, seq: number): ReturnType<typeof readPage> {
    const read = () =>
      readPage(
        this.api,
        { stream: this.stream, subject, seq },
        { entries: BATCH_MAX, bytes: BATCH_BYTES_MAX },
      );
    const page = this.pages.then(read, read);
    this.pages = page;
    return page;
  }

  /** What the broker says that the stream can do; a scan precedes every cursor and every copy. */
  private useAbilities(config: StreamInfo['config']): void {
    this.cursorTtl = config.allow_msg_ttl === true ? [[HEADER.ttl, 'never']] : [];
    this.groups.batchFrom = batchFromOf(config, this.batchFrom);
    // A run that breaks would stop a replicated stream for good (docs/operating.md, "A stream of a cluster has stopped").
    this.inRuns = !this.groups.hasBatches && config.num_replicas <= 1 && !this.isShared;
  }

  async levels(of = '*.*.*'): ReturnType<CopyStore['levels']> {
    const subjectsFilter = `${this.prefix}.dinbox.${of}`;
    const o = await this.api.streamInfo(this.stream, { subjectsFilter });
    if (o.kind !== 'done') return toRead(o);
    const { subjects, bytes, messages } = o.value.state;
    const entries = new Map<LifecycleKey, number>();
    for (const [subject, count] of Object.entries(subjects ?? {})) {
      const member = parseMemberSubject(this.prefix, 'dinbox', subject);
      if (member !== undefined) entries.set(lifecycleKey(member), count);
    }
    return done({ entries, meanBytes: bytes / Math.max(1, messages) });
  }

  private copyOf(m: StoredMessage): ScannedCopy | undefined {
    const entry = parseEntryId(storedEntryId((name) => m.header(name)) ?? '');
    if (entry === undefined || m.subject !== this.subjects + entry.member) return undefined;
    return { storeSeq: m.seq, bytes: m.body.length, ...entry };
  }
}
