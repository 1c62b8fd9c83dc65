import { lifecycleKey, MENTION_GENERATION, parseChat } from '@plane3/protocol';
import { isOwn } from './copy.ts';
import { type Judged, judge } from './judge.ts';
import type { MentionBudget } from './mention-budget.ts';
import type { MentionOutcome, Owed, Plan, Post, SoundPost } from './plan.ts';
import type { Directory } from './ports.ts';

/** Names of one post that are looked at; the rest counts as over budget. */
const MENTIONS_LOOKED_AT_MAX = 256;

export interface DecideContext {
  readonly prefix: string;
  readonly directory: Directory;
  readonly budget: MentionBudget;
  /** Whether the member's part of the store has room for one more such copy. */
  readonly hasRoom: (owed: Owed, post: SoundPost) => boolean;
  /** Signs a post once for all its copies; absent: no signature. */
  readonly sign?: (post: SoundPost, copies: number) => string | undefined;
}

/**
 * Who gets a copy of this post: one post and the directory in, one plan out. Membership and
 * authorised mention decide, never presence. The directory must be current.
 */
export function decide(
  post: Post,
  context: DecideContext,
  judged: Judged = judge(context.prefix, post),
): Plan {
  context.budget.rewindTo(post.seq);
  const nothing = {
    post,
    sound: undefined,
    copies: [],
    burial: undefined,
    mentions: [],
    signature: undefined,
  };
  if (judged.kind === 'buried') {
    const owedOn = judged.reason === 'crashed' ? durableChannelOf(post, context) : undefined;
    const burial = owedOn === undefined ? judged : { ...judged, owedOn };
    return { ...nothing, burial };
  }

  const sound = judged.post;
  const met = context.directory.classOf(sound.channel, sound);
  const ofMembers = met === 'live' ? [] : memberCopies(sound, context);
  const { copies, mentions } =
    met === 'durable'
      ? { copies: ofMembers, mentions: [] }
      : withMentions(ofMembers, sound, context);
  if (copies.length === 0) return { ...nothing, sound, mentions };

  const signature = context.sign?.(sound, copies.length);
  return { post, sound, copies, burial: undefined, mentions, signature };
}

/** Whether names and rights decide who gets a copy, and not memberships alone. */
export const resolvesMentions = (judged: Judged, directory: Directory): boolean =>
  judged.kind === 'sound' &&
  judged.post.mentions.length > 0 &&
  directory.classOf(judged.post.channel, judged.post) !== 'durable';

/** By the subject alone: the rest of the post is not looked at. */
function durableChannelOf(post: Post, { prefix, directory }: DecideContext): string | undefined {
  const channel = parseChat(prefix, post.subject)?.channel;
  return channel !== undefined && directory.classOf(channel, post) !== 'live' ? channel : undefined;
}

/** On a durable channel: each member at that sequence but the sender's own principal. */
function memberCopies(post: SoundPost, { directory, hasRoom }: DecideContext): Owed[] {
  const copies: Owed[] = [];
  for (const { member, generation } of directory.membersOf(post.channel, post.seq)) {
    if (isOwn(member, post.from)) continue;
    const owed = { member, generation, kind: 'durable' } as const;
    copies.push(hasRoom(owed, post) ? owed : { over: true, ...owed });
  }
  return copies;
}

/** On a live channel: each mentioned peer that may read it, joined or not, online or not. */
function withMentions(
  ofMembers: readonly Owed[],
  post: SoundPost,
  { directory, budget, hasRoom }: DecideContext,
): { readonly copies: Owed[]; readonly mentions: MentionOutcome[] } {
  const copies = [...ofMembers];
  const seen = new Set(copies.map((c) => c.member));
  const one = (name: string): MentionOutcome => {
    const who = directory.resolveMention(name);
    if (who === 'none') return 'nobody';
    if (who === 'ambiguous') return 'ambiguous';
    const member = lifecycleKey(who);
    if (isOwn(member, post.from)) return 'self';
    if (seen.has(member)) return 'same-member';
    seen.add(member);
    if (!directory.mayRead(member, post.channel)) return 'unauthorised';
    if (!budget.charge(post.from, post.seq, post.storedAtMs)) return 'over-budget';
    // Charged all the same, as it was the first time.
    if (directory.hasLeft?.(member, post) === true) return 'left';
    const owed = { member, generation: MENTION_GENERATION, kind: 'mention' } as const;
    copies.push(hasRoom(owed, post) ? owed : { over: true, ...owed });
    return 'copied';
  };
  const mentions = post.mentions.slice(0, MENTIONS_LOOKED_AT_MAX).map(one);
  for (let i = MENTIONS_LOOKED_AT_MAX; i < post.mentions.length; i++) mentions.push('over-budget');
  return { copies, mentions };
}
