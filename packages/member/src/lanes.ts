import type { DirectCopy, DurableCopy, LiveCopy } from './copies.ts';
import type { Seen } from './dedup.ts';

type Kind = 'direct' | 'history' | 'durable' | 'live';

/** A copy on its way to the host. */
export interface Waiting {
  /** A live or history copy becomes durable when its durable copy joins it. */
  kind: Kind;
  seq: number | undefined;
  redelivered: boolean;
  /** Of a live copy: its channel has a backstop or is to get one, so older posts may still be handed over. */
  isEarly?: boolean;
  /** Of a live copy: it mentions this member, so a durable copy comes on any channel. */
  readonly isMention?: boolean;
  /** Of a live copy: how many came before it. */
  readonly nth?: number;
  readonly copy: LiveCopy | DurableCopy | DirectCopy;
  readonly seen: Seen;
}

/** `early`: the live copies that are; `live`: the others, which have no second chance. */
export type Lane = Kind | 'early';

/** As the host gets them. */
const ORDER: readonly Lane[] = ['direct', 'history', 'durable', 'early', 'live'];
const LIVE_FIRST: readonly Lane[] = ['direct', 'history', 'live', 'durable', 'early'];
/** Of a read, for direct messages, where others wait too. */
const DIRECT_PART = 0.75;

export interface ReadLimits {
  readonly entries: number;
  /** Of all together. */
  readonly bytes: number;
  /** Early copies stay. */
  readonly holdsEarly?: boolean;
}

const laneOf = (w: Waiting): Lane => (w.kind === 'live' && w.isEarly === true ? 'early' : w.kind);

/** Copies that wait, each lane from old to new, and whose turn it is: no flood in one starves another. Pure. */
export class Lanes {
  readonly #lists: Record<Lane, Waiting[]> = {
    direct: [],
    history: [],
    durable: [],
    early: [],
    live: [],
  };
  readonly #bytes: Record<Lane, number> = { direct: 0, history: 0, durable: 0, early: 0, live: 0 };
  /** The last read was all direct messages while others waited: the next one is for those. */
  #isOthersTurn = false;
  /** The last read of posts had no room for a live channel's: the next one begins with those. */
  #isLiveTurn = false;

  count(lane: Lane): number {
    return this.#lists[lane].length;
  }
  /** As they came. */
  bytes(lane: Lane): number {
    return this.#bytes[lane];
  }
  get size(): number {
    return ORDER.reduce((n, lane) => n + this.count(lane), 0);
  }

  add(w: Waiting): void {
    this.#lists[laneOf(w)].push(w);
    this.#bytes[laneOf(w)] += w.copy.bytes;
  }

  /** They wait again, before all others. */
  addFirst(list: readonly Waiting[]): void {
    for (const w of list.toReversed()) {
      this.#lists[laneOf(w)].unshift(w);
      this.#bytes[laneOf(w)] += w.copy.bytes;
    }
  }

  /** Of one that waits. */
  remove(w: Waiting): void {
    const list = this.#lists[laneOf(w)];
    list.splice(list.indexOf(w), 1);
    this.#bytes[laneOf(w)] -= w.copy.bytes;
  }

  oldest(lane: Lane): Waiting | undefined {
    return this.#lists[lane][0];
  }

  /** The channel is known to be live now: its copies stay in one lane, and so in their order. */
  madeLive(channel: string): void {
    for (const w of this.#lists.early.filter((early) => early.copy.channel === channel)) {
      this.remove(w);
      w.isEarly = false;
      this.add(w);
    }
  }

  removeAll(lane: Lane): readonly Waiting[] {
    this.#bytes[lane] = 0;
    return this.#lists[lane].splice(0);
  }

  removeOf(channel: string): readonly Waiting[] {
    const gone = ORDER.flatMap((lane) =>
      this.#lists[lane].filter((w) => w.copy.channel === channel),
    );
    for (const w of gone) this.remove(w);
    return gone;
  }

  find(is: (w: Waiting) => boolean, lanes: readonly Lane[] = ORDER): Waiting | undefined {
    for (const lane of lanes) {
      const found = this.#lists[lane].find(is);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  /** What comes next, which stays. */
  first(holdsEarly = false): Waiting | undefined {
    const isPassedOver = this.#passedOver();
    return this.find((w) => !isPassedOver(w), this.#order(holdsEarly));
  }

  /**
   * The first so many, as long as all of them together are no larger; one that does not fit ends it.
   * Direct messages leave a part to the others that wait, or a flood of them would be all there is.
   */
  take({ entries, bytes, holdsEarly = false }: ReadLimits): Waiting[] {
    const taken: Waiting[] = [];
    const isShared = this.#othersWait(holdsEarly);
    const isPassedOver = this.#passedOver();
    let room = bytes;
    for (const lane of this.#order(holdsEarly)) {
      const all = this.#lists[lane];
      const list = lane === 'live' && this.#isLiveTurn ? all.filter((w) => !isPassedOver(w)) : all;
      const part = lane === 'direct' && isShared ? DIRECT_PART : 1;
      const least = bytes * (1 - part);
      let n = 0;
      for (const w of list) {
        if (taken.length >= entries * part) break;
        if (w.copy.bytes > room - (n === 0 ? 0 : least)) break;
        room -= w.copy.bytes;
        taken.push(w);
        n++;
      }
      const isFull = n < list.length && (part === 1 || n === 0);
      for (const w of list.slice(0, n)) this.remove(w);
      if (isFull) break;
    }
    return taken;
  }

  /** These were a read, and no peek: who got nothing of it is next. */
  turn(taken: readonly Waiting[]): void {
    if (taken.length === 0) return;
    const isAllDirect = taken.every((w) => w.kind === 'direct');
    this.#isOthersTurn = isAllDirect && this.#othersWait(false);
    if (!isAllDirect)
      this.#isLiveTurn = this.count('live') > 0 && !taken.some((w) => laneOf(w) === 'live');
  }

  /** In the turn of the live channels, those that would overtake their own mentions, or posts of when they were durable. */
  #passedOver(): (w: Waiting) => boolean {
    if (!this.#isLiveTurn) return () => false;
    const channels = new Set(this.#lists.durable.map((w) => w.copy.channel));
    return (w) => laneOf(w) === 'live' && channels.has(w.copy.channel);
  }

  #othersWait(holdsEarly: boolean): boolean {
    return this.size > this.count('direct') + (holdsEarly ? this.count('early') : 0);
  }

  #order(holdsEarly: boolean): readonly Lane[] {
    const skipsDirect = this.#isOthersTurn && this.#othersWait(holdsEarly);
    return (this.#isLiveTurn ? LIVE_FIRST : ORDER).filter(
      (lane) => !(lane === 'direct' && skipsDirect) && !(lane === 'early' && holdsEarly),
    );
  }
}
