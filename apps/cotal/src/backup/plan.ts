import type { Cursor } from '@plane3/deliveryd';
import { KEPT_ROLES, RESTORING, type StreamCopy, TIMER_ROLES } from '@plane3/space';
import { type Forks, forksOf, sharedSeq } from './forks.ts';

/** A stream as the mesh has it. */
export interface Standing {
  readonly incarnation: string;
  /** Of which it is what power cuts have left, and all that came since. */
  readonly earlier?: readonly string[];
  readonly forks?: Forks;
  readonly lastSeq: number;
  readonly messages: number;
}

export interface Found {
  /** By account and name; what is missing is not there. */
  readonly streams: ReadonlyMap<string, Standing>;
  readonly cursors: readonly Cursor[];
}

export interface Plan {
  readonly keep: readonly StreamCopy[];
  readonly replace: readonly StreamCopy[];
}

export const placeOf = (s: Pick<StreamCopy, 'account' | 'name'>): string =>
  `${s.account} ${s.name}`;

const isLifeOf = (copy: StreamCopy, now: Standing | undefined): boolean =>
  [now?.incarnation, ...(now?.earlier ?? [])].includes(copy.incarnation);

/** Even if an older state is wanted: what was narrowed stays narrow, and fences stay behind the lease. */
const NEWEST_WINS: readonly string[] = ['acl', 'lease'];

/** All that one of these has is what somebody was told is kept: rights, memberships, direct messages, tasks. */
const EMPTY_AT_FIRST: readonly string[] = ['acl', 'members', 'dm', 'task'];

/** A daemon writes rows of its own into these, so that their count cannot refuse a restore. */
const WARNED_ANEW: readonly string[] = ['dead', 'channels', 'records'];

/** Hold positions in the channel stream: cursors, intervals of memberships, changes of class. */
const COUNT_IN_CHAT: readonly string[] = ['inbox', 'members', 'state'];

/**
 * What comes from the backup: what the mesh has lost. What it still has is as new or newer, and is kept,
 * unless the `older` state is wanted. Answers a text where that would lose posts or pass them unseen.
 */
export function planRestore(
  copies: readonly StreamCopy[],
  found: Found,
  older: boolean,
): Plan | string {
  const keep: StreamCopy[] = [];
  const replace: StreamCopy[] = [];
  for (const account of ['vault', 'space'] as const)
    for (const role of KEPT_ROLES[account]) {
      const copy = copies.find((c) => c.account === account && c.role === role);
      if (copy === undefined) continue;
      const stays = isAsNew(copy, found) && (!older || NEWEST_WINS.includes(role));
      (stays ? keep : replace).push(copy);
    }
  const loss = older ? undefined : (forkOf(copies, found) ?? lossOf({ keep, replace }, found));
  return loss ?? { keep, replace };
}

/** The mesh has what the copy has, and perhaps more. */
export function isAsNew(copy: StreamCopy, { streams }: Found): boolean {
  const now = streams.get(placeOf(copy));
  const isAhead = now !== undefined && now.lastSeq >= copy.head.state.last_seq;
  // The revisions of leases are compared across buckets that were made anew.
  return isAhead && (copy.role === 'lease' || isLifeOf(copy, now));
}

/** Sequences say which is newer only as long as one history is the beginning of the other. */
export function isForked(copy: StreamCopy, { streams }: Found): boolean {
  const now = streams.get(placeOf(copy));
  if (copy.role === 'lease' || now === undefined || !isLifeOf(copy, now)) return false;
  const shared = sharedSeq(forksOf(copy.head.config), now.forks ?? {});
  return Math.min(now.lastSeq, copy.head.state.last_seq) > shared;
}

function forkOf(copies: readonly StreamCopy[], found: Found): string | undefined {
  const names = copies.filter((copy) => isForked(copy, found)).map((copy) => copy.name);
  if (names.length === 0) return undefined;
  return `the mesh and this backup have gone different ways since a restore or a copy of its folder: in ${names.join(', ')} each has what the other lacks`;
}

/** The mesh has a stream that was made in the place of the copy's. */
export function isMadeAnew(copy: StreamCopy, { streams }: Found): boolean {
  const now = streams.get(placeOf(copy));
  return now !== undefined && now.incarnation !== RESTORING && !isLifeOf(copy, now);
}

/** The mesh has nothing of the stream that was copied, or only what a restore has left unfinished. */
export const isLost = (copy: StreamCopy, { streams }: Found): boolean =>
  !isLifeOf(copy, streams.get(placeOf(copy)));

const takenAnew = (copy: StreamCopy, found: Found): number =>
  isMadeAnew(copy, found) ? (found.streams.get(placeOf(copy))?.messages ?? 0) : 0;

/** Of one that is kept: it has taken messages since it was copied. Behind a repaired end they may have the sequences of the copy's. */
function isBeyond(c: StreamCopy, { streams }: Found): boolean {
  const now = streams.get(placeOf(c));
  if (now === undefined) return false;
  return now.incarnation !== c.incarnation || now.lastSeq > (c.lastSeqMax ?? c.head.state.last_seq);
}

/**
 * Registers that go back beside newer posts, which would go to who had left, or might not read them any more.
 * What the daemon has noted of them can prove a change, but not that there was none.
 */
