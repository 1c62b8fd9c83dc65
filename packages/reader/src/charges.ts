import { done, headerText, type LifecycleKey, type Outcome } from '@plane3/protocol';
import { attemptDelayMs } from './attempts.ts';
import { pause, repeatDelayMs, type Term } from './desk.ts';
import { isDirectCopy } from './direct/tokens.ts';
import type { Decision, EntryFacts, FailureReason, MemberState } from './model.ts';
import type { Charge, StoreRefusal } from './ports.ts';
import { isOfOlderEntry } from './stored-since.ts';

/** A row of so many failures is written at most once in as many ms: a member may refuse everything. */
const PACED_FROM = 64;
/**
 * A member's own words, cut to this; `refusedMax` of them are one row of the state bucket. In
 * that a control character would take six bytes, so it is written as in a header.
 */
const DETAIL_BYTES_MAX = 160;

/**
 * What entries' own failures cost them, written down as it happens: a restart forgets none of it,
 * and whoever is condemned stays condemned. One write a member at a time, always of all its entries.
 */
export class Charges {
  readonly #term: Term;
  readonly #rows = new Map<LifecycleKey, Map<string, Charge>>();
  /** Changed since the last write of the member began. */
  readonly #dirty = new Set<LifecycleKey>();
  readonly #writes = new Map<LifecycleKey, Promise<boolean>>();
  /** Ids of entries that an earlier daemon has condemned: it may have stored their letters. */
  readonly #condemnedBefore = new Set<string>();

  constructor(term: Term) {
    this.#term = term;
  }

  async load(): Promise<Outcome<void, StoreRefusal>> {
    const loaded = await this.#term.ports.charges?.load();
    if (loaded === undefined) return done(undefined);
    if (loaded.kind !== 'done') return loaded;
    for (const [member, charges] of loaded.value) {
      this.#rows.set(member, new Map(charges.map((c) => [c.entryId, c])));
      for (const c of charges) if (c.condemned) this.#condemnedBefore.add(c.entryId);
    }
    return done(undefined);
  }

  members(): LifecycleKey[] {
    return [...this.#rows.keys()];
  }

  of(member: LifecycleKey): ReadonlyMap<string, Charge> {
    return this.#rows.get(member) ?? NONE;
  }

  get(facts: EntryFacts): Charge | undefined {
    const charge = this.#rows.get(facts.entry.member)?.get(facts.entryId);
    return isOfOlderEntry(charge, facts) ? undefined : charge;
  }

  /** That copy or a later one of the entry was refused: had it been confirmed, none would have followed. */
  isRefused(copy: { member: LifecycleKey; entryId: string; copySeq: number }): boolean {
    return copy.copySeq <= (this.#rows.get(copy.member)?.get(copy.entryId)?.copySeq ?? 0);
  }

  wasCondemnedBefore({ entryId }: EntryFacts): boolean {
    return this.#condemnedBefore.has(entryId);
  }

  isCondemned(c: Charge): boolean {
    return c.condemned || c.attempts >= this.#term.settings.attemptsMax;
  }

  /** As a machine that begins now has to see them. */
  forMachine(member: LifecycleKey): MemberState['charges'] {
    const { settings, ports } = this.#term;
    const nowMs = this.#term.nowMs();
    const wallMs = ports.clock.wallMs();
    const charges: MemberState['charges'] = new Map();
    for (const c of this.of(member).values()) {
      const delayMs = attemptDelayMs(settings, c.attempts);
      const leftMs = Math.min(delayMs, Math.max(0, c.lastAt + delayMs - wallMs));
      const attempts = c.condemned ? Math.max(c.attempts, settings.attemptsMax) : c.attempts;
      charges.set(c.entryId, {
        attempts,
        dueMs: nowMs + leftMs,
        handOver: c.attempts,
        storedAt: c.storedAt,
        hasCrashed: c.reason === 'crashed',
      });
    }
    return charges;
  }

  /** One more failure. Stored soon, and before anything else becomes of a condemned entry. */
  record(d: Extract<Decision, { kind: 'charge' }>): void {
    const { entryId, entry, storedAt } = d.facts;
    const at = this.#term.ports.clock.wallMs();
    const known = this.get(d.facts);
    // A direct copy lies nowhere.
    const isStored = d.copySeq !== undefined && !isDirectCopy(d.copySeq);
    this.#put(entry.member, {
      ...known,
      entryId,
      attempts: d.attempts,
      reason: d.reason,
      detail: headerText(d.detail, DETAIL_BYTES_MAX),
      firstAt: known?.firstAt ?? at,
      lastAt: at,
      condemned: d.isLast,
      storedAt,
      ...(isStored ? { copySeq: d.copySeq } : {}),
    });
    void this.stored(entry.member);
  }

