import type { LifecycleKey } from '@plane3/protocol';

/** Entries and bytes that one member may have in the store. */
export interface StoreLimits {
  readonly entriesMax: number;
  readonly bytesMax: number;
}

export const STORE_LIMITS: StoreLimits = { entriesMax: 10_000, bytesMax: 64 * 1024 * 1024 };
/** Posts that the member may not read now get no more than this part: it cannot clear them away. */
export const WITHHELD_PART = 1 / 2;
/** Nor do mentions: whoever may post on a live channel sends them, asked for or not (I14). */
export const MENTION_PART = 1 / 2;
/** What they may take beyond it until the level is measured: a burst is quicker than that. */
export const MENTION_OVERRUN_PART = 1 / 8;

/** What one entry takes of the limits, by the one that it comes nearer to. */
export const partOf = (bytes: number, { entriesMax, bytesMax }: StoreLimits): number =>
  Math.max(1 / entriesMax, bytes / bytesMax);

/** The entries of a full member are counted again at most this often. */
export const MEASURE_EVERY_MS = 2_000;
/** Its part of the store may be all of the limit: it is read again at most this often. */
export const READ_EVERY_MS = 30_000;
/**
 * No copy is refused for its bytes unless this part of the limit is known to be there. The level runs
 * high: a copy that is never stored stays charged.
 */
const PROVEN_PART = 1 / 2;
/** What is stored before the first measurement is taken for so many times its mean size. */
const MEAN_FACTOR = 4;
/** Among light entries that is too little for a heavy member: it is read once it has grown by this part. */
const GUESS_GROWTH_PART = 1 / 8;
/** A full member that has less than this part of the limits left is not full any more. */
const FULL_PART = 7 / 8;

export interface Level {
  readonly entries: number;
  readonly bytes: number;
  /** Of all that was removed. Only grows: `bytes` hides what left behind what came, and ends at 0. */
  readonly leftBytes: number;
  readonly leftEntries: number;
}

/**
 * What a member has confirmed while its removal is not answered: entries, and the bytes of their bodies.
 * That waits for nobody, and may be gone already.
 */
export type ConfirmedOf = (member: LifecycleKey) => Pick<Level, 'entries' | 'bytes'> | undefined;

/** Without `bytes` the entries were only counted. */
interface Measurement {
  readonly entries: number;
  readonly bytes?: number;
  readonly heaviestBytes?: number;
}

interface MemberLevel {
  entries: number;
  bytes: number;
  leftBytes: number;
  leftEntries: number;
  /** By so many the level may be too high: what came or left during a measurement is in it or not. */
  doubtEntries: number;
  /** `bytes` without guess and doubt: what was read and what was admitted since, less all that left. */
  bookedBytes: number;
  /** So many there are if every copy was stored and every removal told. */
  bookedEntries: number;
  heaviestBytes: number;
  /** Of `bookedBytes`, what the last count bore out, with every missing entry taken for the heaviest. */
  countedBytes: number;
  /** Of `bytes`: by the mean of the store, with changes during the read or removals since, or read and added up. */
  weight: 'guessed' | 'estimated' | 'exact';
  /** What was counted and what was read, less all that left since. */
  provenEntries: number;
  provenBytes: number;
  /** Mentions that were admitted beyond their part while a measurement was awaited, in parts of a limit. */
  overrun: number;
  measuring: boolean;
  /** It was counted, and waits to be read. */
  isReadDue: boolean;
  /** `undefined`: not since the recovery. */
  measuredAtMs: number | undefined;
  /** When its entries were read for their bytes, while that still says anything. */
  readAtMs: number | undefined;
  isFull: boolean;
}

/**
 * How full each member's part of the store is. The broker counts it at a recovery; from then on every
 * copy counts up and every removal down, so a full member that reads one gets one.
 * A copy is refused only after the store itself was asked: the broker for the number of entries, which
 * costs nothing, or the entries for their bytes. What somebody else removed is found by asking again.
 *
 * A limit is overrun by what is written until a count is through, and by what was stored before the
 * recovery until that is read.
 */
export class StoreLevels {
  readonly limits: StoreLimits;
  readonly #levels = new Map<LifecycleKey, MemberLevel>();
  readonly #confirmedOf: ConfirmedOf | undefined;
  #full = 0;

