import type { ListData } from '@plane3/endpoint';
import { vainPause } from '@plane3/link';
import { done, type Outcome, SharedReads, unknown } from '@plane3/protocol';
import { CLOSED } from './closed.ts';
import { lost, type Notice } from './notices.ts';

type ListedGap = ListData['gaps'][number];

interface Known {
  readonly gap: ListedGap;
  confirmed: boolean;
  /** It was tried to have the daemon count it no more, whatever came of that. */
  acknowledged: boolean;
  /** And it has agreed, since it was last listed. */
  isTaken?: boolean;
}

const keyOf = (g: ListedGap): string => `${g.channel} ${g.from} ${g.to} ${g.reason}`;

export interface LossPorts {
  readonly tell: (notice: Notice) => void;
  /** Done when the answer to the last question for the list is here; it may have to be asked anew. */
  readonly hearList: () => Promise<Outcome<void>>;
  /** Acknowledges every listed loss that ends at or before that sequence. */
  readonly acknowledge: (upTo: number) => Promise<Outcome<void>>;
  readonly isClosed: () => boolean;
}

/**
 * Losses that the daemon lists for this member: each is told once by this process, and acknowledged
 * only when the host has told it and all that the same acknowledgement would cover.
 */
export class Losses {
  readonly #p: LossPorts;
  #known = new Map<string, Known>();
  /** One at a time, for all that was confirmed before it began. */
  readonly #rounds = new SharedReads<void, Outcome<void>>(() => this.#round(), 1);
  /** A round waits for a list, and will cover what that brings. */
  #isHearing = false;

  constructor(ports: LossPorts) {
    this.#p = ports;
  }

  /** As many as the daemon should count now. Where it counts others, its list has to be read. */
  get size(): number {
    return [...this.#known.values()].filter((k) => !k.acknowledged).length;
  }

  /** The whole list, as the daemon answers it. */
  listed(gaps: readonly ListedGap[]): void {
    const before = this.#known;
    this.#known = new Map(gaps.map((gap) => [keyOf(gap), before.get(keyOf(gap)) ?? fresh(gap)]));
    for (const [key, known] of this.#known) {
      known.acknowledged = false;
      known.isTaken = false;
      if (before.has(key)) continue;
      const { gap } = known;
      const { channel, from, to, reason: why } = gap;
      this.#p.tell(lost({ channel, from, to, why, confirm: () => this.#confirm(key) }));
    }
    // An acknowledgement that a daemon took with it when it died.
    const isDue = [...this.#known.values()].some((k) => k.confirmed);
    if (isDue && !this.#isHearing) void this.#acknowledge();
  }

  #confirm(key: string): Promise<Outcome<void>> {
    if (this.#p.isClosed()) return vainPause().then(() => unknown(CLOSED));
    const known = this.#known.get(key);
    if (known === undefined) return Promise.resolve(done(undefined));
    known.confirmed = true;
    return this.#acknowledge();
  }

  #acknowledge(): Promise<Outcome<void>> {
    const isDue = coveredUpTo([...this.#known.values()]) !== undefined;
    return isDue ? this.#rounds.ask() : Promise.resolve(done(undefined));
  }

  async #round(): Promise<Outcome<void>> {
    // The daemon takes what it has listed for heard, also where its answer was lost.
    this.#isHearing = true;
    const heard = await this.#p.hearList();
    this.#isHearing = false;
    const known = [...this.#known.values()];
    const upTo = coveredUpTo(known);
    if (upTo === undefined) return done(undefined);
    const covered = known.filter((k) => k.gap.to <= upTo);
    if (covered.every((k) => k.isTaken)) return done(undefined);
    const answer = heard.kind === 'done' ? await this.#p.acknowledge(upTo) : heard;
    // Also unanswered: were it counted on, the same number would hide that it has grown or been replaced.
    for (const k of covered) {
      k.acknowledged = true;
      k.isTaken = answer.kind === 'done';
    }
    return answer;
  }
}

const fresh = (gap: ListedGap): Known => ({ gap, confirmed: false, acknowledged: false });

/** The highest end below which nothing is unconfirmed. */
function coveredUpTo(known: readonly Known[]): number | undefined {
  const open = Math.min(...known.filter((k) => !k.confirmed).map((k) => k.gap.to));
  const ends = known.filter((k) => k.confirmed && k.gap.to < open).map((k) => k.gap.to);
  return ends.length === 0 ? undefined : Math.max(...ends);
}
