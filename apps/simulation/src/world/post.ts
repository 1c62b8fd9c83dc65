import { type LifecycleKey, parseChat, principalId } from '@plane3/protocol';
import type { Stored } from '../broker/shelf.ts';

/** How bad posts are marked by whoever makes them. */
export const BAD = '"bad"';

/** A post as the channel stream has it. */
export interface Post {
  readonly seq: number;
  readonly channel: string;
  /** By the broker's clock. */
  readonly storedAtMs: number;
  /** Principal of the sender. */
  readonly from: string;
  readonly mentions: readonly string[];
  readonly texts: readonly string[];
  /** Malformed or forged: nobody may ever see it. */
  readonly isBad: boolean;
}

export function postOf(prefix: string, m: Stored): Post {
  const at = parseChat(prefix, m.subject);
  const text = m.body.toString();
  const isBad = at === undefined || text.includes(BAD);
  const { mentions = [], parts = [] } = (isBad ? {} : JSON.parse(text)) as {
    readonly mentions?: string[];
    readonly parts?: { readonly text?: string }[];
  };
  const from = at === undefined ? '' : principalId(at.from);
  const texts = parts.flatMap((part) => part.text ?? []);
  return { seq: m.seq, storedAtMs: m.ms, channel: at?.channel ?? '', from, mentions, texts, isBad };
}

/** Of a post of the workload, wherever its body lies. */
export const textOf = (body: Buffer): string => /"text":"([^"]*)"/.exec(body.toString())?.[1] ?? '';

export const isMentioned = (member: LifecycleKey, post: Post): boolean =>
  post.mentions.includes(member.split('.')[1] ?? '');
