import type { StreamInfo } from '@nats-io/jetstream';
import { done, type NotDone, type Outcome, unknown } from '@plane3/protocol';
import type { ApiRefusal, JetStreamApi } from './api.ts';
import { isStrandedAt } from './followers.ts';
import type { LoadRoom } from './load-room.ts';
import { type UnreadApi, unreadUpTo } from './unread.ts';
import type { Delivery, ViewFeed } from './view-feed.ts';
import type { Filling } from './view-rows.ts';
import type { ViewReason } from './view-standing.ts';

/** A load may pause this long between two rows. */
const LOAD_SILENCE_MAX_MS = 5_000;
/** After this silence in a load the leader is asked whether anything is left. */
const LOAD_ASK_AFTER_MS = 250;
/** So often it is looked whether the load is still wanted. */
const LOAD_LOOK_EVERY_MS = 50;

/** What a complete load is of. */
export interface Loaded {
  /** When the leader was asked: the contents are at least as new. */
  readonly atMs: number;
  /** Every change up to this sequence is in them. */
  readonly lastSeq: number;
  /** When the broker made the bucket, in its own words. */
  readonly created: string;
  /**
   * How many subjects the stream holds beside the rows: in the account of the agents anybody can have
   * the broker store something there. `undefined`: the numbers cannot be compared.
   */
  readonly others: number | undefined;
}

export interface LoadFailure {
  readonly reason: ViewReason;
  readonly answer: NotDone<ApiRefusal>;
}

export interface LoadPorts {
  readonly api: UnreadApi & Pick<JetStreamApi, 'hasUnread'>;
  readonly feed: Pick<ViewFeed, 'open' | 'broker' | 'progress' | 'received' | 'lastEventMs'>;
  readonly room: LoadRoom;
  readonly stream: string;
  /** Of the rows that are followed. */
  readonly subjects: string;
  /** All rows are followed, not only those of a filter. */
  readonly whole: boolean;
  /** Something happened meanwhile that ends this load. */
  lost(): ViewReason | undefined;
  onDelivery(d: Delivery): void;
  onGap(): void;
  /** Resolves at the next delivery, loss or {@link wake}, at the latest after the time. */
  change(timeoutMs: number): Promise<void>;
  wake(): void;
}

/** Why nothing is known, by what a call answered. */
export function reasonOf(answer: NotDone<ApiRefusal>): ViewReason {
  if (answer.kind === 'unknown') return 'unanswered';
  if (answer.reason === 'not-found') return 'missing';
  return answer.reason === 'permission-denied' ? 'denied' : 'refused';
}

const failure = (reason: ViewReason, cause: string = reason): LoadFailure => ({
  reason,
  answer: unknown(cause),
});
const failed = (answer: NotDone<ApiRefusal>): LoadFailure => ({ reason: reasonOf(answer), answer });

/** One full load into `filling`, when the connection has room for it. */
export async function loadAll(p: LoadPorts, filling: Filling): Promise<Loaded | LoadFailure> {
  const asked = await askLeader(p);
  if ('answer' in asked) return asked;
  const place = p.room.ask(asked.before.state.bytes, p.wake);
  try {
    if (place.isIn()) return await fill(p, filling, asked);
    while (p.lost() === undefined && !place.isIn()) await p.change(LOAD_SILENCE_MAX_MS);
    const lost = p.lost();
    if (lost !== undefined) return failure(lost);
    const anew = await askLeader(p);
    return 'answer' in anew ? anew : await fill(p, filling, anew);
  } finally {
    place.leave();
  }
}

interface Asked {
  readonly atMs: number;
  readonly before: StreamInfo;
}

async function askLeader(p: LoadPorts): Promise<Asked | LoadFailure> {
  const atMs = performance.now();
  const info = await p.api.streamInfo(p.stream);
  return info.kind === 'done' ? { atMs, before: info.value } : failed(info);
}

