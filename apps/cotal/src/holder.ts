import { stillRunning } from '@plane3/broker';
import { readShardCount, SHARDS_MAX } from '@plane3/deliveryd';
import type { DeliveryCalls, DeliveryCommand, StatusData } from '@plane3/endpoint';
import { Caller, type CallResult } from '@plane3/endpoint/nats';
import { Bucket, type Link, within } from '@plane3/link';
import { type LeaseRow, leaseKey, leaseRowSchema, parseRecord } from '@plane3/protocol';
import { type MeshContext, openStanding } from './context.ts';
import { proved } from './proved.ts';
import { LEASE_UNREAD_KIND } from './refusal.ts';
import { type RowRead, type Seat, seatOf } from './seat.ts';

const ASK_DEADLINE_MS = 1_000;
/** For a daemon to say that a change of rights or of a class is in force. */
export const SETTLE_DEADLINE_MS = 5_000;

/** While an answer is awaited: whether its daemon has a successor. Most come long before the first look. */
const SUCCESSOR_LOOK_MS = 3_000;

export interface SeatLook {
  readonly seat: Seat;
  readonly account: string;
  /** Of a holder that answers. */
  readonly status?: StatusData;
}

/**
 * Questions to the holder of the lease, and to nobody else: the row in the vault names the
 * incarnation, the question goes to that instance, and only its answer counts. Whoever else answers
 * on the endpoint's queue group, with whatever credential, is not heard.
 */
export class Holder {
  readonly #caller: Caller;
  readonly #row: Bucket;
  readonly #state: Bucket;
  readonly #links: readonly Link[];
  /** Public key of the account that is asked. */
  readonly account: string;

  private constructor(
    caller: Caller,
    { row, state }: { readonly row: Bucket; readonly state: Bucket },
    links: readonly Link[],
    account: string,
  ) {
    this.#caller = caller;
    this.#row = row;
    this.#state = state;
    this.#links = links;
    this.account = account;
  }

  /**
   * Throws why the broker cannot be asked; nothing is left open then. `manager`: for the commands of
   * host programs.
   */
  static async open(mesh: MeshContext, as: 'operator' | 'manager' = 'operator'): Promise<Holder> {
    const links: Link[] = [];
    try {
      const space = await openStanding(mesh, as);
      links.push(space.link);
      const vault = await openStanding(mesh, `${as}-vault`);
      links.push(vault.link);
      const { prefix, buckets } = mesh.names;
      const caller = proved(
        await Caller.open({ link: space.link, prefix, caller: space.lifecycle }),
      );
      const row = new Bucket(vault.link, undefined, buckets.lease);
      const state = new Bucket(vault.link, undefined, buckets.state);
      return new Holder(caller, { row, state }, links, space.account);
    } catch (e) {
      await Promise.all(links.map((l) => l.close()));
      throw e;
    }
  }

