import type { FanOut, GapLedger } from '@plane3/fan-out';
import { OpenWindow, within } from '@plane3/link';
import { done, type LifecycleKey, type Outcome, parseLifecycle } from '@plane3/protocol';
import type { EntryStore, Reader } from '@plane3/reader';
import type { Registry } from '@plane3/registry';
import type { NatsMembershipStore } from '@plane3/registry/nats';
import type { DeadLetterBook } from './dead-letters.ts';
import type { HoldList } from './holds.ts';
import type { LeftChannels } from './left-channels.ts';
import type { Logger } from './log.ts';
import type { RightsDirectory } from './rights.ts';
import type { StateMarkers } from './state-markers.ts';

/** A failed clean-up of a retired member is tried again after this. */
const RETRY_MS = 1_000;
/**
 * Changes applied together, and as many clean-ups: ten thousand rows may change at once, and each asks
 * the broker what lies within reach of its member.
 */
const OPEN_MAX = 64;
/**
 * After a retirement. A copy whose connection broke may land behind the clean-up, and nobody reads that
 * member's store any more. One that is later still goes with the next start.
 */
const SECOND_LOOK_MS = 30_000;

/** The answer waits so long for purged copies to be handed over anew; no right depends on that. */
const PURGED_LOOK_MS_MAX = 1_000;

export interface SettlerParts {
  readonly rights: RightsDirectory;
  readonly letters: Pick<DeadLetterBook, 'dispose' | 'members'>;
  readonly reader: Reader;
  readonly registry: Registry;
  readonly gaps: GapLedger;
  readonly holds: Pick<HoldList, 'has' | 'forget'>;
  readonly leaves: Pick<LeftChannels, 'has' | 'forget'>;
  readonly markers: Pick<StateMarkers, 'members' | 'expire'>;
  readonly memberships: Pick<NatsMembershipStore, 'expireMarkers'>;
  readonly fanOut: Pick<FanOut, 'settle' | 'forget'>;
  readonly entries: Pick<EntryStore, 'members'>;
  /** Of all others the daemon of their shard takes care. */
  readonly serves: (member: LifecycleKey) => boolean;
  /** Of the connection to the member store; answers how to stop listening. */
  readonly onRestored: (listener: () => void) => () => void;
  readonly log: Logger;
}

/**
 * Work under way per member; the next of that member waits for it. Not a `OneAtATime`, which takes what has thrown
 * for ended: here that stays open, so that nothing is called settled behind it.
 */
class WorkByMember {
  readonly open = new Map<LifecycleKey, Promise<void>>();

  async add(member: LifecycleKey, act: () => Promise<void>): Promise<void> {
    const work = (this.open.get(member) ?? Promise.resolve()).then(act);
    this.open.set(member, work);
    await work;
    if (this.open.get(member) === work) this.open.delete(member);
  }
}

/**
 * Applies each change of a rights row to what is handed over already, and cleans up after
 * retirements. `settled` is what an operator waits for before it says that a right is gone.
 */
export class RightsSettler {
  readonly #p: SettlerParts;
  readonly #withholdings = new WorkByMember();
  readonly #withholdingWindow = new OpenWindow(OPEN_MAX);
  readonly #cleanUps = new WorkByMember();
  readonly #cleanUpWindow = new OpenWindow(OPEN_MAX);
  readonly #secondLooks = new Map<LifecycleKey, NodeJS.Timeout>();
  readonly #offs: (() => void)[] = [];
  /** How often the connection came back. */
  #returns = 0;
  #stopped = false;

  constructor(p: SettlerParts) {
    this.#p = p;
  }

  /**
   * Retirements that happened while no daemon ran are cleaned up first. The rows of the retired stay
   * for a month, so only those of whom something is left are looked at one by one. `judgedBy`: the
   * revision of the rights when the reader began to judge what it found.
   */
  async start(judgedBy: number): Promise<Outcome<void>> {
    const { rights, registry, gaps, holds, leaves, markers } = this.#p;
    this.#offs.push(
      rights.view.onChange((member) => this.#changed(member)),
      // The first write of a join may land long after its daemon has died.
      registry.onChange((_, member, row) => {
        if (row?.state === 'joining' && rights.rowOf(member)?.retiredAt !== undefined)
          this.#changed(member);
      }),
      this.#p.onRestored(() => void this.#lookAgain()),
    );
    const [owners, marked] = await Promise.all([this.#owners(), markers.members()]);
    if (owners.kind !== 'done') return owners;
    const isLeft = (member: LifecycleKey): boolean =>
      owners.value.has(member) ||
      marked.has(member) ||
      registry.hasRowOf(member) ||
      gaps.hasRowOf(member) ||
      holds.has(member) ||
      leaves.has(member);
    for (const [member, { value, revision }] of rights.view.entries())
      if (revision > judgedBy || (value.retiredAt !== undefined && isLeft(member)))
        this.#changed(member);
    void this.#p.memberships.expireMarkers(
      (m) => rights.rowOf(m)?.retiredAt !== undefined && this.#p.serves(m),
    );
    return done(undefined);
  }

  /** Those who have entries or dead letters. */
  async #owners(): Promise<Outcome<ReadonlySet<LifecycleKey>>> {
    const { entries, letters } = this.#p;
    const [stored, dead] = await Promise.all([entries.members(), letters.members()]);
    if (stored.kind !== 'done') return stored;
    return dead.kind === 'done' ? done(new Set([...stored.value.keys(), ...dead.value])) : dead;
  }

