import { type Desk, eachOf, pause, type Term } from './desk.ts';
import { isDirectCopy } from './direct/tokens.ts';

/** They are collected for this long: what members wait for goes first, and many share a write. */
const COLLECT_MS = 100;
/** Of the removals that may be open, and of the entries that may wait for theirs, copies get so much. */
const PART = 1 / 4;
const AGAIN_AFTER_MS = 200;
/** They wait so long at most for a purge, and a member may have so many times its share for that. */
const PURGE_WAIT_MS = 1_500;
const SHARES_FOR_A_PURGE = 4;
/** After a purge the broker counts anew what each durable has pending. That costs as much as so many removals. */
const COPIES_PER_DURABLE = 2;
/** After so many have gone alone a purge may be able to take the others. */
const ALONE_AT_ONCE = 1_024;

interface Spent {
  readonly desk: Desk;
  readonly copySeq: number;
}

interface Purge {
  /** Without one it takes the copies of all. */
  readonly desk?: Desk;
  readonly belowSeq: number;
}

/** `aloneMax`: of those that no purge takes; the others wait on. */
interface Plan {
  readonly purges: readonly Purge[];
  readonly aloneMax: number;
}
const ALL_ALONE: Plan = { purges: [], aloneMax: Number.POSITIVE_INFINITY };
const WAIT: Plan = { purges: [], aloneMax: 0 };

/**
 * Takes away copies that have no entry behind them any more. One that stays is found by the next start
 * or expires. A member that has more than its share of them is handed nothing until half are gone: else
 * they pile up under a load that lasts, and its leave would have to wait for all of them.
 *
 * Where many lie below the first copy that stays, one purge takes those of all members, or else those of
 * one (ADR 72). Fewer go alone: a purge for each of a thousand members stopped the broker for a minute.
 */
export class Cleaner {
  readonly #term: Term;
  #waiting: Spent[] = [];
  /** When the first of them came, or the last purge left them behind. */
  #waitingSinceMs = 0;
  /** The first copy that stayed when they last had to go alone: nobody waits for it a second time. */
  #obstacleSeq = 0;
  readonly #held = new Set<Desk>();
  /** Copies that were given back. A purge makes each durable that it reaches forget those for an ack wait. */
  readonly #givenBack = new WeakMap<Desk, Set<number>>();
  #underWay: Purge | undefined;
  #cleaning = false;
  #endCollecting: () => void = () => {};

  constructor(term: Term) {
    this.#term = term;
  }

