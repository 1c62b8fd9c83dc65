import { done, type LifecycleKey, type Outcome, refused, unknown } from '@plane3/protocol';
import {
  acknowledge,
  acknowledgedIn,
  channelKey,
  channelsOf,
  decodeGapRow,
  EMPTY_ROW,
  encodeGapRow,
  type GapRow,
  highestOf,
  isSameRow,
  keyOf,
  memberKey,
  merged,
  type Notice,
  SPACE_KEY,
  withLoss,
} from './gap-row.ts';
import type { Loss, LossReason } from './losses.ts';
import type { Answer } from './model.ts';
import type { Clock, LossNotes, ReadRefusal } from './ports.ts';

export type GapWriteRefusal = ReadRefusal | 'conflict' | 'store-full';

export interface StoredGapRow {
  readonly key: string;
  readonly value: Uint8Array;
  readonly revision: number;
}

/** Rows that outlive the process, changed by compare-and-set only. */
export interface GapStore {
  /** Every row, completely. */
  load(): Promise<Outcome<readonly StoredGapRow[], ReadRefusal>>;
  /** Leader read; `undefined`: there provably is no row. */
  read(key: string): Promise<Outcome<StoredGapRow | undefined, ReadRefusal>>;
  /** `expected` 0: there is no row. Answers the new revision. */
  write(
    key: string,
    value: Uint8Array,
    expected: number,
  ): Promise<Outcome<number, GapWriteRefusal>>;
  remove(key: string, expected: number): Promise<Outcome<number, GapWriteRefusal>>;
}

/** A membership that a loss may concern. */
export interface Concerned {
  readonly channel: string;
  readonly incarnation: string;
  /** Posts up to and including this one were never owed. */
  readonly joinCursor: number;
}

export interface Gap {
  readonly channel: string;
  readonly from: number;
  readonly to: number;
  readonly reason: LossReason;
}

/** Attempts of one write, conflicts and unknown answers counted. */
const WRITE_TRIES_MAX = 5;

type Told = (answer: Answer) => void;

interface Kept {
  row: GapRow;
  /** The row as it is known to be stored; another one than `row` is still to be written. */
  stored: GapRow;
  /** The row of the last write, whatever came of it. */
  tried: GapRow;
  /** `undefined`: to be read before the next write. */
  revision: number | undefined;
  readonly waiting: Told[];
  writing: Promise<void> | undefined;
}

/**
 * The book of lost posts. All rows are in memory; a loss is told as noted once its row is stored.
 * What is told and acknowledged survives the process; what a process has shown does not, so an
 * acknowledgement counts only for notices that this process listed.
 */
export class GapLedger implements LossNotes {
  readonly #store: GapStore;
  readonly #clock: Clock;
  readonly #rows = new Map<string, Kept>();
  /** Highest number that a member was shown, of those with anything to acknowledge. */
  readonly #shown = new Map<LifecycleKey, number>();
  #lastNumber = 0;
  /** Numbers above it were given by this process alone, to posts that have kept their sequences. */
  #doubtedNumber = 0;

  constructor(store: GapStore, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
  }

  /** Before anything else. A row that cannot be read is a refusal: it may hide what is owed. */
  async load(): Promise<Outcome<void, ReadRefusal>> {
    const rows = await this.#store.load();
    if (rows.kind !== 'done') return rows;
    // Beyond the numbers in a former daemon's writes that are still under way, unless it gave more than one a ms.
    this.#lastNumber = Math.max(0, Math.floor(this.#clock.wallMs()));
    for (const { key, value, revision } of rows.value) {
      const row = decodeGapRow(value);
      if (row === undefined) return refused('rejected', `unreadable row ${key}`);
      this.#rows.set(key, keptAt(row, revision));
      this.#tookIn(row);
    }
    return done(undefined);
  }

  note(losses: readonly Loss[], onAnswer: Told): void {
    const keys = new Set<string>();
    for (const loss of losses) {
      const key = keyOf(loss);
      const kept = this.#kept(key);
      const at = this.#clock.wallMs();
      const row = withLoss(kept.row, loss, this.#lastNumber + 1, at, this.#doubtedNumber);
      if (row !== kept.row) {
        this.#lastNumber = highestOf(row);
        kept.row = row;
      }
      if (!this.#isStored(key)) keys.add(key);
    }
    let open = keys.size;
    let bad: Answer | undefined;
    if (open === 0) onAnswer(NOTED);
    for (const key of keys) {
      this.#kept(key).waiting.push((answer) => {
        if (answer.kind !== 'stored') bad = answer;
        if (--open === 0) onAnswer(bad ?? NOTED);
      });
      this.#flush(key);
    }
  }