  /** A broker that was killed may have brought back what the retired had (ADR 73). */
  async #lookAgain(): Promise<void> {
    const returns = ++this.#returns;
    while (!this.#stopped && returns === this.#returns) {
      const owners = await this.#owners();
      if (owners.kind === 'done') {
        for (const member of owners.value)
          if (this.#p.rights.rowOf(member)?.retiredAt !== undefined) this.#changed(member);
        return;
      }
      await new Promise((ok) => setTimeout(ok, RETRY_MS).unref());
    }
  }

  stop(): void {
    this.#stopped = true;
    for (const off of this.#offs.splice(0)) off();
    for (const timer of this.#secondLooks.values()) clearTimeout(timer);
  }

  /**
   * The view reached the revision and every change up to it is in force. Where it may be a retirement,
   * all the retired are cleaned up too: their rows are given an end then. A change of rights does not
   * wait for that, which can take long.
   */
  async settled(revision: number, timeoutMs: number): Promise<boolean> {
    const untilMs = performance.now() + timeoutMs;
    if (!(await this.#p.rights.view.waitFor(revision, timeoutMs))) return false;
    const living = this.#livingAt(revision);
    const work = Promise.all([
      ...this.#withholdings.open.values(),
      ...(living === undefined ? this.#cleanUps.open.values() : []),
    ]);
    if ((await within(Math.max(0, untilMs - performance.now()), work)) === undefined) return false;
    // Whoever wrote that row has purged all copies of its member by now, also those that it may still read.
    if (living !== undefined)
      await within(
        Math.min(PURGED_LOOK_MS_MAX, untilMs - performance.now()),
        this.#p.reader.copiesPurged(living),
      );
    return !this.#stopped;
  }

  /** Whose row has that revision, unless it is retired. */
  #livingAt(revision: number): LifecycleKey | undefined {
    for (const [member, row] of this.#p.rights.view.entries())
      if (row.revision === revision && row.value.retiredAt === undefined) return member;
    return undefined;
  }

  #changed(member: LifecycleKey): void {
    if (this.#p.serves(member)) void this.#settle(member).then(() => this.#planSecondLook(member));
  }

  #planSecondLook(member: LifecycleKey): void {
    if (this.#stopped || this.#p.rights.rowOf(member)?.retiredAt === undefined) return;
    clearTimeout(this.#secondLooks.get(member));
    const look = (): void => {
      this.#secondLooks.delete(member);
      void this.#settle(member);
    };
    this.#secondLooks.set(member, setTimeout(look, SECOND_LOOK_MS).unref());
  }

  #settle(member: LifecycleKey): Promise<void> {
    const { reader, rights } = this.#p;
    const withheld = this.#withholdings.add(member, () =>
      this.#withholdingWindow.run(async () => {
        if (!this.#stopped) await reader.rightsChanged(member);
      }),
    );
    if (rights.rowOf(member)?.retiredAt === undefined) return withheld;
    return this.#cleanUps.add(member, () => withheld.then(() => this.#cleanUp(member)));
  }

  /** Repeats until it is done: until then that retirement is not called settled. */
  async #cleanUp(member: LifecycleKey): Promise<void> {
    while (!this.#stopped) {
      const why = await this.#cleanUpWindow.run(() => this.#cleanUpOnce(member));
      if (why === undefined) return;
      this.#p.log.warn(
        { event: 'rights.unsettled', component: 'rights', member, why },
        'tried again',
      );
      await new Promise((ok) => setTimeout(ok, RETRY_MS));
    }
  }

  async #cleanUpOnce(member: LifecycleKey): Promise<string | undefined> {
    const row = this.#p.rights.rowOf(member);
    const lifecycle = parseLifecycle(member);
    if (row?.retiredAt === undefined || lifecycle === undefined) return undefined;
    // The end of each membership reads all that waits for the member: first, then, that is taken away.
    const before = await this.#disposeOf(member);
    if (typeof before === 'string') return before;
    const retired = await this.#p.registry.retire(lifecycle);
    if (!retired.ok) return retired.detail;
    // Whoever is mentioned need not be a member of anything: then no end of a membership waited for it.
    const quiet = await this.#p.fanOut.settle(member);
    if (quiet.kind !== 'done') return quiet.kind === 'unknown' ? quiet.cause : quiet.reason;
    const since = await this.#disposeOf(member);
    if (typeof since === 'string') return since;
    this.#p.fanOut.forget(member);
    for (const rows of [this.#p.gaps, this.#p.holds, this.#p.leaves]) {
      const forgotten = await rows.forget(member);
      if (forgotten.kind !== 'done')
        return forgotten.kind === 'unknown' ? forgotten.cause : forgotten.detail;
    }
    await this.#p.markers.expire(member);
    void this.#p.memberships.expireMarkers((m) => m === member);
    const count = before + retired.data.disposed + since;
    if (count > 0)
      this.#p.log.info(
        {
          event: 'member.disposed',
          component: 'reader',
          member,
          disposed: count,
          reason: 'retired',
        },
        'entries of a retired member disposed of',
      );
    return undefined;
  }

  /** How many, or why not. */
  async #disposeOf(member: LifecycleKey): Promise<number | string> {
    const o = await this.#p.letters.dispose({ member, reason: 'retired' });
    if (o.kind === 'done') return o.value;
    return o.kind === 'unknown' ? o.cause : o.detail;
  }
}
