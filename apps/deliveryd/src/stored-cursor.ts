import { newestCursor } from '@plane3/fan-out/nats';
import type { JetStreamApi, StoredMessage } from '@plane3/link';
import {
  done,
  inboxCursorFilter,
  inboxCursorSubject,
  type Outcome,
  parseJson,
  type SpaceNames,
} from '@plane3/protocol';

/** Up to where a shard has copied posts, and which rows it had seen by then. */
export interface Cursor {
  readonly incarnation: string;
  readonly seq: number;
  /** When the post there, or the last one before it, was stored, ms. */
  readonly postAtMs?: number;
  /** Last sequences of the buckets that say who is owed what. */
  readonly revisions?: Readonly<Record<string, number>>;
}

/** With what its message says. */
export interface StoredCursor extends Cursor {
  readonly shard: number;
  /** When the broker stored the cursor itself. */
  readonly storedAtMs: number;
  /** Incarnation of the process that wrote it. */
  readonly writer?: string;
}

/** `undefined`: it is no JSON. */
export function notedIn({ subject, time, body }: StoredMessage): StoredCursor | undefined {
  const json = parseJson(body);
  if (!json.ok || json.value === null) return undefined;
  const shard = Number(subject.split('.').at(-1));
  return { ...(json.value as Cursor), shard, storedAtMs: Date.parse(time) };
}

/** Of one shard; `undefined`: it has none yet, or one that is no JSON, which is for fan-out to refuse. */
export async function storedCursor(
  vault: JetStreamApi,
  { prefix, streams }: SpaceNames,
  shard: number,
): Promise<Outcome<StoredCursor | undefined, string>> {
  const cursor = await newestCursor(vault, streams.inbox, inboxCursorSubject(prefix, shard));
  return cursor.kind === 'done' ? done(cursor.value && notedIn(cursor.value)) : cursor;
}

/** The newest cursor message of each shard; none where there is no member store. */
export async function cursorMessages(
  vault: JetStreamApi,
  { streams: { inbox }, prefix }: SpaceNames,
): Promise<Outcome<StoredMessage[]>> {
  const info = await vault.streamInfo(inbox, { subjectsFilter: inboxCursorFilter(prefix) });
  if (info.kind === 'refused' && info.reason === 'not-found') return done([]);
  if (info.kind !== 'done') return info;
  const subjects = Object.keys(info.value.state.subjects ?? {});
  const messages: StoredMessage[] = [];
  for (const newest of await Promise.all(subjects.map((s) => newestCursor(vault, inbox, s)))) {
    if (newest.kind !== 'done') return newest;
    if (newest.value !== undefined) messages.push(newest.value);
  }
  return done(messages);
}

/** Up to where each shard has copied posts. */
export async function cursorsOf(
  vault: JetStreamApi,
  names: SpaceNames,
): Promise<Outcome<StoredCursor[]>> {
  const messages = await cursorMessages(vault, names);
  return messages.kind === 'done'
    ? done(messages.value.flatMap((m) => notedIn(m) ?? []))
    : messages;
}
