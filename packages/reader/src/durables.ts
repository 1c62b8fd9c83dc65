import { done, type LifecycleKey } from '@plane3/protocol';
import { eachOf, type Term, untilAnswered } from './desk.ts';

/** Durables made at a time. */
const MADE_AT_ONCE = 8;
/** Different differences that one event names. */
const TOLD_MAX = 8;
/** Sweeps between two looks at the durables of attached members. */
const SWEEPS_PER_LOOK = 3;
/** Unfit durables that one look asks for besides, in turns. */
const UNFIT_PER_LOOK_MAX = 64;
/** Each retirement looks like a lost durable: the lists for that take this share of the time at most. */
const LISTING_SHARE_MAX = 0.05;
/** A list may have taken long only because this process was stopped. */
const LISTING_REST_MS_MAX = 60_000;
/** A pull that was waiting already when somebody looked counts for this long, then it is looked again. */
const WAITING_HOLD_MS = 60_000;

/** `undefined`: nobody could say in time, or the durable cannot be made right. */
export type DurableWork = 'present' | 'made' | 'repaired' | undefined;

type Answer = NonNullable<DurableWork> | { readonly detail: string };

export interface KeeperParts {
  /** Takes away what a durable that is made anew would give out although it is confirmed or taken back. */
  clear(member: LifecycleKey): Promise<boolean>;
  /** As an attachment port would tell it. */
  present(member: LifecycleKey, forMs: number): void;
  /** Attached members that take their copies from a durable. */
  attached(): Iterable<LifecycleKey>;
}

/**
 * Sees to it that every living member has its durable. An agent that knows the wire contract alone
 * asks for its durable before it pulls, so one that is missing would never be missed by a pull. And
 * a pull that waits since before this term was never heard.
 */
export class DurableKeeper {
  readonly #term: Term;
  readonly #parts: KeeperParts;
  /** Why each could not be made right; the one that was tried last comes last. */
  readonly #unfit = new Map<LifecycleKey, { readonly why: string; isTold: boolean }>();
  #owed = true;
  #looking = false;
  #sweeps = 0;
  /** The most consumers that were counted since all were looked at. */
  #most = 0;
  #restsUntilMs = 0;

  constructor(term: Term, parts: KeeperParts) {
    this.#term = term;
    this.#parts = parts;
  }

