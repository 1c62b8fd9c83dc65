import type {
  DeliveryHandlers,
  EndpointCode,
  HandlerContext,
  HandlerResult,
  ListedChannel,
  PendingMember,
  StatusData,
} from '@plane3/endpoint';
import type { Concerned, FanOut, GapLedger } from '@plane3/fan-out';
import type { LeaseRuntime } from '@plane3/lease';
import {
  Allowance,
  CHANNEL_DEFAULTS_KEY,
  ERRORS,
  isChannel,
  type LifecycleKey,
  lifecycleKey,
  type Outcome,
  parseLifecycle,
  parsePrincipal,
  principalId,
  type SpaceNames,
} from '@plane3/protocol';
import type { EntryStore, PendingCounts, Reader } from '@plane3/reader';
import { type Failure, nameWeightOf, type Registry } from '@plane3/registry';
import type { ChannelDirectory } from './channels.ts';
import { firstThatFit } from './first-that-fit.ts';
import { ANSWER_SLACK_MS, no, yes } from './handler-results.ts';
import { LateRights } from './late-rights.ts';
import type { LettersKept } from './letters-kept.ts';
import { type OperatorActParts, operatorActs } from './operator-acts.ts';
import { pendingEntries } from './pending-entries.ts';
import type { Receipts } from './receipts/receipts.ts';
import { whenAllowed } from './when-allowed.ts';

/** Channels and memberships that are gone through for one caller in a second (ADR 70). */
const ROWS_PER_S = 100_000;
/** In a list one costs as much as so many channels, and one with a long name as several. */
const MEMBERSHIP_ROWS = 4;

/** How often an attached member renews; the reader takes it for gone a little later. */
const ATTACH_RENEW_MS = 15_000;
/** An attachment outlives one lost renewal. */
const ATTACH_RENEWALS = 2;
/** Members named by one `pending` answer. */
const PENDING_MEMBERS_MAX = 1_000;
/** Members of a channel in one answer: half a megabyte at most. */
const CHANNEL_MEMBERS_MAX = 2_000;
/** Of an answer, for what is around its data. */
const ENVELOPE_BYTES_MAX = 1_024;

export interface HandlerParts extends OperatorActParts {
  readonly names: SpaceNames;
  readonly registry: Registry;
  readonly gaps: GapLedger;
  readonly fanOut: FanOut;
  readonly entries: EntryStore;
  readonly channels: ChannelDirectory;
  readonly receipts: Receipts;
  readonly lease: LeaseRuntime;
  readonly holder: string;
  readonly incarnation: string;
  readonly sinceMs: number;
  /** What the broker takes at once. */
  readonly answerBytesMax: () => number;
  /** Last sequence of the channel stream, by its leader. */
  readonly frontier: () => Promise<Outcome<number>>;
  /** Rights up to this revision are applied, retractions that they cause included. */
  readonly settledRights: (revision: number, timeoutMs: number) => Promise<boolean>;
  readonly state: () => { readonly state: string; readonly reason?: string };
  readonly parts: () => StatusData['parts'];
}

function fromFailure(f: Failure): HandlerResult<never> {
  const code =
    ERRORS[f.code].family === 'endpoint' ? (f.code as EndpointCode) : 'failed-precondition';
  return no(code, f.detail, f.outcome);
}

/** The commands of the delivery endpoint (wire contract section 6) over registry and reader. */
export function deliveryHandlers(p: HandlerParts): DeliveryHandlers {
  return { ...memberHandlers(p), ...operatorHandlers(p), ...operatorActs(p) };
}

function notAttached(
  o: Exclude<Awaited<ReturnType<Reader['attach']>>, { kind: 'done' }>,
): HandlerResult<never> {
  if (o.kind === 'unknown') return no('unavailable', o.cause, 'unknown');
  if (o.reason === 'unimplemented') return no('unimplemented', o.detail);
  if (o.reason === 'unknown-member') return no('unauthenticated', o.detail);
  return no('unavailable', `${o.reason} ${o.detail}`.trim());
}

/** Of the answer to `list`. A loss that nobody can ascribe is a gap for each membership. */
const GAPS_PART = 1 / 8;

