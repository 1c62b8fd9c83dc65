import { done, type LifecycleKey, type Outcome, refused, unknown } from '@plane3/protocol';
import type { AckPayload, AckSeen } from '../confirmation.ts';
import type {
  Confirmations,
  CopyToHandOver,
  Durables,
  FloorSeen,
  HandOver,
  HandOverAnswer,
  StoredCopy,
  StoreRefusal,
} from '../ports.ts';

export interface MemoryCopy extends StoredCopy {
  readonly body: Uint8Array;
}

type Fault = 'before' | 'after' | undefined;

/**
 * A hand-over stream in memory, with what the real one does to us: a duplicate window that
 * survives purges, floors that purges move too, answers that get lost, acks that anybody shapes.
 */
export class MemoryHandOver implements HandOver {
  readonly copies = new Map<number, MemoryCopy>();
  /** Sequence of the fence message; a publish that expects another one is refused. */
  fence = 1;
  created = 'stream-1';
  fault: (call: string) => Fault = () => undefined;
  /** Every copy ever stored, for whoever audits. */
  readonly history: MemoryCopy[] = [];
  /** Copies that lay there when a durable was made: it gives them out, confirmed before or not. */
  readonly givenAnew: MemoryCopy[] = [];
  /** By member. Whoever sends one also tells it as an attachment, which is the one time it is heard. */
  readonly waitingPulls = new Map<LifecycleKey, number>();
  readonly durables: Durables = {
    count: async () => done(this.#durables.size),
    list: async () =>
      done(
        new Map(
          [...this.#durables].map((m) => [
            m,
            { waitingPulls: this.waitingPulls.get(m) ?? 0, differences: [] },
          ]),
        ),
      ),
  };
  readonly #ids = new Map<string, number>();
  readonly #ended = new Map<LifecycleKey, Set<number>>();
  /** By the stored time of their copies. */
  readonly #kept = new Map<string, AckSeen>();
  readonly #durables = new Set<LifecycleKey>();
  readonly #returns = new Set<() => void>();
  readonly #acks = new Set<(ack: AckSeen) => void>();
  readonly confirmations: Confirmations = {
    open: async (onAck) => {
      this.#acks.add(onAck);
      return done(() => this.#acks.delete(onAck));
    },
    memberOf: (durable) =>
      durable.startsWith('dlv_') ? durable.slice('dlv_'.length).replaceAll('-', '.') : undefined,
  };
  #expected = 0;
  #next = 1;
  #ns = 0n;
  readonly #wallMs: () => number;

  /** `wallMs`: the clock by which entries are stored; a copy that is older than its entry is not adopted. */
  constructor(wallMs: () => number = Date.now) {
    this.#wallMs = wallMs;
  }

  useFence(fenceSeq: number): void {
    this.#expected = fenceSeq;
  }

  async open(): Promise<Outcome<readonly StoredCopy[], StoreRefusal>> {
    await Promise.resolve();
    if (this.fault('open') !== undefined) return unknown('lost');
    return done([...this.copies.values()]);
  }

  list(): Promise<Outcome<readonly StoredCopy[], StoreRefusal>> {
    return this.#call('list', () => [...this.copies.values()]);
  }

  async close(): Promise<void> {}

  onReturn(listener: () => void): () => void {
    this.#returns.add(listener);
    return () => this.#returns.delete(listener);
  }

  /** The same stream as another daemon reaches it: with a fence of its own. */
  forDaemon(): HandOver {
    let fence = 0;
    return {
      useFence: (fenceSeq) => {
        fence = fenceSeq;
      },
      open: () => this.open(),
      list: () => this.list(),
      close: () => this.close(),
      onReturn: (listener) => this.onReturn(listener),
      publish: (c, onAnswer) => this.publish(c, onAnswer, fence),
      storedNs: (copySeq) => this.storedNs(copySeq),
      readCopy: (copySeq) => this.readCopy(copySeq),
      removeCopy: (copySeq) => this.removeCopy(copySeq),
      removeCopiesBelow: (copySeq, member) => this.removeCopiesBelow(copySeq, member),
      beyondEnd: () => this.beyondEnd(),
      followed: () => this.followed(),
      nextCopy: (member, fromSeq) => this.nextCopy(member, fromSeq),
      floorOf: (member) => this.floorOf(member),
      keptAckOf: (copy) => this.keptAckOf(copy),
      ensureDurable: (member, beforeMade) => this.ensureDurable(member, beforeMade),
      incarnation: () => this.incarnation(),
    };
  }

  publish(
    c: CopyToHandOver,
    onAnswer: (answer: HandOverAnswer) => void,
    expected = this.#expected,
  ): void {
    const isBlank = !c.isAllowed(c.entry);
    queueMicrotask(() => {
      const fault = this.fault('publish');
      if (fault === 'before') {
        onAnswer(unknown('lost'));
        return;
      }
      const answer = this.#store(c, expected, isBlank);
      onAnswer(fault === 'after' ? unknown('lost') : answer);
    });
  }

  #store(c: CopyToHandOver, expected: number, isBlank: boolean): HandOverAnswer {
    if (expected !== this.fence) return refused('fence-lost', `expected ${expected}`);
    const id = `${c.entry.entryId}.h${c.handOver}.${c.incarnation}`;
    const known = this.#ids.get(id);
    if (known !== undefined) return done({ copySeq: known, duplicate: true });
    const copySeq = this.#next++;
    this.#ids.set(id, copySeq);
    if (isBlank) return done({ copySeq, duplicate: true });
    const nowNs = BigInt(Math.floor(this.#wallMs())) * 1_000_000n;
    this.#ns = (nowNs > this.#ns ? nowNs : this.#ns) + 1_001n;
    const copy: MemoryCopy = {
      member: c.entry.entry.member,
      copySeq,
      storedNs: this.#ns.toString(),
      entryId: c.entry.entryId,
      storeSeq: c.entry.storeSeq,
      handOver: c.handOver,
      bytes: c.entry.body.length,
      body: c.entry.body,
    };
    this.copies.set(copySeq, copy);
    this.history.push(copy);
    return done({ copySeq, duplicate: false });
  }

  /** As an agent can have the broker store it: on that member's subject, and of no entry. */
  storeJunk(member: LifecycleKey): void {
    const copySeq = this.#next++;
    const none = { storedNs: '0', entryId: '', storeSeq: undefined, handOver: 1, bytes: 0 };
    this.copies.set(copySeq, { ...none, member, copySeq, body: new Uint8Array(0) });
  }

  storedNs(_copySeq: number): string | undefined {
    return undefined;
  }

  readCopy(copySeq: number): Promise<Outcome<StoredCopy | undefined, StoreRefusal>> {
    return this.#call('readCopy', () => {
      const found = this.copies.get(copySeq);
      return found?.entryId === '' ? undefined : found; // junk
    });
  }

