import type { Arrivals } from './arrivals.ts';
import { type Asked, ATTACH_DEADLINE_MS, type Attachment } from './attachment.ts';
import type { Backlog } from './backlog.ts';
import { PULL_WAIT_MAX_MS } from './durable-reader.ts';
import type { Held } from './held.ts';
import { ABORTED, type Looks } from './looks.ts';
import type { Mailbox } from './mailbox.ts';
import type { Overtaking } from './overtaking.ts';

/** Without presence a member does not learn that it is attached no more: a read that waits asks this often. */
const UNSEEN_WAIT_MAX_MS = 2_000;

/** One read looks at a time, and none while it only waits. */
export class Turns {
  #last: Promise<void> = Promise.resolve();

  /** Answers what ends the turn. */
  async begin(): Promise<() => void> {
    const before = this.#last;
    let end = (): void => undefined;
    this.#last = new Promise((ok) => {
      end = ok;
    });
    await before;
    return end;
  }
}

/** What all reads of a member share. */
export interface ReadPorts {
  readonly mailbox: Mailbox;
  readonly attachment: Attachment;
  readonly looks: Looks;
  readonly backlog: Backlog;
  readonly held: Held;
  readonly overtaking: Overtaking;
  readonly arrivals: Arrivals;
  readonly turns: Turns;
  /** Whether the member shows its presence. */
  readonly isSeen: boolean;
  /** And whether the last write of that was answered. */
  readonly isPresent: () => boolean;
}

export interface ReadWish {
  readonly max: number;
  /** It waits for mail until then. */
  readonly untilMs: number;
  /** The host has asked for no wait. */
  readonly isAtOnce: boolean;
  /** It was aborted, or the member closed. */
  readonly isEnded: () => boolean;
  /** Its host has been answered without it. */
  readonly isGivenUp: () => boolean;
}

/** One read, up to where the mailbox has what it is to give, or "no mail" is proved. */
export class Read {
  readonly #p: ReadPorts;
  readonly #wish: ReadWish;
  #endTurn = (): void => undefined;

  constructor(ports: ReadPorts, wish: ReadWish) {
    this.#p = ports;
    this.#wish = wish;
  }

  /** `give` runs within the read's turn, and is told whether all that was asked has answered. */
  async run<T>(give: (asked: Asked) => Promise<T>): Promise<T> {
    const { mailbox, attachment, looks, overtaking, turns } = this.#p;
    const { max, isAtOnce, isEnded, isGivenUp } = this.#wish;
    this.#endTurn = await turns.begin();
    try {
      if (isGivenUp()) return await give(ABORTED);
      const wasSilent = attachment.isSilent;
      let asked = await this.#untilMail();
      if (wasSilent && attachment.isSilent && isAtOnce && mailbox.empty && !isEnded())
        asked = await this.#afterOneAttach();
      if (!isEnded() && this.#isMoreAGuess) await attachment.ask();
      const ask = async (ms: number): Promise<boolean> => (await looks.ask(max, ms)).answered;
      await overtaking.prevent(ask, isEnded);
      if (asked.answered && mailbox.size === 0 && !isEnded()) {
        asked = await looks.proveNoMail(max, isEnded);
        await overtaking.prevent(ask, isEnded); // an early copy may have ended that
      }
      return await give(asked);
    } finally {
      this.#endTurn();
    }
  }

  /** That nothing waits beyond what is here. Live posts are not held up for it by a daemon that is silent. */
  get #isMoreAGuess(): boolean {
    const { attachment, looks, backlog, held } = this.#p;
    if (!looks.isDirect && backlog.isOutrun(held.posts, looks.postsWaiting)) return true;
    return !attachment.isSilent && backlog.isUsedUp(looks.postsWaiting);
  }

  /** Or until its time is over. A notice ends the wait too, but says nothing of whether there is mail. */
  async #untilMail(): Promise<Asked> {
    const { mailbox, attachment, looks, backlog, held } = this.#p;
    const { max, isEnded } = this.#wish;
    const isDue = backlog.isDue(held.facts.count, held.postBytes, performance.now());
    let attachedNow = attachment.mode === 'none' || isDue;
    let asked = await looks.look(max, { attach: attachedNow, watches: !this.#isLastRound });
    while (mailbox.size === 0 && !isEnded()) {
      const sparedMs = attachedNow ? 0 : this.#sparedMs(asked);
      // What the daemon may hand over now is there once it has answered.
      const told = attachedNow || sparedMs > 0 ? asked : await looks.askUnlessHeard(max);
      attachedNow = false;
      if (told === undefined) continue;
      asked = told;
      if (sparedMs === 0 && (this.#isLastRound || isEnded())) break;
      await this.#waitForMail(sparedMs);
      // A pull that stands takes one message: behind junk that would be one round trip for each.
      const hasMore = mailbox.size > 0 ? !looks.isDirect : looks.hasUnread && !isEnded();
      if (hasMore) await looks.look(max, { attach: false, watches: true });
    }
    return asked;
  }

  get #isLastRound(): boolean {
    return !this.#p.mailbox.empty || performance.now() >= this.#wish.untilMs;
  }

  /**
   * For how long it need not ask the daemon. The last round always asks. Where all is well no other does:
   * presence and renewals keep the attachment, and what comes is handed over unasked (ADR 136).
   */
  #sparedMs({ answered }: Asked): number {
    const { attachment, backlog, looks, isPresent } = this.#p;
    if (this.#isLastRound || attachment.mode === 'none') return 0;
    const isWell = isPresent() && answered && backlog.isAtEnd && backlog.canTell && looks.isCalm;
    return isWell ? Number.POSITIVE_INFINITY : backlog.freshMs(performance.now());
  }

  async #waitForMail(sparedMs: number): Promise<void> {
    const leftMs = this.#wish.untilMs - performance.now();
    const standsMs = Math.min(leftMs, this.#p.isSeen ? PULL_WAIT_MAX_MS : UNSEEN_WAIT_MAX_MS);
    await this.#outOfTurn(Math.max(1, standsMs), sparedMs || standsMs);
  }

  /** The daemon may only be slow: a read that has nothing to give leaves it the time of one attach. */
  async #afterOneAttach(): Promise<Asked> {
    const { attachment, arrivals, looks } = this.#p;
    void attachment.attach().then(() => arrivals.wake());
    await this.#outOfTurn(ATTACH_DEADLINE_MS);
    return looks.ask(this.#wish.max);
  }

  /** Until something arrives. Pulls stand for `standsMs`, also where the wait is shorter. */
  async #outOfTurn(standsMs: number, waitMs = standsMs): Promise<void> {
    const { arrivals, looks, turns } = this.#p;
    this.#endTurn();
    await arrivals.wait(Math.min(looks.stand(standsMs), waitMs));
    this.#endTurn = await turns.begin();
  }
}
