import { setTimeout as sleep } from 'node:timers/promises';
import type { Answer, CopyStore } from '@plane3/fan-out';
import {
  accountStorage,
  CLOCK_TOLD_FROM_MS,
  clockAheadMs,
  type JetStreamApi,
  type Publisher,
  type StoredMessage,
  type StreamInfo,
} from '@plane3/link';
import { HAND_OVER_HEADERS_MAX, HEADER, unknown } from '@plane3/protocol';
import type { ConfirmedMarks, EntryStore, StoredEntry } from '@plane3/reader';
import { vaultBytesMax } from '@plane3/space';
import { notedIn } from './stored-cursor.ts';

const LOOK_EVERY_MS = 5_000;
/** A broker that has just come back may not answer yet. */
const ASK_AGAIN_MS = 250;

const END_OPEN = unknown('nobody tells where the member store ends');

export interface StoreWatchParts {
  readonly vault: JetStreamApi;
  readonly space: JetStreamApi;
  /** The member store. */
  readonly stream: string;
  /** Where this daemon's own cursors lie in it. */
  readonly cursorSubject: string;
  /** What the broker may store; `undefined`: unknown, and nothing is kept free. */
  readonly bytesMax: () => number | undefined;
  /** What the broker takes at once, headers and body together. */
  readonly payloadMax: () => number;
  /** Calls it each time the connection to the broker is back; answers how to end that. */
  readonly onRestored: (look: () => void) => () => void;
  /**
   * The store lacks what was stored there last: a broker that lost power has forgotten its last
   * writes. It gives their sequences to other entries, and by those a reader removes entries and
   * fan-out its old cursors.
   */
  readonly onShorter: (detail: string) => void;
  /** Told of each change: the store is gone, or one of its name is there again. */
  readonly onMissing?: (isMissing: boolean) => void;
  /** Told once for each that somebody puts on the store. */
  readonly onDropping?: (limit: string) => void;
  /** Told once each time that our clock and the broker's have come apart; negative: ours is behind. */
  readonly onClocksApart?: (aheadMs: number) => void;
}

/** The setting by which the broker removes entries that nobody has confirmed; it tells nobody of them. */
function droppingLimitOf(config: StreamInfo['config']): string | undefined {
  const { discard, discard_new_per_subject: refusesPerSubject } = config;
  if (config.max_age > 0) return 'max_age';
  if (config.max_msgs_per_subject > 0 && !refusesPerSubject) return 'max_msgs_per_subject';
  if (discard === 'new') return undefined;
  return (['max_msgs', 'max_bytes'] as const).find((limit) => config[limit] > 0);
}

/** The last message that the broker said it had stored; a cursor has no id. */
interface Last {
  readonly seq: number;
  readonly id: string | undefined;
}

/** Looks whether the member store is there, and whether the broker has room beside it. */
export class StoreWatch {
  readonly #p: StoreWatchParts;
  #timer: NodeJS.Timeout | undefined;
  #isLooking = false;
  #areClocksApart = false;
  #off: () => void = () => {};
  /** Moves on when a proof that is under way is to count no more, as when the connection is back. */
  #returns = 0;
  #last: Last | undefined;
  /** Of its cursors: a successor's may come to lie in the place of a lost one. */
  #writer: string | undefined;
  /** The store may have lost its end, and nobody has proved that the known sequences still hold. */
  #isEndOpen = false;
  /** By the last answer. Nobody else asks for the store while nothing is posted or read. */
  isMissing = false;
  /** By the last answer, too. A start refuses such a store; to stop would only let more of it expire. */
  droppingLimit: string | undefined;
  /** Bytes that copies may still take. */
  #room = Number.POSITIVE_INFINITY;

  constructor(parts: StoreWatchParts) {
    this.#p = parts;
  }

  /** Answers after a first look: fan-out begins with what waits. */
  async start(): Promise<void> {
    await this.#look();
    this.#off = this.#p.onRestored(() => void this.#lookAtEnd());
    this.#timer = setInterval(() => void this.#look(), LOOK_EVERY_MS);
    this.#timer.unref();
  }

