import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type HistoryPost,
  type Item,
  type JoinReport,
  Member,
  type Notice,
  type Received,
  type Shown,
} from '@plane3/member';
import { ERRORS, isChannel, type Outcome, Plane3Error } from '@plane3/protocol';
import { newUid } from '@plane3/space';
import { agentFile, type Identity, identityOf, type MeshContext, requireAuth } from './context.ts';
import { ago, printable } from './output.ts';
import { proved } from './proved.ts';
import { refusalOf } from './refusal.ts';

async function identity(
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

/** 0: what the channel's class promises holds. 3: joined live, durable backstop unestablished. */
export async function join(mesh: MeshContext, channel: string, name: string): Promise<number> {
  requireChannel(channel);
  const report = await withMember(mesh, name, false, (m) => m.join(channel));
  const value = {
    channel,
    live: report.live,
    durable: report.durable,
    generation: report.generation ?? null,
    join_cursor: report.joinCursor ?? null,
    reason: report.reason ?? null,
    ...(report.lost === undefined ? {} : { lost: report.lost }),
  };
  mesh.out.data(value, () => {
    if (!report.live) return `${channel}: not joined (${report.reason ?? 'unknown'})`;
    if (report.durable)
      return `${channel}: joined durable (generation ${report.generation}, from ${report.joinCursor})`;
    return report.reason === undefined
      ? `${channel}: joined live`
      : `${channel}: joined live, durable backstop unestablished (${report.reason})`;
  });
  if (!report.live) throw notJoined(report, name);
  return report.durable || report.reason === undefined ? 0 : ERRORS['not-serving'].exitCode;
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
      help: `the daemon may still be at it; ask again: cotal leave ${channel} --as ${name}; if that does not help: cotal status`,
    });
  if (left.kind === 'refused')
    throw new Plane3Error(left.reason === 'rejected' ? 'failed-precondition' : left.reason, {
      detail: left.detail,
    });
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
    ...(flags.mention === undefined ? {} : { mentions: flags.mention }),
    ...(flags.data === undefined ? {} : { data: parseData(flags.data) }),
  };
  const posted = await withMember(mesh, name, false, (m) =>
    untilTold((id) => m.post(channel, text, { ...options, id })),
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

/** An unanswered post may be stored. Under the same id it is stored once, however often it is sent. */
export async function untilTold<T>(
  send: (id: string) => Promise<Outcome<T, string>>,
): Promise<Outcome<T, string>> {
  const id = randomUUID();
  const untilMs = performance.now() + POST_MAX_MS;
  for (;;) {
    const told = await send(id);
    if (told.kind !== 'unknown' || performance.now() > untilMs) return told;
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

function parseData(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw new Plane3Error('usage', { detail: '--data is not JSON' });
  }
}

export interface InboxFlags {
  readonly follow?: boolean;
  readonly peek?: boolean;
  readonly max?: number;
  readonly waitMs?: number | undefined;
}

/** Of one look; who follows stays. */
const INBOX_MAX_DEFAULT = 1_000;
const FOLLOW_WAIT_MS = 5_000;

/** Surfaces on standard output, then confirms; a peek confirms nothing. */
export async function inbox(mesh: MeshContext, name: string, f: InboxFlags): Promise<number> {
  const stop = new AbortController();
  const handler = (): void => stop.abort();
  process.on('SIGINT', handler).on('SIGTERM', handler);
  try {
    return await withMember(mesh, name, f.follow === true, (m, userKey) => {
      const inDoubt = async () =>
        m.state().connected ? undefined : requireSameKey(mesh, name, userKey);
      return drain(mesh, m, { ...f, inDoubt }, stop.signal);
    });
  } finally {
    process.off('SIGINT', handler).off('SIGTERM', handler);
  }
}

/** Throws once the agent has another key, or none: no connection of this process is taken again. */
async function requireSameKey(
  mesh: MeshContext,
  name: string,
  userKey: string | undefined,
): Promise<void> {
  if ((await identity(mesh, name)).userKey !== userKey)
    throw new Plane3Error('failed-precondition', {
      detail: `${name} has a new key, and the old one is taken no more`,
      help: 'the same again',
    });
}

export async function drain(
  mesh: MeshContext,
  member: Member,
  f: InboxFlags & { readonly inDoubt?: () => Promise<void> },
  signal: AbortSignal,
): Promise<number> {
  const follow = f.follow === true;
  const max = f.max ?? (follow ? Number.POSITIVE_INFINITY : INBOX_MAX_DEFAULT);
  const peek = f.peek === true;
  let shown = 0;
  let last: Received | undefined;
  let told: string | undefined;
  while (shown < max && !signal.aborted) {
    const waitMs = follow ? FOLLOW_WAIT_MS : shown === 0 ? (f.waitMs ?? 0) : 0;
    const maxEntries = Math.min(64, max - shown);
    last = await member.receive({ maxEntries, waitMs, peek, signal });
    for (const notice of last.notices) await showNotice(mesh, notice, peek);
    const confirms = [];
    for (const item of last.items) {
      if (!(await show(mesh, item))) return 0;
      shown++;
      if (!peek) confirms.push(confirm(mesh, item));
    }
    await Promise.all(confirms);
    const doubt = last.mail === 'unknown' ? (last.reason ?? 'no answer') : undefined;
    if (follow && doubt !== undefined) await f.inDoubt?.();
    if (follow && doubt !== told && !signal.aborted)
      mesh.out.note(doubt === undefined ? 'connected to the daemon again' : unknownText(doubt));
    told = doubt;
    if (!follow && (last.items.length === 0 || peek)) break;
  }
  if (follow) return 0;
  const more = last?.more ?? 0;
  if (more > 0) mesh.out.note(`${more} more wait`);
  if (last?.mail === 'unknown') {
    mesh.out.warn(unknownText(last.reason ?? 'no answer'));
    return ERRORS['not-serving'].exitCode;
  }
  if (more === 0 && shown === 0) mesh.out.note('no mail');
  return 0;
}

const unknownText = (why: string): string => `unknown whether there is more: ${why}`;

async function confirm(mesh: MeshContext, item: Item): Promise<void> {
  const confirmed = await item.confirm();
  if (confirmed.kind !== 'done')
    mesh.out.warn(`${placeOf(item)} ${item.id}: shown, but not confirmed; it will come again`);
}

/** A direct message has no channel. */
const placeOf = ({ channel }: Shown): string => channel ?? 'direct';

const jsonOf = ({ channel, seq, id, from, text, data, message: { parts } }: Shown) => ({
  channel: channel ?? null,
  seq: seq ?? null,
  id,
  from,
  text,
  data: data ?? null,
  ...(parts.every((p) => p.kind === 'text' || p.kind === 'data') ? {} : { parts }),
});

/** With every part: what is printed is confirmed. */
function humanText(s: Shown): string {
  const others = s.message.parts.filter((p) => p.kind !== 'text').map((p) => JSON.stringify(p));
  const all = [s.text, ...others].filter((text) => text !== '').join('  ');
  // Else a sender could write a line that passes for a post of another.
  const lines = printable(all).replaceAll(/[\n\u2028\u2029]/g, '\n  | ');
  return `${placeOf(s)} ${s.seq ?? '-'}  ${s.from}: ${lines}`;
}

/** Whether it was taken by whoever reads the output. */
function show(mesh: MeshContext, item: Item): Promise<boolean> {
  const { redelivered } = item;
  const isDirect = item.kind === 'direct';
  const value = {
    kind: isDirect ? 'durable' : item.kind,
    ...jsonOf(item),
    redelivered,
    ...(isDirect ? { direct: true } : {}),
  };
  return mesh.out.line(value, () => `${humanText(item)}${redelivered ? '  (again)' : ''}`);
}

/** A loss is told anew until it was shown. */
async function showNotice(mesh: MeshContext, notice: Notice, peek: boolean): Promise<void> {
  const { kind, channel, reason, text } = notice;
  const value = { kind, channel, reason, ...noticeFacts(notice), text };
  const shown = await mesh.out.line(value, () => `notice: ${text}`);
  if (notice.reason === 'lost' && shown && !peek) await notice.confirm();
}

function noticeFacts(n: Notice): Readonly<Record<string, unknown>> {
  switch (n.reason) {
    case 'live-gap':
      return { away_ms: n.awayMs };
    case 'live-overflow':
      return { count: n.count };
    case 'lost':
      return { lost: { from: n.from, to: n.to }, why: n.why };
    case 'history-unknown':
      return { why: n.why };
    case 'given-up':
      return { from: n.from, id: n.id, why: n.why };
  }
}

/** Rights-bounded: what the agent may read now, whoever wrote it. Confirms nothing. */
export async function history(
  mesh: MeshContext,
  channel: string,
  name: string,
  last: number,
): Promise<void> {
  requireChannel(channel);
  const read = await withMember(mesh, name, false, (m) => m.history(channel, { last }));
  if (read.kind === 'refused' && read.reason === 'permission-denied')
    throw new Plane3Error('permission-denied', {
      detail: read.detail,
      help: `ask an operator: cotal agent set ${name} --read CH (the whole list)`,
    });
  const { posts, more } = proved(read);
  for (const post of posts) await showPast(mesh, post);
  if (posts.length === 0) mesh.out.note('no posts are kept');
  else if (more) mesh.out.note('older ones are kept: --last N shows more');
}

const showPast = (mesh: MeshContext, post: HistoryPost): Promise<boolean> =>
  mesh.out.line({ kind: post.kind, ...jsonOf(post), redelivered: false }, () => humanText(post));
