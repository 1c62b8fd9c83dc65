import { done, type LifecycleKey, type Outcome, refused } from '@plane3/protocol';
import type { AckSeen } from '../confirmation.ts';
import type {
  Confirmations,
  CopyToHandOver,
  DirectPorts,
  FloorSeen,
  HandOver,
  HandOverAnswer,
  StoredCopy,
  StoreRefusal,
} from '../ports.ts';
import { directMemberOf } from './confirmations.ts';
import { isDirectCopy } from './tokens.ts';

/** `dlv`: through the hand-over stream, for every agent. `direct`: wire contract section 5. */
export type HandOverMode = 'direct' | 'dlv';

/**
 * Both ways to hand over as one: what concerns a copy goes by its number, what concerns a member
 * by its mode. The mode is changed only when nothing of the member is handed over.
 */
export class ModalHandOver implements HandOver {
  readonly #stream: HandOver;
  readonly #direct: HandOver | undefined;
  readonly #directMembers = new Set<LifecycleKey>();

  constructor(stream: HandOver, direct: HandOver | undefined) {
    this.#stream = stream;
    this.#direct = direct;
  }

  get hasDirect(): boolean {
    return this.#direct !== undefined;
  }

  modeOf(member: LifecycleKey): HandOverMode {
    return this.#directMembers.has(member) ? 'direct' : 'dlv';
  }

  setMode(member: LifecycleKey, mode: HandOverMode): void {
    if (mode === 'direct' && this.#direct !== undefined) this.#directMembers.add(member);
    else this.#directMembers.delete(member);
  }

  useFence(fenceSeq: number): void {
    this.#stream.useFence(fenceSeq);
    this.#direct?.useFence(fenceSeq);
  }

  /** Nobody is attached directly when a term begins. */
  async open(): Promise<Outcome<readonly StoredCopy[], StoreRefusal>> {
    this.#directMembers.clear();
    const direct = await this.#direct?.open();
    if (direct !== undefined && direct.kind !== 'done') return direct;
    const stream = await this.#stream.open();
    if (stream.kind !== 'done' || direct === undefined) return stream;
    return done([...stream.value, ...direct.value]);
  }

  /** A direct copy lies nowhere. */
  list(): Promise<Outcome<readonly StoredCopy[], StoreRefusal>> {
    return this.#stream.list();
  }

  async close(): Promise<void> {
    await Promise.all([this.#stream.close(), this.#direct?.close()]);
  }

  onReturn(listener: () => void): () => void {
    return this.#stream.onReturn(listener);
  }

  publish(copy: CopyToHandOver, onAnswer: (answer: HandOverAnswer) => void): void {
    this.#ofMember(copy.entry.entry.member).publish(copy, onAnswer);
  }

  storedNs(copySeq: number): string | undefined {
    return this.#ofCopy(copySeq).storedNs(copySeq);
  }

  readCopy(copySeq: number): Promise<Outcome<StoredCopy | undefined, StoreRefusal>> {
    return this.#ofCopy(copySeq).readCopy(copySeq);
  }

  removeCopy(copySeq: number): Promise<Outcome<boolean, StoreRefusal>> {
    return this.#ofCopy(copySeq).removeCopy(copySeq);
  }

  removeCopiesBelow(
    copySeq: number,
    member?: LifecycleKey,
  ): Promise<Outcome<number, StoreRefusal>> {
    return this.#stream.removeCopiesBelow(copySeq, member);
  }

  async beyondEnd(): Promise<Outcome<number, StoreRefusal>> {
    return (await this.#stream.beyondEnd?.()) ?? refused('rejected', 'it cannot tell');
  }

  /** The stream's in either mode: a member that takes direct copies may still pull. */
  nextCopy(
    member: LifecycleKey,
    fromSeq: number,
  ): Promise<Outcome<number | undefined, StoreRefusal>> {
    return this.#stream.nextCopy(member, fromSeq);
  }

  followed(member: LifecycleKey): Promise<Outcome<void, StoreRefusal>> {
    return this.#stream.followed(member);
  }

  floorOf(member: LifecycleKey): Promise<Outcome<FloorSeen | undefined, StoreRefusal>> {
    return this.#stream.floorOf(member);
  }

  keptAckOf(copy: StoredCopy): Promise<Outcome<AckSeen | undefined, StoreRefusal>> {
    return this.#ofCopy(copy.copySeq).keptAckOf(copy);
  }

  /** The stream's in either mode: the member may go on with another client, which counts on it. */
  ensureDurable(
    member: LifecycleKey,
    beforeMade?: () => Promise<boolean>,
  ): Promise<Outcome<'present' | 'made' | 'repaired', StoreRefusal>> {
    return this.#stream.ensureDurable(member, beforeMade);
  }

  /** The stream's: a direct hand-over is never recreated. */
  incarnation(): Promise<Outcome<string, StoreRefusal>> {
    return this.#stream.incarnation();
  }

  #ofMember(member: LifecycleKey): HandOver {
    return this.#directMembers.has(member) ? (this.#direct ?? this.#stream) : this.#stream;
  }

  #ofCopy(copySeq: number): HandOver {
    return isDirectCopy(copySeq) ? (this.#direct ?? this.#stream) : this.#stream;
  }
}

/** Acks from both sides; a member's own names on either say which copy it may confirm. */
export class BothConfirmations implements Confirmations {
  readonly #stream: Confirmations;
  readonly #direct: Confirmations;

  constructor(stream: Confirmations, direct: DirectPorts['confirmations']) {
    this.#stream = stream;
    this.#direct = direct;
  }

  async open(onAck: (ack: AckSeen) => void): Promise<Outcome<() => void, 'permission-denied'>> {
    const stream = await this.#stream.open(onAck);
    if (stream.kind !== 'done') return stream;
    const direct = await this.#direct.open(onAck);
    if (direct.kind !== 'done') {
      stream.value();
      return direct;
    }
    return done(() => {
      stream.value();
      direct.value();
    });
  }

  memberOf(durable: string): LifecycleKey | undefined {
    return directMemberOf(durable) ?? this.#stream.memberOf(durable);
  }

  async heard(): Promise<void> {
    await this.#stream.heard?.();
  }
}
