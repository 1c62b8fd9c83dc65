import { causeOf, MENTION_GENERATION, type Outcome } from '@plane3/protocol';
import { sweepDue, swept } from './compaction.ts';
import { gate } from './gates.ts';
import { boundOver, intake } from './intake.ts';
import type {
  Decided,
  Frontier,
  JoinPlace,
  RightAnswer,
  SeqRange,
  StoredRow,
  StoreRefusal,
  WriteRefusal,
} from './membership.ts';
import type { Decision, Event, KeyEvent, Settings, State, Task } from './model.ts';
import { sameRow } from './row.ts';
import { apply, loaded, recreated, rowChanged } from './row-changes.ts';
import { RowIndex } from './row-index.ts';
import { ask, gotOn, type Out, progressed } from './task.ts';
import { advance, backOff, fail, leaveCatchUps, leaveWork } from './work.ts';

/** Each reads all that is stored for its member: with all places one would hold up the others' leaves. */
const CLOSES_OF_MEMBER_MAX = 8;
/** So does each of these, in one queue with those of all others (ADR 119). */
const CATCH_UPS_OF_MEMBER_MAX = 2;
/** A join behind a leave keeps its place until that is through, long after it was answered. */
const JOINS_OF_MEMBER_MAX = 32;

export interface Step {
  readonly state: State;
  readonly decisions: readonly Decision[];
}

/** `writer`: incarnation of this process; it marks the rows that this process writes. */
export function initial(writer: string, settings: Settings): State {
  return {
    writer,
    token: 0,
    settings,
    phase: 'empty',
    incarnation: '',
    rows: new RowIndex(),
    tasks: new Map(),
    seals: new Map(),
    removedAt: new Map(),
    retirements: new Map(),
    open: new Map(),
    gates: {
      join: gate(settings.joinsMax, JOINS_OF_MEMBER_MAX),
      'catch-up': gate(settings.catchUpsMax, CATCH_UPS_OF_MEMBER_MAX),
      close: gate(settings.closesMax, CLOSES_OF_MEMBER_MAX),
    },
    compaction: { armed: false, marks: [], running: new Set() },
    counters: {
      joins: 0,
      leaves: 0,
      conflicts: 0,
      unknownWrites: 0,
      foreignChanges: 0,
      rebased: 0,
      backOffs: 0,
      compacted: 0,
    },
  };
}

/**
 * What happened → what to do about it. The state is changed in place and handed back, for there
 * may be a hundred thousand rows in it. No clock and no randomness: the same events give the
 * same state.
 */
export function step(s: State, event: Event): Step {
  const out: Out = [];
  switch (event.kind) {
    case 'loaded':
      loaded(s, event.rows, event.incarnation, out);
      break;
    case 'row-changed':
      rowChanged(s, event, out);
      break;
    case 'store-recreated':
    case 'end-lost':
      recreated(s, { event: `registry.${event.kind}` }, out);
      break;
    case 'join-asked':
    case 'leave-asked':
    case 'retire-asked':
      intake(s, event, out);
      break;
    case 'bound-over':
      boundOver(s, event.request, out);
      break;
    case 'sweep-due':
      sweepDue(s, out);
      break;
    case 'sweep-read':
      sweepRead(s, event.frontier, event.nowMs, out);
      break;
    default:
      answered(s, event, out);
  }
  return { state: s, decisions: out };
}

/** Something that a task waits for is there. What nobody waits for any more is ignored. */
function answered(s: State, event: Extract<Event, KeyEvent>, out: Out): void {
  const t = s.tasks.get(event.key);
  if (t === undefined || s.phase !== 'loaded') return;
  if (event.kind === 'catch-up-answered') copied(s, t, event, out);
  if (t.token !== event.token) return;
  t.waiting = undefined;
  switch (event.kind) {
    case 'right-answered':
      rightAnswered(s, t, event.answer, out);
      return;
    case 'positions-read':
      positionsRead(s, t, event.frontier, event.storeSeq, out);
      return;
    case 'age-read':
      ageRead(s, t, event.ageMs, out);
      return;
    case 'place-read':
      placeRead(s, t, event.left, out);
      return;
    case 'write-answered':
      writeAnswered(s, t, event.outcome, out);
      return;
    case 'row-read':
      rowRead(s, t, event.outcome, out);
      return;
    case 'decided-read':
      decidedRead(s, t, event.decided, out);
      return;
    case 'catch-up-answered':
      caughtUp(s, t, event.outcome, out);
      return;
    case 'boundary-closed':
      boundaryClosed(s, t, event.outcome, out);
      return;
    case 'wait-over':
      advance(s, t, out);
      return;
  }
}

