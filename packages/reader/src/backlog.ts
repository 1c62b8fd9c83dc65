import type { Decision, MemberState, PassedOver, StoredEntry } from './model.ts';
import type { Doubt, Withholding } from './release-policy.ts';

/**
 * How one member's store is passed through: a cursor, a short queue ahead of the window, and what
 * was passed over. Part of the machine; changes the state in place.
 */

/** The routine look reads again what is withheld at 100 entries or 100 kB a second; the watchdog has its own pace. */
const REST_MS_PER_ENTRY = 10;
const REST_BYTES_PER_MS = 100;

/**
 * Starts the pass anew, at `fromSeq` or earlier: at the first entry that was passed over, so that
 * the counts of a pass are always those of whole passes. What is held is not read twice.
 */
export function restart(s: MemberState, fromSeq: number): void {
  dropReadAhead(s);
  s.cursor = Math.max(1, Math.min(fromSeq, s.cursor, s.passedOverFrom ?? s.cursor));
  s.passedOver = new Map();
  s.passedOverFrom = undefined;
  s.hasPassedLast = false;
  s.restsUntilMs = 0;
  s.blocked.clear();
  s.retryAtMs = undefined;
  s.dueAtMs = undefined;
  s.stalled = false;
}

/** The pass goes on with the first entry that is not judged yet. */
export function dropReadAhead(s: MemberState): void {
  s.cursor = Math.min(s.cursor, s.queue[0]?.storeSeq ?? s.cursor);
  s.atEnd = false;
  s.reading = undefined;
  s.queue = [];
  s.queueBytes = 0;
  dropTail(s);
}

/** A copy that this process has just stored: taken from memory where the order allows it. */
export function noteStored(s: MemberState, entry: StoredEntry): void {
  const { storeSeq } = entry;
  s.storedTo = Math.max(s.storedTo, storeSeq);
  if (storeSeq < s.cursor) {
    if (s.reading !== undefined) s.storedMeanwhile = true;
    if (!s.held.has(storeSeq) && !isQueued(s, storeSeq)) restart(s, storeSeq);
    return;
  }
  if (s.reading !== undefined) {
    keepTail(s, entry);
    return;
  }
  if (s.attachment === 'attached' && s.atEnd && hasRoom(s, entry)) {
    enqueue(s, entry);
    s.cursor = storeSeq + 1;
  } else s.atEnd = false;
}

export const bytesOf = (entries: readonly StoredEntry[]): number =>
  entries.reduce((bytes, e) => bytes + e.body.length, 0);

/** Of the bodies that it keeps in memory and has not handed over. */
export const waitingBytes = (s: MemberState): number => s.queueBytes + s.tailBytes;

/** One may be larger than the share: it would only be read back. */
const mayWait = ({ limits, shareBytes }: MemberState, entries: number, bytes: number): boolean =>
  entries <= limits.queueEntries &&
  bytes <= limits.queueBytes &&
  (entries === 1 || bytes <= shareBytes);

const hasRoom = (s: MemberState, e: StoredEntry): boolean =>
  mayWait(s, s.queue.length + 1, s.queueBytes + e.body.length);

function keepTail(s: MemberState, e: StoredEntry): void {
  if (s.storedMeanwhile) return;
  s.tail.push(e);
  s.tailBytes += e.body.length;
  if (mayWait(s, s.tail.length, s.tailBytes)) return;
  s.storedMeanwhile = true;
  dropTail(s);
}

function dropTail(s: MemberState): void {
  s.tail = [];
  s.tailBytes = 0;
}

/** Whether everything that was stored behind the end which a read has proved is queued now. */
function takeTail(s: MemberState): boolean {
  const tail = s.tail.sort((a, b) => a.storeSeq - b.storeSeq);
  dropTail(s);
  for (const e of tail) {
    if (e.storeSeq < s.cursor || s.leftMeanwhile.has(e.storeSeq)) continue;
    if (!hasRoom(s, e)) return false;
    enqueue(s, e);
    s.cursor = e.storeSeq + 1;
  }
  return true;
}

