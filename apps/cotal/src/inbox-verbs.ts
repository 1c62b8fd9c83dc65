import {
  type HistoryPost,
  type Item,
  type Member,
  type Notice,
  RECEIVE_WAIT_MAX_MS,
  type Received,
  type Shown,
} from '@plane3/member';
import { ERRORS, headerText, Plane3Error } from '@plane3/protocol';
import type { MeshContext } from './context.ts';
import {
  identity,
  joinedText,
  joinForGood,
  notJoined,
  requireChannel,
  withMember,
} from './member-verbs.ts';
import { printable } from './output.ts';
import { proved } from './proved.ts';

export interface InboxFlags {
  readonly follow?: boolean;
  /** Joined first: their live posts come too. */
  readonly join?: readonly string[];
  readonly peek?: boolean;
  readonly max?: number;
  readonly waitMs?: number | undefined;
}

/** Of one look; who follows stays. */
const INBOX_MAX_DEFAULT = 1_000;
const FOLLOW_WAIT_MS = 5_000;

/** Surfaces on standard output, then confirms; a peek confirms nothing. */
export async function inbox(mesh: MeshContext, name: string, f: InboxFlags): Promise<number> {
  const channels = f.join ?? [];
  for (const channel of channels) requireChannel(channel);
  if (mesh.record.mode === 'open' && channels.length === 0)
    mesh.out.note('open mode is live only, so nothing waits; to listen: --follow --join CH');
  const stop = new AbortController();
  const handler = (): void => stop.abort();
  process.on('SIGINT', handler).on('SIGTERM', handler);
  try {
    return await withMember(mesh, name, f.follow === true, async (m, userKey) => {
      for (const channel of channels) {
        const report = await joinForGood(mesh, m, channel);
        if (!report.live) throw notJoined(report, name);
        mesh.out.note(joinedText(report));
      }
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

/** The daemon tells more gaps once the first are acknowledged; a full store makes new ones all the time. */
const GAP_PAGES_MAX = 32;

export async function drain(
  mesh: MeshContext,
  member: Member,
  f: InboxFlags & { readonly inDoubt?: () => Promise<void> },
  signal: AbortSignal,
): Promise<number> {
  const follow = f.follow === true;
  const max = f.max ?? (follow ? Number.POSITIVE_INFINITY : INBOX_MAX_DEFAULT);
  const peek = f.peek === true;
  const untilMs = performance.now() + (f.waitMs ?? 0);
  let shown = 0;
  let gapPages = 0;
  let last: Received | undefined;
  let told: string | undefined;
  while (shown < max && !signal.aborted) {
    // One look waits for its first message only.
    const leftMs = shown + gapPages === 0 ? Math.max(0, untilMs - performance.now()) : 0;
    const waitMs = follow ? FOLLOW_WAIT_MS : leftMs;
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
    if (waitMs > RECEIVE_WAIT_MAX_MS && isEmpty(last)) continue;
    const mayHaveGaps = last.notices.some(isGap) && ++gapPages < GAP_PAGES_MAX;
    const goesOn = last.items.length > 0 || mayHaveGaps || last.notices.some(mayHeal);
    if (!follow && (!goesOn || peek)) break;
  }
  if (follow) return 0;
  const more = last?.more ?? 0;
  if (more > 0) mesh.out.note(`${more} more wait`);
  if (last?.mail === 'unknown') {
    mesh.out.warn(unknownText(last.reason ?? 'no answer'));
    return ERRORS['not-serving'].exitCode;
  }
  if (gapPages >= GAP_PAGES_MAX && last?.notices.some(isGap))
    mesh.out.note('more notices of lost posts may wait');
  else if (more === 0 && shown === 0) mesh.out.note('no mail');
  return 0;
}

const isEmpty = (r: Received): boolean => r.items.length + r.notices.length === 0;

const isGap = (n: Notice): boolean => n.reason === 'lost';

/** It has ended a wait early, and a renewed credential would be taken up. */
const mayHeal = (n: Notice): boolean => n.reason === 'credential' && !n.isNewKey;

const unknownText = (why: string): string => `unknown whether there is more: ${why}`;

/** An id is its sender's choice. */
const ID_SHOWN_BYTES = 64;

async function confirm(mesh: MeshContext, item: Item): Promise<void> {
  const confirmed = await item.confirm();
  if (confirmed.kind !== 'done')
    mesh.out.warn(
      `${placeOf(item)} ${headerText(item.id, ID_SHOWN_BYTES)}: shown, but not confirmed; it may come again`,
    );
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
    case 'credential':
      return { code: n.code };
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
