import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { type JoinReport, Member } from '@plane3/member';
import { causeOf, ERRORS, isChannel, type Outcome, Plane3Error, unknown } from '@plane3/protocol';
import { newUid } from '@plane3/space';
import { agentFile, type Identity, identityOf, type MeshContext, requireAuth } from './context.ts';
import { parseData } from './data-flag.ts';
import { mentionsOf } from './mentions.ts';
import { ago } from './output.ts';
import { proved } from './proved.ts';
import { refusalOf } from './refusal.ts';
import { syncStore } from './unsynced.ts';

export async function identity(
  mesh: MeshContext,
  name: string,
): Promise<Partial<Identity> & Pick<Identity, 'lifecycle'>> {
  if (mesh.record.mode === 'auth') return identityOf(agentFile(mesh, name));
  return { lifecycle: { owner: 'local', actor: name, uid: newUid() } };
}

export async function withMember<T>(
  mesh: MeshContext,
  name: string,
  presence: boolean,
  act: (member: Member, userKey: string | undefined) => Promise<T>,
): Promise<T> {
  const { lifecycle, credentials, userKey, name: called = name } = await identity(mesh, name);
  const member = await Member.open({
    space: mesh.space,
    lifecycle,
    name: called,
    presence,
    link: {
      name: `cotal ${name}`,
      servers: mesh.servers,
      transport: mesh.transport,
      ...(credentials === undefined ? {} : { credentials }),
    },
  });
  try {
    return await act(member, userKey);
  } finally {
    await member.close();
  }
}

export const requireChannel = (channel: string): void => {
  if (!isChannel(channel))
    throw new Plane3Error('usage', {
      detail: `not a concrete channel: ${channel}`,
      help: 'use dotted segments of letters, digits, - and _; no * or >',
    });
};

/** No power cut undoes it (ADR 96). */
export async function joinForGood(
  mesh: MeshContext,
  member: Member,
  channel: string,
): Promise<JoinReport> {
  const report = await member.join(channel);
  if (report.durable) syncStore(mesh);
  return report;
}

/** 0: what the channel's class promises holds. 3: joined live, durable backstop unestablished. */
export async function join(mesh: MeshContext, channel: string, name: string): Promise<number> {
  requireChannel(channel);
  const report = await withMember(mesh, name, false, (m) => joinForGood(mesh, m, channel));
  const value = {
    channel,
    live: report.live,
    durable: report.durable,
    generation: report.generation ?? null,
    join_cursor: report.joinCursor ?? null,
    reason: report.reason ?? null,
    ...(report.lost === undefined ? {} : { lost: report.lost }),
  };
  mesh.out.data(value, () => joinedText(report));
  if (!report.live) throw notJoined(report, name);
  return report.durable || report.reason === undefined ? 0 : ERRORS['not-serving'].exitCode;
}

export function joinedText({ channel, live, durable, reason, ...at }: JoinReport): string {
  if (!live) return `${channel}: not joined (${reason ?? 'unknown'})`;
  if (durable)
    return `${channel}: joined durable (generation ${at.generation}, from ${at.joinCursor})`;
  return reason === undefined
    ? `${channel}: joined live`
    : `${channel}: joined live, durable backstop unestablished (${reason})`;
}

/** What would be tried again was not answered; a refusal is final. */
export const notJoined = (
  { channel, retrying, reason }: Pick<JoinReport, 'channel' | 'retrying' | 'reason'>,
  name: string,
): Plane3Error =>
  retrying
    ? new Plane3Error('broker-unreachable', {
        detail: `no answer to the subscription (${reason ?? 'unknown'})`,
        help: 'try again; if that does not help: cotal doctor',
      })
    : new Plane3Error('permission-denied', {
        detail: `${name} may not read ${channel}`,
        help: `ask an operator: cotal agent set ${name} --read CH (the whole list)`,
      });

