import { done, type LifecycleKey, type Outcome, refused } from '@plane3/protocol';
import type {
  CopyToHandOver,
  FloorSeen,
  HandOver,
  HandOverAnswer,
  StoredCopy,
  StoreRefusal,
} from '../ports.ts';
import type { HandWire } from './ports.ts';
import { DIRECT_COPY_FROM, tokenOf } from './tokens.ts';

const NOT_ALLOWED = refused('rejected', 'not allowed any more');

interface Answer {
  readonly onAnswer: (answer: HandOverAnswer) => void;
  readonly answer: HandOverAnswer;
  readonly token: string;
}
interface Waiting {
  readonly copy: CopyToHandOver;
  readonly onAnswer: (answer: HandOverAnswer) => void;
}

/**
 * Hand-over without a stream: a copy is out once it is sent, and nothing of it lies anywhere. The
 * token takes the place of the stored time: only who got the copy can name both. So there is
 * nothing to adopt or to read back, and taking a copy back means that its token counts
 * as a late one from then on.
 */
export class DirectHandOver implements HandOver {
  readonly #wire: HandWire;
  /** Sent or refused, and not told yet. */
  #answers: Answer[] = [];
  /** Not sent for want of room. The reader's `publishesOpenMax` bounds them. */
  #waiting: Waiting[] = [];
  /** Of the answer that is being told. */
  #told: { readonly copySeq: number; readonly token: string } | undefined;
  #next = DIRECT_COPY_FROM;
  #closed = false;

  constructor(wire: HandWire) {
    this.#wire = wire;
  }

  /** Copies that wait until the broker has read earlier ones. */
  get waiting(): number {
    return this.#waiting.length;
  }

  useFence(_fenceSeq: number): void {}

  async open(): Promise<Outcome<readonly StoredCopy[], StoreRefusal>> {
    this.#closed = false;
    return done([]);
  }

  async list(): Promise<Outcome<readonly StoredCopy[], StoreRefusal>> {
    return done([]);
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#waiting = [];
  }

  /** Nothing is to be looked at: what a lost connection took along is handed over again. */
  onReturn(_listener: () => void): () => void {
    return () => {};
  }

  /** Sent at once where there is room. Repeating a copy makes another one. */
  publish(copy: CopyToHandOver, onAnswer: (answer: HandOverAnswer) => void): void {
    if (this.#waiting.length > 0 || !this.#send(copy, onAnswer)) {
      this.#waiting.push({ copy, onAnswer });
      if (this.#waiting.length === 1) this.#wire.whenRoom(() => this.#sendWaiting());
    }
  }

  /** `false`: there is no room. */
  #send(copy: CopyToHandOver, onAnswer: (answer: HandOverAnswer) => void): boolean {
    const copySeq = this.#next++;
    const token = tokenOf(copySeq, this.#wire.newSecret());
    const sent = copy.isAllowed(copy.entry) ? this.#wire.send(copy, token) : NOT_ALLOWED;
    if (sent.kind === 'refused' && sent.reason === 'full') return false;
    const answer: HandOverAnswer =
      sent.kind === 'done'
        ? done({ copySeq, duplicate: false })
        : sent.kind === 'unknown'
          ? sent
          : refused(sent.reason as Exclude<typeof sent.reason, 'full'>, sent.detail);
    this.#answers.push({ onAnswer, answer, token });
    if (this.#answers.length === 1) queueMicrotask(() => this.#tell());
    return true;
  }

  #sendWaiting(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const [n, { copy, onAnswer }] of waiting.entries()) {
      if (this.#closed) return;
      if (this.#send(copy, onAnswer)) continue;
      this.#waiting = waiting.slice(n);
      this.#wire.whenRoom(() => this.#sendWaiting());
      return;
    }
  }

  #tell(): void {
    const answers = this.#answers;
    this.#answers = [];
    for (const { onAnswer, answer, token } of answers) {
      if (answer.kind === 'done') this.#told = { copySeq: answer.value.copySeq, token };
      onAnswer(answer);
    }
    this.#told = undefined;
  }

  /** The token, known while its answer is told; whoever hears the answer keeps it. */
  storedNs(copySeq: number): string | undefined {
    return this.#told?.copySeq === copySeq ? this.#told.token : undefined;
  }

  async readCopy(_copySeq: number): Promise<Outcome<StoredCopy | undefined, StoreRefusal>> {
    return done(undefined);
  }

  async removeCopy(_copySeq: number): Promise<Outcome<boolean, StoreRefusal>> {
    return done(false);
  }

  async removeCopiesBelow(_copySeq: number): Promise<Outcome<number, StoreRefusal>> {
    return done(0);
  }

  async nextCopy(_member: LifecycleKey): Promise<Outcome<undefined, StoreRefusal>> {
    return done(undefined);
  }

  async followed(): Promise<Outcome<void, StoreRefusal>> {
    return done(undefined);
  }

  async floorOf(_member: LifecycleKey): Promise<Outcome<FloorSeen | undefined, StoreRefusal>> {
    return done(undefined);
  }

  async keptAckOf(_copy: StoredCopy): Promise<Outcome<undefined, StoreRefusal>> {
    return done(undefined);
  }

  async ensureDurable(_member: LifecycleKey): Promise<Outcome<'present', StoreRefusal>> {
    return done('present');
  }

  async incarnation(): Promise<Outcome<string, StoreRefusal>> {
    return done('direct');
  }
}
