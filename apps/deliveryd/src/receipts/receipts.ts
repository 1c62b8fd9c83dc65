import { setTimeout as sleep } from 'node:timers/promises';
import type { HandlerContext, HandlerResult, ReceiptData } from '@plane3/endpoint';
import type { FanOut } from '@plane3/fan-out';
import type { JetStreamApi, StoredMessage } from '@plane3/link';
import {
  Allowance,
  chatSubject,
  isChannel,
  judgePost,
  type LifecycleKey,
  lifecycleKey,
  OneAtATime,
  type SpaceNames,
} from '@plane3/protocol';
import {
  type EntryFacts,
  factsOf,
  type LeaveCause,
  type Reader,
  type StoredEntry,
} from '@plane3/reader';
import { ANSWER_SLACK_MS, no, yes } from '../handler-results.ts';
import type { Shard } from '../shard.ts';
import type { Entries } from '../shard-ports.ts';
import { whenAllowed } from '../when-allowed.ts';
import { type BookParts, KEPT_MS, ReceiptBook } from './book.ts';
import type { PostPlace } from './ledger.ts';
import { Rests } from './rests.ts';
import { remaining, type Tally } from './tally.ts';

/** Copies that one question looks at, for how long, and how many at a time. */
const LOOK_MAX = 10_000;
const LOOK_MS = 3_000;
const PAGE = { entries: 256, bytes: 1 << 20 };
/** Questions that read the store at the same time, one of each caller; those beyond are refused. */
const LOOKS_OPEN_MAX = 4;
/** Once a caller's questions have fetched so much of posts in a second, its next ones wait (ADR 70). */
const POST_BYTES_PER_S = 16 << 20;
/** To parse a post can cost so many times what it does to fetch it. */
const JUDGING_WEIGHT = 16;
/** A removal whose answer is under way is in neither count; a second look finds it. */
const SECOND_LOOK_MS = 50;

export interface ReceiptParts extends Omit<BookParts, 'bucket'> {
  readonly names: SpaceNames;
  /** Of the space account. */
  readonly chat: JetStreamApi;
  readonly entries: Pick<Entries, 'readShared'>;
  readonly fanOut: FanOut;
  readonly reader: Reader;
  /** Each shard counts the copies of its own members; whoever asks adds them up. */
  readonly shard: Pick<Shard, 'serves' | 'count'>;
}

type Shown = Pick<ReceiptData, 'pending' | 'handedOver' | 'withheld' | 'unknown' | 'oldestAgeMs'> &
  Omit<Tally, 'runs'>;

interface Look {
  readonly caller: LifecycleKey;
  readonly untilMs: number;
  readonly signal: AbortSignal;
  /** Entries that left the store since it began. */
  readonly removed: Set<number>;
}

/** Counts what becomes of the copies of each post, and tells its sender. */
export class Receipts {
  readonly #p: ReceiptParts;
  readonly #book: ReceiptBook;
  readonly #looks = new Set<Look>();
  /** Of one caller one after the other, so that its questions leave room for those of others. */
  readonly #turns = new OneAtATime<LifecycleKey>();
  readonly #allowance = new Allowance(POST_BYTES_PER_S);
  readonly #rests: Rests;

