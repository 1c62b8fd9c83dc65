import { done, type Outcome } from '@plane3/protocol';
import { bytesOf } from './backlog.ts';
import { answerOf, type Desk, type Term } from './desk.ts';
import type { Decision, EntryFacts, PageMax, StoredEntry } from './model.ts';
import type { SharedPage, StorePage, StoreRefusal } from './ports.ts';
import { roomOf } from './window.ts';

type Read = Extract<Decision, { kind: 'read' }>;

interface Asked {
  readonly desk: Desk;
  readonly read: Read;
  /** What shared pages have brought so far. */
  readonly entries: StoredEntry[];
  bytes: number;
  foreign: number;
  /** It is to read for itself beside the pass. */
  isApart: boolean;
}

/** So many that wait share the pages of one pass through the store. */
const SHARED_FROM = 32;
const SHARED_ENTRIES = 2_048;
const SHARED_BYTES = 4 << 20;
/** Less of a page for all who share it: it lies where another's entries are, which nobody waits for. */
const SHARED_USE_MIN = 0.03;
/** Entries of more bytes cost more to read in vain, so more of them have to be of use; half always does. */
const SHARED_USE = { upToBytes: 512, enough: 0.5 };
/** What shared pages have brought and nobody is told of yet, of all who share them. */
const GATHERED_BYTES_MAX = 32 << 20;
const ALONE_AFTER_WASTE = 256;
/** One in so many may lie behind where a pass begins. */
const BEHIND_ONE_IN = 16;
/** Pages of one member beside a pass: the broker answers one question after the other. */
const BESIDE_PASS_MAX = 1;
/** So long a pass waits at most before its next page. */
const OUTFLOW_WAIT_MS = 250;

/** How far hand-over is; `goOn` is called whenever that may have changed. */
interface Outflow {
  /** Whether copies can go out now. */
  hasRoom(): boolean;
  /** Whether work of our own waits: turns of members, removals of what they have confirmed. */
  isBehind(): boolean;
  /** What may wait of one member's page in memory now, which may be long after it was asked for. */
  shareBytes(): number;
}

/**
 * Pages of the store for the machines, in the order of asking. Among the entries of a thousand
 * members the broker looks at a thousand for each that it finds, 0.3 µs each; to give them all away
 * costs it and us 13 µs each. So one member reads for itself, and many together read everything.
 */
export class StoreReads {
  readonly #term: Term;
  readonly #outflow: Outflow;
  #waiting: Asked[] = [];
  /** While a pass goes on: those behind it, and those for whom it had nothing yet. */
  #apart: Asked[] = [];
  /** Of those apart, who has nothing in hand: they go before the others, who have had some. */
  #newcomers: Asked[] = [];
  #open = 0;
  #passing = false;
  #aloneLeft = 0;
  /** So many shared the page after which they went on alone; of more it may be worth it. */
  #sharedInVain = 0;
  /** Of a pass that waits before its next page. */
  #resume: (() => void) | undefined;

  constructor(term: Term, outflow: Outflow) {
    this.#term = term;
    this.#outflow = outflow;
  }

  add(desk: Desk, read: Read): void {
    this.#waiting.push(asking(desk, read));
    this.goOn();
  }