function rightAnswered(s: State, t: Task, answer: RightAnswer, out: Out): void {
  switch (answer) {
    case 'allow':
      t.right = true;
      advance(s, t, out);
      return;
    case 'refuse':
      fail(s, t, 'permission-denied', `may not read ${t.channel}`, out);
      return;
    case 'unknown-lifecycle':
      fail(s, t, 'unauthenticated', t.member, out);
      return;
    case 'cannot-tell':
      fail(s, t, 'unavailable', 'the read right cannot be told now', out);
      return;
  }
}

function positionsRead(
  s: State,
  t: Task,
  frontier: Outcome<Frontier>,
  storeSeq: Outcome<number>,
  out: Out,
): void {
  if (frontier.kind !== 'done') {
    backOff(s, t, `frontier: ${causeOf(frontier)}`, out);
    return;
  }
  if (storeSeq.kind !== 'done') {
    backOff(s, t, `members: ${causeOf(storeSeq)}`, out);
    return;
  }
  if (isReplaced(s, frontier.value, out)) return;
  t.positions = { frontier: frontier.value, storeSeq: storeSeq.value };
  progressed(t);
  advance(s, t, out);
}

/** The memberships count in another channel stream: only a new term can carry them over. */
function isReplaced(s: State, { incarnation: found }: Frontier, out: Out): boolean {
  if (found === s.incarnation) return false;
  recreated(s, { event: 'registry.channel-stream-recreated', found }, out);
  return true;
}

function ageRead(s: State, t: Task, age: Outcome<number | undefined>, out: Out): void {
  if (age.kind !== 'done' || t.positions === undefined) {
    t.positions = undefined;
    backOff(s, t, age.kind === 'done' ? 'no frontier' : `age: ${causeOf(age)}`, out);
    return;
  }
  t.positions = { ...t.positions, behind: { ageMs: age.value } };
  advance(s, t, out);
}

function placeRead(s: State, t: Task, left: Outcome<JoinPlace>, out: Out): void {
  if (left.kind !== 'done') {
    backOff(s, t, `place of the join: ${causeOf(left)}`, out);
    return;
  }
  t.positions &&= { ...t.positions, left: left.value };
  advance(s, t, out);
}

function sweepRead(s: State, frontier: Outcome<Frontier>, nowMs: number, out: Out): void {
  if (s.phase !== 'loaded') return;
  const now = frontier.kind === 'done' ? frontier.value : undefined;
  if (now === undefined || !isReplaced(s, now, out)) swept(s, now, nowMs, out);
}

function writeAnswered(s: State, t: Task, o: Outcome<number, WriteRefusal>, out: Out): void {
  if (t.write === undefined) {
    advance(s, t, out);
    return;
  }
  if (o.kind === 'done') {
    wrote(s, t, o.value, out);
    return;
  }
  if (o.kind === 'unknown' || o.reason === 'conflict') {
    // A conflict may be with an own write that nobody could vouch for: the row itself tells.
    if (o.kind === 'unknown') {
      s.counters.unknownWrites++;
      t.wasUnanswered = true;
    }
    readBack(s, t, out);
    return;
  }
  t.write = undefined;
  t.positions = undefined;
  fail(s, t, o.reason === 'store-full' ? 'resource-exhausted' : 'unavailable', causeOf(o), out);
}

function readBack(s: State, t: Task, out: Out): void {
  out.push({ kind: 'read-row', ...ask(s, t, 'read-back') });
}

/** The awaited write is in the store at `revision`. */
function wrote(s: State, t: Task, revision: number, out: Out): void {
  if (t.write === undefined) return;
  const { row, expected } = t.write;
  if (row === undefined && expected === t.compacting) s.counters.compacted++;
  apply(s, t.key, row, revision, out);
  t.write = undefined;
  t.positions = undefined;
  gotOn(t);
  t.conflicts = 0;
  advance(s, t, out);
}

