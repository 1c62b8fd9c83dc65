import { answerOf, type Desk, eachOf, pause, readCopyOf, type Term } from './desk.ts';
import type { ModalHandOver } from './direct/modal.ts';
import { isDirectCopy } from './direct/tokens.ts';
import type { Listener } from './listening.ts';
import type { HandedOver, Issuing } from './model.ts';
import type { FloorSeen } from './ports.ts';
import { handedOver, type Recaller } from './recalling.ts';

/** Members looked at together. */
const LOOKS_AT_ONCE = 8;
/** Sweeps between two looks at what is still in doubt: somebody is slow to confirm, or never does. */
const SWEEPS_PER_LOOK = 3;
/** A removal moves the floor too, so it proves no answer. */
const NO_FLOOR = 0;
/** The answer to a leave, and the member's next retraction, wait so long for what was said of removed copies. */
const HEARING_MS_MAX = 500;

/**
 * Up to which of a member's copies kept acks are worth reading. One that is still in work holds the floor
 * back; that some behind it were answered shows only in their number.
 */
export function answeredThrough(seen: FloorSeen | undefined, copySeqs: readonly number[]): number {
  if (seen === undefined) return 0;
  const { floor, givenThrough, unanswered } = seen;
  const given = copySeqs.filter((seq) => seq > floor && seq <= givenThrough);
  return given.length > unanswered ? givenThrough : floor;
}

/**
 * What was said while the connection was away. Acks on a durable were heard by the broker alone:
 * the durable tells of them, and the broker has kept what they said.
 * A direct copy or its confirmation left no trace: it is handed over again, and a member that has
 * confirmed it says so once more without showing it.
 */
export class Reconciler {
  readonly #term: Term;
  readonly #recaller: Recaller;
  readonly #listener: Listener;
  readonly #modes: ModalHandOver;
  /** When the connection was back; copies handed over before are in doubt. */
  #returnedMs: number | undefined;
  /**
   * Entries whose copies nobody had answered for then. Such a copy may lie there since before, and
   * be confirmed, though it only counts as handed over once it was sent again.
   */
  #unanswered = new Set<number>();
  /** Some of them were still not answered for at the last look: the next one is not put off. */
  #isIncomplete = false;
  #looking = false;
  #sweeps = 0;

  constructor(
    term: Term,
    parts: {
      readonly recaller: Recaller;
      readonly listener: Listener;
      readonly modes: ModalHandOver;
    },
  ) {
    this.#term = term;
    this.#recaller = parts.recaller;
    this.#listener = parts.listener;
    this.#modes = parts.modes;
  }

  open(): () => void {
    return this.#term.ports.handOver.onReturn(() => {
      this.#returnedMs = this.#term.nowMs();
      this.#unanswered = new Set(this.#issuing().map((h) => h.facts.storeSeq));
      this.#sweeps = 0;
      this.sweep();
    });
  }

  /** Called with each sweep of the term, until nothing of before is in doubt. */
  sweep(): void {
    if (this.#looking || this.#returnedMs === undefined) return;
    if (!this.#isIncomplete && this.#sweeps++ % SWEEPS_PER_LOOK !== 0) return;
    this.#looking = true;
    void this.#lookAtAll(this.#returnedMs).finally(() => {
      this.#looking = false;
    });
  }

  /**
   * A retraction can be ahead of the look, which then finds no copy to ask about. Asked behind the removal, which
   * must not wait for it, and once: without an answer the entry only comes again.
   */
  async hearOfRemoved(desk: Desk, times: ReadonlyMap<number, string>): Promise<void> {
    if (this.#returnedMs === undefined) return;
    const removed = this.#doubted(desk, this.#returnedMs).filter(
      (h) => times.has(h.copySeq) && !isDirectCopy(h.copySeq),
    );
    if (removed.length === 0) return;
    const { member } = desk;
    const hearAll = async (): Promise<void> => {
      const seen = await this.#term.ports.handOver.floorOf(member);
      const givenThrough = seen.kind === 'done' ? (seen.value?.givenThrough ?? 0) : 0;
      const pulled = removed.filter((h) => h.copySeq <= givenThrough);
      await Promise.all(
        pulled.map(({ copySeq, handOver, bytes, facts: { entryId, storeSeq } }) => {
          const storedNs = times.get(copySeq) ?? '';
          const copy = { member, copySeq, storedNs, entryId, storeSeq, handOver, bytes };
          return this.#listener.hearKept(copy, NO_FLOOR);
        }),
      );
    };
    await Promise.race([hearAll(), pause(this.#term, HEARING_MS_MAX)]);
  }

  async #lookAtAll(returnedMs: number): Promise<void> {
    const desks = [...this.#term.desks.values()];
    const inDoubt = desks.filter((d) => this.#doubted(d, returnedMs).length > 0);
    this.#isIncomplete = this.#issuing().some((h) => this.#unanswered.has(h.facts.storeSeq));
    const isOver = inDoubt.length === 0 && !this.#isIncomplete;
    if (isOver && this.#returnedMs === returnedMs) this.#returnedMs = undefined;
    await eachOf(this.#term, inDoubt, LOOKS_AT_ONCE, (desk) => this.#look(desk, returnedMs));
  }

  async #look(desk: Desk, returnedMs: number): Promise<void> {
    if (this.#modes.modeOf(desk.member) === 'direct') {
      const before = this.#doubted(desk, returnedMs).filter((h) => h.sinceMs <= returnedMs);
      const these = new Set(before.map((h) => h.facts.storeSeq));
      await this.#recaller.recall(desk, (e) => these.has(e.storeSeq), 'unheard');
      return;
    }
    await this.#recallLost(desk, returnedMs);
    const { handOver } = this.#term.ports;
    const floor = await handOver.floorOf(desk.member);
    if (floor.kind !== 'done' || floor.value === undefined) return;
    const upTo = answeredThrough(floor.value, [...desk.state.byCopy.keys()]);
    const passed = this.#doubted(desk, returnedMs).filter((h) => h.copySeq <= upTo);
    for (const { copySeq, facts } of passed) {
      if (this.#term.ended) return;
      const still = await answerOf(this.#term, () => readCopyOf(this.#term, copySeq, facts));
      if (still.kind !== 'done' || still.value === undefined) continue;
      if (!(await this.#listener.hearKept(still.value, floor.value.floor))) return; // until the next look
    }
  }

  /** A power cut takes the youngest copies, which would fill the member's window until they are old. */
  async #recallLost(desk: Desk, returnedMs: number): Promise<void> {
    const lost: HandedOver[] = [];
    for (const h of this.#doubted(desk, returnedMs).sort((a, b) => b.copySeq - a.copySeq)) {
      // Not `readCopyOf`: nothing is written off on the word that the whole stream is missing.
      const there = await this.#term.ports.handOver.readCopy(h.copySeq);
      if (this.#term.ended || there.kind !== 'done') return;
      if (there.value?.entryId !== h.facts.entryId) lost.push(h);
      else if (h.sinceMs <= returnedMs) break;
    }
    if (lost.length > 0) await this.#recaller.writeOff(desk, lost);
  }

  #issuing(): Issuing[] {
    const held = [...this.#term.desks.values()].flatMap((d) => [...d.state.held.values()]);
    return held.filter((h) => h.state === 'issuing');
  }

  /** Copies of a member that may have been confirmed before the connection was back. */
  #doubted(desk: Desk, returnedMs: number): HandedOver[] {
    return handedOver(desk).filter(
      (h) => h.sinceMs <= returnedMs || this.#unanswered.has(h.facts.storeSeq),
    );
  }
}
