import type { LifecycleKey } from '@plane3/protocol';
import type { MembershipRow, MembershipState, StoredRow } from './membership.ts';
import { membershipKey } from './row.ts';

/** States in which posts behind the join cursor are owed. */
export const isOwedPosts = (row: MembershipRow): boolean =>
  row.state === 'joining' || row.state === 'active';

/** A name may have thousands of characters, and its row has it twice: on average so many. */
export const NAME_MEAN_MAX = 64;

/** As how many usual names that of a channel counts, wherever memberships are counted against a bound. */
export const nameWeightOf = (channel: string): number => Math.ceil(channel.length / NAME_MEAN_MAX);

interface ChannelRows {
  /** Members that are owed posts. */
  readonly owed: Map<LifecycleKey, MembershipRow>;
  /** Members that are leaving or have left. */
  readonly rest: Map<LifecycleKey, MembershipRow>;
}

const NONE: ReadonlyMap<LifecycleKey, MembershipRow> = new Map();

/**
 * All rows in memory. A change or a count costs O(1); a post costs O(its channel's members),
 * whatever the number of memberships and of former members.
 */
export class RowIndex {
  readonly #rows = new Map<string, StoredRow>();
  readonly #channels = new Map<string, ChannelRows>();
  readonly #members = new Map<LifecycleKey, Map<string, StoredRow>>();
  readonly #counts = { joining: 0, active: 0, leaving: 0, closed: 0 };
  /** Ordinals of closings by key, in their order. */
  readonly #closed = new Map<string, number>();
  #closings = 0;

  get size(): number {
    return this.#rows.size;
  }

  get(key: string): StoredRow | undefined {
    return this.#rows.get(key);
  }

  /** The same without a key that has to be put together first: it is asked for every copy. */
  of(member: LifecycleKey, channel: string): StoredRow | undefined {
    return this.#members.get(member)?.get(channel);
  }

  values(): IterableIterator<StoredRow> {
    return this.#rows.values();
  }

  /** Rows by state; a copy. */
  counts(): Record<MembershipState, number> {
    return { ...this.#counts };
  }

  /** How often a row was first seen closed. */
  get closings(): number {
    return this.#closings;
  }

  /** Keys of closed rows with the ordinal of their closing, longest closed first. */
  closed(): IterableIterator<[string, number]> {
    return this.#closed.entries();
  }

  get closedCount(): number {
    return this.#closed.size;
  }

  set(stored: StoredRow): void {
    const { row } = stored;
    const { channel, member } = row;
    const key = membershipKey(channel, member);
    this.#count(key, this.#rows.get(key)?.row, row);
    this.#rows.set(key, stored);
    const inChannel = this.#channels.getOrInsertComputed(channel, () => ({
      owed: new Map(),
      rest: new Map(),
    }));
    const [into, outOf] = isOwedPosts(row)
      ? [inChannel.owed, inChannel.rest]
      : [inChannel.rest, inChannel.owed];
    outOf.delete(member);
    into.set(member, row);
    this.#members.getOrInsertComputed(member, () => new Map()).set(channel, stored);
  }

  delete(key: string): void {
    const stored = this.#rows.get(key);
    if (stored === undefined) return;
    this.#rows.delete(key);
    this.#count(key, stored.row, undefined);
    const { channel, member } = stored.row;
    const inChannel = this.#channels.get(channel);
    inChannel?.owed.delete(member);
    inChannel?.rest.delete(member);
    if (inChannel?.owed.size === 0 && inChannel.rest.size === 0) this.#channels.delete(channel);
    const ofMember = this.#members.get(member);
    ofMember?.delete(channel);
    if (ofMember?.size === 0) this.#members.delete(member);
  }

  /** Rows of the channel that are owed posts, without regard to cursors. */
  owedIn(channel: string): ReadonlyMap<LifecycleKey, MembershipRow> {
    return this.#channels.get(channel)?.owed ?? NONE;
  }

  *ofChannel(channel: string): Generator<MembershipRow, void> {
    const rows = this.#channels.get(channel);
    if (rows === undefined) return;
    yield* rows.owed.values();
    yield* rows.rest.values();
  }

  #count(key: string, before: MembershipRow | undefined, row: MembershipRow | undefined): void {
    if (before !== undefined) this.#counts[before.state]--;
    if (row !== undefined) this.#counts[row.state]++;
    const wasClosed = before?.state === 'closed';
    if (row?.state === 'closed' && wasClosed && row.generation === before.generation) return;
    if (wasClosed) this.#closed.delete(key);
    if (row?.state === 'closed') this.#closed.set(key, ++this.#closings);
  }

  /** Whether the member may have one row more: of `rowsMax`, and of the characters in their names. */
  hasRoom(member: LifecycleKey, channel: string, rowsMax: number): boolean {
    const rows = this.#members.get(member);
    if (rows === undefined) return true;
    let characters = channel.length;
    for (const name of rows.keys()) characters += name.length;
    return rows.size < rowsMax && characters <= rowsMax * NAME_MEAN_MAX;
  }

  isJoining(member: LifecycleKey): boolean {
    if (this.#counts.joining === 0) return false;
    return [...this.ofMember(member)].some(({ row }) => row.state === 'joining');
  }

  *ofMember(member: LifecycleKey): Generator<StoredRow, void> {
    yield* this.#members.get(member)?.values() ?? [];
  }
}
