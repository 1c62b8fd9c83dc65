// The leader of a replicated stream may acknowledge messages before it writes them. Where that write fails it goes on
// leading until the next one, and says of them that there are none. But it does not list them as removed (ADR 107).
import type { StreamInfo } from '@nats-io/jetstream';
import { done, type Outcome } from '@plane3/protocol';
import type { ApiRefusal, JetStreamApi } from './api.ts';

/** The list of removed sequences has no pages: this is about 1 MB. */
export const LISTED_MAX = 100_000;

/**
 * `denied`: the leader counts a message that it does not give; another replica has it.
 * `unproved`: too many were removed to tell that from `none`. Both end with the stream's next message.
 */
export type Unread = 'some' | 'none' | 'denied' | 'unproved';

export type UnreadApi = Pick<JetStreamApi, 'isClustered' | 'nextOf' | 'streamInfo'>;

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

/** Whether the stream's last message is neither `denied` nor `unproved`. Asks only a cluster. */
export async function isEndProved(
  api: UnreadApi,
  stream: string,
): Promise<Outcome<boolean, ApiRefusal>> {
  if (!api.isClustered) return done(true);
  const info = await api.streamInfo(stream);
  const doubt = info.kind === 'done' ? await doubtOf(api, stream, info.value.state.last_seq) : info;
  return doubt.kind === 'done' ? done(doubt.value === undefined) : doubt;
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
  if (!mayDeny(counted.value, seq)) return done(undefined);
  if (removedOf(counted.value) > LISTED_MAX) return done('unproved');
  const listed = await api.streamInfo(stream, { listsRemoved: true });
  if (listed.kind !== 'done') return listed;
  const { deleted = [] } = listed.value.state;
  // Where the first write to a file has failed, those are listed, and counted as messages too.
  const isRemoved = deleted.includes(seq) && deleted.length <= removedOf(listed.value);
  return done(isRemoved || !mayDeny(listed.value, seq) ? undefined : 'denied');
}

const mayDeny = ({ config, state }: StreamInfo, seq: number): boolean =>
  config.num_replicas > 1 && state.messages > 0 && state.first_seq <= seq && seq <= state.last_seq;

const removedOf = ({ state }: StreamInfo): number =>
  state.last_seq - state.first_seq + 1 - state.messages;
