import { done, type Outcome, unknown } from '@plane3/protocol';
import type { StoredCopy, StoreRefusal } from '../ports.ts';
import type { JUNK_MAX } from './junk.ts';
import { copyOfHeaders, storedBytesOf } from './stored-copy.ts';
import { STRANDED, type Tap } from './tap.ts';

/** Every third is drawn for a stuck broker, where one of three is. */
const LISTS_MAX = 8;

/** Beside a flood the broker gives out a few thousand messages a second: a list that is slow for its junk ends early. */
const SLOW = { afterMs: 3_000, junkMessages: 1_000 };

export const FULL_OF_JUNK = unknown('the hand-over stream is full of junk');

export interface Listed {
  readonly copies: readonly StoredCopy[];
  /** The room that they take. */
  readonly bytes: number;
}

/**
 * All copies in the hand-over stream; {@link FULL_OF_JUNK} once more than `junkMax` was read that is none.
 * What lies from `untilSeq` on may be left out.
 */
export async function listCopies(
  o: { readonly tap: Tap; readonly prefix: string; readonly isClosed: () => boolean },
  { junkMax, untilSeq }: { junkMax?: typeof JUNK_MAX; untilSeq?: number | undefined },
): Promise<Outcome<Listed, StoreRefusal>> {
  for (let tries = 1; ; tries++) {
    const copies: StoredCopy[] = [];
    let bytes = 0;
    const junk = { messages: 0, bytes: 0 };
    const slowAtMs = performance.now() + SLOW.afterMs;
    const isSlow = () =>
      junk.messages > Math.max(SLOW.junkMessages, copies.length) && performance.now() > slowAtMs;
    const isTooMuch = () =>
      junkMax !== undefined &&
      (junk.messages > junkMax.messages || junk.bytes > junkMax.bytes || isSlow());
    const opened = await o.tap.open((m, at) => {
      const copy = copyOfHeaders(o.prefix, m, at);
      if (copy !== undefined) {
        copies.push(copy);
        bytes += storedBytesOf(m);
        return;
      }
      junk.messages++;
      junk.bytes += storedBytesOf(m);
      if (isTooMuch()) o.tap.close();
    }, untilSeq);
    if (isTooMuch()) return FULL_OF_JUNK;
    if (opened.kind === 'done') return done({ copies, bytes });
    if (opened !== STRANDED || tries === LISTS_MAX || o.isClosed()) return opened;
  }
}
