import type { Cursor } from '@plane3/deliveryd';
import { Plane3Error, parseJson } from '@plane3/protocol';
import { RESTORING, type StreamCopy } from '@plane3/space';
import { type Found, type Plan, placeOf } from './plan.ts';

/**
 * What shows that a backup lacks posts which the mesh had. Cursors are saved before the channel stream is copied,
 * so one beyond that copy means a lost end, or a replica that has lost them.
 */
export function lackedPosts(copies: readonly StreamCopy[]): string | undefined {
  const chat = copies.find((c) => c.role === 'chat');
  if (chat === undefined) return undefined;
  const end = chat.head.state.last_seq;
  for (const { base64 } of copies.flatMap((c) => c.cursors ?? [])) {
    const json = parseJson(Buffer.from(base64, 'base64'));
    const cursor = json.ok ? (json.value as Cursor | null) : null;
    if (cursor?.incarnation === chat.incarnation && cursor.seq > end)
      return `this backup lacks posts: its channel stream ends at ${end}, and members had copies up to ${cursor.seq}`;
  }
  return undefined;
}

/** Before anything is deleted: such a backup takes the place of no channel stream that goes as far. Another replica of that may have them. */
export function requirePostsKept({ keep, replace }: Plan, { streams }: Found): void {
  const chat = replace.find((c) => c.role === 'chat');
  const now = chat && streams.get(placeOf(chat));
  if (chat === undefined || now === undefined || now.incarnation === RESTORING) return;
  const detail = lackedPosts([...keep, ...replace]);
  if (detail !== undefined && now.lastSeq >= chat.head.state.last_seq)
    throw new Plane3Error('failed-precondition', { detail, help: 'take another backup' });
}