  /** What is read while nothing can go out would only fill the memory. */
  goOn(): void {
    if (!this.#outflow.hasRoom()) return;
    if (!this.#outflow.isBehind()) this.#resume?.();
    const { ports, settings } = this.#term;
    const from = this.#aloneLeft > 0 ? 2 * this.#sharedInVain : SHARED_FROM;
    const mayPass = ports.store.readShared !== undefined && !this.#passing;
    if (mayPass && this.#waiting.length >= from) {
      this.#waiting = this.#waiting.filter(isAsked);
      if (this.#waiting.length >= from) void this.#pass();
    }
    while (this.#open < (this.#passing ? BESIDE_PASS_MAX : settings.readsOpenMax)) {
      const next = this.#newcomers.shift() ?? (this.#passing ? this.#apart : this.#waiting).shift();
      if (next === undefined) return;
      this.#aloneLeft--;
      void this.#readAlone(next);
    }
  }

  async #readAlone({ desk, read }: Asked): Promise<void> {
    const { readId, fromSeq } = read;
    if (desk.state.reading !== readId) return;
    this.#open++;
    const term = this.#term;
    const { pageEntries, turnEntries, pageBytes } = term.settings;
    // Else its first entry would come behind the whole pages of all who attached together with it.
    const most = isAtItsFirst(desk) ? turnEntries : pageEntries;
    const takes = intakeOf(desk, this.#outflow.shareBytes());
    const max = { entries: Math.min(most, takes.entries), bytes: Math.min(pageBytes, takes.bytes) };
    const o = await term.ports.store.read(desk.member, fromSeq, max);
    this.#open--;
    if (term.ended) return;
    if (o.kind === 'done') this.#tell(desk, readId, o.value);
    else {
      term.counters.readsFailed++;
      term.tell(desk, { kind: 'read-failed', readId, nowMs: term.nowMs() });
    }
    this.goOn();
  }

  /** Page after page, for as long as more of those who wait take part than read for themselves. */
  async #pass(): Promise<void> {
    this.#passing = true;
    this.#aloneLeft = 0;
    const term = this.#term;
    const max = { entries: SHARED_ENTRIES, bytes: SHARED_BYTES };
    const from = this.#waiting.map((a) => a.read.fromSeq).sort((a, b) => a - b);
    let atSeq = from[Math.floor(from.length / BEHIND_ONE_IN)] ?? 1;
    let sharing: Asked[] = [];
    for (let pages = 0; ; pages++) {
      // Who asks while a page is under way has no part in it: it may lack what was stored before.
      for (const a of this.#waiting.splice(0))
        if (a.read.fromSeq >= atSeq) sharing.push(a);
        else this.#setApart(a);
      sharing = sharing.filter(isAsked);
      this.goOn();
      const apart = this.#newcomers.length + this.#apart.length;
      const isWorthIt = sharing.length >= Math.max(SHARED_FROM, apart) && this.#outflow.hasRoom();
      if (pages > 0 && !isWorthIt) break;
      const o = await term.ports.store.readShared?.(atSeq, max);
      if (term.ended) return;
      if (o?.kind !== 'done') {
        this.#goOnAlone(sharing.length);
        break;
      }
      atSeq = o.value.nextSeq;
      if (!wasWorthIt(o.value, this.#handOut(sharing, o.value))) this.#goOnAlone(sharing.length);
      if (o.value.complete || this.#aloneLeft > 0) break;
      await this.#flownOut();
      if (term.ended) return;
    }
    for (const a of sharing)
      if (isAsked(a) && a.entries.length > 0) this.#tellShared(a, atSeq, false);
    const apart = [...this.#newcomers.splice(0), ...this.#apart.splice(0)];
    const left = [...apart, ...sharing.filter((a) => !a.isApart)].filter(isAsked);
    this.#waiting.unshift(...left.map(({ desk, read }) => asking(desk, read)));
    this.#passing = false;
    this.goOn();
  }

  /**
   * Who waits for a turn or for removals asks for no more, would miss the next page and need a pass
   * of its own. A member that is slow is not waited for.
   */
  #flownOut(): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.#term.ports.timers.after(OUTFLOW_WAIT_MS, () => this.#resume?.());
      this.#resume = () => {
        this.#resume = undefined;
        cancel();
        resolve();
      };
      this.goOn();
    });
  }

  #goOnAlone(sharing: number): void {
    this.#aloneLeft = ALONE_AFTER_WASTE;
    this.#sharedInVain = sharing;
  }

  #setApart(a: Asked): void {
    a.isApart = true;
    (isAtItsFirst(a.desk) ? this.#newcomers : this.#apart).push(a);
  }

  /**
   * From half a turn's worth on: the shortest queue holds a whole one, and who is brought more than its
   * queue holds falls behind the pass. Answers how many entries of the page were of use.
   */
  #handOut(sharing: readonly Asked[], { members, nextSeq, complete }: SharedPage): number {
    const { turnEntries, pageBytes } = this.#term.settings;
    const enoughBytes = Math.min(
      pageBytes,
      GATHERED_BYTES_MAX / sharing.length,
      this.#outflow.shareBytes(),
    );
    let used = 0;
    for (const a of sharing) {
      if (!isAsked(a)) continue;
      const mine = members.get(a.desk.member);
      for (const e of mine?.entries ?? []) {
        if (e.storeSeq < a.read.fromSeq) continue;
        a.entries.push(e);
        a.bytes += e.body.length;
      }
      a.foreign += mine?.foreign ?? 0;
      used += mine?.entries.length ?? 0;
      const enough = isAtItsFirst(a.desk) ? 1 : turnEntries / 2;
      if (complete || a.entries.length >= enough || a.bytes >= enoughBytes)
        this.#tellShared(a, nextSeq, complete);
      else if (a.entries.length === 0 && !a.isApart) this.#setApart(a);
    }
    return used;
  }

  #tellShared({ desk, read, entries, foreign }: Asked, nextSeq: number, complete: boolean): void {
    // Up to one share is gathered, and the last page may bring another.
    const some = firstOf(entries, intakeOf(desk, 2 * this.#outflow.shareBytes()));
    const last = some.at(-1);
    const page =
      last === undefined || some.length === entries.length
        ? { entries: some, nextSeq, complete, foreign }
        : { entries: some, nextSeq: last.storeSeq + 1, complete: false, foreign };
    this.#tell(desk, read.readId, page);
  }

  #tell(desk: Desk, readId: number, page: StorePage): void {
    const { entries, nextSeq, complete, foreign } = page;
    this.#term.counters.foreignEntries += foreign;
    if (foreign > 0) desk.hasForeign = true;
    if (entries.length > 0) desk.meanBodyBytes = bytesOf(entries) / entries.length;
    this.#term.tell(desk, { kind: 'read', readId, entries, nextSeq, complete });
  }
}

const asking = (desk: Desk, read: Read): Asked => ({
  desk,
  read,
  entries: [],
  bytes: 0,
  foreign: 0,
  isApart: false,
});

/** To read that page, of whose entries so many were of use. */
function wasWorthIt({ members }: SharedPage, used: number): boolean {
  let [count, bytes] = [0, 0];
  for (const { entries } of members.values()) {
    count += entries.length;
    bytes += bytesOf(entries);
  }
  const weight = Math.max(1, bytes / Math.max(1, count) / SHARED_USE.upToBytes);
  return used >= count * Math.min(SHARED_USE.enough, SHARED_USE_MIN * weight);
}

/**
 * How much of a page that member takes: its share, or what can go out at once where that is likely to be more.
 * With no more than its share in a round trip, one that confirms at once would fall behind its channels.
 */
function intakeOf({ state, meanBodyBytes }: Desk, shareBytes: number): PageMax {
  const { queueEntries } = state.limits;
  const room = roomOf(state);
  return room.entries > 0 && Math.min(room.bytes, room.entries * meanBodyBytes) > shareBytes
    ? { entries: Math.min(queueEntries, room.entries), bytes: room.bytes }
    : { entries: queueEntries, bytes: shareBytes };
}

/** As many as fit, and one at least. */
function firstOf(entries: readonly StoredEntry[], max: PageMax) {
  let bytes = 0;
  const tooMuch = entries.findIndex((e, n) => {
    bytes += e.body.length;
    return n > 0 && (n >= max.entries || bytes > max.bytes);
  });
  return tooMuch < 0 ? entries : entries.slice(0, tooMuch);
}

const isAsked = ({ desk, read }: Asked): boolean => desk.state.reading === read.readId;

const isAtItsFirst = ({ state }: Desk): boolean =>
  state.held.size + state.queue.length + state.passedOver.size === 0;

/** The entry with its body; `undefined`: it is not in the store any more. */
export async function readEntry(
  term: Term,
  { entry, entryId, storeSeq }: EntryFacts,
): Promise<Outcome<StoredEntry | undefined, StoreRefusal>> {
  const { pageBytes } = term.settings;
  const max = { entries: 1, bytes: pageBytes };
  const o = await answerOf(term, () => term.ports.store.read(entry.member, storeSeq, max));
  if (o.kind !== 'done') return o;
  const [first] = o.value.entries;
  return done(first?.entryId === entryId ? first : undefined);
}
