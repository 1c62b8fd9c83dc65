import { CongestionWindow, Fifo, SeqMap, SeqSet } from '@plane3/protocol';
import type { CrashWatch } from './crashes.ts';
import { type Desk, readCopyOf, repeatDelayMs, type Term } from './desk.ts';
import { isDirectCopy } from './direct/tokens.ts';
import type { StoredEntry } from './model.ts';
import type { HandOverAnswer } from './ports.ts';

/** Bodies on their way to the broker, of all members together: a single larger one goes all the same. */
const BYTES_OPEN_MAX = 16 << 20;
/** So long an unanswered try is reckoned with while its repeats are refused. Its member's leave waits for that. */
const LATE_MS_MAX = 30_000;

/** The tries of one copy that came to nothing. */
interface Tries {
  readonly count: number;
  /** Until then one of them may still be stored. */
  readonly lateUntilMs: number;
}
const NONE: Tries = { count: 0, lateUntilMs: Number.NEGATIVE_INFINITY };
const never = (): boolean => false;

/** A hand-over of a careful daemon that has not begun. */
interface Waiting {
  readonly desk: Desk;
  readonly entry: StoredEntry;
  readonly handOver: number;
}

/**
 * Publishes copies and sees each through to an answer. A publish nobody can answer for is
 * repeated under the same id: that either proves it or burns the id against its late arrival. An outage
 * may lie between two tries, so each is judged anew.
 */
export class Issuer {
  readonly #term: Term;
  readonly #crashes: CrashWatch;
  /** Called when the window of all members has room again. */
  readonly #onRoom: () => void;
  readonly #congestion = new CongestionWindow(BYTES_OPEN_MAX, () => this.#term.nowMs());
  /** Publishes without an answer, by store sequence: the first place where each copy may lie. */
  readonly #open = new SeqMap<number>();
  /** Of those, the ones whose repeat was refused. Only blanks go for them, and they take no room of others. */
  readonly #aside = new SeqSet();
  /** Behind the last copy that is known to lie in the hand-over stream. */
  #nextCopySeq = 1;
  #bytes = 0;
  /** Those of one turn at most. */
  readonly #waiting = new Fifo<Waiting>();
  #isGoingAlone = false;
  /** Ends the wait for the one that goes alone. */
  #onClosed: () => void = () => {};
  readonly #isAllowed = (entry: StoredEntry): boolean => this.#term.judge(entry).kind === 'allow';

  constructor(term: Term, crashes: CrashWatch, onRoom: () => void) {
    this.#term = term;
    this.#crashes = crashes;
    this.#onRoom = onRoom;
  }

  get open(): number {
    return this.#open.size;
  }

  /** No copy whose publish is not answered lies below this. */
  get openFromSeq(): number {
    return this.#open.values().next().value ?? Number.POSITIVE_INFINITY;
  }

  get hasRoom(): boolean {
    return (
      this.open - this.#aside.size < this.#term.settings.publishesOpenMax &&
      this.#bytes < this.#congestion.bytesMax
    );
  }

  /** A careful daemon's go one by one, and a leave waits for its member's: so no more than one turn's are open. */
  get takesTurn(): boolean {
    return this.#crashes.isCareful ? this.open === this.#aside.size : this.hasRoom;
  }

