import { type ErrorCode, MENTION_GENERATION } from '@plane3/protocol';
import { carryOver, noteOfJoin, untoldLoss } from './carry-over.ts';
import { isOtherGeneration, isOtherThanSwept, isToBeRechecked } from './exceptions.ts';
import { enter, leave } from './gates.ts';
import { nextAction, standingOf } from './goals.ts';
import { isAgeDecisive, joinCursorOf, leaveCursorOf, nextGeneration } from './join-cursor.ts';
import type { LeaveCursor, MembershipRow, SeqRange } from './membership.ts';
import type { Asked, Gate, State, Task } from './model.ts';
import { pastBehind } from './row.ts';
import { NAME_MEAN_MAX, nameWeightOf } from './row-index.ts';
import { answer, ask, failure, isOpenEnded, type Out, progressed, rowOf } from './task.ts';

/** The steps of one (channel, lifecycle) toward its goal. */

/** One step on; called whenever nothing is awaited. */
export function advance(s: State, t: Task, out: Out): void {
  if (s.phase !== 'loaded') return;
  if (t.write !== undefined) {
    write(s, t, t.write.row, out);
    return;
  }
  if (t.asked?.goal === 'join' && !enter(s.gates.join, t)) {
    t.waiting = 'turn';
    return;
  }
  if (t.asked?.goal === 'join' && !t.right) {
    out.push({ kind: 'ask-right', ...ask(s, t, 'right'), member: t.member, channel: t.channel });
    return;
  }
  const held = rowOf(s, t);
  const row = held?.row;
  if (isOtherGeneration(t, row)) {
    const detail = `the membership has generation ${row?.generation}`;
    fail(s, t, 'conflict', detail, out);
    return;
  }
  if (row !== undefined && isToBeRechecked(s, t, row)) {
    write(s, t, { ...row, state: 'joining', writer: s.writer }, out);
    return;
  }
  const action = nextAction(t.goal, standingOf(row, s.incarnation));
  if (action === 'rest' && t.asked?.goal === 'leave' && !t.wrote && t.mentions !== 'sealed') {
    if (t.mentions === 'gone') seal(s, t, row, out);
    else closeMentions(s, t, out);
    return;
  }
  if (action === 'rest' && t.asked?.goal === 'join' && row?.leaveBegun) {
    write(s, t, { ...unbegun(row), writer: s.writer }, out);
    return;
  }
  if (action === 'rest' || isOtherThanSwept(t, held)) {
    finish(s, t, out);
    return;
  }
  if (action === 'open') {
    open(s, t, row, out);
    return;
  }
  if (row === undefined) {
    finish(s, t, out); // no other action has an absent row
    return;
  }
  switch (action) {
    case 'catch-up':
      catchUp(s, t, row, out);
      return;
    case 'rebase':
      rebase(s, t, row, out);
      return;
    case 'mark-leaving':
      markLeaving(s, t, row, out);
      return;
    case 'close':
      close(s, t, row, out);
      return;
    case 'remove':
      write(s, t, undefined, out);
      return;
  }
}

function open(s: State, t: Task, before: MembershipRow | undefined, out: Out): void {
  if (t.asked?.goal !== 'join') {
    finish(s, t, out); // nobody waits for it any more
    return;
  }
  const { membershipsMax } = s.settings;
  if (before === undefined && !s.rows.hasRoom(t.member, t.channel, membershipsMax)) {
    const detail = `membershipsMax ${membershipsMax}, or as many of ${NAME_MEAN_MAX} characters`;
    fail(s, t, 'resource-exhausted', detail, out);
    return;
  }
  const claimed = t.asked.joinCursor;
  if (t.positions === undefined) {
    readPositions(s, t, true, out);
    return;
  }
  const { frontier, storeSeq, behind } = t.positions;
  if (
    claimed !== undefined &&
    behind === undefined &&
    isAgeDecisive(claimed, frontier, before, s.settings)
  ) {
    out.push({ kind: 'read-age', ...ask(s, t, 'age'), behind: claimed });
    return;
  }
  const cursor = joinCursorOf(claimed, frontier, behind?.ageMs, before, s.settings);
  const row: MembershipRow = {
    channel: t.channel,
    member: t.member,
    state: 'joining',
    generation: nextGeneration(before?.generation, storeSeq),
    incarnation: frontier.incarnation,
    ...cursor,
    ...noteOfJoin(cursor.joinCursor, frontier),
    writer: s.writer,
    past: [],
  };
  write(s, t, row, out);
}

