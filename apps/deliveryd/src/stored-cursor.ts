import { newestCursor } from '@plane3/fan-out/nats';
import type { JetStreamApi } from '@plane3/link';
import {
  done,
  inboxCursorSubject,
  type Outcome,
  parseJson,
  type SpaceNames,
} from '@plane3/protocol';

/** What a start looks at before fan-out runs, which alone refuses a cursor that is unreadable. */
interface StoredCursor {
  /** When the broker stored it, RFC 3339. */
  readonly time: string;
  /** `undefined`: it is no JSON. */
  readonly noted:
    | {
        readonly incarnation?: string;
        readonly seq?: number;
        readonly revisions?: Readonly<Record<string, number>>;
      }
    | undefined;
}

/** Of one shard; `undefined`: it has none yet. */
export async function storedCursor(
  vault: JetStreamApi,
  { prefix, streams }: SpaceNames,
  shard: number,
): Promise<Outcome<StoredCursor | undefined, string>> {
  const cursor = await newestCursor(vault, streams.inbox, inboxCursorSubject(prefix, shard));
  if (cursor.kind !== 'done') return cursor;
  if (cursor.value === undefined) return done(undefined);
  const json = parseJson(cursor.value.body);
  const noted = (json.ok ? json.value : undefined) as StoredCursor['noted'];
  return done({ time: cursor.value.time, noted });
}