  /** The daemon ended while it handled the entry, or soon after. */
  crashed({ member, entryId }: { readonly member: LifecycleKey; readonly entryId: string }): void {
    const at = this.#term.ports.clock.wallMs();
    const known = this.of(member).get(entryId);
    const attempts = (known?.attempts ?? 0) + 1;
    const condemned = attempts >= this.#term.settings.attemptsMax;
    const firstAt = known?.firstAt ?? at;
    const detail = 'the daemon ended while it was handed over';
    this.#put(member, {
      ...known,
      entryId,
      attempts,
      reason: 'crashed',
      detail,
      firstAt,
      lastAt: at,
      condemned,
    });
    void this.stored(member);
  }

  /** The charge of an entry that is to become a dead letter, kept where a restart finds it. */
  async condemn(facts: EntryFacts, reason?: FailureReason): Promise<Charge | undefined> {
    const { member } = facts.entry;
    const at = this.#term.ports.clock.wallMs();
    const known = this.get(facts);
    const fresh = { entryId: facts.entryId, attempts: 1, detail: '', firstAt: at, lastAt: at };
    const why = reason ?? known?.reason ?? 'refused';
    const charge: Charge = {
      ...fresh,
      ...known,
      reason: why,
      condemned: true,
      storedAt: facts.storedAt,
    };
    if (known?.condemned !== true) this.#put(member, charge);
    return (await this.stored(member)) ? charge : undefined;
  }

  forget(member: LifecycleKey, entryId: string): void {
    const of = this.#rows.get(member);
    this.#condemnedBefore.delete(entryId);
    if (of?.delete(entryId) !== true) return;
    if (of.size === 0) this.#rows.delete(member);
    this.#dirty.add(member);
    void this.stored(member);
  }

  /** Resolves when all that is known of the member now is stored; `false`: the term ended before. */
  stored(member: LifecycleKey): Promise<boolean> {
    const before = this.#writes.get(member) ?? Promise.resolve(true);
    const mine = before.then(() => this.#write(member));
    this.#writes.set(member, mine);
    void mine.then(() => {
      if (this.#writes.get(member) === mine) this.#writes.delete(member);
    });
    return mine;
  }

  async #write(member: LifecycleKey): Promise<boolean> {
    const { charges } = this.#term.ports;
    const { size } = this.of(member);
    if (this.#dirty.has(member) && size >= PACED_FROM) await pause(this.#term, size);
    let over = false;
    for (let n = 0; this.#dirty.has(member) && charges !== undefined; n++) {
      if (this.#term.ended) return false;
      this.#dirty.delete(member);
      const o = await charges.save(member, [...this.of(member).values()], over);
      if (o.kind === 'done') continue;
      this.#dirty.add(member);
      over = o.kind === 'refused' && o.reason === 'conflict' && (await this.#isMine());
      if (!over) await pause(this.#term, repeatDelayMs(n));
    }
    return !this.#term.ended;
  }

  /** Two daemons write: the one that holds the fence is right, and the other one ends. */
  async #isMine(): Promise<boolean> {
    const held = await this.#term.ports.dead?.open();
    if (held?.kind === 'refused' && held.reason === 'fence-lost')
      this.#term.endAtOnce({ kind: 'fence-lost', detail: `failures: ${held.detail}` });
    return held === undefined || held.kind === 'done';
  }

  #put(member: LifecycleKey, charge: Charge): void {
    this.#rows.getOrInsert(member, new Map()).set(charge.entryId, charge);
    this.#dirty.add(member);
  }
}

const NONE: ReadonlyMap<string, Charge> = new Map();