  constructor(limits: StoreLimits = STORE_LIMITS, confirmedOf?: ConfirmedOf) {
    this.#confirmedOf = confirmedOf;
    this.limits = limits;
  }

  /** Members that have met a limit, and have made little room since. */
  get full(): number {
    return this.#full;
  }

  /** A recovery begins: what the store holds per member, and the mean size of an entry. */
  begin(counts: ReadonlyMap<LifecycleKey, number>, meanBytes: number): void {
    this.#levels.clear();
    this.#full = 0;
    const each = meanBytes * MEAN_FACTOR;
    for (const [member, entries] of counts) {
      const level: MemberLevel = { ...fresh(entries, entries * each), weight: 'guessed' };
      this.#levels.set(member, level);
      this.#judgeFull(level, entries >= this.limits.entriesMax);
    }
  }

  /**
   * Charges the member with one more copy.
   * - `yes`: it may be written.
   * - `measure`: it may be written, and the level has to be measured now.
   * - `no`: it may not; nothing was charged.
   * - `no-measure`: it may not, and the level has to be measured again.
   *
   * @param part of the limits that counts for this copy
   */
  admit(member: LifecycleKey, bytes: number, nowMs: number, part = 1): Admission {
    const level = this.#kept(member);
    const entriesMax = this.limits.entriesMax * part;
    const bytesMax = this.limits.bytesMax * part;
    const fits = level.entries < entriesMax && level.bytes + bytes <= bytesMax;
    const admission = fits ? 'yes' : atLimit(level, bytes, this.#widened(member, part), nowMs);
    if (admission === 'measure' || admission === 'no-measure') level.measuring = true;
    if (admission === 'no' || admission === 'no-measure') {
      this.#judgeFull(level, part === 1);
      return admission;
    }
    level.entries++;
    level.bytes += bytes;
    level.bookedEntries++;
    level.bookedBytes += bytes;
    level.heaviestBytes = Math.max(level.heaviestBytes, bytes);
    return this.#hasOutgrownGuess(level) && asksForRead(level) ? 'measure' : admission;
  }

  /** As {@link admit}, within the part of mentions, and not without bound while it is measured. */
  admitMention(member: LifecycleKey, bytes: number, nowMs: number): Admission {
    const level = this.#levels.get(member);
    if (level === undefined) return this.admit(member, bytes, nowMs, MENTION_PART);
    const wasMeasuring = level.measuring;
    const { entriesMax, bytesMax } = this.limits;
    const isBeyond =
      level.entries - level.doubtEntries >= entriesMax * MENTION_PART ||
      level.bookedBytes + bytes > bytesMax * MENTION_PART;
    if (isBeyond && level.overrun >= MENTION_OVERRUN_PART) {
      level.measuring = true; // again, where it failed
      return wasMeasuring ? 'no' : 'no-measure';
    }
    const admission = this.admit(member, bytes, nowMs, MENTION_PART);
    if (admission === 'no' || admission === 'no-measure') return admission;
    if (isBeyond) level.overrun += partOf(bytes, this.limits);
    // A stranger's mentions may weigh far more than the mean that a recovery took them for.
    return level.weight === 'guessed' && asksForRead(level) ? 'measure' : admission;
  }

  /**
   * Whether a number of entries that the broker has just told says all: they are too many, or it is
   * certain what they weigh, since none was removed, or they were read a moment ago and most are still there.
   */
  isTold(member: LifecycleKey, entries: number, nowMs: number): boolean {
    const level = this.#levels.get(member);
    if (level !== undefined && this.#hasOutgrownGuess(level)) return false;
    const areTooMany = entries >= this.limits.entriesMax;
    // Until they were read nothing is refused for its bytes, and each light one that goes lets a heavy one in.
    if (level?.readAtMs === undefined)
      return areTooMany && (level?.bytes ?? 0) < this.limits.bytesMax;
    const isCertain = level.weight === 'exact' && entries >= level.entries;
    const isRecent = nowMs - level.readAtMs < READ_EVERY_MS && entries >= level.entries * FULL_PART;
    return areTooMany || isCertain || isRecent;
  }

  /** As {@link measured}, for a count; says whether the entries have to be read as well. */
  counted(member: LifecycleKey, entries: number, before: Level, nowMs: number): 'told' | 'read' {
    const level = this.#levels.get(member);
    if (level === undefined) return 'told';
    level.isReadDue ||= !this.isTold(member, entries, nowMs);
    // What was read of entries that are gone must not refuse anything until the next read has its turn.
    if (entries < before.entries * FULL_PART) level.readAtMs = undefined;
    this.measured(member, { entries }, before, nowMs);
    return level.isReadDue ? 'read' : 'told';
  }

  /**
   * The answer to a measurement; `undefined`: there was none, and the next copy asks again.
   * @param before what was known when it began; copies since then count on top
   */
  measured(
    member: LifecycleKey,
    exact: Measurement | undefined,
    before: Level,
    nowMs: number,
  ): void {
    const level = this.#levels.get(member);
    if (level === undefined) return;
    level.measuring = false;
    if (exact === undefined || exact.bytes !== undefined) level.isReadDue = false;
    if (exact === undefined) return;
    level.measuredAtMs = nowMs;
    level.overrun = 0;
    const { entries } = level;
    level.entries = exact.entries + Math.max(0, level.entries - before.entries);
    const leftEntries = Math.max(0, level.leftEntries - before.leftEntries);
    level.provenEntries = exact.entries - leftEntries;
    level.doubtEntries = level.entries - Math.max(0, level.provenEntries);
    if (exact.bytes !== undefined) {
      const leftBytes = Math.max(0, level.leftBytes - before.leftBytes);
      level.weight = leftBytes === 0 && level.bytes === before.bytes ? 'exact' : 'estimated';
      level.provenBytes = exact.bytes - leftBytes;
      level.bytes = exact.bytes + Math.max(0, level.bytes - before.bytes);
      level.bookedBytes = Math.max(0, level.provenBytes);
      level.bookedEntries = Math.min(level.bookedEntries, level.entries + leftEntries);
      level.bookedEntries = Math.max(level.bookedEntries, level.provenEntries);
      level.heaviestBytes = exact.heaviestBytes ?? exact.bytes;
      level.readAtMs = nowMs;
    } else if (level.entries < entries && level.weight === 'exact') level.weight = 'estimated';
    const missing = Math.max(0, level.bookedEntries - level.provenEntries);
    level.countedBytes = level.bookedBytes - missing * level.heaviestBytes;
    const { entriesMax, bytesMax } = this.limits;
    const weighs = level.readAtMs !== undefined && level.bytes >= bytesMax;
    this.#judgeFull(level, level.entries >= entriesMax || weighs);
  }

  /**
   * One entry of the member was removed, with a body of `bytes`. A mean would not do: light entries that
   * go would hide heavy ones that stay, without bound.
   */
  roomMade(member: LifecycleKey, bytes: number): void {
    const level = this.#levels.get(member);
    if (level === undefined) return;
    level.entries = Math.max(0, level.entries - 1);
    const isGuessOver = level.weight === 'guessed' && level.entries === 0;
    level.bytes = isGuessOver ? 0 : Math.max(0, level.bytes - bytes);
    level.bookedBytes = isGuessOver ? 0 : Math.max(0, level.bookedBytes - bytes);
    level.bookedEntries = Math.max(0, level.bookedEntries - 1);
    level.countedBytes -= bytes;
    level.provenEntries--;
    level.provenBytes -= bytes;
    level.leftBytes += bytes;
    level.leftEntries++;
    // A read that was under way may have counted it or not.
    if (level.weight === 'exact') level.weight = 'estimated';
    this.#judgeFull(level, false);
  }

  /** Somebody else removed an entry, before the last measurement or after: it is in doubt, and refuses nothing. */
  roomFound(member: LifecycleKey, bytes: number): void {
    const level = this.#levels.get(member);
    if (level === undefined) return;
    level.doubtEntries++;
    level.provenEntries--;
    level.countedBytes -= bytes;
    level.bookedBytes = Math.max(0, level.bookedBytes - bytes);
    if (level.weight === 'exact') level.weight = 'estimated';
  }

  /** An entry was stored without admission. A measurement may have seen it already, so it is in doubt. */
  roomTaken(member: LifecycleKey, bytes: number): void {
    const level = this.#kept(member);
    level.entries++;
    level.doubtEntries++;
    level.bookedEntries++;
    level.bytes += bytes;
    level.readAtMs = undefined;
  }

  forget(member: LifecycleKey): void {
    if (this.#levels.get(member)?.isFull) this.#full--;
    this.#levels.delete(member);
  }

  /** Whether the level, as far as it is known, takes as much as that part of a limit. */
  takes(member: LifecycleKey, part: number): boolean {
    const level = this.#levels.get(member);
    const { entriesMax, bytesMax } = this.limits;
    return (
      level !== undefined && (level.entries >= entriesMax * part || level.bytes >= bytesMax * part)
    );
  }

  levelOf(member: LifecycleKey): Level {
    const { entries, bytes, leftEntries, leftBytes } = this.#levels.get(member) ?? fresh(0, 0);
    return { entries, bytes, leftEntries, leftBytes };
  }

  /** To twice the limits at most: removals may fail for long. No part of them: it would grow into the rest. */
  #widened(member: LifecycleKey, part: number): StoreLimits {
    const { entries = 0, bytes = 0 } = (part === 1 ? this.#confirmedOf?.(member) : undefined) ?? {};
    const { entriesMax, bytesMax } = this.limits;
    return {
      entriesMax: entriesMax * part + Math.min(entries, entriesMax),
      bytesMax: bytesMax * part + Math.min(bytes, bytesMax),
    };
  }

  #kept(member: LifecycleKey): MemberLevel {
    let level = this.#levels.get(member);
    if (level === undefined) {
      level = fresh(0, 0);
      this.#levels.set(member, level);
    }
    return level;
  }

  #hasOutgrownGuess({ weight, bookedBytes }: MemberLevel): boolean {
    return weight === 'guessed' && bookedBytes >= this.limits.bytesMax * GUESS_GROWTH_PART;
  }

  #judgeFull(level: MemberLevel, isAtLimit: boolean): void {
    const { entriesMax, bytesMax } = this.limits;
    const bytes = level.weight === 'guessed' ? level.bookedBytes : level.bytes;
    const isNear = level.entries >= entriesMax * FULL_PART || bytes >= bytesMax * FULL_PART;
    const isFull = isNear && (isAtLimit || level.isFull);
    this.#full += Number(isFull) - Number(level.isFull);
    level.isFull = isFull;
  }
}

