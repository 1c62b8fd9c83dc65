import { advance, covered } from './cursor.ts';
import { fenceLost, goOnWhenDrained, trouble } from './ending.ts';
import { askNext, noteLosses } from './holes.ts';
import type { Answer, Copy, Decision, Event, FanOutCursor, PostInWork, State } from './model.ts';
import { bury, bytesOf, close, publish, pump } from './taking.ts';

/** What an answer of the stores proves: laws A, B and C of `machine.ts`. */

/** Publishes of one copy that the store may falsely call duplicates before everything backs off. */
export const ATTEMPTS_MAX = 8;

export function onAnswered(s: State, copy: Copy, answer: Answer, out: Decision[]): void {
  s.copiesOpen--;
  s.bytesOpen -= bytesOf(copy);
  if (answer.kind === 'stored' && !answer.duplicate) {
    close(s, copy);
    s.counters.copies++;
    s.storeSeq = Math.max(s.storeSeq, answer.storeSeq);
    proved(s, copy, answer.storeSeq, out);
  } else if (answer.kind === 'stored') {
    s.checksOpen++;
    out.push({ kind: 'verify', copy, storeSeq: answer.storeSeq });
  } else if (answer.kind === 'refused' && answer.reason === 'too-large') {
    close(s, copy);
    neverStored(s, copy, answer.detail, out);
  } else {
    if (answer.kind === 'unknown') s.unresolved.push(copy);
    else close(s, copy);
    failedWrite(s, answer, 'store', out);
  }
}

/** No repetition can store a copy that is too large: the post is buried and the copy given up. */
function neverStored(s: State, copy: Copy, detail: string, out: Decision[]): void {
  const { work } = copy;
  if (s.phase === 'running') {
    bury(s, work, { reason: 'too-large', detail }, out);
    const { seq, incarnation } = work;
    // All copies of a post are of one size, so every member of the channel misses it.
    const member = copy.kind === 'mention' ? copy.member : undefined;
    const channel = work.plan.sound?.channel;
    const range = { from: seq, to: seq, reason: 'too-large' } as const;
    noteLosses(s, work, [{ incarnation, channel, member, ...range }], out);
    work.open--;
  }
  settleDown(s, out);
}

export function onVerified(
  s: State,
  event: Extract<Event, { kind: 'verified' }>,
  out: Decision[],
): void {
  s.checksOpen--;
  const { copy } = event;
  if (event.present === undefined) {
    s.unresolved.push(copy);
    trouble(s, 'store-unknown', event.cause, out);
    return;
  }
  if (event.present) {
    close(s, copy);
    s.counters.duplicates++;
    proved(s, copy, event.storeSeq, out);
    return;
  }
  s.counters.falseDuplicates++;
  const isLast = ++copy.attempt > ATTEMPTS_MAX;
  if (!isLast && s.phase === 'running') publish(s, copy, out);
  else close(s, copy);
  if (isLast) trouble(s, 'false-duplicates', copy.entry, out);
  settleDown(s, out);
}

/** Law A: the only place where a written copy counts as stored. */
function proved(s: State, copy: Copy, storeSeq: number, out: Decision[]): void {
  copy.stored = true;
  copy.work.open--;
  out.push({ kind: 'announce', copy, storeSeq });
  settleDown(s, out);
}

export function onBuried(s: State, work: PostInWork, answer: Answer, out: Decision[]): void {
  s.burialsOpen--;
  if (answer.kind === 'stored') {
    s.deadSeq = Math.max(s.deadSeq, answer.storeSeq);
    if (!answer.duplicate && work.burial !== undefined) s.counters.buried[work.burial.reason]++;
    work.open--;
    settleDown(s, out);
  } else failedWrite(s, answer, 'dead', out);
}

export function onCursorAnswered(
  s: State,
  cursor: FanOutCursor,
  answer: Answer,
  out: Decision[],
): void {
  s.cursorOpen = undefined;
  if (answer.kind === 'stored') {
    covered(s, cursor, out);
    settleDown(s, out);
  } else failedWrite(s, answer, 'store', out);
}

export function onHoleNoted(s: State, answer: Answer, out: Decision[]): void {
  const noted = s.holesAsked;
  s.holesAsked = [];
  if (answer.kind !== 'stored') {
    failedWrite(s, answer, 'notes', out);
    return;
  }
  for (const gone of noted) gone.open--;
  if (s.phase === 'running') askNext(s, out);
  settleDown(s, out);
}

/** A hole behind the last post: nothing will come that shows it. */
export function onPassedOver(s: State, throughSeq: number, out: Decision[]): void {
  // A source may tell it before its `open` has answered, and tells it only once.
  if (s.phase !== 'running' && s.phase !== 'recovering') return;
  s.passedOver = Math.max(s.passedOver, throughSeq);
  s.sourcePending = 0; // no post comes that would say so
  s.starvedBy = undefined;
  settleDown(s, out);
}

export function onLossesNoted(s: State, work: PostInWork, answer: Answer, out: Decision[]): void {
  s.lossesOpen--;
  if (answer.kind !== 'stored') {
    failedWrite(s, answer, 'notes', out);
    return;
  }
  work.open--;
  settleDown(s, out);
}

/** What a refusal of each store is called, and how its detail begins. */
const REFUSED = {
  store: { as: 'store-refused', name: '' },
  dead: { as: 'dead-refused', name: 'dead posts: ' },
  notes: { as: 'notes-refused', name: 'notes of losses: ' },
} as const;

function failedWrite(
  s: State,
  answer: Exclude<Answer, { kind: 'stored' }>,
  where: keyof typeof REFUSED,
  out: Decision[],
): void {
  const { as, name } = REFUSED[where];
  if (answer.kind === 'unknown') {
    trouble(s, 'store-unknown', name + answer.cause, out);
    return;
  }
  const { reason } = answer;
  const detail = `${name}${reason} ${answer.detail}`.trim();
  if (reason === 'fence-lost') fenceLost(s, answer.detail, out);
  else if (reason === 'store-full') trouble(s, 'store-full', detail, out);
  else trouble(s, as, detail, out);
}

/** After an answer: go on in whatever phase this is. */
function settleDown(s: State, out: Decision[]): void {
  if (s.phase === 'running' || s.phase === 'stopping') advance(s, out);
  if (s.phase === 'running') pump(s, out);
  else goOnWhenDrained(s, out);
}
