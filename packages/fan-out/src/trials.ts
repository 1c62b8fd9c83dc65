import type { Post } from './plan.ts';
import type { Suspect } from './ports.ts';

/** So many that ended at one and the same post: it is buried. Until then nobody gets anything. */
const ENDS_MAX = 3;
/** Suspects that are remembered; the oldest gives way. */
const SUSPECTS_MAX = 64;

/** A sequence is given again where a stream has lost its end. */
const keyOf = ({ seq, storedAtMs }: Omit<Suspect, 'ends'>): string => `${seq}@${storedAtMs}`;

/** How many daemons have ended at which posts. */
export class EndCounts {
  readonly #suspects = new Map<string, Suspect>();

  get suspects(): Suspect[] {
    return [...this.#suspects.values()];
  }

  /** How many have ended at it, with none in between that got past it. */
  endsAt(post: Omit<Suspect, 'ends'>): number {
    return this.#suspects.size === 0 ? 0 : (this.#suspects.get(keyOf(post))?.ends ?? 0);
  }

  isConvicted(post: Post): boolean {
    return this.endsAt(post) >= ENDS_MAX;
  }

  /** The post as it is to be judged: a convicted one is not read. */
  marked(post: Post): Post {
    if (!this.isConvicted(post)) return post;
    return { ...post, crashed: `${this.endsAt(post)} daemons ended at it` };
  }

  learn(suspect: Suspect): void {
    if (suspect.ends <= this.endsAt(suspect)) return;
    this.#suspects.set(keyOf(suspect), suspect);
    const [oldest] = this.#suspects.keys();
    if (this.#suspects.size > SUSPECTS_MAX) this.#suspects.delete(oldest as string);
  }

  /** It was judged, and the process lives. */
  survived(post: Post): void {
    if (this.#suspects.size > 0 && !this.isConvicted(post)) this.#suspects.delete(keyOf(post));
  }
}

/**
 * What one process knows of posts that end processes. All its fan-outs share one: they read the same posts
 * and end together, so only one post may be on trial at a time (ADR 150).
 */
export class Trials extends EndCounts {
  #last: Promise<void> = Promise.resolve();

  /** What a trial throws is left to the caller unhandled, and keeps no other from its turn. */
  async inTurn(trial: () => Promise<void>): Promise<void> {
    const before = this.#last;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#last = promise;
    await before;
    await trial().finally(resolve);
  }
}
