import { LODGERS } from '@plane3/deliveryd';
import type { StatusPart } from '@plane3/endpoint';
import type { Facts } from './facts.ts';
import { type Finding, fault, NEW_DAEMON, warning } from './finding.ts';

export const NO_MAJORITY =
  'on a cluster a stream answers only while most of its replicas run: start the brokers that are down; if all run, see “A stream of a cluster has stopped” in docs/operating.md';
const FOR_A_LEADER =
  'a durable that was made while one broker was away may need both others; once it has a leader its timers come by themselves, late';
/** Parts that are judged by themselves; the faults of lodgers are none of delivery. */
const OWN_FINDINGS = ['views', 'fan_out', ...LODGERS];
/** Nothing tells when all that was lost has been done again. */
const LOSS_TOLD_MS = 86_400_000;
const AFTER_LOSS = {
  memberships: 'who had just joined has to join again, who had just left is back: cotal members CH',
  channels: 'a channel may have its earlier class: cotal channel list',
};

/** What the daemon says of its parts. */
export function partFindings({ status, streams, nowMs }: Facts): Finding[] {
  const parts = status?.parts ?? {};
  const count = (part: string, counter: string): number => parts[part]?.counters?.[counter] ?? 0;
  const found: Finding[] = [];
  const stale = staleViews(status);
  const isDecisive = stale.some(([name]) => name !== 'presence');
  if (stale.length > 0 && !isDecisive)
    found.push(
      fault(
        'stale-presence',
        `presence is not proved current (${stale[0]?.[1]}): a member that neither pulls nor renews its attach may have to wait`,
        null,
        'it is rebuilt by itself; where that takes over a minute an agent may be flooding it, and a new daemon does not help',
      ),
    );
  else if (isDecisive)
    found.push(
      fault(
        'stale-views',
        `not proved current, so nothing is decided by it: ${stale.map(([n, v]) => `${n} (${v})`).join(', ')}`,
        NEW_DAEMON,
        'they are rebuilt by themselves within a minute; only if they are not',
      ),
    );
  const views = parts['views'];
  if (views?.state === 'serving' && views.reason !== undefined)
    found.push(
      warning(
        'rows-unreadable',
        views.reason,
        null,
        'such a member gets no copies, such a channel keeps its last class; if a newer version wrote them, go back to it, else restore a backup',
      ),
    );
  for (const [view, note] of Object.entries(AFTER_LOSS)) {
    const atMs = views?.counters?.[`${view}.end_lost_at`];
    if (atMs !== undefined && nowMs - atMs < LOSS_TOLD_MS)
      found.push(
        warning('changes-lost', `the broker lost the last changes of ${view}`, null, note),
      );
  }
  const isCaused =
    isDecisive || (streams ?? []).some((s) => s.kind === 'missing' || s.kind === 'lost');
  const fanOut = parts['fan_out'];
  if (fanOut !== undefined && fanOut.state !== 'serving' && !isCaused)
    found.push(
      fanOut.facts?.['trouble'] === 'store-full'
        ? fault(
            'store-full',
            'the store is full: posts wait in the channel and nothing is dropped',
            null,
            'make room on the disk or in the account, and it goes on by itself; who has most waiting: cotal pending',
          )
        : fault(
            'fan-out',
            `posts are not copied: ${fanOut.reason ?? fanOut.state}`,
            NEW_DAEMON,
            'it tries again by itself; what it says meanwhile: cotal logs',
          ),
    );
  const reader = parts['reader'];
  const ofStreams = reader?.facts?.['trouble'];
  if (ofStreams === 'stream-unanswered')
    found.push(fault('stream-unanswered', reader?.reason ?? '', null, NO_MAJORITY));
  else if (ofStreams !== undefined && !isCaused && !streams?.some((s) => s.kind === 'mismatch'))
    found.push(fault('stream-changed', reader?.reason ?? '', 'cotal up'));
  // No new daemon mends those.
  const own = ofStreams === undefined ? OWN_FINDINGS : [...OWN_FINDINGS, 'reader'];
  if (!isCaused && status?.state !== 'starting')
    for (const [name, p] of Object.entries(parts))
      if (p.state !== 'serving' && !own.includes(name))
        found.push(fault('part-degraded', `${name}: ${p.reason ?? p.state}`, NEW_DAEMON));
  const writer = parts['schedule_writer'];
  const overdue = count('schedule_writer', 'overdue_now');
  if (writer?.facts?.['trouble'] === 'no-leader')
    found.push(warning('timers-no-leader', writer.reason ?? writer.state, null, FOR_A_LEADER));
  else if (overdue > 0)
    found.push(
      warning(
        'timers-overdue',
        `${overdue} timers are due and did not fire`,
        NEW_DAEMON,
        'they are written again within a minute; only if they are not. Which ones: cotal timers list',
      ),
    );
  else if (writer !== undefined && writer.state !== 'serving')
    found.push(
      warning(
        'timers',
        `timers are not armed: ${writer.reason ?? writer.state}`,
        'cotal up',
        'it makes what is missing and puts settings right; it resumes no durable that somebody has paused',
      ),
    );
  const unanswered = count('schedule_writer', 'unanswered_now');
  if (unanswered > 0)
    found.push(
      warning(
        'timers-unanswered',
        `${unanswered} timers have fired, and their endpoints had not heard it at the last comparison`,
        null,
        'the fires wait for their instances: see that those run, and that their credentials are renewed',
      ),
    );
  const letters = count('reader', 'dead_letters_kept');
  if (letters > 0)
    found.push(
      warning(
        'dead-letters',
        `${letters} dead letters wait for a person`,
        'cotal dead-letters retry --all',
        'look first, for posts that were put aside can only be dropped: cotal dead-letters list',
      ),
    );
  const notices = count('fan_out', 'loss_notices');
  if (notices > 0)
    found.push(
      warning(
        'posts-lost',
        `${notices} notices of posts that were not stored for a member: ${count('fan_out', 'evicted')} left the channel too early, ${count('fan_out', 'over_limit')} copies were for full members; others are of late joins or an earlier daemon`,
        null,
        'each member is told at its next read and acknowledges it; what the channel still has: cotal history CH --as NAME',
      ),
    );
  return [
    ...found,
    ...stuckMemberships(parts['registry']),
    ...fullMembers(count('fan_out', 'members_full')),
    ...droppedMentions(fanOut?.counters ?? {}, nowMs),
  ];
}

