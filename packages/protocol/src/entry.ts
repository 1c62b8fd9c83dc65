import { HEADER } from './frame.ts';
import { type LifecycleKey, parseLifecycle } from './ids.ts';

/** `durable`: owed through a membership. `mention`: the member was named on a live channel. */
export type EntryKind = 'durable' | 'mention';

/** A mention copy belongs to no membership. */
export const MENTION_GENERATION = 0;

/**
 * One copy of one post for one member, as the private store keeps it. The store id comes from
 * what the broker vouches for, never from the sender's message id.
 */
export interface EntryRef {
  readonly member: LifecycleKey;
  /** Incarnation of the channel stream, see {@link streamIncarnation}. */
  readonly incarnation: string;
  /** Sequence of the post in the channel stream. */
  readonly seq: number;
  /** Generation of the membership that is owed the post; {@link MENTION_GENERATION} for a mention. */
  readonly generation: number;
}

/** A post has one slot per member: a member's copy and a mention copy never both exist. */
export const slotOf = (e: Pick<EntryRef, 'member' | 'incarnation' | 'seq'>): string =>
  `${e.incarnation}.${e.seq}.${e.member}`;

/** Store id `<incarnation>.<seq>.<member>.<generation>`; also what operators call an entry by. */
export const entryId = (e: EntryRef): string =>
  // Joined, it is one piece of memory. A template would be kept as its six links, twice as large.
  [e.incarnation, e.seq, e.member, e.generation].join('.');

const ENTRY = /^([0-9a-z]+)\.([1-9]\d{0,15})\.([^.]+\.[^.]+\.[^.]+)\.(0|[1-9]\d{0,15})$/;

/** `undefined` for every text that {@link entryId} would not have written just so. */
export function parseEntryId(text: string): EntryRef | undefined {
  const [, incarnation, seqText, member, generationText] = ENTRY.exec(text) ?? [];
  if (incarnation === undefined || member === undefined) return undefined;
  const seq = Number(seqText);
  const generation = Number(generationText);
  if (!Number.isSafeInteger(seq) || !Number.isSafeInteger(generation)) return undefined;
  if (parseLifecycle(member) === undefined) return undefined;
  return { incarnation, seq, member, generation };
}

/** Ends the store id within the message id of a copy that had to be written under another id. */
const TRY = '~';

/**
 * The message id under which a copy is stored: its store id, and another one for each time that
 * the broker's duplicate window took it falsely for one that it has. Each holder of the lease adds
 * what tells its copies from those of all others; ids may be made of ids.
 */
export const copyMessageId = (entry: string, attempt: number | string): string =>
  attempt === 0 ? entry : `${entry}${TRY}${attempt}`;

/** The store id of a message in a private store; where it bears no header for it, its message id. */
export function storedEntryId(header: (name: string) => string | undefined): string | undefined {
  const named = header(HEADER.entry);
  if (named !== undefined) return named;
  const id = header(HEADER.msgId);
  const end = id?.indexOf(TRY) ?? -1;
  return end < 0 ? id : id?.slice(0, end);
}

/**
 * A stream's incarnation from its creation time (RFC 3339 with up to nine decimals): the
 * nanoseconds since the epoch in base 36. A recreated stream has another one, so its sequences
 * are never taken for the old ones. Throws TypeError for what is no such time since 1970.
 */
export const streamIncarnation = (created: string): string => nanoseconds(created).toString(36);

/**
 * The last sequence that is left of one incarnation of a stream that has lost its end since, perhaps more than once.
 * `earlier`: its lives, the latest first, each with what was left of it. `undefined`: that one is none of them.
 */
export function lastSeqLeftOf(
  incarnation: string,
  earlier: readonly { readonly incarnation: string; readonly lastSeq: number }[],
): number | undefined {
  const since = earlier.slice(0, earlier.findIndex((life) => life.incarnation === incarnation) + 1);
  return since.length === 0 ? undefined : Math.min(...since.map((life) => life.lastSeq));
}

/** RFC 3339 to nanoseconds since the epoch, as a decimal text like in an ack subject. */
export const rfc3339ToNs = (time: string): string => nanoseconds(time).toString();

const RFC_3339 = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d)$/;

/** A day that its month lacks and a leap second are refused, not moved to another instant. */
function nanoseconds(time: string): bigint {
  const [, local, decimals, offset] = RFC_3339.exec(time) ?? [];
  const asUtcMs = Date.parse(`${local}Z`);
  const wholeMs = Date.parse(`${local}${offset}`);
  const isDate =
    local !== undefined &&
    !Number.isNaN(asUtcMs) &&
    new Date(asUtcMs).toISOString().startsWith(local);
  if (!isDate || Number.isNaN(wholeMs) || wholeMs < 0)
    throw new TypeError('not an RFC 3339 time since 1970');
  return BigInt(wholeMs) * 1_000_000n + BigInt((decimals ?? '').padEnd(9, '0'));
}
