import { CALM_AFTER_MS, done, isCareful, noteAfter, type Outcome, unknown } from '@plane3/protocol';
import type { Post } from './plan.ts';
import type {
  ChannelPage,
  Clock,
  PageRange,
  PostJournal,
  PostNote,
  PostRun,
  PostSink,
  PostSource,
  ReadRefusal,
  SourceState,
  Suspects,
  Timers,
} from './ports.ts';

/** So many that ended at one and the same post: it is buried. Until then nobody gets anything. */
const ENDS_MAX = 3;
/** A daemon that lives for so long with a post does not end at it. */
const SURVIVED_MS = 10_000;

interface Suspect {
  readonly seq: number;
  readonly ends: number;
}

export interface CarefulSourceOptions {
  readonly source: PostSource;
  readonly journal: PostJournal;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Of the process. */
  readonly incarnation: string;
}

/**
 * Finds the post that ends the daemon. One that ended without a word leaves a note; after some of
 * these the next one takes one post at a time and writes down which before it does. The one that is
 * found there again and again is marked, and fan-out buries it without reading it.
 */
export class CarefulSource implements PostSource {
  readonly #o: CarefulSourceOptions;
  #note: PostNote | undefined;
  #suspect: Suspect | undefined;
  #calmAtMs = 0;
  /** The journal names a post. */
  #isHandling = false;
  #cancel: () => void = () => {};

  constructor(options: CarefulSourceOptions) {
    this.#o = options;
  }

  get isCareful(): boolean {
    return isCareful(this.#note);
  }

  state(): Promise<Outcome<SourceState, ReadRefusal>> {
    return this.#o.source.state();
  }

  storedAt(seq: number): Promise<Outcome<number | undefined, ReadRefusal>> {
    return this.#o.source.storedAt(seq);
  }

  suspects(fromSeq: number, toSeq: number): Promise<Outcome<Suspects, ReadRefusal>> {
    return this.#o.source.suspects(fromSeq, toSeq);
  }

  async read(range: PageRange): Promise<Outcome<ChannelPage, ReadRefusal>> {
    const page = await this.#o.source.read(range);
    if (page.kind !== 'done') return page;
    return done({ ...page.value, posts: page.value.posts.map((p) => this.#marked(p)) });
  }

  async open(fromSeq: number, sink: PostSink): Promise<Outcome<PostRun, ReadRefusal>> {
    const begun = await this.#begin();
    if (begun.kind !== 'done') return unknown('the note of the last daemon');
    if (!this.isCareful) return this.#o.source.open(fromSeq, sink);
    const one = new OneByOne(
      sink,
      (post) => this.#before(post),
      () => this.isCareful,
    );
    const run = await this.#o.source.open(fromSeq, one);
    if (run.kind !== 'done') return run;
    const { value } = run;
    return done({
      ask: (count) => value.ask(count),
      passed: (seq) => value.passed(seq),
      close: () => {
        this.#survived();
        one.close();
        value.close();
      },
    });
  }

  /** An orderly end. */
  async end(): Promise<void> {
    if (this.#note === undefined) return;
    this.#note = undefined;
    await this.#o.journal.write(undefined);
  }

  async #begin(): Promise<Outcome<unknown>> {
    if (this.#note !== undefined) return done(undefined);
    const { journal, clock, incarnation } = this.#o;
    const read = await journal.read();
    if (read.kind !== 'done') return read;
    const { note, endedAt } = noteAfter(read.value, { incarnation, at: clock.wallMs() });
    if (endedAt !== undefined) this.#suspect = { seq: endedAt.seq, ends: endedAt.ends + 1 };
    this.#calmAtMs = clock.monotonicMs() + CALM_AFTER_MS;
    const written = await journal.write(note);
    if (written.kind === 'done') this.#note = note;
    return written;
  }

  /** The post as it is to be taken, once it is written down that it comes next. */
  async #before(post: Post): Promise<Post> {
    const { journal, clock, timers } = this.#o;
    if (this.#note === undefined || !this.isCareful) return post;
    this.#cancel();
    if (clock.monotonicMs() >= this.#calmAtMs) {
      this.#note = { ...this.#note, at: clock.wallMs(), ends: 0 };
      await journal.write(this.#note);
      return post;
    }
    const ends = this.#suspect?.seq === post.seq ? this.#suspect.ends : 0;
    this.#isHandling = true;
    this.#cancel = timers.after(SURVIVED_MS, () => this.#survived());
    await journal.write({ ...this.#note, handling: { seq: post.seq, ends } });
    return this.#marked(post);
  }

  /** It may have to wait, for a full store or a directory: whatever ends the daemon then is not it. */
  #survived(): void {
    this.#cancel();
    if (!this.#isHandling || this.#note === undefined) return;
    this.#isHandling = false;
    void this.#o.journal.write(this.#note);
  }

  #marked(post: Post): Post {
    const { seq, ends } = this.#suspect ?? { seq: 0, ends: 0 };
    if (seq !== post.seq || ends < ENDS_MAX) return post;
    return { ...post, crashed: `${ends} daemons ended at it` };
  }
}

/** Passes on what comes, in order, each only when the one before is through. */
class OneByOne implements PostSink {
  readonly #sink: PostSink;
  readonly #before: (post: Post) => Promise<Post>;
  readonly #isCareful: () => boolean;
  #last: Promise<void> = Promise.resolve();
  #closed = false;

  constructor(sink: PostSink, before: (post: Post) => Promise<Post>, isCareful: () => boolean) {
    this.#sink = sink;
    this.#isCareful = isCareful;
    this.#before = before;
  }

  close(): void {
    this.#closed = true;
  }

  post(post: Post): void {
    this.#inTurn(async () => {
      const next = await this.#before(post);
      if (this.#closed) return;
      this.#sink.post(next);
      // Or the journal would name a later one when this one ends the daemon.
      if (this.#isCareful()) await this.#sink.decided?.();
    });
  }

  broken(detail: string): void {
    this.#inTurn(async () => this.#sink.broken(detail));
  }

  passedOver(throughSeq: number): void {
    this.#inTurn(async () => this.#sink.passedOver?.(throughSeq));
  }

  pullEnded(why: Parameters<NonNullable<PostSink['pullEnded']>>[0]): void {
    this.#sink.pullEnded?.(why);
  }

  #inTurn(run: () => Promise<void>): void {
    this.#last = this.#last.then(() => (this.#closed ? undefined : run()));
  }
}
