// A consumer can end before its channel does: its replica lags, or an agent has had something stored under a subject
// that the broker's filters count wrongly (ADR 120). What the stream's leader gives one by one is right in both cases.
import {
  type ApiRefusal,
  type JetStreamApi,
  provedNextOf,
  type StoredMessage,
  unreadUpTo,
} from '@plane3/link';
import {
  brokerHeadersIn,
  chatFilter,
  done,
  type Outcome,
  parseChat,
  unknown,
} from '@plane3/protocol';
import type { Post } from '../plan.ts';
import type { ChannelPage, PageRange } from '../ports.ts';
import { PULL_BYTES } from './pull.ts';

/** Of all channels, for one page: between pages a catch-up can be ended, and tries a consumer again. */
const READS_MAX = 256;

export type Page = Omit<ChannelPage, 'evictedThrough'>;
type Result<T> = Outcome<T, ApiRefusal>;

export interface ChatStream {
  readonly api: JetStreamApi;
  readonly stream: string;
  readonly prefix: string;
}

/** The next page of a range of which a consumer says that it has no post. Mostly that is so, and proved by two or three calls. */
export async function leaderPage(chat: ChatStream, range: PageRange): Promise<Result<Page>> {
  const unread = await unreadUpTo(chat.api, chat.stream, range.toSeq, () => mayHold(chat, range));
  if (unread.kind !== 'done') return unread;
  if (unread.value === 'none') return done({ posts: [], nextSeq: undefined });
  if (unread.value === 'some') return walk(chat, range);
  return unknown(`the leader may have lost post ${range.toSeq}`);
}

async function mayHold(chat: ChatStream, range: PageRange): Promise<Result<boolean>> {
  const { api, stream, prefix } = chat;
  const { fromSeq, toSeq } = range;
  const filter = chatFilter(prefix, range.channel);
  let next = await api.nextOf(stream, filter, fromSeq);
  if (isNone(next)) {
    // A disk that fails a read says so too (ADR 101).
    const counted = await isCountedFrom(chat, filter, fromSeq);
    if (counted.kind !== 'done' || !counted.value) return counted;
    next = await api.nextOf(stream, filter, fromSeq); // it may have come just now
  }
  if (isNone(next)) next = await provedNextOf(api, stream, '>', fromSeq);
  return next.kind === 'done' ? done((next.value?.seq ?? Infinity) <= toSeq) : next;
}

const isNone = (read: Result<StoredMessage | undefined>): boolean =>
  read.kind === 'done' && read.value === undefined;

/** Yes also where the broker counts a message of `filter` and does not give its last. */
async function isCountedFrom(
  { api, stream }: ChatStream,
  filter: string,
  fromSeq: number,
): Promise<Result<boolean>> {
  const last = await api.lastOf(stream, filter);
  if (last.kind !== 'done') return last;
  return last.value === undefined
    ? api.hasSubject(stream, filter)
    : done(last.value.seq >= fromSeq);
}

/** By no filter. It never proves that the stream ends: the next page does. */
async function walk({ api, stream, prefix }: ChatStream, range: PageRange): Promise<Result<Page>> {
  const posts: Post[] = [];
  let nextSeq = range.fromSeq;
  for (let reads = 0, bytes = 0; reads < READS_MAX && bytes < PULL_BYTES; reads++) {
    if (posts.length >= range.postsMax) break;
    const next = await provedNextOf(api, stream, '>', nextSeq);
    if (next.kind !== 'done') return next;
    const m = next.value;
    if (m === undefined && reads === 0) return unknown('the leader has given a post, and now none');
    if (m === undefined) break;
    if (m.seq <= range.toSeq && parseChat(prefix, m.subject)?.channel === range.channel)
      posts.push(postOf(m));
    if (m.seq >= range.toSeq) return done({ posts, nextSeq: undefined });
    nextSeq = m.seq + 1;
    bytes += m.bytes + m.subject.length;
  }
  return done({ posts, nextSeq });
}

const postOf = (m: StoredMessage): Post => ({
  seq: m.seq,
  subject: m.subject,
  body: m.body,
  storedAtMs: Date.parse(m.time),
  brokerHeaders: brokerHeadersIn(m.headerNames()),
  pending: 0,
});
