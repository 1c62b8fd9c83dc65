import { BucketView, type Link } from '@plane3/link';
import {
  anyCovers,
  type Lifecycle,
  type LifecycleKey,
  lifecycleKey,
  parseLifecycle,
  parseRecord,
  principalId,
  type RightsRow,
  rightsRowSchema,
  SharedReads,
  type SpaceNames,
} from '@plane3/protocol';

/** Whom a name in a post's mentions means (wire contract section 4). */
export type MentionTarget = Lifecycle | 'none' | 'ambiguous';

/** For rows that the leader has and the view has not: longer than a view takes to find its consumer broken. */
const ROWS_WAIT_MS = 1_000;

interface Named {
  readonly lifecycle: Lifecycle;
  readonly row: RightsRow;
}

/** The rights rows of the space, in memory, with an index by name. */
export class RightsDirectory {
  readonly view: BucketView<RightsRow>;
  readonly #byName = new Map<string, Map<LifecycleKey, Named>>();
  readonly #nameOf = new Map<LifecycleKey, string>();
  readonly #refreshes = new SharedReads<'all', boolean>(() => this.view.refresh(ROWS_WAIT_MS), 1);

  constructor(link: Link, names: SpaceNames, freshnessMs: number) {
    this.view = new BucketView(link, names.buckets.acl, {
      parse: (bytes, key) =>
        parseLifecycle(key) === undefined ? undefined : parseRecord(rightsRowSchema, bytes),
      freshnessMs,
    });
    this.view.onChange((key, row) => this.#index(key, row));
  }

  get isCurrent(): boolean {
    return this.view.state === 'current';
  }

  /**
   * True when each row is here that was written before this call: posts and requests come on another
   * connection, and may overtake it (ADR 69). However many ask, one question is open.
   */
  refresh(): Promise<boolean> {
    return this.#refreshes.ask('all');
  }

  /** Whether a "no" of the rows may be passed on: they are current, and as new as the question. */
  async mayRefuse(): Promise<boolean> {
    return this.isCurrent && (await this.refresh()) && this.isCurrent;
  }

  /** The row as it stands here; `undefined` is "never seen", which is no answer about rights. */
  rowOf(member: LifecycleKey): RightsRow | undefined {
    return this.view.get(member)?.value;
  }

  /** Every lifecycle that is not retired. */
  *living(): Generator<LifecycleKey, void> {
    for (const [member, { value }] of this.view.entries())
      if (value.retiredAt === undefined) yield member;
  }

  isLive(member: LifecycleKey): boolean {
    const row = this.rowOf(member);
    return row !== undefined && row.retiredAt === undefined;
  }

  /** Or its row cannot be read: what protects it has to be there when that is mended. */
  mayBeLive(member: LifecycleKey): boolean {
    return this.isLive(member) || this.view.mayBeUnreadable(member);
  }

  /** Covered by the row and by the ceiling that its credential was issued for. */
  mayRead(member: LifecycleKey, channel: string): boolean {
    const row = this.rowOf(member);
    return (
      row !== undefined &&
      row.retiredAt === undefined &&
      anyCovers(row.allowSubscribe, channel) &&
      anyCovers(row.issuedAllowSubscribe, channel)
    );
  }

  /**
   * Several lifecycles of one principal: the youngest mint. Names of different principals are
   * ambiguous: nobody is meant.
   */
  resolveMention(name: string): MentionTarget {
    let best: Named | undefined;
    for (const n of this.#byName.get(name)?.values() ?? []) {
      if (best === undefined) best = n;
      else if (principalId(best.lifecycle) !== principalId(n.lifecycle)) return 'ambiguous';
      else if (mintedAt(n.row) > mintedAt(best.row)) best = n;
    }
    return best?.lifecycle ?? 'none';
  }

  #index(key: LifecycleKey, row: RightsRow | undefined): void {
    const before = this.#nameOf.get(key);
    if (before !== undefined) {
      const named = this.#byName.get(before);
      named?.delete(key);
      if (named?.size === 0) this.#byName.delete(before);
      this.#nameOf.delete(key);
    }
    const lifecycle = row === undefined ? undefined : parseLifecycle(key);
    if (row === undefined || row.retiredAt !== undefined || lifecycle === undefined) return;
    const name = row.name.toLowerCase();
    const named = this.#byName.get(name) ?? new Map<LifecycleKey, Named>();
    named.set(lifecycleKey(lifecycle), { lifecycle, row });
    this.#byName.set(name, named);
    this.#nameOf.set(key, name);
  }
}

/** When the lifecycle was minted; rows that do not say it count from their last change. */
const mintedAt = (row: RightsRow): number => {
  const at = row['mintedAt'];
  return typeof at === 'number' ? at : row.updatedAt;
};
