import {
  copyMessageId,
  done,
  type LifecycleKey,
  MENTION_GENERATION,
  type Outcome,
  refused,
  unknown,
} from '@plane3/protocol';
import { entryOf, isOwn, postHeaders } from './copy.ts';
import { judge } from './judge.ts';
import type { Loss } from './losses.ts';
import type { Answer } from './model.ts';
import type { SoundPost } from './plan.ts';
import type { CopyStore, CopyToStore, PostSource, ScannedCopy } from './ports.ts';
import { ATTEMPTS_MAX } from './proving.ts';
import type { Rests } from './rests.ts';
import type { Trials } from './trials.ts';

/** What a member missed between its join cursor and the moment at which fan-out took it up. */
export interface CatchUpRequest {
  readonly member: LifecycleKey;
  readonly channel: string;
  readonly generation: number;
  /** Exclusive: the join cursor. */
  readonly from: number;
  /** Inclusive: the last post decided before the membership was seen. */
  readonly to: number;
}

export interface CaughtUp {
  readonly copied: number;
  /** Copies that were there already, from an attempt that a crash cut short. */
  readonly present: number;
  /** Posts that are too large for a copy. */
  readonly tooLarge: number;
  /** Posts for which the member's part of the store had no room. */
  readonly overLimit: number;
  /** Both inclusive: posts of the channel in here are gone, or cannot be shown to be kept. */
  readonly lost?: { readonly from: number; readonly to: number };
}

export type CatchUpRefusal =
  | 'stopped'
  | 'settled'
  | 'fence-lost'
  | 'store-full'
  | 'store-recreated'
  | 'permission-denied'
  | 'missing'
  | 'rejected';

/** Posts read at a time; each page is proved before the next is read. */
const CATCH_UP_PAGE_POSTS = 256;
/** Repeats of one page after an unknown answer. */
const CATCH_UP_TRIES_MAX = 5;

export interface CatchUpContext {
  readonly prefix: string;
  readonly incarnation: string;
  readonly source: PostSource;
  readonly trials: Trials;
  readonly store: CopyStore;
  readonly sign?: (post: SoundPost, copies: number) => string | undefined;
  /** Why to end: the member was settled, fan-out stopped. Asked before each page, each write, and each copy that is scanned. */
  readonly ended: () => 'settled' | 'stopped' | undefined;
  /** Of all catch-ups together: their pages can come in one turn. */
  readonly rests: Rests;
  /** Copies of the range lie above this sequence of the store. Asked for each scan. */
  readonly storeFloor: () => number;
  /** Whether the member's part of the store has room for one more copy of this size. */
  readonly hasRoom: (bytes: number) => boolean;
  readonly noteLosses: (losses: readonly Loss[]) => Promise<Answer>;
  readonly onStored: (post: SoundPost, storeSeq: number, signature: string | undefined) => void;
  /** From there on lie copies of an earlier attempt. `onStored` tells only those whose posts are still kept. */
  readonly onFound: (fromStoreSeq: number) => void;
  readonly onFenceLost: (detail: string) => void;
}

type Result<T> = Outcome<T, CatchUpRefusal>;

/**
 * Copies (from, to] of one channel for one member under the same store ids as fan-out uses, so
 * that an attempt after a crash finds what the first one stored. Copies are proved like any other.
 */
export async function catchUp(
  request: CatchUpRequest,
  context: CatchUpContext,
): Promise<Result<CaughtUp>> {
  const total = { copied: 0, present: 0, tooLarge: 0, overLimit: 0 };
  const { channel, to } = request;
  let evictedThrough = 0;
  let present = await presentCopies(request, context);
  let tries = 0;
  for (
    let fromSeq: number | undefined = request.from + 1;
    fromSeq !== undefined && fromSeq <= to;
  ) {
    const why = context.ended();
    if (why !== undefined) return refused(why);
    if (present.kind !== 'done') return present;
    const range = { channel, fromSeq, toSeq: to, postsMax: CATCH_UP_PAGE_POSTS };
    const page = await context.source.read(range);
    const found = present.value;
    while (context.rests.isDue) await context.rests.take();
    const copied =
      page.kind === 'done'
        ? await context.rests.work(() => copyPage(page.value.posts, found, request, context))
        : page;
    if (copied.kind === 'refused') return copied;
    if (copied.kind === 'unknown' || page.kind !== 'done') {
      if (++tries >= CATCH_UP_TRIES_MAX)
        return copied.kind === 'unknown' ? copied : unknown('read');
      present = await presentCopies(request, context);
      continue;
    }
    tries = 0;
    total.copied += copied.value.copied;
    total.present += copied.value.present;
    total.tooLarge += copied.value.tooLarge;
    total.overLimit += copied.value.overLimit;
    evictedThrough = Math.max(evictedThrough, Math.min(page.value.evictedThrough, to));
    fromSeq = page.value.nextSeq;
  }
  if (present.kind !== 'done') return present;
  const lost =
    evictedThrough > request.from ? { from: request.from + 1, to: evictedThrough } : null;
  return done(lost === null ? total : { ...total, lost });
}