export function olderThanPosts({ keep, replace }: Plan, found: Found): StreamCopy[] {
  if (!keep.some((c) => c.role === 'chat' && isBeyond(c, found))) return [];
  return replace.filter((c) => c.role === 'members' || c.role === 'acl');
}

function isUnchanged(copy: StreamCopy, found: Found): boolean {
  const now = found.streams.get(placeOf(copy));
  return isLifeOf(copy, now) && now?.lastSeq === copy.head.state.last_seq && !isForked(copy, found);
}

/** What goes with a plan that nobody may have thought of. */
export function warningsOf({ keep, replace }: Plan, found: Found): string[] {
  const isNewer = (c: StreamCopy): boolean =>
    (found.streams.get(placeOf(c))?.lastSeq ?? 0) > c.head.state.last_seq;
  const goesBack = (role: StreamCopy['role']): boolean => replace.some((c) => c.role === role);
  const kept = (role: StreamCopy['role']) => keep.filter((c) => c.role === role);
  const warnings = replace
    .filter((c) => WARNED_ANEW.includes(c.role) && takenAnew(c, found) > 0)
    .map((c) => `${c.name} was made anew since the backup: what it has taken since is lost`);
  if (replace.some((c) => c.role === 'members' && !isUnchanged(c, found)))
    warnings.push(
      'memberships go back to the backup: who has joined since is owed nothing, and who has left since is a member again. Look who is: cotal members CH',
    );
  const wasGivenUp = (c: StreamCopy): boolean => c.role === 'members' && isMadeAnew(c, found);
  if (replace.some(wasGivenUp) && kept('chat').some((c) => isBeyond(c, found)))
    warnings.push(
      'posts that came while the memberships were made anew were copied to nobody, and no gap is told. Members find them by: cotal history CH --as NAME',
    );
  const mayBeOwed = [...kept('chat'), ...kept('members')].length > 0;
  if (mayBeOwed && replace.some((c) => c.role === 'channels' && !isUnchanged(c, found)))
    warnings.push(
      'channels go back to the backup: one that was made durable since is live again, and its posts may be copied to nobody. Look before anybody posts: cotal channel list',
    );
  const timers = [...keep, ...replace].filter((c) => TIMER_ROLES.some((role) => role === c.role));
  if (timers.some(isNewer) && goesBack('records'))
    warnings.push(
      'timers go back to the backup: one that was asked for since never expires, and one that was moved, cancelled or fired since expires as it stood then',
    );
  const hasFannedOut = kept('inbox').some((c) => isBeyond(c, found));
  if (hasFannedOut && goesBack('state'))
    warnings.push(
      "the daemon's state goes back to the backup: a gap that was noted since is not told, and pauses are as they were",
    );
  if (hasFannedOut && goesBack('dead'))
    warnings.push('dead letters go back to the backup: an entry that has become one since is lost');
  if (goesBack('inbox') && kept('dead').some((c) => hasLostAny(c, found)))
    warnings.push(
      'dead letters have gone since the backup: one that was retried and not yet confirmed is lost with the member store',
    );
  const hasNewerRows = [...kept('members'), ...kept('acl')].some((c) => isBeyond(c, found));
  if (goesBack('inbox') && !goesBack('chat') && hasNewerRows)
    warnings.push(
      'the member store goes back beside newer memberships or rights: it lacks the older posts that a join since has caught up, and mentions that are withheld now',
    );
  return warnings;
}

/** One message is the daemon's fence, which each start replaces. */
function hasLostAny(copy: StreamCopy, { streams }: Found): boolean {
  if (copy.head.state.messages <= 1) return false;
  const { lastSeq = 0, messages = 0 } = streams.get(placeOf(copy)) ?? {};
  return lastSeq - messages > copy.head.state.last_seq - copy.head.state.messages;
}

function lossOf({ keep, replace }: Plan, found: Found): string | undefined {
  const { streams, cursors } = found;
  for (const copy of replace) {
    const now = streams.get(placeOf(copy));
    // Posts that it has are never given up unasked, also where it is the same stream.
    const posts = copy.role === 'chat' && now?.incarnation !== RESTORING ? now?.messages : 0;
    const lost = EMPTY_AT_FIRST.includes(copy.role) ? takenAnew(copy, found) : (posts ?? 0);
    if (lost > 0) return `${copy.name} was made anew since, and its ${lost} messages would be lost`;
  }
  if (replace.some((c) => c.role === 'chat')) {
    const beyond = keep.filter((c) => COUNT_IN_CHAT.includes(c.role) && isBeyond(c, found));
    if (beyond.length > 0)
      return `the channel stream is lost, and ${beyond.map((c) => c.name).join(', ')} may count in it beyond the end of the backup: what is posted next would be passed unseen`;
  }
  if (!keep.some((c) => c.role === 'inbox')) return undefined;
  for (const { revisions = {} } of cursors) {
    for (const [role, seen] of Object.entries(revisions)) {
      const copy = replace.find((c) => c.account === 'vault' && c.role === role);
      if (copy !== undefined && copy.head.state.last_seq < seen)
        return `${copy.name} ends at ${copy.head.state.last_seq} in the backup, and ${seen} was seen: whoever it lacks would be owed nothing`;
    }
  }
  return undefined;
}