export type Admission = 'yes' | 'measure' | 'no' | 'no-measure';

/** For a copy that the level has no room for. What is in doubt brings a measurement on, and refuses nothing. */
function atLimit(level: MemberLevel, bytes: number, max: StoreLimits, nowMs: number): Admission {
  const { measuredAtMs, measuring } = level;
  if (measuredAtMs === undefined) return measuring ? 'yes' : 'measure';
  const isOld = nowMs - measuredAtMs >= MEASURE_EVERY_MS;
  const isDue = isOld && !measuring;
  const refusal = isDue ? 'no-measure' : 'no';
  // Over time the own count runs high: by copies that were withdrawn, and removals that went unanswered.
  const entries = isOld ? level.provenEntries : level.entries - level.doubtEntries;
  if (entries >= max.entriesMax || level.countedBytes + bytes > max.bytesMax) return refusal;
  if (level.bytes + bytes > max.bytesMax) {
    if (level.provenBytes + bytes < max.bytesMax * PROVEN_PART) level.readAtMs = undefined;
    if (level.bookedBytes + bytes > max.bytesMax) {
      if (level.readAtMs !== undefined) return refusal;
      return measuring ? 'yes' : 'measure';
    }
    if (level.readAtMs === undefined && asksForRead(level)) return 'measure';
  }
  const wouldCountTell = !level.isReadDue || level.entries >= max.entriesMax;
  return isDue && wouldCountTell ? 'measure' : 'yes';
}

/** Once, until it is answered. */
function asksForRead(level: MemberLevel): boolean {
  if (level.measuring || level.isReadDue) return false;
  level.measuring = true;
  return true;
}

const fresh = (entries: number, bytes: number): MemberLevel => ({
  entries,
  bytes,
  leftBytes: 0,
  leftEntries: 0,
  doubtEntries: 0,
  bookedBytes: 0,
  bookedEntries: entries,
  heaviestBytes: 0,
  countedBytes: 0,
  weight: 'exact',
  provenEntries: 0,
  provenBytes: 0,
  overrun: 0,
  measuring: false,
  isReadDue: false,
  measuredAtMs: undefined,
  readAtMs: undefined,
  isFull: false,
});
