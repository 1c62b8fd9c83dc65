import {
  causeOf,
  done,
  type LifecycleKey,
  lastSeqLeftOf,
  type NotDone,
  slotOf,
} from '@plane3/protocol';
import type { FanOutPorts } from './api.ts';
import type { Event, FoundCopy, FoundSource, Reason, StartOptions, Trouble } from './model.ts';
import type { ScannedCopy } from './ports.ts';
import { beginning } from './recovery.ts';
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

const STRICT: StartOptions = { fromSeqIfNoCursor: 1, onRecreated: 'refuse' };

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
  const state = await source.state();
  if (state.kind !== 'done') return failed('source', state);
  const { incarnation } = state.value;
  const cursor = await store.readCursor();
  if (cursor.kind !== 'done') return failed('cursor', cursor);

  const at = cursor.value;
  const namesPost = at?.postAtMs !== undefined && at.incarnation === incarnation;
  // Behind a repair the first cursor names the last post that is left: its own time may be of a clock set back.
  const place = namesPost ? at.seq : at && lastSeqLeftOf(at.incarnation, state.value.earlier ?? []);
  const cursorPost = place ? await source.storedAt(place) : done(undefined);
  if (cursorPost.kind !== 'done') return failed('source', cursorPost);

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
  const found: FoundSource = {
    ...state.value,
    copiedThrough,
    isEndLost: isLost.value,
    ...(cursorPost.value === undefined ? {} : { cursorPostAtMs: cursorPost.value }),
  };
  // What a successor has written since the source was asked looks like a loss. To ask the source
  // again would not tell them apart: new posts overgrow a lost end.
  if (beginning(at, found, STRICT).kind === 'refused') {
    const isReplaced = await store.isReplaced();
    if (isReplaced.kind === 'done' && isReplaced.value)
      return { kind: 'fence-lost', detail: 'a later fence' };
  }
  return {
    kind: 'recovered',
    cursor: cursor.value,
    source: found,
    slots,
    storeSeq: scanned.value.storeSeq,
    buried,
    deadSeq: graves.value.deadSeq,
    foundThrough,
  };
}
