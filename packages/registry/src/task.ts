import type { ErrorCode, LifecycleKey } from '@plane3/protocol';
import { isUnsettled, standingOf } from './goals.ts';
import type { StoredRow } from './membership.ts';
import type {
  AnyAnswer,
  Decision,
  Failure,
  KeyEvent,
  RequestId,
  State,
  Task,
  Waiting,
} from './model.ts';
import { membershipKey } from './row.ts';

/** What every step of a task is made of. */

export type Out = Decision[];

export function newTask(key: string, channel: string, member: LifecycleKey): Task {
  return {
    key,
    channel,
    member,
    goal: 'settle',
    asked: undefined,
    waiting: undefined,
    token: 0,
    tries: 0,
    why: '',
    inVain: undefined,
    conflicts: 0,
    wrote: false,
    wasUnanswered: false,
    right: false,
    positions: undefined,
    write: undefined,
    closing: 0,
    mentions: undefined,
    copying: undefined,
    caughtUp: undefined,
    cleared: [],
    suspect: false,
    compacting: undefined,
    disposed: 0,
    queue: [],
  };
}

export const rowOf = (s: State, t: Task): StoredRow | undefined => s.rows.get(t.key);

/** Whether leaving the task alone would leave something half done or undecided. */
export const isOpenEnded = (s: State, t: Task): boolean =>
  t.write !== undefined ||
  t.waiting === 'close' ||
  isUnsettled(standingOf(rowOf(s, t)?.row, s.incarnation));

/**
 * Whether a confirmed entry of that generation may leave the store. Not while the backlog of its
 * membership is or may yet be copied: that would put back what has left.
 */
export function mayLeaveStore(
  s: State,
  member: LifecycleKey,
  channel: string,
  generation: number,
): boolean {
  const t = s.tasks.size === 0 ? undefined : s.tasks.get(membershipKey(channel, member));
  const row = s.rows.of(member, channel)?.row;
  // A membership that ends is not re-checked any more, and its end waits for the entries.
  if (t?.copying !== undefined || (t?.suspect === true && row?.state === 'active')) return false;
  return row === undefined || row.generation !== generation || row.state !== 'joining';
}

export function answer(s: State, out: Out, request: RequestId, a: AnyAnswer): void {
  if (s.open.delete(request)) out.push({ kind: 'answer', request, answer: a });
}

export const failure = (code: ErrorCode, outcome: Failure['outcome'], detail: string): Failure => ({
  ok: false,
  code,
  outcome,
  detail,
});

/** What the task waits for now; an answer to anything it asked before is not listened to. */
export function ask(s: State, t: Task, waiting: Waiting): KeyEvent {
  t.waiting = waiting;
  t.token = ++s.token;
  return { key: t.key, token: t.token };
}

/** A step was done: pauses begin anew. */
export function progressed(t: Task): void {
  t.tries = 0;
  t.why = '';
}

/** A step that has changed something was done. */
export function gotOn(t: Task): void {
  progressed(t);
  t.inVain = undefined;
}

/** The usual pauses between them take 11 s, longer than most elections among brokers. A try may take 10 s itself. */
const STUCK_TRIES = 8;

/** Joins, leaves and removals that fail again and again. */
export interface Stuck {
  readonly count: number;
  /** Of the membership that was begun first. */
  readonly key: string;
  readonly why: string;
}

export function stuckOf(s: State): Stuck | undefined {
  const all = [...s.tasks.values()].filter((t) => (t.inVain?.tries ?? 0) >= STUCK_TRIES);
  const [first] = all;
  return first?.inVain && { count: all.length, key: first.key, why: first.inVain.why };
}
