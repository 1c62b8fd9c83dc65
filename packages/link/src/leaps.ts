import type { ConsumerInfo } from '@nats-io/jetstream';
import type { JetStreamApi } from './api.ts';

/** As much as a broker keeps for a slow reader: the answer that is waited for comes behind it. */
export const HELD_BYTES_MAX = 64 << 20;

export interface LeapsPorts<T> {
  /** As {@link hasFirstLeader}. Bounded in time; never rejects. */
  isFirstLeader(): Promise<boolean>;
  /** Must not throw. */
  release(message: T): void;
  /** At most once; nothing is released after it. */
  onGap(): void;
}

/** Whether the broker that answered the making of a consumer has led it ever since; false where nobody says so. */
export async function hasFirstLeader(api: JetStreamApi, made: ConsumerInfo): Promise<boolean> {
  const now = await api.consumerInfo(made.stream_name, made.name);
  const leaderOf = ({ cluster }: ConsumerInfo) => `${cluster?.leader} ${cluster?.leader_since}`;
  return now.kind === 'done' && leaderOf(now.value) === leaderOf(made);
}

/**
 * A consumer of a cluster leaps over messages that are gone, and over those whose write has failed at the replica
 * that leads it. That one delivers nothing more, but the next leader goes on behind them. So what
 * follows a leap is held until it is known that there was no next leader (ADR 106). One question at a time.
 */
export class Leaps<T> {
  readonly #p: LeapsPorts<T>;
  /** Begins with a leap. */
  readonly #held: { message: T; isLeap: boolean; bytes: number }[] = [];
  #heldBytes = 0;
  #seq: number;
  #isOver = false;

  /** `fromSeq`: where in its stream the consumer begins. */
  constructor(fromSeq: number, ports: LeapsPorts<T>) {
    this.#seq = fromSeq - 1;
    this.#p = ports;
  }

  get isHolding(): boolean {
    return this.#held.length > 0;
  }

  /** In the order of their arrival; `seq` is the stream's. */
  take(message: T, seq: number, bytes: number): void {
    if (this.#isOver) return;
    const isLeap = seq > this.#seq + 1;
    this.#seq = Math.max(this.#seq, seq);
    if (!isLeap && this.#held.length === 0) return void this.#p.release(message);
    this.#held.push({ message, isLeap, bytes });
    this.#heldBytes += bytes;
    if (this.#heldBytes > HELD_BYTES_MAX) this.#giveUp();
    else if (this.#held.length === 1) void this.#prove();
  }

  /** Drops what is held. */
  end(): void {
    this.#isOver = true;
    this.#held.length = 0;
  }

  async #prove(): Promise<void> {
    const held = this.#held;
    while (held.length > 0) {
      let proved = held.length; // an answer says nothing of leaps that come after its question
      if (!(await this.#p.isFirstLeader())) return this.#giveUp();
      while (held[proved]?.isLeap === false) proved++;
      for (const { message, bytes } of held.splice(0, proved)) {
        this.#heldBytes -= bytes;
        if (!this.#isOver) this.#p.release(message);
      }
    }
  }

  #giveUp(): void {
    if (this.#isOver) return;
    this.end();
    this.#p.onGap();
  }
}
