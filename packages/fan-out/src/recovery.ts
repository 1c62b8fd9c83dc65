import { lastSeqLeftOf } from '@plane3/protocol';
import type { FanOutCursor, FoundSource, Recreated, StartOptions } from './model.ts';

export type Beginning =
  | {
      readonly kind: 'from';
      readonly seq: number;
      /** The old cursor was of another stream and is given up, as the options allow. */
      readonly recreated: Recreated | undefined;
    }
  | { readonly kind: 'refused'; readonly recreated: Recreated };

const isAnotherPost = (cursor: FanOutCursor, source: FoundSource): boolean =>
  cursor.postAtMs !== undefined &&
  source.cursorPostAtMs !== undefined &&
  cursor.postAtMs !== source.cursorPostAtMs;

/**
 * Where to read on. The stored cursor decides, not the consumer's own floor, and only in the very
 * stream that it counts in: another incarnation, or a stream that ends before the cursor, has
 * other posts under the same sequences.
 */
export function beginning(
  cursor: FanOutCursor | undefined,
  source: FoundSource,
  options: StartOptions,
): Beginning {
  if (cursor === undefined)
    return { kind: 'from', seq: Math.max(1, options.fromSeqIfNoCursor), recreated: undefined };
  const why =
    cursor.incarnation !== source.incarnation
      ? 'incarnation'
      : source.lastSeq < Math.max(cursor.seq, source.copiedThrough ?? 0)
        ? 'behind'
        : isAnotherPost(cursor, source) || source.isEndLost === true
          ? 'replaced'
          : undefined;
  if (why === undefined) return { kind: 'from', seq: cursor.seq + 1, recreated: undefined };
  const recreated: Recreated = {
    why,
    cursor: { incarnation: cursor.incarnation, seq: cursor.seq },
    found: { incarnation: source.incarnation, lastSeq: source.lastSeq },
  };
  // Somebody has looked where it lost its end: what is left of then is decided.
  const leftSeq = lastSeqLeftOf(cursor.incarnation, source.earlier ?? []);
  // Memberships may go on from the place of the latest repair.
  const countedSeq = source.earlier?.[0]?.lastSeq ?? 0;
  if (leftSeq !== undefined)
    // Unless a later cut has taken some of these posts, or their copies (ADR 94).
    return Math.min(cursor.seq, source.lastSeq, leftSeq) < countedSeq || source.isEndLost === true
      ? { kind: 'refused', recreated: { ...recreated, why: 'replaced' } }
      : { kind: 'from', seq: leftSeq + 1, recreated };
  // A stream that lost its tail keeps its incarnation: its new posts would take the ids of the
  // lost ones. Beginning anew would merge them, so this is refused whatever the options say.
  if (options.onRecreated === 'refuse' || why !== 'incarnation')
    return { kind: 'refused', recreated };
  return { kind: 'from', seq: Math.max(1, source.firstSeq), recreated };
}
