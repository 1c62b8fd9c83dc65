import {
  incarnationMark,
  inexactMark,
  JetStreamApi,
  type Link,
  type StreamInfo,
} from '@plane3/link';
import { Plane3Error, spaceNames } from '@plane3/protocol';
import {
  CLOSED_ROLES,
  piecesOf,
  RESTORING,
  rowsOf,
  type StreamCopy,
  streamSpecs,
  UNSET_FIELDS,
} from '@plane3/space';
import { copyIn, putRows } from '@plane3/space/nats';
import { proved } from '../proved.ts';
import { forkMark } from './forks.ts';

/** Those that a stream of this role has in every space. */
function denialsOf(role: StreamCopy['role']) {
  const config = streamSpecs(spaceNames('any')).find((s) => s.role === role)?.config;
  return (
    config && { deny_delete: config.deny_delete, deny_purge: config.deny_purge, sealed: false }
  );
}

const configAs = ({ role, head: { config, state } }: StreamCopy, incarnation: string) => ({
  ...config,
  // No daemon starts with one, and no update takes `persist_mode`, a denial or a seal away.
  ...Object.fromEntries(UNSET_FIELDS.map((field) => [field, undefined])),
  ...denialsOf(role),
  metadata: {
    ...(config['metadata'] as object),
    ...incarnationMark(incarnation),
    ...forkMark(config, state.last_seq),
  },
});

const isClosed = (s: StreamCopy): boolean => CLOSED_ROLES.some((role) => role === s.role);

const isMarked = (s: StreamCopy): boolean =>
  isClosed(s) || Boolean(s.later?.bytes || s.cursors?.length);

/** Of a transfer that is cut off a cluster keeps an empty stream with just this configuration. */
const configMeanwhile = (s: StreamCopy) => ({
  ...configAs(s, isMarked(s) ? RESTORING : s.incarnation),
  // It may have been lowered since a message was stored; `up` sets it again.
  max_msg_size: -1,
  // Not to be guessed: an agent can aim a reply at any subject that it knows.
  ...(isClosed(s) ? { subjects: [`${RESTORING}.${crypto.randomUUID()}.>`] } : {}),
});

/**
 * Makes one stream of a backup, with what was kept beside its copy; answers what the broker has then.
 * One that is closed, or has later rows or cursors, counts as another stream until `markFinished`: a restore
 * that follows one that was cut off replaces it.
 */
export async function putBack(
  link: Link,
  folder: string,
  s: StreamCopy,
): Promise<StreamInfo['state']> {
  const head = { ...s.head, config: configMeanwhile(s) };
  const { state } = proved(await copyIn(link, s.name, head, piecesOf(folder, s)));
  const { last_seq: lastSeq, messages } = s.head.state;
  // What was stored while it was copied may be in it; rows that have an age may have ended since.
  if (state.last_seq < lastSeq)
    throw new Plane3Error('failed-precondition', {
      detail: `${s.name} has ${state.messages} messages up to ${state.last_seq}, not ${messages} up to ${lastSeq}`,
      help: 'try again',
    });
  if (s.later) proved(await putRows(link, rowsOf(folder, s.later)));
  const api = new JetStreamApi(link);
  // Without its cursor a shard would copy all posts again, however long ago they were confirmed.
  for (const cursor of s.cursors ?? [])
    if (proved(await api.lastOf(s.name, cursor.subject)) === undefined)
      proved(await putRows(link, [cursor]));
  return proved(await api.streamInfo(s.name)).state;
}

/** Once all streams are back. */
export async function markFinished(api: JetStreamApi, s: StreamCopy): Promise<void> {
  if (!isMarked(s)) return;
  const config = configAs(s, s.incarnation);
  const metadata = { ...config.metadata, ...(s.role === 'chat' && (await markIfMoved(api, s))) };
  proved(await api.call(`STREAM.UPDATE.${s.name}`, { ...config, metadata }));
}

/** A stream that stood still while it was copied comes back as it was. This one has taken nothing since. */
async function markIfMoved(api: JetStreamApi, { name, head }: StreamCopy) {
  const { last_seq, messages } = proved(await api.streamInfo(name)).state;
  const stoodStill = last_seq === head.state.last_seq && messages === head.state.messages;
  return stoodStill ? {} : inexactMark(last_seq);
}