  /** What the daemon of that incarnation says, if it holds the lease of one of the `shards`. */
  async statusOf(
    incarnation: string,
  ): Promise<{ readonly status: StatusData; readonly shards: number } | undefined> {
    const count = await readShardCount(this.#state);
    if (count.kind === 'unknown') return undefined;
    const shards = proved(count) ?? 1;
    for (let shard = 0; shard < shards; shard++) {
      if ((await this.row(shard))?.incarnation !== incarnation) continue;
      const answer = await this.call('status', {}, ASK_DEADLINE_MS, shard);
      return answer?.ok === true ? { status: answer.data, shards } : undefined;
    }
    return undefined;
  }

  /** How many shards the space has; for an operator. */
  async shards(): Promise<number> {
    return proved(await readShardCount(this.#state)) ?? 1;
  }

  async #readRow(shard: number): Promise<RowRead & { readonly isDenied?: boolean }> {
    const entry = await this.#row.get(leaseKey(shard));
    if (entry.kind === 'unknown') return { kind: 'unreadable', why: entry.cause };
    if (entry.kind === 'refused')
      return {
        kind: 'unreadable',
        why: `${entry.reason}: ${entry.detail}`,
        isDenied: entry.reason === 'permission-denied',
      };
    if (entry.value === undefined) return { kind: 'none' };
    const row = parseRecord(leaseRowSchema, entry.value.value);
    if (row === undefined) return { kind: 'unreadable', why: 'the row is none of a daemon' };
    return { kind: 'row', row, storedMs: Date.parse(entry.value.time) };
  }

  /** `undefined`: nobody holds the lease, or the row cannot be read now. */
  async row(shard = 0): Promise<LeaseRow | undefined> {
    const read = await this.#readRow(shard);
    return read.kind === 'row' ? read.row : undefined;
  }

  /** Who sits on the lease, and what it says of itself if it answers. */
  async look(shard: number): Promise<SeatLook> {
    const { account } = this;
    const read = await this.#readRow(shard);
    if (read.kind !== 'row')
      return { account, seat: seatOf(read, undefined, undefined, Date.now()) };
    const { incarnation: instanceId, host } = read.row;
    const options = { deadlineMs: ASK_DEADLINE_MS, instanceId };
    const said = await this.#caller.call('status', {}, options);
    const process = said.ok ? undefined : await stillRunning(host);
    const seat = seatOf(read, said, process, Date.now());
    return said.ok ? { account, seat, status: said.data } : { account, seat };
  }

  /** The whole answer, refusals too; `undefined`: nobody holds the lease. */
  async call<C extends DeliveryCommand>(
    command: C,
    args: DeliveryCalls[C]['args'],
    deadlineMs: number,
    shard = 0,
  ): Promise<CallResult<DeliveryCalls[C]['data']> | undefined> {
    const read = await this.#readRow(shard);
    if (read.kind === 'none') return undefined;
    if (read.kind === 'unreadable')
      return {
        ok: false,
        code: read.isDenied === true ? 'permission-denied' : 'unavailable',
        message: `the lease cannot be read: ${read.why}`,
        details: [{ kind: LEASE_UNREAD_KIND }],
        outcome: 'not-executed',
      };
    const { incarnation: instanceId } = read.row;
    const asked = this.#caller.call(command, args, { deadlineMs, instanceId });
    for (;;) {
      const answer = await within(SUCCESSOR_LOOK_MS, asked); // at its deadline at the latest
      if (answer !== undefined) return answer;
      const now = await Promise.race([this.row(shard), asked.then(() => undefined)]);
      if (now !== undefined && now.incarnation !== instanceId)
        return {
          ok: false,
          code: 'unavailable',
          message: 'the daemon that was asked has lost its lease to another',
          outcome: 'unknown',
        };
    }
  }

  /** The same of the first shard that is held, for what any daemon can do. A manager may not read their count. */
  async callAny<C extends DeliveryCommand>(
    command: C,
    args: DeliveryCalls[C]['args'],
    deadlineMs: number,
  ): Promise<CallResult<DeliveryCalls[C]['data']> | undefined> {
    const first = await this.call(command, args, deadlineMs);
    if (first !== undefined) return first;
    const rows = await Promise.all(Array.from({ length: SHARDS_MAX }, (_, i) => this.#readRow(i)));
    const shard = rows.findIndex((read) => read.kind !== 'none');
    return shard < 0 ? undefined : this.call(command, args, deadlineMs, shard);
  }

  async close(): Promise<void> {
    this.#caller.close();
    await Promise.all(this.#links.map((l) => l.close()));
  }
}

/** One look at the holder of each shard. */
export async function lookAtSeats(
  mesh: MeshContext,
): Promise<readonly [SeatLook, ...(readonly SeatLook[])]> {
  const holder = await Holder.open(mesh);
  try {
    const others = Array.from({ length: (await holder.shards()) - 1 }, (_, i) => i + 1);
    const [first, ...rest] = await Promise.all([
      holder.look(0),
      ...others.map((shard) => holder.look(shard)),
    ]);
    return [first, ...rest];
  } finally {
    await holder.close();
  }
}
