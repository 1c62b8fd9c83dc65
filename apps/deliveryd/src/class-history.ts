import type { PostClass, PostRange } from '@plane3/fan-out';
import {
  type ChannelConfig,
  type DeliveryClass,
  effectiveClass,
  parseJson,
} from '@plane3/protocol';

/**
 * Which class a channel had at a post. Pure. A post is decided once: when it is decided again after
 * a crash, it must meet the class of the first time, or some of its copies would be missing and
 * nobody would say so.
 */

/** What a key of the channel configuration says about the class; `null`: nothing. */
export type ClassValue = DeliveryClass | null;

/** A post came before a change if it is within each bound that is given; one at least is. */
interface Until {
  /** No post behind this sequence came before it. */
  readonly throughSeq?: number;
  /** Made while no daemon ran: the broker stored it at this time, ms. */
  readonly beforeMs?: number;
  /** For a part of that time it may have said `durable`: the bucket keeps only its last word. */
  readonly inDoubt?: true;
}

/** Up to a place the key said something else than afterwards. */
type ClassChange = Until & { readonly was: ClassValue };

export interface ClassRow {
  /** Of the channel stream that the sequences count in. */
  readonly incarnation: string;
  /** What the key says since the last change. */
  readonly now: ClassValue;
  /** Revision of the key's record that said so. */
  readonly saidIn?: number;
  /** Oldest first. */
  readonly changes: readonly ClassChange[];
}

/** Posts from before the oldest one are in doubt; mostly the fan-out cursor has long passed them. */
export const CHANGES_MAX = 8;

export interface Place {
  readonly seq: number;
  /** When the broker stored the post, ms. */
  readonly storedAtMs: number;
}

const concerns = (c: ClassChange, at: Place): boolean =>
  (c.throughSeq === undefined || at.seq <= c.throughSeq) &&
  (c.beforeMs === undefined || at.storedAtMs < c.beforeMs);

/** The last post of that channel stream that a change is known by alone; 0: none does. */
export const lastSeen = (row: ClassRow, incarnation: string): number =>
  row.incarnation === incarnation
    ? Math.max(0, ...row.changes.map((c) => (c.beforeMs === undefined ? (c.throughSeq ?? 0) : 0)))
    : 0;

/** What the key said at a post. */
export function valueAt(row: ClassRow | undefined, at: Place): ClassValue {
  if (row === undefined) return null;
  const change = row.changes.find((c) => concerns(c, at));
  return change === undefined ? row.now : change.was; // `was` may be null
}

const isInDoubt = (row: ClassRow | undefined, at: Place): boolean =>
  row?.changes.find((c) => concerns(c, at))?.inDoubt === true;

/** One resolution on every path: the channel's own value, else the space's default, else durable. */
export function classAt(
  channel: ClassRow | undefined,
  defaults: ClassRow | undefined,
  at: Place,
): PostClass {
  const own = valueAt(channel, at);
  const known = effectiveClass(configOf(own), configOf(valueAt(defaults, at)));
  if (known === 'durable') return known; // or a mention would reach who has left it (ADR 42)
  return isInDoubt(channel, at) || (own === null && isInDoubt(defaults, at)) ? 'either' : known;
}

/** Of every post that can lie in the range: a class holds from one change to the next. */
export function isLiveThroughout(
  channel: ClassRow | undefined,
  defaults: ClassRow | undefined,
  { from, to, sinceMs }: PostRange,
): boolean {
  const changes = [...(channel?.changes ?? []), ...(defaults?.changes ?? [])];
  const seqs = changes.map((c) => (c.throughSeq ?? 0) + 1).filter((s) => s > from && s <= to);
  const times = changes.map((c) => c.beforeMs ?? 0).filter((ms) => ms > sinceMs);
  return [from, ...seqs].every((seq) =>
    [sinceMs, ...times].every(
      (storedAtMs) => classAt(channel, defaults, { seq, storedAtMs }) === 'live',
    ),
  );
}

const configOf = (v: ClassValue): ChannelConfig | undefined =>
  v === null ? undefined : { deliveryClass: v };

export const classOfConfig = (c: ChannelConfig | undefined): ClassValue => c?.deliveryClass ?? null;

/** In doubt, each of these gives a post all the copies that the later ones would. */
const BY_COPIES: readonly ClassValue[] = ['live', null, 'durable'];
const wider = (a: ClassValue, b: ClassValue): ClassValue =>
  BY_COPIES.indexOf(a) < BY_COPIES.indexOf(b) ? a : b;

