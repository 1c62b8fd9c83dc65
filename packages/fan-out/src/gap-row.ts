import { type LifecycleKey, parseJson } from '@plane3/protocol';
import { LOSS_REASONS, type Loss, type LossReason } from './losses.ts';

/**
 * What members are told about lost posts, as rows of the daemon's state bucket: one row a channel,
 * one a member, and one for losses that nobody can ascribe. All pure.
 */

/** A loss as it is kept. Numbers ascend over all rows, so that a later notice has a higher one. */
export interface Notice {
  readonly number: number;
  readonly incarnation: string;
  /** In a member's row: of which channel; absent: of any that it is in. Elsewhere the row says it. */
  readonly channel?: string;
  /** Those that it was merged from: no membership stands for a mention, or for what lies before a join. */
  readonly channels?: readonly string[];
  readonly from: number;
  readonly to: number;
  readonly reason: LossReason;
  /** Wall clock ms of the last loss in it. */
  readonly at: number;
}

/** What a member has acknowledged: every number up to `through`, and those in `also`. */
export interface Acknowledged {
  readonly through: number;
  readonly also: readonly number[];
}

export interface GapRow {
  readonly notices: readonly Notice[];
  /** Only in a member's row. */
  readonly acknowledged: Acknowledged;
}

const NOTHING_ACKNOWLEDGED: Acknowledged = { through: 0, also: [] };
export const EMPTY_ROW: GapRow = { notices: [], acknowledged: NOTHING_ACKNOWLEDGED };

/** Notices of one row; beyond it the two that lie nearest to each other become one. */
export const NOTICES_PER_ROW_MAX = 32;
/**
 * Acknowledged numbers behind one that is not; what lies beyond them is told again. A member chooses
 * what it leaves open, and a row that is too large to be stored holds up fan-out for everybody.
 */
export const ACKNOWLEDGED_APART_MAX = 8_192;
/** Losses of one kind that follow each other within this become one notice. */
export const MERGE_WITHIN_MS = 60_000;

/** Of the names in one merged notice, as JSON; the rest is told by memberships alone. */
const CHANNELS_BYTES_MAX = 8_192;

const VERSION = 1;
const PREFIX = 'gaps.';
export const GAP_KEYS = `${PREFIX}>`;
export const SPACE_KEY = `${PREFIX}space`;
export const channelKey = (channel: string): string => `${PREFIX}channel.${channel}`;
/** Stands before the member in the key of its own notices. */
export const MEMBER_GAPS_PREFIX = `${PREFIX}member.`;
export const memberKey = (member: LifecycleKey): string => MEMBER_GAPS_PREFIX + member;

export function keyOf(loss: Loss): string {
  if (loss.member !== undefined) return memberKey(loss.member);
  return loss.channel === undefined ? SPACE_KEY : channelKey(loss.channel);
}

/** Says whether a number is. Made once for many: both can be thousands. */
export function acknowledgedIn({ through, also }: Acknowledged): (number: number) => boolean {
  const apart = new Set(also);
  return (number) => number <= through || apart.has(number);
}

const sameKind = (a: Notice, b: Notice): boolean =>
  a.incarnation === b.incarnation && a.channel === b.channel && a.reason === b.reason;

/** Those that it names itself. */
export const channelsOf = (n: Notice): readonly string[] =>
  n.channel === undefined ? (n.channels ?? []) : [n.channel];

const contains = (a: Notice, b: Notice): boolean =>
  a.from <= b.from && a.to >= b.to && channelsOf(b).every((c) => channelsOf(a).includes(c));

function channelsOfBoth(a: Notice, b: Notice): Pick<Notice, 'channel' | 'channels'> {
  if (a.channel !== undefined && a.channel === b.channel) return { channel: a.channel };
  let bytes = 0;
  const channels = [...new Set([a, b].flatMap(channelsOf))].filter((channel) => {
    bytes += `"${channel}",`.length;
    return bytes <= CHANNELS_BYTES_MAX;
  });
  return channels.length === 0 ? {} : { channels };
}