  removeCopy(copySeq: number): Promise<Outcome<boolean, StoreRefusal>> {
    return this.#call('removeCopy', () => this.#gone(copySeq));
  }

  removeCopiesBelow(
    copySeq: number,
    member?: LifecycleKey,
  ): Promise<Outcome<number, StoreRefusal>> {
    return this.#call('removeCopiesBelow', () => {
      const copies = member === undefined ? [...this.copies.values()] : this.of(member);
      return copies.filter((c) => c.copySeq < copySeq && this.#gone(c.copySeq)).length;
    });
  }

  beyondEnd(): Promise<Outcome<number, StoreRefusal>> {
    return this.#call('beyondEnd', () => this.#next);
  }

  followed(): Promise<Outcome<void, StoreRefusal>> {
    return this.#call('followed', () => undefined);
  }

  nextCopy(
    member: LifecycleKey,
    fromSeq: number,
  ): Promise<Outcome<number | undefined, StoreRefusal>> {
    return this.#call('nextCopy', () => {
      const seqs = this.of(member).map((c) => c.copySeq);
      const next = Math.min(...seqs.filter((seq) => seq >= fromSeq));
      return Number.isFinite(next) ? next : undefined;
    });
  }

  floorOf(member: LifecycleKey): Promise<Outcome<FloorSeen | undefined, StoreRefusal>> {
    return this.#call('floorOf', () => {
      if (!this.#durables.has(member)) return undefined;
      const open = this.of(member).filter((c) => !this.#endedOf(member).has(c.copySeq));
      const floor = (open[0]?.copySeq ?? this.#next) - 1;
      return {
        floor,
        givenThrough: this.#next - 1,
        unanswered: open.length,
        unpulled: 0,
        waitingPulls: this.waitingPulls.get(member) ?? 0,
      };
    });
  }

  keptAckOf(copy: StoredCopy): Promise<Outcome<AckSeen | undefined, StoreRefusal>> {
    return this.#call('keptAckOf', () => this.#kept.get(copy.storedNs));
  }

  async ensureDurable(
    member: LifecycleKey,
    beforeMade: () => Promise<boolean> = async () => true,
  ): Promise<Outcome<'present' | 'made', StoreRefusal>> {
    if (!this.#durables.has(member) && !(await beforeMade())) return unknown('not yet');
    return this.#call('ensureDurable', () => {
      if (this.#durables.has(member)) return 'present';
      this.#durables.add(member);
      this.givenAnew.push(...this.of(member));
      return 'made';
    });
  }

  incarnation(): Promise<Outcome<string, StoreRefusal>> {
    return this.#call('incarnation', () => this.created);
  }

  // The other side: a member, or somebody who plays one.

  of(member: LifecycleKey): MemoryCopy[] {
    return [...this.copies.values()].filter((c) => c.member === member);
  }

  makeDurable(member: LifecycleKey): void {
    this.#durables.add(member);
  }

  /** The connection of every daemon is back. */
  comesBack(): void {
    for (const f of this.#returns) f();
  }

  /** As a power cut: copies behind `lastSeq` are gone, and their sequences are given out again. */
  loseEnd(lastSeq: number): void {
    for (const seq of this.copies.keys()) if (seq > lastSeq) this.copies.delete(seq);
    for (const [id, seq] of this.#ids) if (seq > lastSeq) this.#ids.delete(id);
    this.#next = lastSeq + 1;
  }

  /** As a broker restart does to durables whose state lies in memory. */
  loseDurables(): void {
    this.#durables.clear();
    this.#ended.clear();
  }

  /** `heard`: whether the daemon is there to hear it; the broker notes it in any case. */
  ack(
    copy: StoredCopy,
    o: { payload?: AckPayload; heard?: boolean; storedNs?: string; detail?: string } = {},
  ): void {
    const payload = o.payload ?? 'ack';
    if (['ack', 'term', 'broker'].includes(payload)) this.#endedOf(copy.member).add(copy.copySeq);
    const ack: AckSeen = {
      durable: `dlv_${copy.member.replaceAll('.', '-')}`,
      seq: copy.copySeq,
      storedNs: o.storedNs ?? copy.storedNs,
      payload,
      ...(o.detail === undefined ? {} : { detail: o.detail }),
    };
    if (ack.storedNs === copy.storedNs && payload !== 'broker') this.#kept.set(copy.storedNs, ack);
    if (o.heard !== false) this.say(ack);
  }

  say(ack: AckSeen): void {
    for (const f of this.#acks) f(ack);
  }

  #gone(copySeq: number): boolean {
    return this.copies.delete(copySeq);
  }

  #endedOf(member: LifecycleKey): Set<number> {
    return this.#ended.getOrInsertComputed(member, () => new Set());
  }

  async #call<T>(name: string, run: () => T): Promise<Outcome<T, StoreRefusal>> {
    await Promise.resolve();
    const fault = this.fault(name);
    if (fault === 'before') return unknown('lost');
    const value = run();
    return fault === 'after' ? unknown('lost') : done(value);
  }
}