export function takeRead(
  s: MemberState,
  read: {
    readonly readId: number;
    readonly entries: readonly StoredEntry[];
    readonly nextSeq: number;
    readonly complete: boolean;
  },
): void {
  if (s.reading !== read.readId) return;
  s.reading = undefined;
  if (s.attachment !== 'attached') return;
  for (const e of read.entries)
    if (e.storeSeq >= s.cursor && !s.held.has(e.storeSeq) && !s.leftMeanwhile.has(e.storeSeq))
      enqueue(s, e);
  s.cursor = Math.max(s.cursor, read.nextSeq);
  // A page that reaches into the tail has read all that lies before it: no need to prove an end
  // that moves on with every post.
  const reachesTail = s.readTo < read.nextSeq && s.tail.some((e) => e.storeSeq < read.nextSeq);
  s.atEnd = (read.complete || reachesTail) && !s.storedMeanwhile && takeTail(s);
  if (s.atEnd) s.storedTo = s.cursor - 1;
  dropTail(s);
  s.leftMeanwhile.clear();
}

/** With half a window in hand what comes next may be too large, and would stay in memory. */
export const isLaden = (s: MemberState): boolean => s.openBytes * 2 >= s.limits.windowBytes;

/** Nothing more is handed over before entries have left the store, as those that wait for room among the dead letters. */
export const holdsMax = (s: MemberState): boolean => s.held.size >= s.limits.heldMax;

/** Too many are laden: nothing more is read for this one before it confirms something. */
export const isHeldBack = (s: MemberState): boolean => isLaden(s) && !s.readsOn;

/** Asks for more where there is room for more; at most one read is under way. */
export function wantRead(s: MemberState, out: Decision[]): void {
  if (s.attachment !== 'attached' || s.holds > 0 || s.stalled) return;
  if (s.atEnd || s.reading !== undefined || isHeldBack(s)) return;
  // Nothing more is handed over then, but whether anything waits has to be known.
  if (holdsMax(s) && s.queue.length > 0) return;
  if (s.queue.length * 2 >= s.limits.queueEntries) return;
  if (s.queueBytes * 2 >= Math.min(s.limits.queueBytes, s.shareBytes)) return;
  s.reading = ++s.readCount;
  s.storedMeanwhile = false;
  s.readTo = s.storedTo;
  // What was stored before this read began is in its result.
  dropTail(s);
  s.leftMeanwhile.clear();
  out.push({ kind: 'read', readId: s.reading, fromSeq: s.cursor });
}

export function dequeue(s: MemberState): StoredEntry | undefined {
  const e = s.queue.shift();
  if (e !== undefined) s.queueBytes -= e.body.length;
  return e;
}

export function passOver(s: MemberState, storeSeq: number, reason: PassedOver | Doubt): void {
  s.passedOver.set(reason, (s.passedOver.get(reason) ?? 0) + 1);
  s.passedOverFrom = Math.min(s.passedOverFrom ?? storeSeq, storeSeq);
}

export function withhold(s: MemberState, e: StoredEntry, reason: Withholding, nowMs: number): void {
  passOver(s, e.storeSeq, reason);
  const restMs = Math.max(REST_MS_PER_ENTRY, e.body.length / REST_BYTES_PER_MS);
  s.restsUntilMs = Math.max(s.restsUntilMs, nowMs) + restMs;
}

/** Later each time, up to the ceiling; back to the first delay after a pass without a doubt. */
export function planRetry(s: MemberState, nowMs: number): void {
  if (s.retryAtMs !== undefined) return;
  const { retryFirstMs, retryCeilingMs } = s.limits;
  s.retryAtMs = nowMs + Math.min(retryFirstMs * 2 ** Math.min(s.retries, 20), retryCeilingMs);
  s.retries++;
}

/** The entry leaves the store: what was read of it earlier must not be handed over. */
export function noteLeft(s: MemberState, storeSeq: number): void {
  if (s.reading !== undefined) s.leftMeanwhile.add(storeSeq);
  unqueue(s, storeSeq);
}

export function unqueue(s: MemberState, storeSeq: number): void {
  if (!isQueued(s, storeSeq)) return;
  s.queue = s.queue.filter((e) => e.storeSeq !== storeSeq);
  s.queueBytes = bytesOf(s.queue);
}

function enqueue(s: MemberState, e: StoredEntry): void {
  s.queue.push(e);
  s.queueBytes += e.body.length;
}

function isQueued(s: MemberState, storeSeq: number): boolean {
  const head = s.queue[0];
  return (
    head !== undefined && storeSeq >= head.storeSeq && s.queue.some((e) => e.storeSeq === storeSeq)
  );
}
