/** Which posts of one run have come, and for which the rights were refreshed. Another run may count anew. */
export class Arrivals {
  #lastSeq = 0;
  #refreshedSeq = 0;

  came(seq: number): void {
    this.#lastSeq = seq;
  }

  /** Whether a right that was recorded before that post may still be on its way (ADR 69). */
  mayBeAheadOfRights(seq: number): boolean {
    return seq > this.#refreshedSeq;
  }

  /** One refresh serves all posts that have come when it begins. Answers whether it succeeded. */
  async refreshBy(refresh: () => Promise<boolean> | undefined): Promise<boolean> {
    await Promise.resolve(); // for the others of the same packet
    const throughSeq = this.#lastSeq;
    if (!(await refresh())) return false;
    this.#refreshedSeq = throughSeq;
    return true;
  }
}
