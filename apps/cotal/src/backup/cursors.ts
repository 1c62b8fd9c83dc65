import { newestCursor } from '@plane3/deliveryd';
import type { JetStreamApi, StoredMessage } from '@plane3/link';
import { inboxCursorFilter, parseJson, type SpaceNames } from '@plane3/protocol';
import { proved } from '../proved.ts';
import type { Cursor } from './plan.ts';

/** The newest cursor message of each shard. */
export async function storedCursors(
  vault: JetStreamApi,
  { streams: { inbox }, prefix }: SpaceNames,
): Promise<StoredMessage[]> {
  const info = await vault.streamInfo(inbox, { subjectsFilter: inboxCursorFilter(prefix) });
  if (info.kind === 'refused' && info.reason === 'not-found') return [];
  const subjects = Object.keys(proved(info).state.subjects ?? {});
  const found = await Promise.all(subjects.map((s) => newestCursor(vault, inbox, s)));
  return found.flatMap((o) => proved(o) ?? []);
}

/** Up to where each shard has copied posts. */
export async function cursorsOf(vault: JetStreamApi, names: SpaceNames): Promise<Cursor[]> {
  const parsed = (await storedCursors(vault, names)).map((m) => parseJson(m.body));
  return parsed.flatMap((json) => (json.ok ? [json.value as Cursor] : []));
}