  /** The channel stream may have lost its end: a loss in places that a notice names is told anew, for it may be of other posts. */
  doubtPlaces(): void {
    this.#doubtedNumber = this.#lastNumber;
  }

  /**
   * What the member is not told yet or has not acknowledged, oldest first. No notice is begun behind `bytesMax` of JSON,
   * and none is cut: each is acknowledged for all its channels.
   */
  gapsOf(
    member: LifecycleKey,
    memberships: readonly Concerned[],
    bytesMax = Number.POSITIVE_INFINITY,
  ): Gap[] {
    const gaps: Gap[] = [];
    let shown = this.#lastNumber;
    let bytes = 0;
    for (const { channel, from, notice } of this.#open(member, memberships)) {
      if (bytes > bytesMax && notice.number > shown) break;
      const gap = { channel, from, to: notice.to, reason: notice.reason };
      gaps.push(gap);
      bytes += JSON.stringify(gap).length;
      if (bytes > bytesMax) shown = notice.number;
    }
    if (gaps.length > 0) this.#shown.set(member, shown);
    return gaps;
  }

  /** The gap that the post lies in, as the member is told; asking shows it nothing. Not all of a gap's posts need be lost. */
  lossOf(
    member: LifecycleKey,
    memberships: readonly Concerned[],
    at: { readonly channel: string; readonly seq: number },
  ): { readonly reason: string; readonly from: number; readonly to: number } | undefined {
    const gap = this.#open(member, memberships).find(
      (o) => o.channel === at.channel && o.from <= at.seq && at.seq <= o.notice.to,
    );
    return gap && { reason: gap.notice.reason, from: gap.from, to: gap.notice.to };
  }

  /** How many `gapsOf` would tell. A number shows nobody anything: it makes none acknowledgeable. */
  countOf(member: LifecycleKey, memberships: readonly Concerned[]): number {
    return this.#open(member, memberships).length;
  }

  /** Acknowledges what was listed by this process and ends at or before `upTo`; answers how many. */
  async acknowledge(
    member: LifecycleKey,
    memberships: readonly Concerned[],
    upTo: number,
  ): Promise<Outcome<number, GapWriteRefusal>> {
    const key = memberKey(member);
    const shown = this.#shown.get(member) ?? 0;
    const unacknowledged = (): number[] =>
      this.#open(member, memberships)
        .filter(({ notice }) => notice.to <= upTo && notice.number <= shown)
        .map(({ notice }) => notice.number);
    const numbers = new Set(unacknowledged());
    if (numbers.size === 0 && this.#isStored(key)) return done(0);
    // After a crash the stored row counts, where a notice may still have its earlier number.
    const shared = [SPACE_KEY, ...memberships.map((m) => channelKey(m.channel))];
    const unstored = shared.filter((k) => !this.#isStored(k));
    // Who noted it may have given up, and until it is stored the numbers pile up one by one.
    for (const k of unstored) if (this.#kept(k).writing === undefined) void this.#save(k);
    const concerning = unstored.length === 0 ? this.#concerning(member, memberships) : [];
    const kept = this.#kept(key);
    const after = acknowledge(
      kept.row.acknowledged,
      concerning.map((c) => c.notice),
      numbers,
    );
    const isAcknowledged = acknowledgedIn(after);
    const notices = kept.row.notices.filter((n) => !isAcknowledged(n.number));
    kept.row = { notices, acknowledged: after };
    const answer = await this.#save(key);
    // Merged with a write that landed late, a row says only what both did.
    if (answer.kind === 'stored')
      return unacknowledged().length === 0 ? done(numbers.size) : unknown('met another write');
    if (answer.kind === 'unknown') return unknown(answer.cause);
    return refused('rejected', `${answer.reason} ${answer.detail}`.trim());
  }

  /** Notices of its own, or what it has acknowledged. */
  hasRowOf(member: LifecycleKey): boolean {
    return this.#rows.has(memberKey(member));
  }

  /** A retired member is told nothing any more, and nothing of it stays. */
  async forget(member: LifecycleKey): Promise<Outcome<void, GapWriteRefusal>> {
    const key = memberKey(member);
    this.#shown.delete(member);
    const kept = this.#rows.get(key);
    if (kept === undefined) return done(undefined);
    await kept.writing;
    for (let tries = 0; tries < WRITE_TRIES_MAX; tries++) {
      const at = await this.#store.read(key);
      if (at.kind === 'refused') return at;
      if (at.kind === 'unknown') continue;
      const gone =
        at.value === undefined ? done(0) : await this.#store.remove(key, at.value.revision);
      if (gone.kind === 'done') {
        this.#rows.delete(key);
        return done(undefined);
      }
      if (gone.kind === 'refused' && gone.reason !== 'conflict') return gone;
    }
    return unknown('the notices of a retired member could not be removed');
  }

  status(): { readonly rows: number; readonly notices: number } {
    let notices = 0;
    for (const { row } of this.#rows.values()) notices += row.notices.length;
    return { rows: this.#rows.size, notices };
  }

  #open(member: LifecycleKey, memberships: readonly Concerned[]) {
    const isAcknowledged = acknowledgedIn(this.#row(memberKey(member)).acknowledged);
    return this.#concerning(member, memberships).filter((c) => !isAcknowledged(c.notice.number));
  }

  #concerning(
    member: LifecycleKey,
    memberships: readonly Concerned[],
  ): { readonly channel: string; readonly from: number; readonly notice: Notice }[] {
    const own = memberKey(member);
    const out = this.#row(own).notices.flatMap((notice) =>
      channelsOf(notice).map((channel) => ({ channel, from: notice.from, notice })),
    );
    for (const { channel, incarnation, joinCursor } of memberships) {
      for (const key of [channelKey(channel), SPACE_KEY, own]) {
        for (const notice of this.#row(key).notices) {
          if (
            notice.channel !== undefined ||
            notice.channels?.includes(channel) ||
            notice.incarnation !== incarnation ||
            notice.to <= joinCursor
          )
            continue;
          out.push({ channel, from: Math.max(notice.from, joinCursor + 1), notice });
        }
      }
    }
    return out.sort((a, b) => a.notice.number - b.notice.number);
  }

  #row(key: string): GapRow {
    return this.#rows.get(key)?.row ?? EMPTY_ROW;
  }

  #kept(key: string): Kept {
    return this.#rows.getOrInsertComputed(key, () => keptAt(EMPTY_ROW, 0));
  }

  #isStored(key: string): boolean {
    const kept = this.#rows.get(key);
    return kept?.row === kept?.stored;
  }

  /** A row in which another process has written. */
  #tookIn(row: GapRow): void {
    this.#lastNumber = Math.max(this.#lastNumber, highestOf(row));
    this.#doubtedNumber = this.#lastNumber;
  }

  #save(key: string): Promise<Answer> {
    return new Promise((told) => {
      this.#kept(key).waiting.push(told);
      this.#flush(key);
    });
  }

  /** One write of a row at a time; what is noted meanwhile goes with the next. */
  #flush(key: string): void {
    const kept = this.#kept(key);
    if (kept.writing !== undefined || kept.waiting.length === 0) return;
    const told = kept.waiting.splice(0);
    kept.writing = this.#write(key, kept).then((answer) => {
      kept.writing = undefined;
      for (const tell of told) tell(answer);
      this.#flush(key);
    });
  }

  async #write(key: string, kept: Kept): Promise<Answer> {
    let cause = '';
    for (let tries = 0; tries < WRITE_TRIES_MAX; tries++) {
      if (kept.revision === undefined) {
        const at = await this.#store.read(key);
        if (at.kind === 'refused') return refusal(at.reason, at.detail);
        if (at.kind === 'unknown') {
          cause = at.cause;
          continue;
        }
        const stored = at.value === undefined ? EMPTY_ROW : decodeGapRow(at.value.value);
        if (stored === undefined) return refusal('rejected', `unreadable row ${key}`);
        // Merging with a row of its own would undo acknowledgements and give notices new numbers.
        const known = [kept.tried, kept.stored].find((row) => isSameRow(row, stored));
        if (known === undefined && at.value !== undefined) {
          kept.row = merged(kept.row, stored, this.#lastNumber);
          this.#tookIn(kept.row);
        }
        kept.stored = known ?? stored;
        kept.revision = at.value?.revision ?? 0;
      }
      const { row } = kept;
      kept.tried = row;
      const written = await this.#store.write(key, encodeGapRow(row), kept.revision);
      kept.revision = written.kind === 'done' ? written.value : undefined;
      if (written.kind === 'done') {
        kept.stored = row;
        return NOTED;
      }
      if (written.kind === 'unknown') cause = written.cause;
      else if (written.reason !== 'conflict') return refusal(written.reason, written.detail);
      else cause = 'conflict';
    }
    return { kind: 'unknown', cause: `notice of a loss: ${cause}` };
  }
}

const keptAt = (row: GapRow, revision: number): Kept => ({
  row,
  stored: row,
  tried: row,
  revision,
  waiting: [],
  writing: undefined,
});

const NOTED: Answer = { kind: 'stored', storeSeq: 0, duplicate: false };

const refusal = (reason: GapWriteRefusal, detail: string): Answer => ({
  kind: 'refused',
  reason: reason === 'conflict' ? 'rejected' : reason,
  detail,
});