/** A new generation in the present channel stream. What the old interval still has in the store stays owed too. */
function rebase(s: State, t: Task, row: MembershipRow, out: Out): void {
  if (t.positions === undefined) {
    readPositions(s, t, true, out);
    return;
  }
  const { frontier, storeSeq, left } = t.positions;
  const { servedSeq, joinedBehind: place } = carryOver(row, frontier);
  if (left === undefined && place !== undefined && place.seq >= servedSeq) {
    out.push({ kind: 'read-place', ...ask(s, t, 'place'), place });
    return;
  }
  const joinedBehind = left ?? place;
  const joinCursor = Math.max(servedSeq, left?.seq ?? 0);
  s.counters.rebased++;
  write(
    s,
    t,
    {
      channel: t.channel,
      member: t.member,
      state: 'joining',
      generation: nextGeneration(row.generation, storeSeq),
      incarnation: s.incarnation,
      joinCursor,
      cursorSource: 'frontier',
      ...(joinedBehind?.seq ? { joinedBehind } : {}),
      ...untoldLoss(row, joinCursor),
      writer: s.writer,
      past: pastBehind(row),
    },
    out,
  );
}

function readPositions(s: State, t: Task, withStoreSeq: boolean, out: Out): void {
  out.push({ kind: 'read-positions', ...ask(s, t, 'positions'), withStoreSeq });
}

const spanOf = (a: SeqRange | undefined, b: SeqRange | undefined): SeqRange | undefined =>
  a && b ? { from: Math.min(a.from, b.from), to: Math.max(a.to, b.to) } : (a ?? b);

function catchUp(s: State, t: Task, row: MembershipRow, out: Out): void {
  if (t.caughtUp?.generation === row.generation) {
    const lost = spanOf(row.lost, t.caughtUp.lost);
    const active = { ...row, state: 'active', writer: s.writer } as const;
    write(s, t, lost === undefined ? active : { ...active, lost }, out);
    return;
  }
  if (t.copying?.generation === row.generation) {
    t.waiting = 'catch-up';
    t.token = t.copying.token;
    return;
  }
  if (!enter(s.gates['catch-up'], t)) {
    t.waiting = 'turn';
    return;
  }
  out.push({ kind: 'read-decided', ...ask(s, t, 'decided') });
}

const unbegun = ({ leaveBegun: _, ...row }: MembershipRow): MembershipRow => row;

function markLeaving(s: State, t: Task, row: MembershipRow, out: Out): void {
  if (t.goal === 'leave' && row.state === 'active' && !row.leaveBegun) {
    writeAside(s, t, { ...row, leaveBegun: true }, out);
    return;
  }
  if (t.positions === undefined) {
    readPositions(s, t, false, out);
    return;
  }
  const leaveCursor = leaveCursorOf(row, t.positions.frontier);
  write(s, t, { ...unbegun(row), state: 'leaving', leaveCursor, writer: s.writer }, out);
}

/** The present interval and those that a recreated channel stream left behind. */
function close(s: State, t: Task, row: MembershipRow, out: Out): void {
  const left = [row, ...row.past].find((i) => !t.cleared.includes(i.generation));
  if (left === undefined) {
    // Posts went on being copied until the row said leaving: only a frontier read since then lies
    // behind them all, whichever process copied them.
    if (t.positions === undefined) {
      readPositions(s, t, false, out);
      return;
    }
    const leaveCursor = leaveCursorOf(row, t.positions.frontier);
    // A leave that has found it `leaving` goes on as if it had found it closed: mentions may have come in between.
    const put = t.goal === 'leave' && !t.wrote ? writeAside : write;
    put(s, t, { ...row, state: 'closed', leaveCursor, writer: s.writer, past: [] }, out);
    return;
  }
  // An interval of an earlier channel stream has no end in the present one.
  const end = left.incarnation === s.incarnation ? left.leaveCursor : undefined;
  closeBoundary(s, t, left.generation, end, out);
}

