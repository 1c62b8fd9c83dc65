import {
  type HeaderList,
  type JetStreamApi,
  type Link,
  type Publisher,
  readPage,
} from '@plane3/link';
import {
  deadPostSubject,
  done,
  Fifo,
  HEADER,
  headerText,
  type Outcome,
  type SpaceNames,
} from '@plane3/protocol';
import type { Answer } from '../model.ts';
import type { Burial, DeadPosts, ReadRefusal } from '../ports.ts';
import { STORE_LIMITS } from '../store-levels.ts';
import { toAnswer, toRead } from './answers.ts';

/** The subject that the post was stored on; hostile text, for people only. */
const DEAD_SUBJECT_HEADER = 'Cotal-Subject';
/** Set to `omitted` when the body did not fit beside the reason; the channel stream has it. */
const DEAD_BODY_HEADER = 'Cotal-Body';

const TEXT_BYTES_MAX = 200;
const SINGLE_READS_MAX = 64;
const REMOVALS_OPEN_MAX = 64;
/** Read at a time of those that earlier processes have buried. */
const PAGE = { entries: 512, bytes: 4 * 1024 * 1024 };

interface Kept {
  readonly seq: number;
  readonly bytes: number;
}

/**
 * Dead posts on `P.dead._post` of the stream `DEAD` (wire contract section 4). They are owed to nobody
 * and any sender can make them, so they have no more room than the entries of one member: the oldest
 * give way. Without that one agent fills the vault, in which the lease is renewed.
 */
export class NatsDeadPosts implements DeadPosts {
  private readonly link: Link;
  private readonly api: JetStreamApi;
  private readonly publisher: Publisher;
  private readonly stream: string;
  private readonly subject: string;
  /** The oldest first. */
  private kept = new Fifo<Kept>();
  private bytes = 0;
  private trimming = false;
  /** Whether those of earlier processes are among them. */
  private isComplete = false;
  /** Of the connection on which their sequences were told. */
  private generation = 0;

  constructor(o: {
    /** That of the other two. */
    readonly link: Link;
    readonly api: JetStreamApi;
    readonly publisher: Publisher;
    readonly names: SpaceNames;
  }) {
    this.link = o.link;
    this.api = o.api;
    this.publisher = o.publisher;
    this.stream = o.names.streams.dead;
    this.subject = deadPostSubject(o.names.prefix);
  }

  bury(burial: Burial, onAnswer: (answer: Answer) => void): void {
    const { post, incarnation } = burial;
    const headers: HeaderList = [
      [HEADER.msgId, `${incarnation}.${post.seq}`],
      [HEADER.incarnation, incarnation],
      [HEADER.seq, String(post.seq)],
      [HEADER.reason, burial.reason],
      [HEADER.attempts, '1'],
      [DEAD_SUBJECT_HEADER, headerText(post.subject, TEXT_BYTES_MAX)],
      [HEADER.detail, headerText(burial.detail, TEXT_BYTES_MAX)],
    ];
    this.publisher.publishWith(this.subject, post.body, headers, (o) => {
      if (o.kind !== 'refused' || o.reason !== 'too-large') {
        onAnswer(this.noted(toAnswer(o, this.stream), post.body.length));
        return;
      }
      const omitted: HeaderList = [...headers, [DEAD_BODY_HEADER, 'omitted']];
      this.publisher.publishWith(this.subject, new Uint8Array(), omitted, (second) =>
        onAnswer(this.noted(toAnswer(second, this.stream), 0)),
      );
    });
  }

  private noted(answer: Answer, bytes: number): Answer {
    // Other shards bury the same posts: each counts them all, whoever was the first.
    if (answer.kind !== 'stored') return answer;
    if (this.generation !== this.link.generation) this.forget();
    this.kept.push({ seq: answer.storeSeq, bytes });
    this.bytes += bytes;
    if (!this.trimming && (this.areTooMany || !this.isComplete)) void this.trim();
    return answer;
  }

  /** A broker that comes back from a power cut gives its last sequences again, to members' letters too. */
  private forget(): void {
    this.generation = this.link.generation;
    this.kept = new Fifo();
    this.bytes = 0;
    this.isComplete = false;
  }

  private get areTooMany(): boolean {
    return this.kept.length > STORE_LIMITS.entriesMax || this.bytes > STORE_LIMITS.bytesMax;
  }

  /** What cannot be taken away now is found again after the next start. */
  private async trim(): Promise<void> {
    this.trimming = true;
    if (!this.isComplete) await this.readOlder();
    while (this.areTooMany) {
      const removals: Promise<unknown>[] = [];
      while (this.areTooMany && removals.length < REMOVALS_OPEN_MAX) {
        const { seq = 0, bytes = 0 } = this.kept.shift() ?? {};
        this.bytes -= bytes;
        removals.push(this.api.deleteSeq(this.stream, seq));
      }
      await Promise.all(removals);
    }
    this.trimming = false;
  }

  /** Each process may bury less than there is room for, and all of them together more. */
  private async readOlder(): Promise<void> {
    const end = this.kept.at(0)?.seq ?? 0;
    const all = new Fifo<Kept>();
    let bytes = 0;
    for (let last = 0, complete = false; !complete && last < end;) {
      const from = { stream: this.stream, subject: this.subject, seq: last + 1 };
      const o = await readPage(this.api, from, PAGE);
      if (o.kind !== 'done') return; // the next burial asks again
      for (const { seq, body } of o.value.messages) {
        last = seq;
        if (seq >= end) break;
        all.push({ seq, bytes: body.length });
        bytes += body.length;
      }
      complete = o.value.complete;
    }
    for (const own of this.kept) all.push(own);
    this.kept = all;
    this.bytes += bytes;
    this.isComplete = true;
  }

  async buriedAbove(
    deadFloor: number,
    incarnation: string,
  ): Promise<
    Outcome<{ readonly seqs: ReadonlySet<number>; readonly deadSeq: number }, ReadRefusal>
  > {
    const info = await this.api.streamInfo(this.stream);
    if (info.kind !== 'done') return toRead(info);
    const deadSeq = info.value.state.last_seq;
    const seqs = new Set<number>();
    // Mostly only those of the last open posts lie there; but all that other shards have buried while this one was away.
    for (let seq = deadFloor + 1, reads = 0; seq <= deadSeq; reads++) {
      const from = { stream: this.stream, subject: this.subject, seq };
      const page = reads < SINGLE_READS_MAX ? undefined : await readPage(this.api, from, PAGE);
      const o = page?.kind === 'done' ? page : await this.readOne(seq);
      if (o.kind !== 'done') return toRead(o);
      for (const m of o.value.messages) {
        if (m.header(HEADER.incarnation) === incarnation) seqs.add(Number(m.header(HEADER.seq)));
        seq = m.seq + 1;
      }
      if (o.value.complete) break;
    }
    return done({ seqs, deadSeq });
  }

  /** Unlike a page it asks for no proof of the end, which a damaged last one would deny. */
  private async readOne(fromSeq: number) {
    const o = await this.api.nextOf(this.stream, this.subject, fromSeq);
    if (o.kind !== 'done') return o;
    return done({
      messages: o.value === undefined ? [] : [o.value],
      complete: o.value === undefined,
    });
  }
}