  publish(desk: Desk, entry: StoredEntry, handOver: number): void {
    this.#open.set(entry.storeSeq, this.#nextCopySeq);
    this.#bytes += entry.body.length;
    const { isCareful } = this.#crashes;
    if (!isCareful && this.#waiting.length === 0) {
      this.#attempt(desk, entry, handOver, NONE);
      return;
    }
    this.#waiting.push({ desk, entry, handOver });
    if (!isCareful) this.#beginAll();
    else if (!this.#isGoingAlone) void this.#goAlone();
  }

  /** Each is written down first, and through before the next one is. */
  async #goAlone(): Promise<void> {
    this.#isGoingAlone = true;
    while (this.#crashes.isCareful && !this.#term.ended) {
      const next = this.#waiting.at(0);
      if (next === undefined) break;
      if (this.#isAllowed(next.entry)) await this.#crashes.before(next.entry);
      if (!this.#crashes.isCareful) break;
      await new Promise<void>((closed) => {
        this.#onClosed = closed;
        this.#beginNext();
      });
      this.#crashes.after();
    }
    this.#isGoingAlone = false;
    this.#beginAll();
  }

  /** Behind the calm: no later one overtakes those that waited. */
  #beginAll(): void {
    while (this.#waiting.length > 0) this.#beginNext();
  }

  /** What was allowed when its turn was far off may not be any more, and a term that has ended hands over nothing. */
  #beginNext(): void {
    const next = this.#waiting.shift();
    if (next === undefined || this.#term.ended) return;
    const { desk, entry, handOver } = next;
    const { storeSeq } = entry;
    if (this.#isAllowed(entry)) this.#attempt(desk, entry, handOver, NONE);
    else this.#close(desk, entry, { kind: 'not-published', storeSeq, nowMs: this.#term.nowMs() });
  }

  #attempt(desk: Desk, entry: StoredEntry, handOver: number, tries: Tries): void {
    const { ports, incarnation } = this.#term;
    const isAside = tries !== NONE && this.#aside.has(entry.storeSeq);
    const onPassed = isAside ? undefined : this.#congestion.time(entry.body.length, this.#bytes);
    ports.handOver.publish(
      { entry, handOver, incarnation, isAllowed: isAside ? never : this.#isAllowed },
      (answer) => {
        if (answer.kind === 'done') onPassed?.();
        if (!this.#term.ended) this.#answered(desk, entry, handOver, tries, answer);
      },
    );
  }

  #answered(
    desk: Desk,
    entry: StoredEntry,
    handOver: number,
    tries: Tries,
    answer: HandOverAnswer,
  ): void {
    if (answer.kind === 'unknown') {
      this.#repeat(desk, entry, handOver, this.#unanswered(tries));
    } else if (answer.kind === 'refused') {
      if (answer.reason === 'fence-lost') {
        this.#term.endAtOnce({ kind: 'fence-lost', detail: answer.detail });
        return;
      }
      this.#term.counters.publishesRefused++;
      // A refusal uses no id up, and says nothing of an earlier try that is held up on its way.
      // No broker holds a direct copy back, whatever is repeated.
      const hasId = this.#term.modes.modeOf(desk.member) === 'dlv';
      if (hasId && answer.reason !== 'too-large' && this.#term.nowMs() < tries.lateUntilMs) {
        this.#setAside(entry);
        this.#repeat(desk, entry, handOver, tries);
        return;
      }
      this.#close(desk, entry, {
        kind: 'not-published',
        storeSeq: entry.storeSeq,
        nowMs: this.#term.nowMs(),
        ...(answer.reason === 'too-large' ? { hopeless: 'too-large' as const } : {}),
      });
    } else if (answer.value.duplicate) {
      void this.#proveDuplicate(desk, entry, handOver, tries, answer.value.copySeq);
    } else {
      this.#stored(desk, entry, handOver, answer.value.copySeq);
    }
  }

  #setAside({ storeSeq, body }: StoredEntry): void {
    if (this.#aside.has(storeSeq)) return;
    this.#aside.add(storeSeq);
    this.#bytes -= body.length;
    this.#onRoom();
    this.#onClosed();
  }

  #unanswered({ count }: Tries): Tries {
    return { count, lateUntilMs: this.#term.nowMs() + LATE_MS_MAX };
  }

  #repeat(desk: Desk, entry: StoredEntry, handOver: number, tries: Tries): void {
    this.#term.counters.publishesRepeated++;
    this.#term.ports.timers.after(repeatDelayMs(tries.count), () => {
      if (!this.#term.ended)
        this.#attempt(desk, entry, handOver, { ...tries, count: tries.count + 1 });
    });
  }

  /** A duplicate counts only if it reads back as this very copy. */
  async #proveDuplicate(
    desk: Desk,
    entry: StoredEntry,
    handOver: number,
    tries: Tries,
    copySeq: number,
  ): Promise<void> {
    const o = await readCopyOf(this.#term, copySeq, entry);
    if (this.#term.ended) return;
    if (o.kind !== 'done') {
      this.#repeat(desk, entry, handOver, this.#unanswered(tries));
      return;
    }
    if (o.value?.handOver === handOver && o.value.member === desk.member) {
      this.#stored(desk, entry, handOver, copySeq);
      return;
    }
    this.#term.counters.burnt++;
    this.#close(desk, entry, { kind: 'burnt', storeSeq: entry.storeSeq });
  }

  #stored(desk: Desk, entry: StoredEntry, handOver: number, copySeq: number): void {
    const { counters, ports } = this.#term;
    if (!isDirectCopy(copySeq)) this.#nextCopySeq = Math.max(this.#nextCopySeq, copySeq + 1);
    counters.handedOver++;
    if (handOver > 1) counters.redelivered++;
    this.#close(desk, entry, {
      kind: 'published',
      storeSeq: entry.storeSeq,
      copySeq,
      storedNs: ports.handOver.storedNs(copySeq),
      nowMs: this.#term.nowMs(),
    });
  }

  #close(desk: Desk, entry: StoredEntry, event: Parameters<Term['tell']>[1]): void {
    this.#open.delete(entry.storeSeq);
    const wasAside = this.#aside.delete(entry.storeSeq);
    if (!wasAside) this.#bytes -= entry.body.length;
    this.#term.tell(desk, event);
    this.#onRoom();
    if (!wasAside) this.#onClosed();
  }
}