function rowRead(
  s: State,
  t: Task,
  o: Outcome<StoredRow | undefined, StoreRefusal>,
  out: Out,
): void {
  if (o.kind === 'refused' && o.reason === 'malformed') {
    // No write of ours gets past it, and whatever waits for this task would wait for good.
    t.write = undefined;
    t.positions = undefined;
    fail(s, t, 'unavailable', `unreadable row ${t.key}`, out);
    return;
  }
  if (o.kind !== 'done') {
    backOff(s, t, `read back: ${causeOf(o)}`, out);
    return;
  }
  const mine = t.write;
  if (mine === undefined) {
    advance(s, t, out);
    return;
  }
  const found = o.value;
  // Asked first: a seal says what was there before it.
  if ((found?.revision ?? 0) === mine.expected) {
    backOff(s, t, 'a write was not answered and is not there', out);
    return;
  }
  const landed =
    mine.row === undefined ? found === undefined : found && sameRow(found.row, mine.row);
  if (landed) {
    wrote(s, t, found?.revision ?? mine.expected, out);
    return;
  }
  const { expected } = mine;
  s.counters.conflicts++;
  t.conflicts++;
  t.write = undefined;
  t.positions = undefined;
  apply(s, t.key, found?.row, found?.revision ?? expected, out);
  const { key, conflicts } = t;
  const report = { event: 'registry.conflict', key, expected, conflicts } as const;
  out.push({ kind: 'report', report });
  if (t.conflicts > s.settings.conflictsMax) {
    fail(s, t, 'conflict', `${conflicts} other writes came between`, out);
    return;
  }
  advance(s, t, out);
}

function decidedRead(s: State, t: Task, decided: Decided | undefined, out: Out): void {
  const row = s.rows.get(t.key)?.row;
  if (row?.state !== 'joining') {
    restart(s, t, out);
    return;
  }
  if (decided === undefined) {
    backOff(s, t, 'no post is decided yet', out);
    return;
  }
  if (decided.incarnation !== row.incarnation) {
    backOff(s, t, 'posts are decided in another incarnation', out);
    return;
  }
  const at = ask(s, t, 'catch-up');
  t.copying = { token: at.token, generation: row.generation };
  out.push({
    kind: 'catch-up',
    ...at,
    row,
    from: row.joinCursor,
    to: Math.max(row.joinCursor, decided.seq),
  });
}

/** True of the generation, whether or not anybody waits for it now. */
function copied(
  s: State,
  t: Task,
  e: Extract<Event, { kind: 'catch-up-answered' }>,
  out: Out,
): void {
  if (t.copying?.token !== e.token) return;
  const { generation } = t.copying;
  t.copying = undefined;
  if (e.outcome.kind === 'done') t.caughtUp = { generation, lost: e.outcome.value.lost };
  // Else its place is given up as the task goes on, or is that of its next catch-up.
  if (t.token !== e.token && t.waiting !== 'decided') leaveCatchUps(s, t, out);
}

function caughtUp(s: State, t: Task, o: Outcome<{ readonly lost?: SeqRange }>, out: Out): void {
  if (o.kind !== 'done') {
    backOff(s, t, `catch-up: ${causeOf(o)}`, out);
    return;
  }
  const { lost } = o.value;
  if (lost !== undefined)
    out.push({ kind: 'report', report: { event: 'registry.lost', key: t.key, lost } });
  gotOn(t);
  restart(s, t, out);
}

function boundaryClosed(
  s: State,
  t: Task,
  o: Outcome<{ readonly disposed: number }>,
  out: Out,
): void {
  if (o.kind !== 'done') {
    backOff(s, t, `boundary: ${causeOf(o)}`, out);
    return;
  }
  if (t.closing !== MENTION_GENERATION) t.cleared.push(t.closing);
  else if (t.mentions === 'going') t.mentions = 'gone'; // else an earlier request asked for it
  t.disposed += o.value.disposed;
  gotOn(t);
  restart(s, t, out);
}

function restart(s: State, t: Task, out: Out): void {
  leaveWork(s, t, out);
  advance(s, t, out);
}
