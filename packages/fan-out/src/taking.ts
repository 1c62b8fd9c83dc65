import { slotOf } from '@plane3/protocol';
import { entryOf, standsFor } from './copy.ts';
import { advance } from './cursor.ts';
import { hole, noteLosses } from './holes.ts';
import type { Loss } from './losses.ts';
import type { Copy, Decision, Event, FoundCopy, OpenCopies, PostInWork, State } from './model.ts';
import type { Owed, Plan, Verdict } from './plan.ts';

/** How posts become written copies: law E of `machine.ts`. */

export function onPost(s: State, event: Extract<Event, { kind: 'post' }>, out: Decision[]): void {
  if (s.phase !== 'running') return;
  s.asked = Math.max(0, s.asked - 1);
  s.sourcePending = event.post.pending;
  s.starvedBy = undefined;
  s.waiting.push(event.post);
  pump(s, out);
}

/** Issues, decides and asks for as much as the limits allow. */
export function pump(s: State, out: Decision[]): void {
  if (s.phase !== 'running') return;
  issue(s, out);
  if (s.waiting.length === 0 && s.passedOver > s.passed) hole(s, s.passedOver, out);
  const next = s.waiting.at(0);
  const room = mayIssue(s) && s.window.length < s.limits.postsOpenMax;
  if (next !== undefined && s.issuing === undefined && !s.deciding && s.directoryCurrent && room) {
    s.deciding = true;
    out.push({ kind: 'decide', post: next });
  }
  const { askChunk, postsAskedMax } = s.limits;
  while (s.asked + s.waiting.length + askChunk <= postsAskedMax) {
    s.asked += askChunk;
    out.push({ kind: 'ask', count: askChunk });
  }
}

function issue(s: State, out: Decision[]): void {
  const at = s.issuing;
  if (at === undefined) return;
  while (at.next < at.work.copies.length && mayIssue(s)) {
    const copy = at.work.copies[at.next++] as Copy;
    if (!copy.stored) publish(s, copy, out);
  }
  if (at.next >= at.work.copies.length) s.issuing = undefined;
}

const mayIssue = ({ copiesOpen, bytesOpen, limits }: State): boolean =>
  copiesOpen < limits.copiesOpenMax && bytesOpen < limits.bytesOpenMax;

export const bytesOf = (copy: Copy): number => copy.work.plan.sound?.frame.length ?? 0;

export function publish(s: State, copy: Copy, out: Decision[]): void {
  s.copiesOpen++;
  s.bytesOpen += bytesOf(copy);
  copy.open ??= counted(s, copy.member);
  out.push({ kind: 'publish', copy });
}

function counted(s: State, member: string): OpenCopies {
  let open = s.openByMember.get(member);
  if (open === undefined) {
    open = { count: 0, before: undefined };
    s.openByMember.set(member, open);
  }
  open.count++;
  return open;
}

/** The copy is proved, or will not be written under this decision any more. */
export function close(s: State, copy: Copy): void {
  const { open, member } = copy;
  if (open === undefined) return;
  copy.open = undefined;
  if (--open.count === 0 && isClosed(s.openByMember.get(member))) s.openByMember.delete(member);
}

export function isClosed(copies: OpenCopies | undefined): boolean {
  for (let open = copies; open !== undefined; open = open.before) if (open.count > 0) return false;
  return true;
}

/** Who is owed a copy is kept once, with the copies: the more lives on, the dearer is garbage. */
const TAKEN_UP: Plan['copies'] = [];