  /** What it guards is closed from now on: nobody would notice a lost end. */
  stop(): void {
    this.#isEndOpen = true;
    clearInterval(this.#timer);
    this.#off();
    this.#returns++;
  }

  /**
   * The store, which takes nothing more while the broker is nearly full, and no copy that could not be
   * handed over: each of its members would get a dead letter of that size.
   */
  guard<S extends Pick<CopyStore, 'put' | 'writeCursor'>>(store: S): S {
    const put = store.put.bind(store);
    const writeCursor = store.writeCursor.bind(store);
    store.writeCursor = async (cursor, note) => {
      if (this.#isEndOpen) return END_OPEN;
      const end = this.#end;
      this.#writer = note.writer;
      return this.#judged(await writeCursor(cursor, note), undefined, end);
    };
    store.put = (copy, onAnswer) => {
      if (this.#isEndOpen) {
        onAnswer(END_OPEN);
        return;
      }
      const most = this.#p.payloadMax() - HAND_OVER_HEADERS_MAX;
      if (copy.body.length > most) {
        const detail = `${copy.body.length} bytes, at most ${most}`;
        onAnswer({ kind: 'refused', reason: 'too-large', detail });
        return;
      }
      this.#room -= copy.body.length;
      const end = this.#end;
      if (this.#room > 0) put(copy, (a) => onAnswer(this.#judged(a, copy.messageId, end)));
      else onAnswer({ kind: 'refused', reason: 'store-full', detail: 'the broker is nearly full' });
    };
    return store;
  }

  /** The store, from which nothing is removed by a sequence that may be another entry's by now. */
  guardRemovals<S extends Pick<EntryStore, 'remove' | 'removeBelow'>>(store: S): S {
    const remove = store.remove.bind(store);
    const removeBelow = store.removeBelow.bind(store);
    store.remove = (seq) => (this.#isEndOpen ? Promise.resolve(END_OPEN) : remove(seq));
    store.removeBelow = (member, seq) =>
      this.#isEndOpen ? Promise.resolve(END_OPEN) : removeBelow(member, seq);
    return store;
  }

  /** An entry whose write went unanswered is known by a read alone, and removed by its sequence too. */
  followReads<S extends Pick<EntryStore, 'read'>>(store: S): S {
    const read = store.read.bind(store);
    store.read = async (...page) => {
      const o = await read(...page);
      const last = o.kind === 'done' ? o.value.entries.at(-1) : undefined;
      if (last !== undefined && !this.#isEndOpen) this.#note(last.storeSeq, last.entryId);
      return o;
    };
    return store;
  }

  /** A mark that is written behind a lost end is as young as the new entry that takes the id of a lost one. */
  guardMarks<M extends Pick<ConfirmedMarks, 'save'>>(marks: M): M {
    const save = marks.save.bind(marks);
    marks.save = (...what) => (this.#isEndOpen ? Promise.resolve(END_OPEN) : save(...what));
    return marks;
  }

  /** For dead letters that go back into the store: one behind a lost end would pass for that end. */
  guardPutBacks(publisher: Pick<Publisher, 'publish'>): Pick<Publisher, 'publish'> {
    return {
      publish: async (...message) => (this.#isEndOpen ? END_OPEN : publisher.publish(...message)),
    };
  }

  /** Stored by another way than fan-out's. */
  putBack({ storeSeq, entryId }: Pick<StoredEntry, 'storeSeq' | 'entryId'>): void {
    this.#note(storeSeq, entryId);
  }

  get #end(): number {
    return this.#last?.seq ?? 0;
  }

  #note(seq: number, id: string | undefined): void {
    if (seq > this.#end) this.#last = { seq, id };
  }

  /**
   * `end`: as it was known when the write began. On a cluster the broker that lost power may be another
   * than the one that this connection goes to: then nothing comes back, and only the store tells.
   */
  #judged(answer: Answer, id: string | undefined, end: number): Answer {
    if (answer.kind !== 'stored') return answer;
    this.#note(answer.storeSeq, id);
    if (answer.duplicate || answer.storeSeq > end) return answer;
    this.#returns++; // no proof that is under way counts any more
    this.#isEndOpen = true;
    this.#p.onShorter(`the member store gave ${answer.storeSeq} again, after ${end}`);
    return END_OPEN;
  }

  /**
   * Whether the store still has what was stored last, asked until it shows the place. Its end proves
   * nothing: other daemons may have written beyond the old one, and removed what they put in that place.
   * Mostly it is a cursor, which stays until the next. An entry that has left costs a new term, no more.
   */
  async #lookAtEnd(): Promise<void> {
    const returns = ++this.#returns;
    const last = this.#last;
    if (last === undefined) return;
    this.#isEndOpen = true;
    const { vault, stream } = this.#p;
    let there = await vault.atSeq(stream, last.seq);
    // A refusal shows nothing: a store that is missing may be made anew, and count from 1.
    while (there.kind !== 'done' && returns === this.#returns) {
      await sleep(ASK_AGAIN_MS);
      there = await vault.atSeq(stream, last.seq);
    }
    if (returns !== this.#returns) return;
    if (there.kind === 'done' && there.value !== undefined && this.#isIt(last, there.value))
      this.#isEndOpen = false;
    else this.#p.onShorter(`the member store does not have what was stored at ${last.seq}`);
  }

  #isIt({ id }: Last, m: StoredMessage): boolean {
    if (id !== undefined) return m.header(HEADER.msgId)?.startsWith(id) === true;
    const cursor = m.subject === this.#p.cursorSubject ? notedIn(m) : undefined;
    return cursor !== undefined && cursor.writer === this.#writer;
  }

  #noteLimit(limit: string | undefined): void {
    if (limit !== undefined && limit !== this.droppingLimit) this.#p.onDropping?.(limit);
    this.droppingLimit = limit;
  }

  #noteClock(aheadMs: number): void {
    // Together again only at half of it: a difference near the limit is not told at every second look.
    const areApart = Math.abs(aheadMs) >= CLOCK_TOLD_FROM_MS / (this.#areClocksApart ? 2 : 1);
    if (areApart && !this.#areClocksApart) this.#p.onClocksApart?.(aheadMs);
    this.#areClocksApart = areApart;
  }

  async #look(): Promise<void> {
    if (this.#isLooking) return;
    this.#isLooking = true;
    const { vault, space, stream, bytesMax } = this.#p;
    const [end, returns] = [this.#end, this.#returns];
    const askedAtMs = Date.now();
    const info = await vault.streamInfo(stream);
    if (info.kind === 'done') this.#noteClock(clockAheadMs(info.value, askedAtMs));
    // A purge of everything keeps the last sequence. Else the fence lies before the end.
    const isShorter =
      info.kind === 'done' &&
      end > 0 &&
      (info.value.state.last_seq < end || info.value.state.first_seq > end);
    // A leader that was cut off, and does not know yet, may have answered.
    if (isShorter && returns === this.#returns && !this.#isEndOpen) void this.#lookAtEnd();
    const isMissing = info.kind === 'refused' && info.reason === 'not-found';
    if (info.kind !== 'unknown' && isMissing !== this.isMissing) {
      this.isMissing = isMissing;
      this.#p.onMissing?.(isMissing);
    }
    if (info.kind === 'done') this.#noteLimit(droppingLimitOf(info.value.config));
    const max = bytesMax();
    if (max === undefined) this.#room = Number.POSITIVE_INFINITY;
    else {
      const [a, b] = await Promise.all([accountStorage(vault), accountStorage(space)]);
      if (a.kind === 'done' && b.kind === 'done')
        this.#room = vaultBytesMax(max, b.value) - a.value.bytes;
    }
    this.#isLooking = false;
  }
}
