import { CALM_AFTER_MS, done, isCareful, noteAfter, type Outcome } from '@plane3/protocol';
import type { FanOutPorts } from './api.ts';
import type { Post } from './plan.ts';
import type { PostNote, Suspect } from './ports.ts';
import { EndCounts, Trials } from './trials.ts';

/** A post that waits for its trial, and what has it judged. */
interface Asked {
  readonly post: Post;
  readonly judge: () => void;
}

/**
 * Finds the post that ends the daemon. One that ended without a word leaves a note; after some of these the
 * next one names each post there just before it judges it, and takes the name away at once. The one that is
 * found there again and again is buried without being read. A post that waits is never named (ADR 150).
 */
export class CrashWatch {
  readonly trials: Trials;
  readonly #ports: Pick<FanOutPorts, 'journal' | 'clock'>;
  /** What its note keeps. A count of another fan-out would stay there when that one has got past the post. */
  readonly #own = new EndCounts();
  /** Without what it says of posts. */
  #note: PostNote | undefined;
  #isBegun = false;
  #calmAtMs = 0;
  #asked: Asked | undefined;
  #onTrial: Post | undefined;

  constructor(ports: Pick<FanOutPorts, 'journal' | 'clock' | 'trials'>) {
    this.#ports = ports;
    this.trials = ports.trials ?? new Trials();
  }

  /** Before the first post is read. Leaves no note where `isOver` by then: that end has been already. */
  async begin(incarnation: string, isOver: () => boolean): Promise<Outcome<unknown>> {
    const { journal, clock } = this.#ports;
    if (journal === undefined || this.#isBegun) return done(undefined);
    const read = await journal.read();
    if (read.kind !== 'done' || isOver()) return read;
    const { note, endedAt } = noteAfter(read.value, { incarnation, at: clock.wallMs() });
    for (const suspect of read.value?.suspects ?? []) this.#own.learn(suspect);
    if (endedAt !== undefined) this.#own.learn({ ...endedAt, ends: endedAt.ends + 1 });
    for (const suspect of this.#own.suspects) this.trials.learn(suspect);
    this.#note = note;
    this.#calmAtMs = clock.monotonicMs() + CALM_AFTER_MS;
    const written = await this.#write();
    this.#isBegun = written.kind === 'done' && this.#note !== undefined;
    return written;
  }

  /** `false`: it may be judged only within its {@link trial}. */
  mayJudge(post: Post): boolean {
    const { clock } = this.#ports;
    if (this.#note === undefined || !isCareful(this.#note)) return true;
    if (post === this.#onTrial || this.trials.isConvicted(post)) return true;
    if (clock.monotonicMs() < this.#calmAtMs) return false;
    this.#note = { ...this.#note, at: clock.wallMs(), ends: 0 };
    void this.#write();
    return true;
  }

  /** Calls `judge` while the note names the post. Of several that are asked for meanwhile only the last counts. */
  trial(post: Post, judge: () => void): void {
    const isFirst = this.#asked === undefined;
    this.#asked = { post, judge };
    if (isFirst) void this.trials.inTurn(() => this.#try());
  }

  survived(post: Post): void {
    this.#own.survived(post);
    this.trials.survived(post);
    if (!this.trials.isConvicted(post) || this.#own.isConvicted(post)) return;
    // Buried by the count of another fan-out, which the next process may not have.
    this.#own.learn({ seq: post.seq, storedAtMs: post.storedAtMs, ends: this.trials.endsAt(post) });
    void this.#write();
  }

  /** An orderly end. */
  async end(): Promise<void> {
    if (this.#note === undefined) return;
    this.#note = undefined;
    this.#isBegun = false;
    await this.#ports.journal?.write(undefined);
  }

  async #try(): Promise<void> {
    const { post } = this.#asked as Asked;
    const { seq, storedAtMs } = post;
    await this.#write({ seq, storedAtMs, ends: this.trials.endsAt(post) });
    const { judge } = this.#asked as Asked;
    this.#asked = undefined;
    this.#onTrial = post;
    judge();
    this.#onTrial = undefined;
    void this.#write(); // the next name follows it on the same connection
  }

  async #write(handling?: Suspect): Promise<Outcome<unknown>> {
    const { journal } = this.#ports;
    if (journal === undefined || this.#note === undefined) return done(undefined);
    const { suspects } = this.#own;
    return journal.write({ ...this.#note, suspects, ...(handling && { handling }) });
  }
}