  open(): () => void {
    const off = this.#term.ports.handOver.onReturn(() => {
      this.#owed = true;
    });
    this.sweep();
    return off;
  }

  /** Durables of the hand-over stream, as last counted. */
  get counted(): number {
    return this.#most;
  }

  get unfit(): string[] {
    return Array.from(this.#unfit.values(), (u) => u.why);
  }

  /** Makes or repairs the durable of one member. */
  async ensure(member: LifecycleKey): Promise<DurableWork> {
    const term = this.#term;
    // Its durable is taken away for good, also while this waits for an answer.
    const isRetired = () => term.ports.rights.rowOf(member)?.retiredAt !== undefined;
    // A term that has ended hears of no return of the broker: what it found clear may be so no more.
    const beforeMade = async () => (await this.#parts.clear(member)) && !isRetired() && !term.ended;
    const deadlineMs = term.nowMs() + term.settings.ackWaitMs;
    const o = await untilAnswered<Answer, string>(term, deadlineMs, async () => {
      if (isRetired()) return done('present');
      const a = await term.ports.handOver.ensureDurable(member, beforeMade);
      // A refusal of this one durable is an answer: to ask again would hold up the look at all others.
      return a.kind === 'refused' && a.reason !== 'missing' ? done(a) : a;
    });
    // Nobody can say whether it is there: looked at again with the next sweep.
    if (o.kind === 'unknown') this.#owed = true;
    if (o.kind !== 'done') return undefined;
    const before = this.#unfit.get(member);
    this.#unfit.delete(member);
    if (typeof o.value !== 'string') {
      const why = o.value.detail;
      this.#unfit.set(member, before?.why === why ? before : { why, isTold: false });
      return undefined;
    }
    if (o.value !== 'present') term.counters.durables[o.value]++;
    return o.value;
  }

  /** A pull is heard when it comes, and may wait for longer than anybody counted on. */
  async unheard(member: LifecycleKey): Promise<void> {
    const term = this.#term;
    const deadlineMs = term.nowMs() + term.settings.ackWaitMs;
    const o = await untilAnswered(term, deadlineMs, () => term.ports.handOver.floorOf(member));
    if (o.kind === 'done' && (o.value?.waitingPulls ?? 0) > 0)
      this.#parts.present(member, WAITING_HOLD_MS);
  }

  /** Called with each sweep of the term; one look at a time. */
  sweep(): void {
    const attachedToo = this.#sweeps++ % SWEEPS_PER_LOOK === 0;
    if (this.#looking || this.#term.ports.durables === undefined) return;
    if (!this.#owed && !attachedToo) return;
    this.#looking = true;
    void (this.#owed ? this.#lookAtAll() : this.#lookAtSome()).finally(() => {
      this.#looking = false;
    });
  }

  /** That the durable of an absent member is gone shows in their number. */
  async #lookAtSome(): Promise<void> {
    const count = await this.#count();
    if (count < this.#most && this.#term.nowMs() >= this.#restsUntilMs) this.#owed = true;
    this.#most = Math.max(this.#most, count);
    await this.#ensureAll(this.#watched(), []);
  }

  async #count(): Promise<number> {
    const counted = await this.#term.ports.durables?.count();
    return counted?.kind === 'done' ? counted.value : this.#most;
  }

  /** The unfit ones too, attached or not: nobody tells of a repair by hand. */
  #watched(): LifecycleKey[] {
    for (const member of this.#unfit.keys()) {
      const row = this.#term.ports.rights.rowOf(member);
      if (row === undefined || row.retiredAt !== undefined) this.#unfit.delete(member);
    }
    const unfit = [...this.#unfit.keys()].slice(0, UNFIT_PER_LOOK_MAX);
    return [...new Set([...this.#parts.attached(), ...unfit])];
  }

  async #lookAtAll(): Promise<void> {
    const { durables, rights } = this.#term.ports;
    const members = rights.members;
    if (durables === undefined || members === undefined || !rights.isCurrent()) return;
    this.#owed = false;
    const deadlineMs = this.#term.nowMs() + this.#term.settings.ackWaitMs;
    const counting = this.#count();
    const listed = await untilAnswered(this.#term, deadlineMs, async () => {
      const fromMs = this.#term.nowMs();
      const o = await durables.list();
      const restMs = (this.#term.nowMs() - fromMs) / LISTING_SHARE_MAX;
      this.#restsUntilMs = fromMs + Math.min(restMs, LISTING_REST_MS_MAX);
      return o;
    });
    if (listed.kind !== 'done') {
      this.#owed = true;
      return;
    }
    for (const [member, { waitingPulls }] of listed.value)
      if (waitingPulls > 0) this.#parts.present(member, WAITING_HOLD_MS);
    const differences = new Set<string>();
    const wrong = [...members.call(rights)].filter((m) => {
      const seen = listed.value.get(m);
      for (const text of seen?.differences ?? [])
        if (differences.size < TOLD_MAX) differences.add(text);
      return seen === undefined || seen.differences.length > 0;
    });
    const { made } = this.#term.counters.durables;
    await this.#ensureAll(wrong, [...differences]);
    this.#most = (await counting) + this.#term.counters.durables.made - made;
  }

  /** However many there are, one event tells of them; of one that stays unfit, only the first. */
  async #ensureAll(
    members: readonly LifecycleKey[],
    differences: readonly string[],
  ): Promise<void> {
    const count = { made: 0, repaired: 0, failed: 0 };
    const texts = new Set(differences);
    await eachOf(this.#term, members, MADE_AT_ONCE, async (m) => {
      const work = await this.ensure(m);
      const unfit = this.#unfit.get(m);
      if (unfit !== undefined) {
        if (unfit.isTold) return;
        unfit.isTold = true;
        if (texts.size < TOLD_MAX) texts.add(unfit.why);
      }
      if (work !== 'present') count[work ?? 'failed']++;
    });
    if (count.made + count.repaired + count.failed > 0)
      this.#term.emit({ kind: 'durables-corrected', ...count, differences: [...texts] });
  }
}
