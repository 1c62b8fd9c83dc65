import type { Decision, FanOutCursor, InWork, PostInWork, State } from './model.ts';

/** How the cursor moves: law A of `machine.ts`. */

/** Moves over the gapless row of finished posts only. */
export function advance(s: State, out: Decision[]): void {
  for (let work = s.window.at(s.finished); work?.open === 0; work = s.window.at(s.finished)) {
    s.finished++;
    s.completed = work.seq;
    if (isPost(work)) s.completedAtMs = work.plan.post.storedAtMs;
  }
  writeCursorIfBehind(s, out);
}

const isPost = (work: InWork): work is PostInWork => 'plan' in work;

/** One write is open at a time; whatever finishes meanwhile goes into the next. */
export function writeCursorIfBehind(s: State, out: Decision[]): void {
  if (s.cursorOpen !== undefined || s.incarnation === '') return;
  const { cursor } = s;
  const current = cursor?.incarnation === s.incarnation && cursor.seq >= s.completed;
  // The store ends in a cursor, which stays: by that it proves after a reconnect that it has lost nothing.
  if (!current || s.isCursorOvertaken) writeCursor(s, out);
}

export function writeCursor(s: State, out: Decision[]): void {
  s.isCursorOvertaken = false;
  const postAtMs = s.completedAtMs;
  const place = { incarnation: s.incarnation, seq: s.completed, ...floors(s) };
  s.cursorOpen = postAtMs === undefined ? place : { postAtMs, ...place };
  out.push({ kind: 'write-cursor', cursor: s.cursorOpen });
}

/**
 * Below what sequence of either store nothing belongs to a later post. What the last recovery
 * found, or came too late for it, lies below the floors of the posts that were decided after it, so
 * until those posts are finished the floors of that time stay.
 */
function floors(s: State): { storeFloor: number; deadFloor: number } {
  if (s.completed < s.foundThrough) return s.recoveredFloors;
  const next = s.window.at(s.finished);
  return {
    storeFloor: next?.storeFloor ?? s.storeSeq,
    deadFloor: next?.deadFloor ?? s.deadSeq,
  };
}

export function covered(s: State, cursor: FanOutCursor, out: Decision[]): void {
  s.cursor = cursor;
  s.pastCursors.add(cursor);
  if (s.phase === 'recovering') out.push({ kind: 'open-source', fromSeq: s.completed + 1 });
  else s.recoveriesInARow = 0; // only progress ends the growth of the back-off
  const { seq } = cursor;
  for (let work = s.window.at(0); work !== undefined && work.seq <= seq; work = s.window.at(0)) {
    s.window.shift();
    s.finished--;
    if (isPost(work)) s.counters.postsCovered++;
  }
  for (const [entry, of] of s.announced) if (of <= seq) s.announced.delete(entry);
  if (seq >= s.foundThrough) {
    s.slots.clear();
    s.buried.clear();
  }
  out.push({ kind: 'cursor-stored', cursor });
}