/** Registry and reader bound what they work on: whoever waits for them keeps no place from others. */
function memberHandlers(p: HandlerParts): DeliveryHandlers {
  const late = new LateRights(p.rights);
  const listed = new Allowance(ROWS_PER_S);
  /** A caller must be a lifecycle that the rights rows know; its subject is vouched for by the broker. */
  const unknownCaller = (c: HandlerContext) => {
    const member = lifecycleKey(c.caller);
    const refusal = no('unauthenticated', `${member} is not a lifecycle of this space`);
    return late.unlessKnown(c, member, () => p.rights.rowOf(member) !== undefined, refusal);
  };
  const walked = new Allowance(ROWS_PER_S);
  /** For what goes through the caller's memberships. It does not wait: a `detach` would overtake its `attach`. */
  const refusalOfWalk = (c: HandlerContext): HandlerResult<never> | undefined => {
    const [member, nowMs] = [lifecycleKey(c.caller), performance.now()];
    if (!walked.take(member, 0, nowMs)) return no('resource-exhausted', 'too often in this second');
    walked.take(member, concernedOf(p, c).length, nowMs);
    return undefined;
  };
  return {
    join: async (c, a) => {
      const joined = p.registry.join({
        lifecycle: c.caller,
        channel: a.channel,
        ...(a.joinCursor === undefined ? {} : { joinCursor: a.joinCursor }),
      });
      const answer = await c.stepAside(joined);
      return answer.ok ? yes(answer.data) : fromFailure(answer);
    },
    leave: async (c, a) => {
      // Where no membership ends, mentions go, and a member holds off those under way by the cursor. Read
      // first, and not the frontier: all up to here is disposed of, and one that is copied later is owed.
      const decided = p.fanOut.decided() ?? 0;
      const left = p.registry.leave({
        lifecycle: c.caller,
        channel: a.channel,
        ...(a.generation === undefined ? {} : { generation: a.generation }),
      });
      const answer = await c.stepAside(left);
      if (!answer.ok) return fromFailure(answer);
      const { leaveCursor, alreadyLeft } = answer.data;
      // What is decided may not be stored, as in a full store; the cursor has passed all that was disposed of.
      const over = Math.min(decided, p.fanOut.cursor()?.seq ?? 0);
      return yes({
        ...answer.data,
        leaveCursor: alreadyLeft ? Math.max(leaveCursor, over) : leaveCursor,
      });
    },
    list: async (c) => {
      const unknown = await unknownCaller(c);
      if (unknown !== undefined) return unknown;
      const ended = await whenAllowed(listed, c, listWeightOf(p, c));
      if (ended !== undefined) return ended;
      // After the wait: a join reads history up to it, and hears nothing live from before this answer.
      const frontier = await p.frontier();
      if (frontier.kind !== 'done') return no('unavailable', 'the frontier cannot be read');
      const own = {
        memberships: p.registry.list(c.caller).map(({ lost: _, ...m }) => m),
        gaps: p.gaps.gapsOf(
          lifecycleKey(c.caller),
          concernedOf(p, c),
          p.answerBytesMax() * GAPS_PART,
        ),
      };
      const channels = readableChannels(p, lifecycleKey(c.caller), c, frontier.value);
      const room = p.answerBytesMax() - ENVELOPE_BYTES_MAX - JSON.stringify(own).length;
      return yes({ ...own, channels: firstThatFit(channels, room) });
    },
    'ack-gaps': async (c, a) => {
      const unknown = (await unknownCaller(c)) ?? refusalOfWalk(c);
      if (unknown !== undefined) return unknown;
      const member = lifecycleKey(c.caller);
      const noted = await p.gaps.acknowledge(member, concernedOf(p, c), a.upTo);
      return noted.kind === 'done'
        ? yes({})
        : no('unavailable', 'the acknowledgement was not stored', 'unknown');
    },
    attach: async (c, a) => {
      const unknown = (await unknownCaller(c)) ?? refusalOfWalk(c);
      if (unknown !== undefined) return unknown;
      const member = lifecycleKey(c.caller);
      const forMs = ATTACH_RENEW_MS * ATTACH_RENEWALS;
      const attached = await c.stepAside(p.reader.attach(member, { ...a, forMs }));
      if (attached.kind !== 'done') return notAttached(attached);
      const waitMs = Math.max(0, c.deadlineMs - ANSWER_SLACK_MS);
      const handedOver = await c.stepAside(p.reader.whenHandedOver(member, waitMs));
      if (handedOver.kind !== 'done')
        return no('unavailable', 'what waits was not handed over in time', 'unknown');
      const count = handedOver.value;
      const behind = await p.reader.behind(member);
      return yes({
        mode: a.mode,
        window: attached.value.window,
        renewMs: ATTACH_RENEW_MS,
        ...(count === 'cannot-tell' ? {} : { handedOver: count }),
        ...(behind.kind === 'done' ? { behind: behind.value } : {}),
        gaps: p.gaps.countOf(member, concernedOf(p, c)),
      });
    },
    detach: async (c, a) => {
      const unknown = await unknownCaller(c);
      if (unknown !== undefined) return unknown;
      const detached = await c.stepAside(p.reader.detach(lifecycleKey(c.caller)));
      if (detached.kind !== 'done')
        return no('unavailable', 'what was handed over is not taken back yet', 'unknown');
      return yes({ mode: a.mode, window: 0, renewMs: ATTACH_RENEW_MS });
    },
    receipt: async (c, a) => (await unknownCaller(c)) ?? p.receipts.answer(c, a),
    health: async () =>
      yes({
        state: p.reader.isQuiet ? 'closing' : p.state().state,
        incarnation: p.incarnation,
        since: p.sinceMs,
        observedAt: Date.now(),
      }),
  };
}

