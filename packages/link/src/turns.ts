interface Waiting {
  readonly send: () => void;
  /** Asked when its turn comes, if it had to wait for that. */
  readonly isWanted: () => boolean;
  /** It will not be sent: it is not wanted any more, or the one before it was not answered. */
  readonly giveUp: () => void;
}

/**
 * A replicated stream takes one publish at a time that expects something of the same subject. A
 * second one is refused at once, whatever it expects, because the first may be about to change it.
 * So here they wait for each other, by that subject. With one copy of a stream nobody waits.
 */
export class Turns {
  /** From the first such refusal on, or from the start where it is known. */
  needed = false;
  /** Those behind the one that is under way. */
  readonly #waiting = new Map<string, Waiting[]>();

  take(subject: string, waiting: Waiting): void {
    const line = this.#waiting.get(subject);
    if (line !== undefined) {
      line.push(waiting);
      return;
    }
    this.#waiting.set(subject, []);
    waiting.send();
  }

  /** `answered` false: nobody can say what became of it, nor how long that lasts. */
  end(subject: string, answered: boolean): void {
    const line = this.#waiting.get(subject);
    for (let next = answered && line?.shift(); next; next = line?.shift()) {
      if (next.isWanted()) {
        next.send();
        return;
      }
      next.giveUp();
    }
    this.#waiting.delete(subject);
    for (const w of line ?? []) w.giveUp();
  }
}
