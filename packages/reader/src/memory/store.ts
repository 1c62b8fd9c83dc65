import { done, type LifecycleKey, type Outcome, unknown } from '@plane3/protocol';
import type { PageMax, StoredEntry } from '../model.ts';
import type { EntryStore, SharedPage, StorePage, StoreRefusal } from '../ports.ts';

/** A member store in memory; calls of `fault` decide which answers get lost. */
export class MemoryEntryStore implements EntryStore {
  readonly entries = new Map<number, StoredEntry>();
  #next = 1;
  /** `before`: nothing happened and nobody knows; `after`: it happened and nobody knows. */
  fault: (call: 'read' | 'remove') => 'before' | 'after' | undefined = () => undefined;
  reads = 0;

  /** As fan-out does; answers the entry as it is stored. */
  put(entry: Omit<StoredEntry, 'storeSeq'>): StoredEntry {
    const stored: StoredEntry = { ...entry, storeSeq: this.#next++ };
    this.entries.set(stored.storeSeq, stored);
    return stored;
  }

  /** Of the entry that comes next. */
  get nextSeq(): number {
    return this.#next;
  }

  of(member: LifecycleKey): StoredEntry[] {
    return [...this.entries.values()].filter((e) => e.entry.member === member);
  }

  async read(
    member: LifecycleKey,
    fromSeq: number,
    max: PageMax,
  ): Promise<Outcome<StorePage, StoreRefusal>> {
    return this.#page(this.of(member), fromSeq, max);
  }

  async readShared(fromSeq: number, max: PageMax): Promise<Outcome<SharedPage, StoreRefusal>> {
    const page = await this.#page([...this.entries.values()], fromSeq, max);
    if (page.kind !== 'done') return page;
    const members = new Map<LifecycleKey, { entries: StoredEntry[]; foreign: number }>();
    for (const e of page.value.entries) {
      const { member } = e.entry;
      const mine = members.get(member) ?? { entries: [], foreign: 0 };
      mine.entries.push(e);
      members.set(member, mine);
    }
    return done({ ...page.value, members });
  }

  async #page(
    of: readonly StoredEntry[],
    fromSeq: number,
    max: PageMax,
  ): Promise<Outcome<StorePage, StoreRefusal>> {
    this.reads++;
    const all = of.filter((e) => e.storeSeq >= fromSeq);
    await Promise.resolve();
    if (this.fault('read') !== undefined) return unknown('lost');
    const entries: StoredEntry[] = [];
    let bytes = 0;
    for (const e of all) {
      bytes += e.body.length;
      if (entries.length >= max.entries || (entries.length > 0 && bytes > max.bytes)) break;
      entries.push(e);
    }
    const last = entries.at(-1);
    const nextSeq = last === undefined ? fromSeq : last.storeSeq + 1;
    return done({ entries, nextSeq, complete: entries.length === all.length, foreign: 0 });
  }

  async remove(storeSeq: number): Promise<Outcome<boolean, StoreRefusal>> {
    await Promise.resolve();
    const fault = this.fault('remove');
    if (fault === 'before') return unknown('lost');
    const was = this.entries.delete(storeSeq);
    return fault === 'after' ? unknown('lost') : done(was);
  }

  async removeBelow(
    member: LifecycleKey,
    belowSeq: number,
  ): Promise<Outcome<number, StoreRefusal>> {
    await Promise.resolve();
    const fault = this.fault('remove');
    if (fault === 'before') return unknown('lost');
    const below = this.of(member).filter((e) => e.storeSeq < belowSeq);
    for (const e of below) this.entries.delete(e.storeSeq);
    return fault === 'after' ? unknown('lost') : done(below.length);
  }

  async members(): Promise<Outcome<ReadonlyMap<LifecycleKey, number>, StoreRefusal>> {
    await Promise.resolve();
    const counts = new Map<LifecycleKey, number>();
    for (const e of this.entries.values())
      counts.set(e.entry.member, (counts.get(e.entry.member) ?? 0) + 1);
    return done(counts);
  }

  async count(member: LifecycleKey): Promise<Outcome<number, StoreRefusal>> {
    await Promise.resolve();
    return done(this.of(member).length);
  }
}
