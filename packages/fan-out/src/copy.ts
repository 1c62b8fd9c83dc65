import { entryId, HEADER, type LifecycleKey, MENTION_GENERATION } from '@plane3/protocol';
import type { FoundCopy } from './model.ts';
import type { Owed, SoundPost } from './plan.ts';

export type HeaderLines = readonly (readonly [string, string])[];

/**
 * The headers that all copies of one post share, built once. With the copy's message id, which is
 * its store id, and the fence's lines they are a whitelist: nothing of the post's own headers is
 * taken over, since a sender's `Nats-*` header would refuse or redirect the copy. They are few,
 * because every byte is written, stored and read once for each member.
 */
export function postHeaders(post: SoundPost, signature: string | undefined): HeaderLines {
  const lines: (readonly [string, string])[] = [
    [HEADER.channel, post.channel],
    [HEADER.from, post.from],
  ];
  if (signature !== undefined) lines.push([HEADER.keptSignature, signature]);
  return lines;
}

export const entryOf = (incarnation: string, seq: number, owed: Owed): string =>
  entryId({ incarnation, seq, member: owed.member, generation: owed.generation });

/**
 * Whether a copy found in the store is the owed one. A member's copy and a mention copy of one
 * post share the slot, so either stands for both; a copy of another generation belongs to a
 * closed membership and stands for nothing.
 */
export const standsFor = (found: FoundCopy, owed: Owed): boolean =>
  found.generation === owed.generation ||
  found.generation === MENTION_GENERATION ||
  owed.generation === MENTION_GENERATION;

/** Whether `member` is a lifecycle of the principal `from` (dot form). */
export const isOwn = (member: LifecycleKey, from: string): boolean =>
  member.startsWith(from) && member.charCodeAt(from.length) === 0x2e;
