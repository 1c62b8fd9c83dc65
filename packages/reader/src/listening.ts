import type { LifecycleKey } from '@plane3/protocol';
import { type AckSeen, meaningOf } from './confirmation.ts';
import { add } from './counters.ts';
import { type Desk, pause, readCopyOf, repeatDelayMs, type Term } from './desk.ts';
import { isDirectCopy } from './direct/tokens.ts';
import type { LateAcks } from './late-acks.ts';
import type { Leaver } from './leaving.ts';
import type { StoredCopy } from './ports.ts';
import type { Recaller } from './recalling.ts';

/** Acks that came before the copies of an earlier daemon were adopted: of all members, and of one word of one (I20). */
const ACKS_BEFORE_READY_MAX = 65_536;
const ACKS_OF_ONE_BEFORE_READY_MAX = 1_024;
/** Anybody can have the broker write in any member's name, so that has one share for all. */
const NOBODY = '';

/** Brings each ack to the copy that it names, of a member that is there or of one that went. */
export class Listener {
  readonly #term: Term;
  readonly #leaver: Leaver;
  readonly #late: LateAcks;
  readonly #recaller: Recaller;
  readonly #deskOf: (member: LifecycleKey) => Desk;
  #before: AckSeen[] | undefined = [];
  /** How many of them, by word and durable. */
  readonly #sharesBefore = new Map<string, number>();
  #keptBefore: (() => void)[] = [];

  constructor(
    term: Term,
    parts: {
      readonly leaver: Leaver;
      readonly late: LateAcks;
      readonly recaller: Recaller;
      /** Makes one where there is none. */
      readonly deskOf: (member: LifecycleKey) => Desk;
    },
  ) {
    this.#term = term;
    this.#leaver = parts.leaver;
    this.#late = parts.late;
    this.#recaller = parts.recaller;
    this.#deskOf = parts.deskOf;
  }

  /**
   * What was kept of its member's words counts as if it were heard. Without a last word a copy up to
   * the floor is handed over anew: its durable gives it out no more.
   */
  makeUp(copy: StoredCopy, kept: AckSeen | undefined, floor: number): void {
    if (this.#before !== undefined) {
      this.#keptBefore.push(() => this.makeUp(copy, kept, floor));
      return;
    }
    const { member, copySeq, storedNs } = copy;
    const desk = this.#term.desks.get(member);
    if (desk === undefined) return;
    this.#term.tell(desk, { kind: 'learnt', copySeq, storedNs, nowMs: this.#term.nowMs() });
    if (!desk.state.byCopy.has(copySeq)) return; // it was heard after all
    if (kept?.payload === 'ack' || kept?.payload === 'term') this.hear(kept);
    else if (copySeq <= floor) this.#handOverAnew(member, copySeq);
  }

  /** Reads what was kept of a copy's acks, and makes up for it. `false`: no answer. */
  async hearKept(copy: StoredCopy, floor: number): Promise<boolean> {
    const kept = await this.#term.ports.handOver.keptAckOf(copy);
    if (kept.kind !== 'done') return false;
    const isOut = this.#term.desks.get(copy.member)?.state.byCopy.has(copy.copySeq) === true;
    if (isOut && kept.value?.payload === 'ack') this.#term.counters.confirmedUnheard++;
    this.makeUp(copy, kept.value, floor);
    return true;
  }

