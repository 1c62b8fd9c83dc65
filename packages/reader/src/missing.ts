import { type Desk, eachOf, type Term } from './desk.ts';
import { isDirectCopy } from './direct/tokens.ts';
import type { Listener } from './listening.ts';
import type { HandedOver } from './model.ts';
import type { FloorSeen, StoredCopy } from './ports.ts';
import { handedOver, type Recaller } from './recalling.ts';

/** Members looked at together. */
const LOOKS_AT_ONCE = 8;
const SWEEPS_PER_LOOK = 3;

/**
 * Finds copies that are out by our count and not by their durable's, while the connection stands: an
 * operator has purged them, as with each change of rights, or their ack was lost between two brokers.
 * They would fill their member's window until they are old. Only where the counts differ is a copy read.
 */
export class MissingCopies {
  readonly #term: Term;
  readonly #recaller: Recaller;
  readonly #listener: Listener;
  /** The difference for which all was read last: an ack with a false time would have it read for ever. */
  readonly #readFor = new WeakMap<Desk, string>();
  #looking = false;
  #sweeps = 0;

  constructor(term: Term, parts: { readonly recaller: Recaller; readonly listener: Listener }) {
    this.#term = term;
    this.#recaller = parts.recaller;
    this.#listener = parts.listener;
  }

  /** Called with each sweep of the term; one look at a time. */
  sweep(): void {
    if (this.#looking || this.#sweeps++ % SWEEPS_PER_LOOK !== 0) return;
    this.#looking = true;
    const desks = [...this.#term.desks.values()].filter((d) => d.state.byCopy.size > 0);
    void eachOf(this.#term, desks, LOOKS_AT_ONCE, (desk) => this.#compare(desk)).finally(() => {
      this.#looking = false;
    });
  }

  /** Whatever the durable counts: on a cluster it learns of a purge later. */
  async lookAt(desk: Desk): Promise<void> {
    const out = this.#expected(desk);
    if (out.length === 0) return;
    const seen = await this.#term.ports.handOver.floorOf(desk.member);
    await this.#read(desk, out, seen.kind === 'done' ? seen.value : undefined);
  }

  async #compare(desk: Desk): Promise<void> {
    if (desk.state.attachment !== 'attached') return;
    const before = this.#expected(desk);
    const lateMs = this.#term.nowMs() - this.#term.settings.sweepMs;
    if (!before.some((h) => h.sinceMs <= lateMs)) return;
    const seen = await this.#term.ports.handOver.floorOf(desk.member);
    if (seen.kind !== 'done' || seen.value === undefined) return;
    const out = before.filter((h) => desk.state.byCopy.has(h.copySeq));
    const missing = out.length - seen.value.unanswered - seen.value.unpulled;
    const difference = `${missing} from ${out[0]?.copySeq}`;
    if (missing <= 0) this.#readFor.delete(desk);
    else if (this.#readFor.get(desk) !== difference && (await this.#read(desk, out, seen.value)))
      this.#readFor.set(desk, difference);
  }

  /** Those that have to lie in the stream: an old one expires there, also while it is in work. */
  #expected(desk: Desk): HandedOver[] {
    const oldMs = this.#term.nowMs() - desk.state.limits.copyAgeMs;
    return handedOver(desk).filter(
      (h) => !isDirectCopy(h.copySeq) && (h.firstMs ?? h.sinceMs) > oldMs,
    );
  }

  /** `true`: all was answered, and none is lost. */
  async #read(
    desk: Desk,
    out: readonly HandedOver[],
    seen: FloorSeen | undefined,
  ): Promise<boolean> {
    const { handOver } = this.#term.ports;
    const lost: HandedOver[] = [];
    const given: StoredCopy[] = [];
    for (const h of out) {
      const there = await handOver.readCopy(h.copySeq);
      if (this.#term.ended || there.kind !== 'done') return false;
      if (there.value?.entryId !== h.facts.entryId) lost.push(h);
      else if (h.copySeq <= (seen?.givenThrough ?? 0)) given.push(there.value);
    }
    await this.#writeOff(desk, lost, seen?.givenThrough ?? Number.POSITIVE_INFINITY);
    for (const copy of given)
      if (!(await this.#listener.hearKept(copy, seen?.floor ?? 0))) return false;
    return lost.length === 0;
  }

  /** What is not pulled yet goes with them, so that it keeps its place behind. */
  async #writeOff(desk: Desk, lost: readonly HandedOver[], givenThrough: number): Promise<void> {
    if (desk.state.holds > 0) return; // a recall under way has taken them, and keeps their order
    if (!lost.some((h) => desk.state.byCopy.has(h.copySeq))) return; // confirmed and removed meanwhile
    const isUnpulled = ({ storeSeq }: { readonly storeSeq: number }): boolean => {
      const h = desk.state.held.get(storeSeq);
      return h?.state === 'handed-over' && !isDirectCopy(h.copySeq) && h.copySeq > givenThrough;
    };
    await Promise.all([
      this.#recaller.writeOff(desk, lost),
      this.#recaller.recall(desk, isUnpulled, 'behind-lost'),
    ]);
  }
}