/** No membership ends, as on a live channel: what waits of it are mentions. One that is posted from now on is owed. */
function closeMentions(s: State, t: Task, out: Out): void {
  if (t.positions === undefined) {
    readPositions(s, t, false, out);
    return;
  }
  closeBoundary(s, t, MENTION_GENERATION, t.positions.frontier.seq, out);
  if (t.waiting === 'close') t.mentions = 'going';
}

/**
 * A daemon that died may have a join's first write on its way, which would land behind this leave and
 * undo it. So the key gets a new revision, though what it says stays.
 */
function seal(s: State, t: Task, row: MembershipRow | undefined, out: Out): void {
  // They are needed early in a term, and anybody can ask to leave ever new channels.
  const seals = s.seals.get(t.member) ?? 0;
  if (seals >= s.settings.membershipsMax) {
    finish(s, t, out);
    return;
  }
  // That finds a store which was made anew. With a write in it, it would pass for one that was put back.
  if (t.positions === undefined) {
    readPositions(s, t, true, out);
    return;
  }
  s.seals.set(t.member, seals + nameWeightOf(t.channel));
  t.mentions = 'sealed';
  writeAside(s, t, row, out);
}

/** Not by `write`: the leave has ended no membership by it. */
function writeAside(s: State, t: Task, row: MembershipRow | undefined, out: Out): void {
  t.write = { row: row && { ...row, writer: s.writer }, expected: rowOf(s, t)?.revision ?? 0 };
  advance(s, t, out);
}

function closeBoundary(
  s: State,
  t: Task,
  generation: number,
  end: number | undefined,
  out: Out,
): void {
  if (!enter(s.gates.close, t)) {
    t.waiting = 'turn';
    return;
  }
  t.closing = generation;
  t.positions = undefined;
  out.push({
    kind: 'close-boundary',
    ...ask(s, t, 'close'),
    member: t.member,
    channel: t.channel,
    generation,
    incarnation: s.incarnation,
    leaveCursor: end ?? Number.MAX_SAFE_INTEGER,
  });
}

function write(s: State, t: Task, row: MembershipRow | undefined, out: Out): void {
  const expected = t.write?.expected ?? rowOf(s, t)?.revision ?? 0;
  // A write that an earlier goal left behind is none of this goal's doing.
  if (t.write === undefined) t.wrote = true;
  t.write ??= { row, expected };
  const at = ask(s, t, 'write');
  if (row === undefined) out.push({ kind: 'remove-row', ...at, expected, ...forgetsOf(s, t) });
  else out.push({ kind: 'write-row', ...at, row, expected });
}

/** The row of a retired member binds no claim, nor does one of an earlier channel stream. */
function forgetsOf(s: State, t: Task): { readonly forgets?: LeaveCursor } {
  const row = rowOf(s, t)?.row;
  if (t.write?.expected !== t.compacting || row?.incarnation !== s.incarnation) return {};
  return { forgets: { incarnation: row.incarnation, seq: row.leaveCursor ?? 0 } };
}

/** The goal is reached: answer, then the next in the queue. */
function finish(s: State, t: Task, out: Out): void {
  const row = rowOf(s, t)?.row;
  const asked = t.asked;
  if (asked?.goal === 'join' && row !== undefined) {
    s.counters.joins++;
    const { generation, joinCursor, cursorSource, lost } = row;
    const data = { durable: true, generation, joinCursor, cursorSource } as const;
    answer(s, out, asked.request, {
      ok: true,
      data: lost === undefined ? data : { ...data, lost },
    });
  } else if (asked?.goal === 'leave') {
    s.counters.leaves++;
    const data = {
      channel: t.channel,
      // A client would hold off new mentions in the places of an earlier life.
      leaveCursor: t.wrote || row?.incarnation === s.incarnation ? (row?.leaveCursor ?? 0) : 0,
      disposed: t.disposed,
    };
    answer(s, out, asked.request, {
      ok: true,
      data: t.wrote ? data : { ...data, alreadyLeft: true },
    });
  } else if (asked?.goal === 'remove') removed(s, t, out);
  t.asked = undefined;
  takeNext(s, t, out);
}