  /** The copies of an earlier daemon are known now. What was heard comes first: it is kept a moment later. */
  begin(): void {
    const before = this.#before ?? [];
    this.#before = undefined;
    this.#sharesBefore.clear();
    for (const a of before) this.hear(a);
    for (const tell of this.#keptBefore.splice(0)) tell();
  }

  hear(ack: AckSeen): void {
    const term = this.#term;
    if (term.ended) return;
    const meaning = meaningOf(ack);
    const isNoWord = meaning === 'foreign' || meaning === 'forged';
    if (this.#before !== undefined) {
      this.#keep(this.#before, ack, isNoWord ? NOBODY : `${meaning} ${ack.durable}`);
      return;
    }
    const member = this.#term.ports.confirmations.memberOf(ack.durable);
    if (isNoWord || member === undefined) {
      add(this.#term.counters.acksIgnored, 'foreign');
      if (meaning === 'forged' && member !== undefined) this.#handOverAnew(member, ack.seq);
      return;
    }
    const desk = this.#term.desks.get(member);
    if (meaning === 'busy') {
      this.#term.counters.busy++;
      if (desk === undefined) return;
      term.tell(desk, { kind: 'given-back', copySeq: ack.seq });
      if (this.#leaver.noteGivenBack(desk, ack.seq)) this.#handOverAnew(member, ack.seq);
      return;
    }
    const nowMs = this.#term.nowMs();
    if (desk?.state.byCopy.has(ack.seq) !== true && this.#late.get(ack.seq) !== undefined) {
      if (meaning !== 'working') this.#lateAck(member, ack);
      return;
    }
    if (desk === undefined) {
      add(this.#term.counters.acksIgnored, 'unknown-copy');
      return;
    }
    const known = this.#term.ports.handOver.storedNs(ack.seq);
    if (known !== undefined)
      this.#term.tell(desk, { kind: 'learnt', copySeq: ack.seq, storedNs: known, nowMs });
    const { seq: copySeq, storedNs, detail } = ack;
    if (meaning === 'working') this.#term.tell(desk, { kind: 'working', copySeq, storedNs, nowMs });
    else {
      const said = { kind: 'ack', meaning, copySeq, storedNs, nowMs } as const;
      this.#term.tell(desk, detail === undefined ? said : { detail, ...said });
    }
  }

  #keep(before: AckSeen[], ack: AckSeen, sender: string): void {
    const share = this.#sharesBefore.get(sender) ?? 0;
    if (share >= ACKS_OF_ONE_BEFORE_READY_MAX || before.length >= ACKS_BEFORE_READY_MAX) return;
    this.#sharesBefore.set(sender, share + 1);
    before.push(ack);
  }

  #handOverAnew(member: LifecycleKey, copySeq: number): void {
    if (isDirectCopy(copySeq)) return; // the broker knows nothing of it
    const desk = this.#term.desks.get(member);
    const storeSeq = desk?.state.byCopy.get(copySeq);
    if (desk === undefined || storeSeq === undefined) return;
    void this.#recaller.recall(desk, (e) => e.storeSeq === storeSeq, 'unheard');
  }

  #lateAck(member: LifecycleKey, ack: AckSeen): void {
    const copy = this.#late.get(ack.seq);
    if (copy === undefined) return;
    if (copy.facts.entry.member !== member || copy.storedNs !== ack.storedNs) {
      add(this.#term.counters.acksIgnored, 'another-copy');
      return;
    }
    const { facts, handOver } = copy;
    const nowMs = this.#term.nowMs();
    if (meaningOf(ack) === 'refuse') {
      const isLeaving = this.#leaver.causeOf(facts.storeSeq) !== undefined;
      if (copy.isRefused || isLeaving || this.#term.judge(facts).kind === 'refuse') return;
      copy.isRefused = true;
      const said = { facts, handOver, detail: ack.detail ?? '', nowMs };
      this.#term.tell(this.#deskOf(member), { kind: 'refused-late', ...said });
      return;
    }
    this.#late.delete(ack.seq);
    this.#term.counters.pulledBefore++;
    const desk = this.#term.desks.get(member);
    if (desk !== undefined) this.#term.tell(desk, { kind: 'late', facts, nowMs });
    else this.#leaver.leave({ facts, cause: 'confirmed', copySeq: undefined });
  }

  /** The stored time of an acked copy, asked for until it is known or the copy is let go. */
  async learn(desk: Desk, copySeq: number): Promise<void> {
    for (let n = 0; !this.#term.ended; n++) {
      const held = desk.state.held.get(desk.state.byCopy.get(copySeq) ?? 0);
      if (held === undefined) return;
      const o = await readCopyOf(this.#term, copySeq, held.facts);
      if (o.kind === 'done') {
        const storedNs = o.value?.storedNs;
        this.#term.tell(desk, { kind: 'learnt', copySeq, storedNs, nowMs: this.#term.nowMs() });
        return;
      }
      await pause(this.#term, repeatDelayMs(n));
    }
  }
}
