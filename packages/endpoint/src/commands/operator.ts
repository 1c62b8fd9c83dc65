import {
  anyNumber,
  type CommandShapes,
  channel,
  count,
  cursor,
  durationMs,
  EMPTY,
  either,
  flag,
  generation,
  instant,
  many,
  mapOf,
  name,
  object,
  oneOf,
  orNull,
  type TypeOf,
  text,
  whole,
} from '../shapes.ts';

/** What an operator asks, about the daemon and about anybody (wire contract section 6). */

const statusPart = object(
  { state: name, since: instant },
  { reason: text(1024), counters: mapOf(anyNumber), facts: mapOf(text(1024)) },
);
const statusData = object(
  {
    state: name,
    incarnation: name,
    since: instant,
    observedAt: instant,
    lease: object({ holder: name, ageMs: durationMs }),
    parts: mapOf(statusPart),
  },
  { reason: text(1024), pid: count },
);

const pendingMember = object(
  {
    member: name,
    uid: name,
    pending: count,
    handedOver: count,
    withheld: mapOf(count),
    /** `null`: nothing waits. */
    oldestAgeMs: orNull(durationMs),
  },
  { attempts: count, attached: flag, deferred: mapOf(count) },
);

/** One of them, without its content. */
const pendingEntry = object(
  {
    /** Store id; what `release` calls it by. */
    entry: text(512),
    channel,
    seq: cursor,
    from: name,
    bytes: count,
    storedAt: instant,
    state: name,
    /** How often it failed by itself. */
    attempts: count,
  },
  { reason: name, handOver: count },
);

const channelMember = object(
  { member: name, uid: name, generation, state: name, joinCursor: cursor },
  { leaveCursor: cursor, activated: flag },
);

/** `entry`: a post that was owed to one member. `post`: one of which nobody could get a copy. */
const deadLetter = object(
  {
    /** Of the letter; what the other commands call it by. */
    id: whole(1),
    kind: oneOf('entry', 'post'),
    reason: name,
    attempts: count,
    /** Sequence of the post in the channel stream. */
    seq: cursor,
    at: instant,
    bytes: count,
  },
  {
    member: name,
    uid: name,
    channel,
    /** Store id of the entry. */
    entry: text(512),
    from: name,
    detail: text(512),
    firstAt: instant,
    /** Base64. */
    body: text(1 << 20),
  },
);

/** Those behind `after`; as many as one answer holds. `member`: all of them are its, so its shard alone is asked. */
const lettersMeant = object({ ids: many(whole(1)) }, { member: name, after: cursor });
/** What became of each letter, by rising id. `next`: there are more; go on behind it. */
const lettersDone = object(
  { results: many(object({ id: whole(1), result: name }, { detail: text(512) })) },
  { next: cursor },
);

const explained = object(
  { member: name, uid: name, channel, seq: cursor, state: name, asOf: instant },
  {
    reason: name,
    detail: text(1024),
    entry: text(512),
    attempts: count,
    handOver: count,
    storedAt: instant,
    letter: whole(1),
  },
);

/** Each lifecycle that was meant, and whether anything changed for it. */
const paused = object({
  results: many(object({ member: name, uid: name, result: oneOf('changed', 'unchanged') })),
});

export const OPERATOR = {
  /** Keeps back what is stored for the member, or of one channel of it, until `resume`. */
  hold: { args: object({ member: name }, { channel }), data: paused },
  resume: { args: object({ member: name }, { channel }), data: paused },
  /**
   * Hands nothing more over, waits until what its members have is confirmed, then the daemon ends.
   * `unconfirmed`: what is taken back after the time and comes again.
   */
  drain: { args: object({}, { waitMs: durationMs }), data: object({ unconfirmed: count }) },
  'dead-letters': {
    /** With `id` that one letter, and of its body what one answer holds, from byte `from` on. */
    args: object(
      {},
      { id: whole(1), from: count, member: name, reason: name, after: cursor, max: whole(1, 500) },
    ),
    data: object({ letters: many(deadLetter), asOf: instant }, { next: cursor }),
  },
  'dead-letter-retry': { args: lettersMeant, data: lettersDone },
  'dead-letter-drop': { args: lettersMeant, data: lettersDone },
  /** Hands one entry, named by its store id, over now. */
  release: {
    args: object({ entry: text(512) }),
    data: object({ entry: text(512), result: name }, { reason: name, handOver: count }),
  },
  /** `member`: a principal or one lifecycle of it. Answers for every post, stored for it or not. */
  explain: { args: object({ member: name, channel, seq: whole(1) }), data: explained },
  status: { args: EMPTY, data: statusData },
  pending: {
    /**
     * `member`: a principal or one lifecycle of it. With `entriesMax` also the entries of its living
     * lifecycle, from store sequence `after` on; only their first page has `members`, for which all are read.
     * Absent = everybody, as many as the time suffices for,
     * behind the lifecycle `after`. `next`: the `after` of the next page.
     */
    args: object({}, { member: name, entriesMax: whole(1, 200), after: either(cursor, name) }),
    data: object(
      { members: many(pendingMember), asOf: instant },
      { entries: many(pendingEntry), next: either(cursor, name) },
    ),
  },
  members: {
    /** By their lifecycles, from behind `after` on; `next`: there may be more behind it. */
    args: object({ channel }, { after: name }),
    data: object({ channel, members: many(channelMember), asOf: instant }, { next: name }),
  },
  /**
   * Answered once every change up to `revision` is in force, and where that one retires an agent, what
   * all the retired had is gone; `applied`: how far the view is.
   */
  settled: {
    args: object({ bucket: name, revision: count }),
    data: object({ bucket: name, revision: count, applied: count }),
  },
} satisfies CommandShapes;

export type StatusData = TypeOf<typeof statusData>;
export type StatusPart = TypeOf<typeof statusPart>;
export type PendingMember = TypeOf<typeof pendingMember>;
export type PendingEntry = TypeOf<typeof pendingEntry>;
export type DeadLetterFacts = TypeOf<typeof deadLetter>;
export type Explained = TypeOf<typeof explained>;