/** The memberships of the caller that a lost post may concern. */
const concernedOf = (p: HandlerParts, c: HandlerContext): Concerned[] => [
  ...p.registry.earlierOf(c.caller),
  ...p.registry.membershipsOf(c.caller),
];

/** Who does not can read no channel but those that its rights name. */
const readsByPattern = (p: HandlerParts, c: HandlerContext): boolean =>
  p.rights.rowOf(lifecycleKey(c.caller))?.allowSubscribe.every(isChannel) === false;

const listWeightOf = (p: HandlerParts, c: HandlerContext): number =>
  MEMBERSHIP_ROWS * p.registry.list(c.caller).reduce((n, m) => n + nameWeightOf(m.channel), 0) +
  (readsByPattern(p, c) ? p.channels.view.size : 0);

/**
 * Channels with a name that the caller may read. First those that it is in or that its rights name:
 * a space may have more than one answer holds.
 */
function readableChannels(
  p: HandlerParts,
  member: LifecycleKey,
  c: HandlerContext,
  frontier: number,
): ListedChannel[] {
  const own = new Set((p.rights.rowOf(member)?.allowSubscribe ?? []).filter(isChannel));
  for (const m of p.registry.list(c.caller)) own.add(m.channel);
  const others = (readsByPattern(p, c) ? [...p.channels.view.entries()] : [])
    .map(([channel]) => channel)
    .filter((channel) => channel !== CHANNEL_DEFAULTS_KEY && !own.has(channel));
  return [own, others]
    .flatMap((some) => [...some].filter((channel) => p.rights.mayRead(member, channel)).sort())
    .map((channel) => ({ channel, class: p.channels.classOf(channel), frontier }));
}