/**
 * A load is complete once it has reached the end of the stream twice: as
 * it was before the consumer was made, and as it was when that was reached. For a row that is written
 * anew before it is delivered comes with what is new, behind all others.
 */
async function fill(
  p: LoadPorts,
  filling: Filling,
  { atMs, before }: Asked,
): Promise<Loaded | LoadFailure> {
  const lastSeq = before.state.last_seq;
  const at = { end: false };
  const opened = await p.feed.open(
    before.config.num_replicas,
    (d) => {
      at.end = d.pending === 0;
      filling.apply(d.row);
      p.onDelivery(d);
    },
    p.onGap,
  );
  if (opened.kind !== 'done') return failed(opened);
  if (isStrandedAt(before, p.feed.broker)) return failure('incomplete');
  at.end ||= opened.value === 0;
  const filled = await untilReached(p, filling, at, lastSeq);
  if (filled !== undefined) return filled;
  const after = await p.api.streamInfo(p.stream);
  if (after.kind !== 'done') return failed(after);
  const { created, state } = after.value;
  if (created !== before.created) return failure('recreated');
  if (state.last_seq < lastSeq) return failure('went-back');
  const followed = await untilReached(p, filling, at, state.last_seq);
  if (followed !== undefined) return followed;
  const countable = p.whole && isCountable(after.value, p.subjects);
  // More rows than the stream has: those went or came meanwhile, and the next check sees it.
  const others = Math.max(0, (state.num_subjects ?? 0) - filling.known);
  return { atMs, lastSeq, created, others: countable ? others : undefined };
}

const isCountable = (info: StreamInfo, subjects: string): boolean =>
  info.config.subjects?.length === 1 && info.config.subjects[0] === subjects;

/**
 * Waits until nothing up to `end` is missing. The last row there may be none of ours, or gone; and
 * the consumer may lie on a broker that is behind: what is still to come only the leader knows.
 */
async function untilReached(
  p: LoadPorts,
  filling: Filling,
  at: { readonly end: boolean },
  end: number,
): Promise<LoadFailure | undefined> {
  const beganMs = performance.now();
  let missing = true;
  for (;;) {
    const lost = p.lost();
    if (lost !== undefined) return failure(lost);
    if (!missing || filling.revision >= end) return undefined;
    const silentMs = performance.now() - Math.max(beganMs, p.feed.lastEventMs);
    if (silentMs > LOAD_SILENCE_MAX_MS) return failure('incomplete');
    if (at.end || silentMs > LOAD_ASK_AFTER_MS) {
      // Also beyond the end: what lay before it may have been written anew since.
      const unread = await unreadUpTo(p.api, p.stream, end, () =>
        p.api.hasUnread(p.stream, p.subjects, filling.revision, Infinity),
      );
      if (unread.kind === 'refused') return failed(unread);
      const said = unread.kind === 'done' ? unread.value : 'some';
      if (said === 'denied' && filling.revision < end)
        return failure('incomplete', `the leader of ${p.stream} does not give its last row`);
      // Not for `unproved`: the next row, which would tell, may need a daemon that has loaded these.
      missing = said === 'some' || (!at.end && (await hasPending(p)));
    }
    if (missing && filling.revision < end) await p.change(LOAD_LOOK_EVERY_MS);
  }
}

/** A consumer waits before rows that the disk does not give back, of which the leader says that there are none (ADR 101). */
async function hasPending(p: LoadPorts): Promise<boolean> {
  const progress = await p.feed.progress();
  return (
    progress.kind !== 'done' ||
    !progress.value.bound || // as by a broker with an empty disk, which tells all zeros (ADR 113)
    progress.value.pending > 0 ||
    progress.value.delivered > p.feed.received
  );
}

export const asOutcome = (l: Loaded | LoadFailure): Outcome<void, ApiRefusal> =>
  'answer' in l ? l.answer : done(undefined);
