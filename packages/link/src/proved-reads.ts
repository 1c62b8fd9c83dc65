// A broker whose disk fails a read answers that there is no such message. What it counts by subject it has in memory, and
// a message that it does give is the right one. These reads ask until one of the two bears the "none" out (ADR 101).
import { done, type Outcome, unknown } from '@plane3/protocol';
import type { ApiRefusal } from './api-codes.ts';
import type { LeaderReads, Read } from './leader-reads.ts';
import type { StoredMessage } from './stored-message.ts';
import { proveEnd, type UnreadApi } from './unread.ts';

export type ProvingApi = UnreadApi & Pick<LeaderReads, 'lastOf' | 'hasSubject'>;

/** Between two questions a message may come, and go again. */
const TRIES_MAX = 3;
/** Of a walk, which asks for each message. */
const WALK_MESSAGES_MAX = 4_096;
const WALK_BYTES_MAX = 32 << 20;
/** For the last of `>` the broker reads its last sequence, whose message may be gone. */
const ALL = '*.>';
const UNREADABLE = unknown(
  'the broker counts a message that it cannot read: a failing disk, or a damaged file',
);

/** Like `lastOf`, with one more call for `undefined`. Needs `STREAM.INFO`. */
export async function provedLastOf(
  api: ProvingApi,
  stream: string,
  subject: string,
): Promise<Read> {
  const last = await countedLastOf(api, stream, subject);
  return last === UNREADABLE ? walk(api, { stream, subject, fromSeq: 1 }, 'last') : last;
}

/** Like `nextOf`, with one or two more calls for `undefined`. Needs `STREAM.INFO`. */
export async function provedNextOf(
  api: ProvingApi,
  stream: string,
  subject: string,
  fromSeq: number,
): Promise<Read> {
  const next = await borneOut(
    () => api.nextOf(stream, subject, fromSeq),
    async () => {
      if (fromSeq <= 1) return api.hasSubject(stream, subject);
      const last = await countedLastOf(api, stream, subject);
      return last.kind === 'done' ? done((last.value?.seq ?? 0) >= fromSeq) : last;
    },
  );
  return next === UNREADABLE ? walk(api, { stream, subject, fromSeq }, 'first') : next;
}

/** Like `atSeq`, with one to three more calls for `undefined`. Needs `STREAM.INFO`. */
export async function provedAtSeq(api: LeaderReads, stream: string, seq: number): Promise<Read> {
  const there = await api.atSeq(stream, seq);
  if (there.kind !== 'done' || there.value !== undefined) return there;
  const next = await provedNextOf(api, stream, '>', seq);
  return next.kind === 'done' && next.value?.seq !== seq ? there : next;
}

function countedLastOf(api: ProvingApi, stream: string, subject: string): Promise<Read> {
  const filter = subject === '>' ? ALL : subject;
  return borneOut(
    () => api.lastOf(stream, filter),
    () => api.hasSubject(stream, filter),
  );
}

async function borneOut(
  read: () => Promise<Read>,
  isThere: () => Promise<Outcome<boolean, ApiRefusal>>,
): Promise<Read> {
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    const found = await read();
    if (found.kind !== 'done' || found.value !== undefined) return found;
    const there = await isThere();
    if (there.kind !== 'done') return there;
    if (!there.value) return found;
  }
  return UNREADABLE;
}

/**
 * A damaged message is counted too, and nobody should wait for it. The broker passes over such a one and stops at a
 * file that it cannot read, so whoever gets to the stream's last message has seen all that is left.
 */
async function walk(
  api: ProvingApi,
  { stream, subject, fromSeq }: { stream: string; subject: string; fromSeq: number },
  wanted: 'first' | 'last',
): Promise<Read> {
  const proved = await proveEnd(api, stream);
  if (proved.kind !== 'done') return proved;
  const end = await countedLastOf(api, stream, ALL);
  if (end.kind !== 'done' || end.value === undefined) return end;
  let found: StoredMessage | undefined;
  for (let seq = fromSeq, count = 0, bytes = 0; seq <= end.value.seq; count++) {
    if (count === WALK_MESSAGES_MAX || bytes > WALK_BYTES_MAX) return UNREADABLE;
    const next = await api.nextOf(stream, '>', seq);
    if (next.kind !== 'done') return next;
    if (next.value === undefined) return UNREADABLE;
    if (matches(subject, next.value.subject)) found = next.value;
    if (found !== undefined && wanted === 'first') return done(found);
    seq = next.value.seq + 1;
    bytes += next.value.bytes;
  }
  // A row that was written over before the walk came to it lies behind that end.
  const now = await (wanted === 'last'
    ? api.lastOf(stream, subject)
    : api.nextOf(stream, subject, fromSeq));
  return now.kind === 'done' && now.value === undefined ? done(found) : now;
}

function matches(filter: string, subject: string): boolean {
  const [wanted, tokens] = [filter.split('.'), subject.split('.')];
  const fits =
    wanted.at(-1) === '>' ? tokens.length >= wanted.length : tokens.length === wanted.length;
  return fits && wanted.every((token, i) => token === '*' || token === '>' || token === tokens[i]);
}