  add(desk: Desk, copySeq: number): void {
    desk.spentCopies.add(copySeq);
    if (this.#waiting.push({ desk, copySeq }) === 1) this.#waitingSinceMs = this.#term.nowMs();
    if (desk.spentCopies.size >= this.#share() && !this.#held.has(desk)) {
      this.#held.add(desk);
      this.#term.tell(desk, { kind: 'hold' });
      this.#endCollecting();
    }
    if (!this.#cleaning) void this.#clean();
  }

  /** Its member said `-NAK`. Answers whether that comes too late for a purge that is under way. */
  givenBack(desk: Desk, copySeq: number): boolean {
    if (!this.#term.settings.purgesCopies || !desk.state.byCopy.has(copySeq)) return false;
    this.#givenBack.set(desk, (this.#givenBackOf(desk) ?? new Set<number>()).add(copySeq));
    return this.#underWay !== undefined && (this.#underWay.desk ?? desk) === desk;
  }

  /** Those that are still out; `undefined`: none is. */
  #givenBackOf(desk: Desk): Set<number> | undefined {
    const copies = this.#givenBack.get(desk);
    for (const copySeq of copies ?? [])
      if (!desk.state.byCopy.has(copySeq)) copies?.delete(copySeq);
    return copies?.size === 0 ? undefined : copies;
  }

  /** Whether a purge would reach no durable that has a copy to give out again. */
  #isHarmless({ desk }: Pick<Purge, 'desk'>): boolean {
    const reached = desk === undefined ? [...this.#term.desks.values()] : [desk];
    return reached.every((d) => this.#givenBackOf(d) === undefined);
  }

  /** Whether some member waits for this. */
  get isBehind(): boolean {
    return this.#held.size > 0;
  }

  #share(): number {
    const { settings, desks } = this.#term;
    const ofAll = PART * settings.sharedEntriesMax;
    const share = Math.max(settings.turnEntries, ofAll / Math.max(1, desks.size));
    return settings.purgesCopies
      ? Math.max(share, Math.min(SHARES_FOR_A_PURGE * share, ofAll))
      : share;
  }

  /** Its member refused it: it goes without waiting for others. */
  removeNow(desk: Desk, copySeq: number): void {
    desk.spentCopies.add(copySeq);
    void this.#remove(desk, copySeq);
  }

  async #clean(): Promise<void> {
    this.#cleaning = true;
    for (let isCutShort = false; this.#waiting.length > 0 && !this.#term.ended;) {
      if (!this.isBehind && !isCutShort) await this.#collect();
      const { purges, aloneMax } = this.#plan();
      const purged = purges.map((p) => ({ purge: p, copies: this.#takeOut(p) }));
      const alone = this.#waiting.splice(0, aloneMax);
      isCutShort = alone.length > 0 && this.#waiting.length > 0;
      for (const { copies, purge } of purged) await this.#purge(copies, purge);
      await this.#removeEach(alone);
    }
    this.#cleaning = false;
  }

  #collect(): Promise<void> {
    return new Promise((end) => {
      this.#endCollecting = end;
      this.#term.ports.timers.after(COLLECT_MS, end);
    });
  }

  #plan(): Plan {
    const { settings, keeper, desks, issuer, ready } = this.#term;
    // Until the term is ready there are copies of which no desk knows.
    if (!settings.purgesCopies || !ready) return ALL_ALONE;
    const nowMs = this.#term.nowMs();
    const waitedMs = Math.min(nowMs - this.#waitingSinceMs, PURGE_WAIT_MS);
    const durables = Math.max(keeper.counted, desks.size);
    const least = Math.max(settings.purgeFrom, COPIES_PER_DURABLE * durables);
    // At this pace they do not become enough in time.
    if (this.#waiting.length * PURGE_WAIT_MS < least * waitedMs) return ALL_ALONE;
    const staying = stayingOf(desks.values(), issuer.openFromSeq);
    // For its count the broker looks through those that stay, once for each durable.
    const worth = Math.max(least, staying.count);
    const below = countOf(this.#waiting, { belowSeq: staying.fromSeq });
    const isHarmless = this.#isHarmless({});
    if (below >= worth && isHarmless) {
      this.#waitingSinceMs = nowMs;
      return { purges: [{ belowSeq: staying.fromSeq }], aloneMax: 0 };
    }
    const isKnownObstacle = !isHarmless || staying.fromSeq === this.#obstacleSeq;
    if (waitedMs < PURGE_WAIT_MS && !this.isBehind && !isKnownObstacle) return WAIT;
    if (below < this.#waiting.length) this.#obstacleSeq = staying.fromSeq;
    const purges = [...desks.values()]
      .filter((desk) => desk.spentCopies.size >= worth)
      .map((desk) => ({ desk, belowSeq: stayingOf([desk], issuer.openFromSeq).fromSeq }))
      .filter((purge) => countOf(this.#waiting, purge) >= worth);
    return { purges, aloneMax: ALONE_AT_ONCE };
  }

  #takeOut(purge: Purge): Spent[] {
    const taken = this.#waiting.filter((c) => takes(purge, c));
    this.#waiting = this.#waiting.filter((c) => !takes(purge, c));
    return taken;
  }

  /** Up to the last of them: where nothing stays now, new copies may lie before the broker comes to it. */
  async #purge(copies: readonly Spent[], purge: Purge): Promise<void> {
    if (this.#term.ended) return;
    if (!this.#isHarmless(purge)) return this.#removeEach(copies);
    const lastSeq = copies.reduce((most, c) => Math.max(most, c.copySeq), 0);
    this.#underWay = purge;
    const o = await this.#term.ports.handOver.removeCopiesBelow(lastSeq + 1, purge.desk?.member);
    this.#underWay = undefined;
    if (o.kind !== 'done') return this.#removeEach(copies);
    this.#term.counters.spentPurged += o.value;
    for (const { desk, copySeq } of copies) desk.spentCopies.delete(copySeq);
    for (const desk of this.#held) this.#resume(desk);
  }

  #removeEach(copies: readonly Spent[]): Promise<void> {
    const openMax = Math.ceil(PART * this.#term.settings.removalsOpenMax);
    return eachOf(this.#term, copies, openMax, (c) => this.#remove(c.desk, c.copySeq));
  }

  async #remove(desk: Desk, copySeq: number): Promise<void> {
    // Else a retraction took it along.
    if (desk.spentCopies.has(copySeq)) {
      const o = await this.#term.ports.handOver.removeCopy(copySeq);
      if (o.kind !== 'unknown') desk.spentCopies.delete(copySeq);
      // Left behind it would come again to the member once its durable is made anew.
      else void pause(this.#term, AGAIN_AFTER_MS).then(() => this.add(desk, copySeq));
    }
    this.#resume(desk);
  }

  #resume(desk: Desk): void {
    if (desk.spentCopies.size <= this.#share() / 2 && this.#held.delete(desk))
      this.#term.tell(desk, { kind: 'resume' });
  }
}

const takes = ({ desk, belowSeq }: Purge, c: Spent): boolean =>
  c.copySeq < belowSeq && (desk ?? c.desk) === c.desk;

const countOf = (copies: readonly Spent[], purge: Purge): number =>
  copies.reduce((count, c) => count + Number(takes(purge, c)), 0);

/**
 * Copies that are of use: unconfirmed ones, and those that prove a confirmation until their entry is gone.
 * None of them lies below `fromSeq`, nor any whose publish is not answered.
 */
function stayingOf(
  desks: Iterable<Desk>,
  openFromSeq: number,
): { readonly fromSeq: number; readonly count: number } {
  let fromSeq = openFromSeq;
  let count = 0;
  for (const { state, leavingCopies } of desks) {
    for (const copySeq of state.byCopy.keys()) {
      fromSeq = Math.min(fromSeq, copySeq);
      if (!isDirectCopy(copySeq)) count++;
    }
    for (const copySeq of leavingCopies) fromSeq = Math.min(fromSeq, copySeq);
    count += leavingCopies.size;
  }
  return { fromSeq, count };
}