/** The row after a change. Beyond its bound the posts of the oldest change are in doubt, and meet the next. */
export function changed(
  row: ClassRow | undefined,
  now: ClassValue,
  incarnation: string,
  where: Until,
): ClassRow {
  if (row === undefined) return { incarnation, now, changes: [] };
  const before = row.incarnation === incarnation ? row.changes : carried(row, where);
  const changes = [...before, { was: row.now, ...where }];
  const [oldest, next, ...later] = changes;
  if (changes.length <= CHANGES_MAX || oldest === undefined || next === undefined)
    return { incarnation, now, changes };
  const both = { ...next, was: wider(oldest.was, next.was), inDoubt: true } as const;
  return { incarnation, now, changes: [both, ...later] };
}

/**
 * Into another stream. Where that lost its end, the posts up to a change are partly those of before and partly new
 * ones, which meet what the key said last. None of them came later than the newest change.
 */
const carried = ({ changes, now }: ClassRow, newest: Until): ClassChange[] =>
  changes.map((c) => {
    const end = newest.throughSeq ?? Number.MAX_SAFE_INTEGER;
    const throughSeq = Math.min(c.throughSeq ?? end, end);
    return { ...newest, ...c, throughSeq, was: wider(c.was, now), inDoubt: true };
  });

/**
 * The row after a running daemon has seen a record. Which of the posts that wait for their decision
 * came before it nobody can say, nor what a record said that it has taken the place of (ADR 42).
 */
export function followed(
  row: ClassRow,
  now: ClassValue,
  at: { readonly incarnation: string; readonly decidedSeq: number; readonly lastSeq: number },
): ClassRow {
  const { incarnation, decidedSeq, lastSeq } = at;
  const decided = { throughSeq: decidedSeq };
  if (row.now === 'durable') return changed(row, now, incarnation, { throughSeq: lastSeq });
  if (lastSeq <= decidedSeq) return row.now === now ? row : changed(row, now, incarnation, decided);
  // No change ends before an earlier one, whose posts it may have to stand for.
  const isCovered = (row.changes.at(-1)?.throughSeq ?? -1) >= decidedSeq;
  const known = isCovered ? row : changed(row, row.now, incarnation, decided);
  return changed(known, now, incarnation, { throughSeq: lastSeq, inDoubt: true });
}

/**
 * The row after a starting daemon has seen a record. A change that was made while none ran has no time of its own: only
 * the last write of the record has, and that may have changed something else. In doubt members get a post: a
 * copy too many costs little, one too few is a lost post. Nor do times tell the order for sure,
 * since the broker's clock may have been set back: only what comes from now on is behind it.
 *
 * `recordAtMs` is `undefined` where the record is gone, written once more since it said `now`, or older than one that was seen.
 */
export function caughtUp(
  row: ClassRow,
  now: ClassValue,
  at: {
    readonly incarnation: string;
    readonly lastSeq: number;
    readonly recordAtMs: number | undefined;
  },
): ClassRow {
  const { incarnation, lastSeq, recordAtMs } = at;
  const stands = { throughSeq: lastSeq, inDoubt: true } as const;
  if (recordAtMs === undefined)
    return changed({ ...row, now: wider(row.now, now) }, now, incarnation, stands);
  const next = changed(row, now, incarnation, { beforeMs: recordAtMs, ...stands });
  const isNews = now === 'live' || now !== row.now;
  // A post that bears a later time than the record may be older all the same, and owed.
  return isNews && now !== 'durable' ? changed(next, now, incarnation, stands) : next;
}

const VERSION = 1;
const encoder = new TextEncoder();

export const encodeClassRow = (row: ClassRow): Uint8Array =>
  encoder.encode(JSON.stringify({ v: VERSION, ...row }));

/** `undefined` for whatever is no row of ours; never throws. */
export function decodeClassRow(bytes: Uint8Array): ClassRow | undefined {
  const json = parseJson(bytes);
  if (!json.ok || !isRecord(json.value) || json.value['v'] !== VERSION) return undefined;
  const { incarnation, now, changes, saidIn } = json.value;
  if (typeof incarnation !== 'string' || !isValue(now) || !Array.isArray(changes)) return undefined;
  if (changes.length > CHANGES_MAX || !changes.every(isChange)) return undefined;
  return { incarnation, now, changes, ...(typeof saidIn === 'number' ? { saidIn } : {}) };
}

const isRecord = (x: unknown): x is Record<string, unknown> =>
  typeof x === 'object' && x !== null && !Array.isArray(x);
const isValue = (x: unknown): x is ClassValue => x === null || x === 'live' || x === 'durable';
const isChange = (x: unknown): x is ClassChange =>
  isRecord(x) &&
  isValue(x['was']) &&
  (Number.isSafeInteger(x['throughSeq']) || Number.isFinite(x['beforeMs']));