export function onDecided(s: State, plan: Plan, out: Decision[]): void {
  s.deciding = false;
  if (s.phase !== 'running' || s.waiting.at(0) !== plan.post) return;
  s.waiting.shift();
  const seq = plan.post.seq;
  // The source proves its order, so what it passes over is not in the stream any more.
  if (seq > s.passed + 1) hole(s, seq - 1, out);
  s.passed = Math.max(s.passed, seq);
  const first = s.decided === undefined || seq > s.decided;
  if (first) {
    s.decided = seq;
    s.counters.posts++;
    for (const mention of plan.mentions) s.counters.mentions[mention]++;
    if (plan.mentions.includes('over-budget')) s.counters.overBudgetAt = plan.post.storedAtMs;
  }
  const work: PostInWork = {
    plan: { ...plan, copies: TAKEN_UP },
    seq,
    incarnation: s.incarnation,
    copies: [],
    storeFloor: s.storeSeq,
    deadFloor: s.deadSeq,
    open: 0,
    burial: undefined,
  };
  const losses: Loss[] = [];
  for (const owed of plan.copies) takeUp(s, work, owed, losses, out);
  s.window.push(work);
  s.counters.overLimit += losses.length;
  const channel = plan.burial?.owedOn;
  if (channel !== undefined) {
    const { incarnation } = work;
    losses.push({ incarnation, channel, member: undefined, from: seq, to: seq, reason: 'crashed' });
  }
  if (losses.length > 0) noteLosses(s, work, losses, out);
  if (plan.burial !== undefined) bury(s, work, plan.burial, out);
  if (work.copies.length > 0) s.issuing = { work, next: 0 };
  issue(s, out);
  advance(s, out);
  pump(s, out);
}

/** Once per post, also when it was buried before a crash. */
export function bury(s: State, work: PostInWork, verdict: Verdict, out: Decision[]): void {
  if (work.burial !== undefined || s.buried.has(work.seq)) return;
  work.burial = verdict;
  work.open++;
  s.burialsOpen++;
  out.push({ kind: 'bury', work, verdict });
}

function takeUp(
  s: State,
  work: PostInWork,
  owed: Plan['copies'][number],
  losses: Loss[],
  out: Decision[],
): void {
  const { seq, incarnation } = work;
  const { member, generation, kind } = owed;
  const found = foundFor(s, owed, seq);
  if (found === undefined && owed.over === true) {
    const channel = work.plan.sound?.channel;
    losses.push({ incarnation, channel, member, from: seq, to: seq, reason: 'store-limit' });
    return;
  }
  const entry = entryOf(incarnation, seq, owed);
  const copy: Copy = {
    member,
    generation,
    kind,
    work,
    entry,
    attempt: 0,
    stored: false,
    open: undefined,
  };
  work.copies.push(copy);
  if (found === undefined) {
    work.open++;
    return;
  }
  copy.stored = true;
  s.counters.found++;
  // What stands in the slot may be the other kind: only the very entry is told.
  if (found.generation === generation && !s.announced.has(entry))
    out.push({ kind: 'announce', copy, storeSeq: found.storeSeq });
}

/** Copies of a member that are decided and not issued are looked at again before they are. */
export function onSettle(s: State, member: string, out: Decision[]): void {
  let before = s.openByMember.get(member);
  while (before?.count === 0) before = before.before;
  if (before !== undefined) s.openByMember.set(member, { count: 0, before });
  const at = s.issuing;
  if (at === undefined) return;
  for (let i = at.next; i < at.work.copies.length; i++) {
    const copy = at.work.copies[i] as Copy;
    if (copy.member === member && !copy.stored) out.push({ kind: 'recheck', copy });
  }
}

export function onRechecked(s: State, copy: Copy, owed: boolean, out: Decision[]): void {
  const at = s.issuing;
  if (owed || at === undefined || at.work !== copy.work) return;
  const index = copy.work.copies.indexOf(copy, at.next);
  if (index < 0) return;
  copy.work.copies.splice(index, 1);
  copy.work.open--;
  s.counters.withdrawn++;
  if (at.next >= at.work.copies.length) s.issuing = undefined;
  advance(s, out);
  pump(s, out);
}

/** The copy that the last recovery found in the place of this one. */
export function foundFor(
  { slots, incarnation }: State,
  owed: Owed,
  seq: number,
): FoundCopy | undefined {
  if (slots.size === 0) return undefined;
  return slots
    .get(slotOf({ member: owed.member, incarnation, seq }))
    ?.find((f) => standsFor(f, owed));
}
