import { done, type LifecycleKey, type Outcome, unknown } from '@plane3/protocol';
import type { ConfirmedMarks, Mark, StoreRefusal } from '../ports.ts';

/** Confirmations of entries that may not leave yet, in memory; outlives the daemons. */
export class MemoryMarks implements ConfirmedMarks {
  readonly rows = new Map<LifecycleKey, Mark>();
  /** Asked for every call; true: it is not done, and not answered. */
  fault: () => boolean = () => false;

  async load(): Promise<Outcome<ReadonlyMap<LifecycleKey, Mark>, StoreRefusal>> {
    return this.fault() ? unknown('no answer') : done(new Map(this.rows));
  }

  async save(member: LifecycleKey, mark: Mark): Promise<Outcome<void, StoreRefusal>> {
    if (this.fault()) return unknown('no answer');
    if (mark.entryIds.size === 0) this.rows.delete(member);
    else this.rows.set(member, mark);
    return done(undefined);
  }
}
