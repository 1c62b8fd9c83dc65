// The leader of a replicated stream may acknowledge messages before it writes them. Where that write fails it goes on
// leading until the next one, and says of them that there are none. Its lists of what is removed and lost tell the truth (ADR 107).
import { done, type Outcome, unknown } from '@plane3/protocol';
import type { ApiRefusal } from './api-codes.ts';
import type { LeaderReads } from './leader-reads.ts';

/** The list of removed sequences has no pages: this is about 1 MB. */
export const LISTED_MAX = 100_000;

/**
 * `denied`: the leader does not give a message that nobody has removed; another replica has it.
 * `unproved`: too many were removed to tell that from `none`. Both end with the stream's next message.
 */
export type Unread = 'some' | 'none' | 'denied' | 'unproved';

export type UnreadApi = Pick<LeaderReads, 'isClustered' | 'nextOf' | 'streamInfo'>;

/**
 * What `hasAny` asks the leader, with its "no" proved up to `endSeq`: two to four more calls, on a cluster only.
 * Needs `STREAM.INFO`.
 */
export async function unreadUpTo(
  api: UnreadApi,
  stream: string,
  endSeq: number,
  hasAny: () => Promise<Outcome<boolean, ApiRefusal>>,
): Promise<Outcome<Unread, ApiRefusal>> {
  let any = await hasAny();
  if (any.kind === 'done' && !any.value && api.isClustered) {
    const doubt = await doubtOf(api, stream, endSeq);
    if (doubt.kind !== 'done') return doubt;
    if (doubt.value !== undefined) return done(doubt.value);
    any = await hasAny(); // the proof may be of the next leader
  }
  return any.kind === 'done' ? done(any.value ? 'some' : 'none') : any;
}

/** `unknown` while the stream's last message is `denied` or `unproved`. Asks only a cluster. */
export async function proveEnd(api: UnreadApi, stream: string): Promise<Outcome<void, ApiRefusal>> {
  if (!api.isClustered) return done(undefined);
  const info = await api.streamInfo(stream);
  if (info.kind !== 'done') return info;
  const doubt = await doubtOf(api, stream, info.value.state.last_seq);
  if (doubt.kind !== 'done') return doubt;
  if (doubt.value === undefined) return done(undefined);
  const broker = info.value.cluster?.leader;
  return unknown(
    `${broker} does not give the last message of ${stream}: if its disk fails, stop it`,
  );
}

async function doubtOf(
  api: UnreadApi,
  stream: string,
  seq: number,
): Promise<Outcome<'denied' | 'unproved' | undefined, ApiRefusal>> {
  const next = await api.nextOf(stream, '>', seq);
  if (next.kind !== 'done') return next;
  if (next.value !== undefined) return done(undefined); // nothing is written behind a failed write
  const counted = await api.streamInfo(stream);
  if (counted.kind !== 'done') return counted;
  if (counted.value.config.num_replicas <= 1) return done(undefined);
  if ((counted.value.state.num_deleted ?? 0) > LISTED_MAX) return done('unproved');
  const listed = await api.streamInfo(stream, { listsRemoved: true });
  if (listed.kind !== 'done') return listed;
  const { messages, first_seq, last_seq, last_ts, deleted, lost } = listed.value.state;
  const isCounted = messages > 0 && first_seq <= seq && seq <= last_seq && !deleted?.includes(seq);
  // A failed first write of a file is listed as removed, and as lost. So is what a broker missed at its start,
  // though it has expired everywhere: nothing would end that doubt.
  const hasLedThen = Date.parse(listed.value.cluster?.leader_since ?? '') <= Date.parse(last_ts);
  return done(isCounted || (hasLedThen && lost?.msgs?.includes(seq)) ? 'denied' : undefined);
}