function operatorHandlers(p: HandlerParts): DeliveryHandlers {
  return {
    status: async () => {
      const lease = p.lease.status();
      const ageMs = lease.ttlMs === undefined ? 0 : Math.max(0, lease.ttlMs - lease.trustedForMs);
      return yes({
        ...p.state(),
        incarnation: p.incarnation,
        since: p.sinceMs,
        observedAt: Date.now(),
        pid: process.pid,
        lease: { holder: p.holder, ageMs },
        parts: withLetters(p.parts(), await p.letters.look()),
      });
    },
    pending: async (c, a) => {
      const { after = 0 } = a;
      if (after !== 0 && typeof after !== (a.member === undefined ? 'string' : 'number'))
        return no('bad-request', '`after` is no `next` of this question');
      const all = await membersToReport(p, a.member);
      if (all === undefined) return no('unavailable', 'the store did not answer');
      // Not by their number: who has read everything since the last page is not among them any more.
      const members = typeof after === 'string' ? all.filter((m) => m > after) : all;
      // Every entry is looked at: with a large backlog that takes longer than anybody waits. The other
      // half of the time is for the last one, who may have most.
      const untilMs = performance.now() + c.deadlineMs / 2;
      const out: PendingMember[] = [];
      const isLaterPageOfEntries = a.member !== undefined && after !== 0;
      for (const member of isLaterPageOfEntries ? [] : members.slice(0, PENDING_MEMBERS_MAX)) {
        if (a.member === undefined && out.length > 0 && performance.now() > untilMs) break;
        const counts = await p.reader.pendingOf(member);
        const lifecycle = parseLifecycle(member);
        if (counts.kind !== 'done' || lifecycle === undefined)
          return no('unavailable', 'the store did not answer');
        const { pending, handedOver, deferred, attempts, oldestAgeMs } = counts.value;
        out.push({
          member: principalId(lifecycle),
          uid: lifecycle.uid,
          pending,
          handedOver,
          deferred,
          withheld: keptBack(counts.value),
          attempts,
          oldestAgeMs: oldestAgeMs ?? null,
        });
      }
      const answer = { members: out, asOf: Date.now() };
      const next = out.length < members.length ? members[out.length - 1] : undefined;
      if (next !== undefined && a.member === undefined) return yes({ ...answer, next });
      const one = members.findLast((m) => p.rights.isLive(m)) ?? members.at(-1);
      if (a.entriesMax === undefined || one === undefined) return yes(answer);
      if (a.member === undefined) return no('bad-request', 'whose entries?');
      const listed = await pendingEntries(p.reader, one, Number(after), a.entriesMax);
      if (listed.kind !== 'done') return no('unavailable', 'the entries cannot be read');
      return yes({ ...answer, ...listed.value });
    },
    members: async (_, a) => {
      if (!p.registry.isCurrent())
        return no('unavailable', 'the memberships are not proved current');
      const { after = '' } = a;
      const rows = [...p.registry.rowsOf(a.channel)]
        .filter((row) => row.member > after)
        .sort((x, y) => (x.member < y.member ? -1 : 1));
      const page = rows.slice(0, CHANNEL_MEMBERS_MAX);
      const members = page.flatMap((row) => {
        const lifecycle = parseLifecycle(row.member);
        if (lifecycle === undefined) return [];
        return [
          {
            member: principalId(lifecycle),
            uid: lifecycle.uid,
            generation: row.generation,
            state: row.state,
            joinCursor: row.joinCursor,
            ...(row.leaveCursor === undefined ? {} : { leaveCursor: row.leaveCursor }),
          },
        ];
      });
      const next = rows.length > page.length ? page.at(-1)?.member : undefined;
      const answer = { channel: a.channel, members, asOf: Date.now() };
      return yes(next === undefined ? answer : { ...answer, next });
    },
    settled: async (c, a) => {
      const waitMs = Math.max(0, c.deadlineMs - ANSWER_SLACK_MS);
      if (a.bucket === p.names.buckets.channels) {
        if (!(await c.stepAside(p.classes.settled(a.revision, waitMs))))
          return no('deadline-exceeded', 'the channels are not settled yet', 'unknown');
        return yes({ ...a, applied: p.channels.view.revision });
      }
      if (a.bucket !== p.names.buckets.acl) return no('not-found', `nothing settles ${a.bucket}`);
      const reached = await c.stepAside(p.settledRights(a.revision, waitMs));
      if (!reached) return no('deadline-exceeded', 'the rights are not settled yet', 'unknown');
      return yes({ ...a, applied: p.rights.view.revision });
    },
  };
}

/** With those that are to become dead letters: without room there they stay, and block their member. */
function keptBack({ withheld, disposing }: PendingCounts): PendingMember['withheld'] {
  const count = disposing['dead-letter'];
  return count === undefined ? withheld : { ...withheld, 'dead-lettered': count };
}

/** Dead letters are no fault of the daemon: they are shown, and wait for a person. */
function withLetters(
  parts: StatusData['parts'],
  kept: LettersKept | undefined,
): StatusData['parts'] {
  const { reader } = parts;
  if (reader === undefined || kept === undefined) return parts;
  const { count, oldestAgeMs } = kept;
  const told = `${count} dead letters, oldest ${age(oldestAgeMs ?? 0)}: cotal dead-letters`;
  const all = reader.reason === undefined ? told : `${reader.reason}; ${told}`;
  const reason = count > 0 ? all : reader.reason;
  const counters = {
    ...reader.counters,
    dead_letters_kept: count,
    dead_letter_oldest_ms: oldestAgeMs ?? 0,
  };
  return { ...parts, reader: { ...reader, counters, ...(reason === undefined ? {} : { reason }) } };
}

const MINUTE_MS = 60_000;

const age = (ms: number): string =>
  ms < 2 * 60 * MINUTE_MS
    ? `${Math.round(ms / MINUTE_MS)} min`
    : `${Math.round(ms / (60 * MINUTE_MS))} h`;

/** One lifecycle, all living ones of a principal, or everybody who has entries. */
async function membersToReport(
  p: HandlerParts,
  asked: string | undefined,
): Promise<LifecycleKey[] | undefined> {
  const stored = await p.entries.members();
  if (stored.kind !== 'done') return undefined;
  const keys = new Set<LifecycleKey>(stored.value.keys());
  if (asked === undefined) return [...keys].sort();
  if (parseLifecycle(asked) !== undefined) return [asked];
  const principal = parsePrincipal(asked);
  if (principal === undefined) return [];
  for (const [key] of p.rights.view.entries()) if (p.rights.isLive(key)) keys.add(key);
  return [...keys].filter((key) => key.startsWith(`${principalId(principal)}.`)).sort();
}
