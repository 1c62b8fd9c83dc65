import type { FanOut, FanOutCursor } from '@plane3/fan-out';
import type { LifecycleKey } from '@plane3/protocol';
import type { EntryFacts } from '@plane3/reader';
import type { Registry } from '@plane3/registry';
import type { DeadLetterBook } from './dead-letters.ts';

interface ProgressParts {
  readonly fanOut: FanOut;
  readonly registry: Registry;
  readonly letters: DeadLetterBook;
}

/** How far fan-out has come, for the parts that must not overtake it. */
export class Progress {
  readonly #parts: () => ProgressParts;

  /** `parts` is asked only once all of them run: some are made with this. */
  constructor(parts: () => ProgressParts) {
    this.#parts = parts;
  }

  /** Up to where posts are decided, in which incarnation of the channel stream. */
  decided(): Pick<FanOutCursor, 'incarnation' | 'seq'> | undefined {
    const { fanOut } = this.#parts();
    const seq = fanOut.decided();
    const cursor = fanOut.cursor();
    return seq === undefined || cursor === undefined
      ? undefined
      : { incarnation: cursor.incarnation, seq };
  }

  /** While a join is not activated its catch-up may have written what nobody was told of. */
  storedBelow(member: LifecycleKey): number {
    const { fanOut, registry, letters } = this.#parts();
    return letters.isWriting(member) || registry.isJoining(member) ? 0 : fanOut.storedBelow(member);
  }

  /** The cursor has passed the post; a copy of a join's catch-up waits for the activation too. */
  mayLeaveStore({ entry, channel, kind }: EntryFacts): boolean {
    const { fanOut, registry } = this.#parts();
    const cursor = fanOut.cursor();
    if (cursor === undefined) return false;
    if (cursor.incarnation === entry.incarnation && entry.seq > cursor.seq) return false;
    return kind !== 'durable' || registry.mayLeaveStore(entry.member, channel, entry.generation);
  }
}
