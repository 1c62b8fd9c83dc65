import {
  causeOf,
  done,
  type LifecycleKey,
  lastSeqLeftOf,
  type NotDone,
  slotOf,
  unknown,
} from '@plane3/protocol';
import type { FanOutPorts } from './api.ts';
import type { Event, FoundCopy, Reason, Trouble } from './model.ts';
import type { ScannedCopy } from './ports.ts';
import type { StoreLevels } from './store-levels.ts';

/** From there on the store has copies for the member that nobody may have been told of. */
export interface Found {
  readonly member: LifecycleKey;
  readonly fromStoreSeq: number;
}

/** What a call to the source that was not done means. */
export function sourceTrouble(o: NotDone): Trouble {
  if (o.kind === 'unknown') return 'unreachable';
  if (o.reason === 'missing') return 'source-missing';
  return o.reason === 'permission-denied' ? 'source-denied' : 'source-refused';
}

const failed = (what: string, outcome: NotDone): Event => {
  const ofStore = outcome.kind === 'unknown' ? 'unreachable' : 'store-refused';
  const trouble = what === 'source' ? sourceTrouble(outcome) : ofStore;
  const reason: Reason = { trouble, detail: `${what}: ${causeOf(outcome)}` };
  return { kind: 'failed', reason };
};

/**
 * Everything that has to be known before a post is taken: the cursor, what the store and the dead
 * posts hold above it, and which stream the source is.
 */
export async function readForRecovery(
  { store, dead, source, isEndLost }: FanOutPorts,
  levels: StoreLevels,
  isOver: () => boolean,
  onFound: (found: Found) => void,
): Promise<Event> {
  const before = await source.state();
  if (before.kind !== 'done') return failed('source', before);
  const { incarnation } = before.value;
  const cursor = await store.readCursor();
  if (cursor.kind !== 'done') return failed('cursor', cursor);

  const slots = new Map<string, FoundCopy[]>();
  const above = cursor.value?.incarnation === incarnation ? cursor.value.seq : 0;
  const firstOf = new Map<LifecycleKey, number>();
  let latest: ScannedCopy | undefined;
  const scanned = await store.scan({ storeFloor: cursor.value?.storeFloor ?? 0 }, (copy) => {
    if (copy.storeSeq < (firstOf.get(copy.member) ?? Infinity))
      firstOf.set(copy.member, copy.storeSeq);
    if (copy.incarnation === incarnation && copy.seq > above) {
      const slot = slotOf(copy);
      const others = slots.get(slot);
      if (others === undefined) slots.set(slot, [copy]);
      else others.push(copy);
      if (copy.seq > (latest?.seq ?? 0)) latest = copy;
    }
    // It may take minutes, and the next engine begins it too.
    return !isOver();
  });
  if (scanned.kind !== 'done') return failed('store', scanned);
  for (const [member, fromStoreSeq] of firstOf) onFound({ member, fromStoreSeq });
  const copiedThrough = latest?.seq ?? 0;

  // Another holder may have copied later posts since the question: that is no lost end.
  const isBehind = before.value.lastSeq < Math.max(above, copiedThrough);
  const state = isBehind ? await source.state() : before;
  if (state.kind !== 'done') return failed('source', state);
  if (state.value.incarnation !== incarnation) return failed('source', unknown('made anew'));

  const at = cursor.value;
  const namesPost = at?.postAtMs !== undefined && at.incarnation === incarnation;
  // Behind a repair the first cursor names the last post that is left: its own time may be of a clock set back.
  const place = namesPost ? at.seq : at && lastSeqLeftOf(at.incarnation, state.value.earlier ?? []);
  const cursorPost = place ? await source.storedAt(place) : done(undefined);
  if (cursorPost.kind !== 'done') return failed('source', cursorPost);
  const isCursorUnproved = (at?.seq ?? 0) > 0 && (!namesPost || cursorPost.value === undefined);
  const isLost = (await isEndLost?.({ incarnation, latest, isCursorUnproved })) ?? done(false);
  if (isLost.kind !== 'done') return failed('end', isLost);

  const level = await store.levels();
  if (level.kind !== 'done') return failed('store', level);
  levels.begin(level.value.entries, level.value.meanBytes);

  const graves = await dead.buriedAbove(cursor.value?.deadFloor ?? 0, incarnation);
  if (graves.kind !== 'done') return failed('dead posts', graves);
  const buried = new Set<number>();
  let foundThrough = copiedThrough;
  for (const seq of graves.value.seqs) {
    if (seq > above) buried.add(seq);
    foundThrough = Math.max(foundThrough, seq);
  }
  return {
    kind: 'recovered',
    cursor: cursor.value,
    source: {
      ...state.value,
      copiedThrough,
      isEndLost: isLost.value,
      ...(cursorPost.value === undefined ? {} : { cursorPostAtMs: cursorPost.value }),
    },
    slots,
    storeSeq: scanned.value.storeSeq,
    buried,
    deadSeq: graves.value.deadSeq,
    foundThrough,
  };
}