/** Covers both, under the later number: whoever acknowledged the former is told again. */
function joined(a: Notice, b: Notice): Notice {
  const { channel: _, ...rest } = b;
  return {
    ...rest,
    ...channelsOfBoth(a, b),
    number: Math.max(a.number, b.number),
    from: Math.min(a.from, b.from),
    to: Math.max(a.to, b.to),
    at: Math.max(a.at, b.at),
  };
}

/**
 * The row with the loss in it; the very row when it says so already. Numbers up to `doubtedNumber` say nothing:
 * they may be in another writer's late write, which a member's `through` can have passed unseen, or of lost posts.
 */
export function withLoss(
  row: GapRow,
  loss: Loss,
  number: number,
  at: number,
  doubtedNumber = 0,
): GapRow {
  const { incarnation, channel, from, to, reason } = loss;
  const own = loss.member !== undefined && channel !== undefined ? { channel } : {};
  const notice: Notice = { number, incarnation, ...own, from, to, reason, at };
  const isAcknowledged = acknowledgedIn(row.acknowledged);
  const alike = row.notices.filter(
    (n) =>
      sameKind(n, notice) &&
      !isAcknowledged(n.number) &&
      // Under a new number it would say the places behind this loss.
      (n.number > doubtedNumber || n.to <= to),
  );
  const saying = alike.findLast((n) => contains(n, notice));
  if (saying !== undefined && saying.number > doubtedNumber) return row;
  const near = saying ?? alike.findLast((n) => at - n.at <= MERGE_WITHIN_MS);
  const rest = near === undefined ? row.notices : row.notices.filter((n) => n !== near);
  const added = near === undefined ? notice : joined(near, notice);
  return { ...row, notices: bounded([...rest, added], number) };
}

/**
 * Two rows of one key that were written apart: every notice of both, and only what both confirm.
 * What the stored row does not say gets numbers above all of it, for another writer counted on its own,
 * and above `lastNumber`, the highest of all rows: members may have acknowledged every one up to that.
 */
export function merged(mine: GapRow, stored: GapRow, lastNumber: number): GapRow {
  const notices = [...stored.notices];
  let highest = Math.max(highestOf(stored), lastNumber);
  for (const n of mine.notices) {
    const kept = stored.notices.some(
      (o) => o.number === n.number && sameKind(o, n) && contains(o, n),
    );
    if (!kept) notices.push({ ...n, number: ++highest });
  }
  const a = mine.acknowledged;
  const b = stored.acknowledged;
  const through = Math.min(a.through, b.through);
  const [isInA, isInB] = [acknowledgedIn(a), acknowledgedIn(b)];
  const both = (n: number): boolean => n > through && isInA(n) && isInB(n);
  const also = notices.map((n) => n.number).filter(both);
  return { notices: bounded(notices, highest), acknowledged: { through, also } };
}

/** Acknowledged numbers too: their notice may have been listed and never stored. */
export const highestOf = ({ acknowledged: { through, also }, notices }: GapRow): number =>
  Math.max(through, ...also, ...notices.map((n) => n.number));

/**
 * The nearest of one kind become one, until the row is within its bound again. A member chooses how
 * many channels it is in, and a row that is too large to be stored stops fan-out for everybody.
 */
function bounded(notices: readonly Notice[], lastNumber: number): readonly Notice[] {
  let out = [...notices];
  let highest = lastNumber;
  while (out.length > NOTICES_PER_ROW_MAX) {
    const pair = nearest(out, sameKind) ?? nearest(out, (a, b) => a.incarnation === b.incarnation);
    if (pair === undefined) return out; // as many lives of the channel stream
    const [a, b] = pair;
    const both = joined(a, b);
    // Who has acknowledged the later one has the earlier too, unless that ends behind it.
    const endsBehind = (a.number < b.number ? b : a).to < both.to;
    out = [
      ...out.filter((n) => n !== a && n !== b),
      endsBehind ? { ...both, number: ++highest } : both,
    ];
    out.sort((x, y) => x.number - y.number);
  }
  return out;
}