export async function leave(mesh: MeshContext, channel: string, name: string): Promise<void> {
  requireChannel(channel);
  requireAuth(mesh, 'leave');
  const left = await withMember(mesh, name, false, (m) => m.leave(channel));
  if (left.kind === 'unknown')
    throw new Plane3Error(left.code === 'deadline-exceeded' ? left.code : 'unavailable', {
      detail: `the leave is not confirmed: ${left.cause}`,
      help: `the daemon may still be at it, or nobody serves this agent's shard; ask again: cotal leave ${channel} --as ${name}; if that does not help: cotal status`,
    });
  if (left.kind === 'refused')
    throw refusalOf({
      code: left.reason === 'rejected' ? (left.code ?? 'failed-precondition') : left.reason,
      message: left.detail,
    });
  syncStore(mesh);
  const { leaveCursor, disposed, alreadyLeft } = left.value;
  mesh.out.data({ channel, leave_cursor: leaveCursor, disposed, already_left: alreadyLeft }, () =>
    alreadyLeft
      ? `${channel}: ${name} was no member, ${disposed === 0 ? 'nothing changed' : `${disposed} pending entries disposed of`}`
      : `${channel}: left at ${leaveCursor}, ${disposed} pending entries disposed of`,
  );
}

/** Well within the two minutes for which the broker remembers an id. */
const POST_MAX_MS = 30_000;
const POST_AGAIN_MS = 250;

export interface PostFlags {
  readonly mention?: readonly string[];
  readonly data?: string;
}

export async function post(
  mesh: MeshContext,
  channel: string,
  text: string,
  name: string,
  flags: PostFlags,
): Promise<void> {
  requireChannel(channel);
  const options = {
    ...(flags.mention === undefined ? {} : { mentions: await mentionsOf(mesh, flags.mention) }),
    ...(flags.data === undefined ? {} : { data: parseData(flags.data) }),
  };
  const posted = await withMember(mesh, name, false, (m) =>
    untilTold((id) => m.post(channel, text, { ...options, id }), {
      isClustered: mesh.servers.length > 1,
    }),
  );
  if (posted.kind === 'unknown')
    throw new Plane3Error('timed-out', {
      detail: `whether the post is stored is unknown: ${posted.cause}`,
      help: `look before you post it again: cotal history ${channel} --as ${name}`,
    });
  if (posted.kind === 'refused' && posted.reason === 'permission-denied')
    throw new Plane3Error('permission-denied', {
      detail: posted.detail,
      help: `ask an operator: cotal agent set ${name} --write CH (the whole list)`,
    });
  const receipt = proved(posted);
  const { seq, id, guarantee } = receipt;
  mesh.out.data(
    { channel, seq, id, class: receipt.class, guarantee },
    () => `${channel} ${seq}  ${id}  ${guarantee}`,
  );
}

/**
 * An unanswered post may be stored, whatever a later try is told. Under the same id it is stored once, however often it is sent.
 * A cluster has no stream for it during an election, or at a broker that is cut off.
 */
export async function untilTold<T>(
  send: (id: string) => Promise<Outcome<T, string>>,
  { isClustered = false } = {},
): Promise<Outcome<T, string>> {
  const id = randomUUID();
  const untilMs = performance.now() + POST_MAX_MS;
  let mayBeStored = false;
  for (;;) {
    const told = await send(id);
    if (told.kind === 'done') return told;
    mayBeStored ||= told.kind === 'unknown';
    const mayPass = told.kind === 'unknown' || (isClustered && told.reason === 'no-stream');
    if (!mayPass || performance.now() > untilMs) return mayBeStored ? unknown(causeOf(told)) : told;
    await sleep(POST_AGAIN_MS);
  }
}

/** Counts only: whose copies they are is the members' own affair. */
export async function receipt(
  mesh: MeshContext,
  channel: string,
  seq: number,
  name: string,
): Promise<void> {
  requireChannel(channel);
  requireAuth(mesh, 'receipt');
  const answer = await withMember(mesh, name, false, (m) => m.receipt(channel, seq));
  if (!answer.ok) throw refusalOf(answer);
  const { stored, pending, withheld, confirmed, disposed, unknown } = answer.data;
  const { handedOver, deadLettered, oldestAgeMs, asOf } = answer.data;
  const counts = {
    stored,
    confirmed,
    handed_over: handedOver,
    pending,
    withheld,
    disposed,
    dead_lettered: deadLettered,
    unknown,
  };
  mesh.out.data(
    { channel, seq, ...counts, oldest_age_ms: oldestAgeMs, as_of: new Date(asOf).toISOString() },
    () => {
      const told = Object.entries(counts).filter(([state, n]) => n > 0 || state === 'stored');
      const list = told.map(([state, n]) => `${n} ${state.replace('_', ' ')}`).join(', ');
      const age = oldestAgeMs === null ? '' : `; oldest unconfirmed ${ago(oldestAgeMs)}`;
      return `${channel} ${seq}  ${list}${age}`;
    },
  );
}