function stuckMemberships(registry: StatusPart | undefined): Finding[] {
  if (registry?.state !== 'serving' || registry.reason === undefined) return [];
  const note =
    'they are tried until they succeed, and such a member is not told that it has joined or left; what holds them up: cotal logs';
  return [warning('memberships-stuck', registry.reason, null, note)];
}

function fullMembers(members: number): Finding[] {
  if (members === 0) return [];
  return [
    warning(
      'members-full',
      `${members} members get no new copies: their part of the store is full`,
      null,
      'start their agents, or retire them; who they are, and why their entries wait: cotal pending',
    ),
  ];
}

function droppedMentions(counters: Readonly<Record<string, number>>, nowMs: number): Finding[] {
  const atMs = counters['over_budget_at'];
  if (atMs === undefined || nowMs - atMs >= LOSS_TOLD_MS) return [];
  return [
    warning(
      'mentions-dropped',
      `${counters['mentions.over-budget']} mentions beyond the budget of their sender were not copied, the last at ${new Date(atMs).toISOString()}`,
      null,
      'who was absent is not told; have the sender mention fewer. This is shown for a day',
    ),
  ];
}

/** Name and state of each view that is not proved current. */
export const staleViews = (status: Facts['status']): [string, unknown][] =>
  Object.entries(status?.parts['views']?.facts ?? {}).filter(([, v]) => v !== 'current');
