/** As much as a broker keeps for a slow reader: the answer that is waited for comes behind it. */
export const HELD_BYTES_MAX = 64 << 20;

export interface JumpsPorts<T> {
  /** Whether the consumer is proved to be in its first leader's first term. Bounded in time; never rejects. */
  isFirstTerm(): Promise<boolean>;
  release(message: T): void;
  /** At most once; nothing is released after it. */
  onGap(): void;
}

/**
 * A jump in a bucket's sequence is a row that was written anew, or one that a replica has passed over when its write
 * failed. That replica delivers nothing more, but the next leader of its consumer goes on behind the row. So what
 * follows a jump is held until it is known that there was no next leader (ADR 106). One question at a time.
 */
export class ViewJumps<T> {
  readonly #p: JumpsPorts<T>;
  /** Begins with a jump. */
  readonly #held: { message: T; isJump: boolean; bytes: number }[] = [];
  #heldBytes = 0;
  #seq = 0;
  #isOver = false;

  constructor(ports: JumpsPorts<T>) {
    this.#p = ports;
  }

  take(message: T, seq: number, bytes: number): void {
    if (this.#isOver) return;
    const isJump = seq > this.#seq + 1;
    this.#seq = seq;
    if (!isJump && this.#held.length === 0) return void this.#p.release(message);
    this.#held.push({ message, isJump, bytes });
    this.#heldBytes += bytes;
    if (this.#heldBytes > HELD_BYTES_MAX) this.#giveUp();
    else if (this.#held.length === 1) void this.#prove();
  }

  end(): void {
    this.#isOver = true;
    this.#held.length = 0;
  }

  async #prove(): Promise<void> {
    const held = this.#held;
    while (held.length > 0) {
      let proved = held.length; // an answer says nothing of jumps that come after its question
      if (!(await this.#p.isFirstTerm())) return this.#giveUp();
      while (held[proved]?.isJump === false) proved++;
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