  constructor(parts: ReceiptParts) {
    this.#p = parts;
    this.#book = new ReceiptBook({ ...parts, bucket: parts.names.buckets.state });
    this.#rests = new Rests(parts.shard.count);
    parts.fanOut.onCursor((cursor) => this.#book.passed(cursor));
    parts.fanOut.onStored(({ entry, storeSeq }) => this.#book.ledger.stored(entry, storeSeq));
  }

  /** Before fan-out starts. */
  load(): ReturnType<ReceiptBook['load']> {
    return this.#book.load();
  }

  /** For copies of posts that fan-out has passed: the next daemon would not be told of them again. */
  keep(): Promise<void> {
    return this.#book.keep();
  }

  /** After fan-out and reader have stopped. */
  stop(): Promise<void> {
    return this.#book.stop();
  }

  removed({ entry, storeSeq }: EntryFacts, cause: LeaveCause): void {
    for (const look of this.#looks) look.removed.add(storeSeq);
    const how =
      cause === 'confirmed' ? cause : cause === 'dead-letter' ? 'deadLettered' : 'disposed';
    this.#book.ledger.left(entry, how);
  }

  /** A dead letter was written back into the store. */
  putBack({ entry, storeSeq }: StoredEntry): void {
    this.#book.ledger.putBack(entry, storeSeq);
  }

  /** Tells nobody whether somebody else's post is there. */
  async answer(
    c: HandlerContext,
    { channel, seq }: { readonly channel: string; readonly seq: number },
  ): Promise<HandlerResult<ReceiptData>> {
    const lastMs = performance.now() + c.deadlineMs - 2 * ANSWER_SLACK_MS;
    const stored = await this.#ownPost(c, channel, seq);
    if (!stored.ok) return stored;
    const incarnation = this.#p.fanOut.cursor()?.incarnation ?? '';
    // Only what has no copies may be no post at all.
    if (typeof this.#book.ledger.at({ incarnation, seq }) !== 'object') {
      const { subject, body, bytes } = stored.data;
      const ended = await whenAllowed(this.#allowance, c, JUDGING_WEIGHT * bytes);
      if (ended !== undefined) return ended;
      const { kind } = judgePost(this.#p.names.prefix, subject, body, stored.data.headerNames());
      if (kind !== 'post') return noPost(channel, seq);
    }
    if (seq > this.#book.passedSeq)
      return no('failed-precondition', 'not decided yet: its copies are still being made');
    const tally = this.#book.ledger.at({ incarnation, seq });
    if (tally === 'expired' || Date.parse(stored.data.time) + KEPT_MS < Date.now())
      return no('expired', 'unknown: it is not counted any more');
    if (tally === undefined) return yes({ channel, seq, ...NOBODY, asOf: Date.now() });
    const untilMs = Math.min(performance.now() + LOOK_MS, lastMs);
    const tallyNow = (): Readonly<Tally> => {
      const now = this.#book.ledger.at({ incarnation, seq });
      return typeof now === 'object' ? now : tally;
    };
    const caller = lifecycleKey(c.caller);
    const shown = await c.stepAside(
      this.#turns.run(caller, () =>
        this.#look(
          tallyNow,
          { incarnation, seq },
          { caller, untilMs, signal: c.signal, removed: new Set() },
        ),
      ),
    );
    return shown.ok ? yes({ channel, seq, ...shown.data, asOf: Date.now() }) : shown;
  }

  /** Asks for the caller's own subject alone: what the post of another costs would tell of it. */
  async #ownPost(
    c: HandlerContext,
    channel: string,
    seq: number,
  ): Promise<HandlerResult<StoredMessage>> {
    const { chat, names } = this.#p;
    if (!isChannel(channel)) return noPost(channel, seq);
    const ended = await whenAllowed(this.#allowance, c, 0);
    if (ended !== undefined) return ended;
    const own = chatSubject(names.prefix, c.caller, channel);
    const next = await chat.nextOf(names.streams.chat, own, seq);
    if (next.kind !== 'done') return no('unavailable', 'the channel stream did not answer');
    this.#allowance.take(lifecycleKey(c.caller), next.value?.bytes ?? 0, performance.now());
    return next.value?.seq === seq ? yes(next.value) : noPost(channel, seq);
  }

  async #look(
    tally: () => Readonly<Tally>,
    { incarnation, seq }: PostPlace,
    look: Look,
  ): Promise<HandlerResult<Shown>> {
    if (remaining(tally()) === 0) return yes(this.#shown(tally(), []));
    const { caller, untilMs, signal } = look;
    const restMs = this.#rests.leftMs(caller, performance.now());
    if (restMs > 0) {
      // The other half is for reading: what is not read in time would be told as unknown.
      if (restMs > (untilMs - performance.now()) / 2)
        return no(
          'resource-exhausted',
          `much was read for you; ask again in ${Math.ceil(restMs / 1_000)} s`,
        );
      await sleep(restMs, undefined, { signal }).catch(() => {});
      if (signal.aborted) return no('unavailable', 'the daemon stops');
    }
    if (performance.now() > untilMs || this.#looks.size >= LOOKS_OPEN_MAX)
      return no('resource-exhausted', 'too many ask; try again');
    this.#looks.add(look);
    const isMeant = ({ entry }: EntryFacts): boolean =>
      entry.seq === seq && entry.incarnation === incarnation && this.#p.shard.serves(entry.member);
    try {
      for (let again = false; ; again = true) {
        const there = await this.#read(tally().runs, isMeant, look);
        const shown = this.#shown(
          tally(),
          there.filter((e) => !look.removed.has(e.storeSeq)),
        );
        const isLate = performance.now() + SECOND_LOOK_MS > untilMs;
        if (again || isLate || shown.unknown === 0 || there.length >= LOOK_MAX) return yes(shown);
        await sleep(SECOND_LOOK_MS);
      }
    } finally {
      this.#looks.delete(look);
    }
  }

  /** What of the post lies there, without the bodies; what does not answer is left out. */
  async #read(
    runs: readonly number[],
    isMeant: (e: EntryFacts) => boolean,
    { caller, untilMs }: Look,
  ): Promise<EntryFacts[]> {
    const found: EntryFacts[] = [];
    let seen = 0;
    for (let i = 0; i < runs.length; i += 2) {
      const to = runs[i + 1] ?? 0;
      for (let from = runs[i] ?? 0; from <= to && seen < LOOK_MAX;) {
        if (performance.now() > untilMs) return found;
        const most = Math.min(PAGE.entries, to - from + 1);
        const page = await this.#p.entries.readShared(from, { ...PAGE, entries: most });
        if (page.kind !== 'done') break;
        const read = [...page.value.members.values()].flatMap((m) => m.entries);
        this.#rests.charge(caller, read, performance.now());
        seen += read.length;
        found.push(...read.filter((e) => e.storeSeq <= to && isMeant(e)).map(factsOf));
        if (page.value.complete) break;
        from = page.value.nextSeq;
      }
    }
    return found;
  }

  /** Both counts at one moment: nothing is awaited in here. */
  #shown({ runs: _, ...tally }: Readonly<Tally>, there: readonly EntryFacts[]): Shown {
    const shown = { ...NOBODY, ...tally };
    let oldestAt: number | undefined;
    for (const entry of there) {
      const state = this.#p.reader.stateOf(entry)?.kind;
      if (state === undefined) continue;
      shown[STATES[state]]++;
      if (state === 'pending' || state === 'deferred' || state === 'handed-over')
        oldestAt = Math.min(oldestAt ?? entry.storedAt, entry.storedAt);
    }
    const { pending, handedOver, withheld, confirmed, disposed, deadLettered } = shown;
    const told = pending + handedOver + withheld + confirmed + disposed + deadLettered;
    return {
      ...shown,
      stored: Math.max(tally.stored, told),
      unknown: Math.max(0, tally.stored - told),
      oldestAgeMs: oldestAt === undefined ? null : Math.max(0, Date.now() - oldestAt),
    };
  }
}

const noPost = (channel: string, seq: number): HandlerResult<never> =>
  no('not-found', `no post of yours is kept as ${channel} ${seq}`);

const NOBODY: Shown = {
  stored: 0,
  pending: 0,
  handedOver: 0,
  confirmed: 0,
  withheld: 0,
  disposed: 0,
  deadLettered: 0,
  unknown: 0,
  oldestAgeMs: null,
};

/** As what each state of an entry is shown to the sender. */
const STATES = {
  pending: 'pending',
  deferred: 'pending',
  'handed-over': 'handedOver',
  confirmed: 'confirmed',
  withheld: 'withheld',
  disposing: 'disposed',
  'dead-lettered': 'deadLettered',
} as const;