function nearest(
  notices: readonly Notice[],
  mayJoin: (a: Notice, b: Notice) => boolean,
): readonly [Notice, Notice] | undefined {
  let best: readonly [Notice, Notice] | undefined;
  let bestWidth = Number.POSITIVE_INFINITY;
  for (let i = 0; i < notices.length; i++) {
    for (let j = i + 1; j < notices.length; j++) {
      const a = notices[i] as Notice;
      const b = notices[j] as Notice;
      if (!mayJoin(a, b)) continue;
      const width = Math.max(a.to, b.to) - Math.min(a.from, b.from);
      if (width < bestWidth) [best, bestWidth] = [[a, b], width];
    }
  }
  return best;
}

/**
 * Acknowledges `numbers` of the notices in `concerned`, which are all that concern the member.
 * Given none, as where it is not certain which those are, no other number is passed.
 */
export function acknowledge(
  before: Acknowledged,
  concerned: readonly Notice[],
  numbers: ReadonlySet<number>,
): Acknowledged {
  const apart = [...before.also, ...numbers];
  const isDone = acknowledgedIn({ through: before.through, also: apart });
  const all = concerned.map((n) => n.number).sort(byNumber);
  const firstOpen = all.find((n) => !isDone(n));
  const through = Math.max(
    before.through,
    firstOpen === undefined ? (all.at(-1) ?? 0) : firstOpen - 1,
  );
  // A notice that has grown has another number, and its former one says nothing any more.
  const kept = new Set(all.length === 0 ? apart.sort(byNumber) : all.filter(isDone));
  return { through, also: [...kept].filter((n) => n > through).slice(0, ACKNOWLEDGED_APART_MAX) };
}

const byNumber = (a: number, b: number): number => a - b;
const encoder = new TextEncoder();

export const encodeGapRow = (row: GapRow): Uint8Array =>
  encoder.encode(JSON.stringify({ v: VERSION, ...row }));

export const isSameRow = (a: GapRow, b: GapRow): boolean => JSON.stringify(a) === JSON.stringify(b);

/** `undefined` for whatever is no row of ours; never throws. */
export function decodeGapRow(bytes: Uint8Array): GapRow | undefined {
  const json = parseJson(bytes);
  if (!json.ok || !isRecord(json.value) || json.value['v'] !== VERSION) return undefined;
  const { notices, acknowledged } = json.value;
  if (!Array.isArray(notices) || !isRecord(acknowledged)) return undefined;
  const { through, also } = acknowledged;
  if (!isCount(through) || !Array.isArray(also) || !also.every(isCount)) return undefined;
  const good = notices.filter(isNotice);
  if (good.length !== notices.length) return undefined;
  return { notices: good, acknowledged: { through, also } };
}

const REASONS: readonly unknown[] = LOSS_REASONS;
const isRecord = (x: unknown): x is Record<string, unknown> =>
  typeof x === 'object' && x !== null && !Array.isArray(x);
const isCount = (x: unknown): x is number => Number.isSafeInteger(x) && (x as number) >= 0;
const isNames = (x: unknown): boolean => Array.isArray(x) && x.every((c) => typeof c === 'string');
const isNotice = (x: unknown): x is Notice =>
  isRecord(x) &&
  isCount(x['number']) &&
  isCount(x['from']) &&
  isCount(x['to']) &&
  isCount(x['at']) &&
  typeof x['incarnation'] === 'string' &&
  (x['channel'] === undefined || typeof x['channel'] === 'string') &&
  isNames(x['channels'] ?? []) &&
  REASONS.includes(x['reason']);