function removed(s: State, t: Task, out: Out): void {
  const r = s.retirements.get(t.member);
  if (r === undefined || !r.open.delete(t.key)) return;
  if (t.wrote) r.removed++;
  r.disposed += t.disposed;
  if (r.open.size > 0) return;
  s.retirements.delete(t.member);
  const data = { removed: r.removed, disposed: r.disposed };
  for (const request of r.requests) answer(s, out, request, { ok: true, data });
}

/** The request cannot be had. What is half done goes on without it. */
export function fail(s: State, t: Task, code: ErrorCode, detail: string, out: Out): void {
  const asked = t.asked;
  if (asked?.goal === 'join' || asked?.goal === 'leave') {
    const isBegun = (t.wrote && (t.wasUnanswered || isOpenEnded(s, t))) || t.mentions !== undefined;
    answer(s, out, asked.request, failure(code, isBegun ? 'unknown' : 'not-executed', detail));
    t.asked = undefined;
    t.goal = 'settle';
  }
  if (isOpenEnded(s, t) || t.asked !== undefined) backOff(s, t, detail, out);
  else takeNext(s, t, out);
}

export function backOff(s: State, t: Task, why: string, out: Out): void {
  s.counters.backOffs++;
  leaveGates(s, t, out);
  const { retryFirstMs, retryCeilingMs } = s.settings;
  const ms = Math.min(retryFirstMs * 2 ** Math.min(t.tries, 20), retryCeilingMs);
  t.tries++;
  t.why = why;
  t.inVain = { tries: (t.inVain?.tries ?? 0) + 1, why };
  // The first, second, fourth … of a row: steady noise is counted, not repeated.
  if ((t.tries & (t.tries - 1)) === 0)
    out.push({
      kind: 'report',
      report: { event: 'registry.backing-off', key: t.key, why, tries: t.tries },
    });
  out.push({ kind: 'wait', ...ask(s, t, 'back-off'), ms });
  yieldToQueue(s, t, out);
}

/** Work that nobody waits for gives way to whoever does; a removal is finished first. */
export function yieldToQueue(s: State, t: Task, out: Out): void {
  if (t.asked === undefined && t.queue.length > 0) takeNext(s, t, out);
}

/** The next request of the key becomes the goal; with none left and nothing half done it rests. */
export function takeNext(s: State, t: Task, out: Out): void {
  s.compaction.running.delete(t.key);
  if (t.write === undefined) t.compacting = undefined;
  const asked: Asked | undefined = t.queue.shift();
  if (asked === undefined && !isOpenEnded(s, t)) {
    t.copying = undefined; // its answer finds no task
    leaveGates(s, t, out);
    s.tasks.delete(t.key);
    return;
  }
  t.asked = asked;
  t.goal = asked?.goal ?? 'settle';
  t.right = false;
  t.positions = undefined;
  progressed(t);
  t.conflicts = 0;
  t.wrote = false;
  t.wasUnanswered = false;
  t.mentions = undefined;
  t.disposed = 0;
  const w = t.waiting;
  // Answers about the row itself are awaited by any goal.
  if (w === 'write' || w === 'read-back' || w === 'close') return;
  if (w === 'catch-up' && (t.goal === 'join' || t.goal === 'settle')) return;
  t.token = 0;
  t.waiting = undefined;
  leaveGates(s, t, out);
  advance(s, t, out);
}

/** A piece of heavy work is done; the task goes on. A catch-up that nobody waits for any more still runs. */
export function leaveWork(s: State, t: Task, out: Out): void {
  if (t.copying === undefined) leaveCatchUps(s, t, out);
  leaveGate(s, s.gates.close, t, out);
}

export function leaveCatchUps(s: State, t: Task, out: Out): void {
  leaveGate(s, s.gates['catch-up'], t, out);
}

function leaveGates(s: State, t: Task, out: Out): void {
  leaveWork(s, t, out);
  leaveGate(s, s.gates.join, t, out);
}

function leaveGate(s: State, g: Gate, t: Task, out: Out): void {
  const next = s.tasks.get(leave(g, t.key) ?? '');
  if (next !== undefined) advance(s, next, out);
}