/**
 * Sequences of the range whose slot is taken: by this membership, with the place of its copy, or by a
 * mention copy.
 */
async function presentCopies(
  request: CatchUpRequest,
  context: CatchUpContext,
): Promise<Result<Map<number, number | undefined>>> {
  const seqs = new Map<number, number | undefined>();
  let firstStoreSeq: number | undefined;
  const takesSlot = ({ incarnation, generation, seq }: ScannedCopy): boolean =>
    incarnation === context.incarnation &&
    (generation === request.generation || generation === MENTION_GENERATION) &&
    request.from < seq &&
    seq <= request.to;
  const above = { member: request.member, storeFloor: context.storeFloor() };
  const scanned = await context.store.scan(above, (copy) => {
    if (context.ended() !== undefined) return false;
    if (!takesSlot(copy)) return true;
    seqs.set(copy.seq, copy.generation === request.generation ? copy.storeSeq : undefined);
    if (copy.generation === request.generation)
      firstStoreSeq = Math.min(firstStoreSeq ?? copy.storeSeq, copy.storeSeq);
    return true;
  });
  if (scanned.kind !== 'done') return scanned;
  if (firstStoreSeq !== undefined) context.onFound(firstStoreSeq);
  return done(seqs);
}

type PageCount = { copied: number; present: number; tooLarge: number; overLimit: number };

async function copyPage(
  posts: readonly Parameters<typeof judge>[1][],
  present: ReadonlyMap<number, number | undefined>,
  request: CatchUpRequest,
  context: CatchUpContext,
): Promise<Result<PageCount>> {
  const count: PageCount = { copied: 0, present: 0, tooLarge: 0, overLimit: 0 };
  const owed = { member: request.member, generation: request.generation, kind: 'durable' } as const;
  const writes: Promise<Result<void>>[] = [];
  const losses: Loss[] = [];
  const { member, channel } = request;
  const lose = (seq: number, reason: 'store-limit' | 'too-large'): void => {
    const { incarnation } = context;
    losses.push({ incarnation, channel, member, from: seq, to: seq, reason });
  };
  for (const post of posts) {
    const judged = judge(context.prefix, context.trials.marked(post));
    // What fan-out buried has no copy on any path; the sender's own posts are not owed.
    if (judged.kind === 'buried' || isOwn(request.member, judged.post.from)) continue;
    if (present.has(post.seq)) {
      count.present++;
      // Written by an attempt that nobody could answer for: whoever follows the store was not told.
      const storeSeq = present.get(post.seq);
      if (storeSeq !== undefined)
        context.onStored(judged.post, storeSeq, context.sign?.(judged.post, 1));
      continue;
    }
    const why = context.ended();
    if (why !== undefined) break;
    const sound = judged.post;
    if (!context.hasRoom(sound.frame.length)) {
      count.overLimit++;
      lose(sound.seq, 'store-limit');
      continue;
    }
    const signature = context.sign?.(sound, 1);
    const shared = postHeaders(sound, signature);
    const entry = entryOf(context.incarnation, sound.seq, owed);
    const write = async (): Promise<Result<void>> => {
      const stored = await storeProved(context.store, entry, (attempt) => ({
        member: request.member,
        shared,
        messageId: copyMessageId(entry, attempt),
        body: sound.frame,
      }));
      if (stored.kind !== 'done') return stored;
      if (stored.value === 'too-large') {
        count.tooLarge++;
        lose(sound.seq, 'too-large');
      } else {
        count.copied++;
        context.onStored(sound, stored.value, signature);
      }
      return done(undefined);
    };
    writes.push(write());
  }
  const results = await Promise.all(writes);
  const why = context.ended();
  if (why !== undefined) return refused(why);
  const failed = results.filter((r) => r.kind !== 'done');
  const bad = failed.find((r) => r.kind === 'refused') ?? failed[0];
  if (bad?.kind === 'refused' && bad.reason === 'fence-lost') context.onFenceLost(bad.detail);
  if (bad !== undefined) return bad;
  if (losses.length > 0) {
    const noted = await context.noteLosses(losses);
    if (noted.kind === 'unknown') return noted;
    if (noted.kind === 'refused') return refused('rejected', noted.detail);
  }
  return done(count);
}

/** Writes one copy and proves it; answers its store sequence. */
async function storeProved(
  store: CopyStore,
  entry: string,
  copyOf: (attempt: number) => CopyToStore,
): Promise<Result<number | 'too-large'>> {
  for (let attempt = 0; attempt <= ATTEMPTS_MAX; attempt++) {
    const answer = await new Promise<Answer>((resolve) => store.put(copyOf(attempt), resolve));
    if (answer.kind === 'unknown') return answer;
    if (answer.kind === 'refused') {
      const { reason, detail } = answer;
      return reason === 'too-large' ? done(reason) : refused(reason, detail);
    }
    if (!answer.duplicate) return done(answer.storeSeq);
    const there = await store.isCopy(answer.storeSeq, entry);
    if (there.kind !== 'done') return there;
    if (there.value) return done(answer.storeSeq);
  }
  return unknown('the store called every attempt a duplicate');
}
