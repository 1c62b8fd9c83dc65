import type { DeliveryCalls, DeliveryCommand, StatusData, StatusPart } from '@plane3/endpoint';
import { Plane3Error } from '@plane3/protocol';
import type { Holder, SeatLook } from './holder.ts';
import { isoOf } from './output.ts';
import { refusalOf } from './refusal.ts';
import { seatText } from './seat.ts';

/** What a space of several shards says as a whole: each of their daemons knows its own members. */

export type Args<C extends DeliveryCommand> = DeliveryCalls[C]['args'];
export type Data<C extends DeliveryCommand> = DeliveryCalls[C]['data'];
type Merge<C extends DeliveryCommand> = (parts: readonly Data<C>[]) => Data<C>;

const oldest = (parts: readonly { readonly asOf: number }[]): number =>
  Math.min(...parts.map((p) => p.asOf));

/** A letter belongs to one shard; the others have not found it. */
function lettersOf(parts: readonly Data<'dead-letter-drop'>[]): Data<'dead-letter-drop'> {
  const byId = new Map<number, Data<'dead-letter-drop'>['results'][number]>();
  for (const one of parts.flatMap((p) => p.results))
    if (one.result !== 'not-found' || !byId.has(one.id)) byId.set(one.id, one);
  return { results: [...byId.values()].sort((a, b) => a.id - b.id) };
}

const MERGES: { readonly [C in DeliveryCommand]?: Merge<C> } = {
  pending: (parts) => ({ members: parts.flatMap((p) => p.members), asOf: oldest(parts) }),
  members: (parts) => ({
    channel: parts[0]?.channel ?? '',
    members: parts.flatMap((p) => p.members),
    asOf: oldest(parts),
  }),
  drain: (parts) => ({ unconfirmed: parts.reduce((sum, p) => sum + p.unconfirmed, 0) }),
  'dead-letter-retry': lettersOf,
  'dead-letter-drop': lettersOf,
};

/** What several answers to one question say together. */
export function merged<C extends DeliveryCommand>(command: C, parts: readonly Data<C>[]): Data<C> {
  const merge = MERGES[command] as Merge<C> | undefined;
  return merge === undefined ? (parts[0] as Data<C>) : merge(parts);
}

/** What one answer does not hold is asked for until there is no more. */
export async function everyPage<C extends DeliveryCommand>(
  args: Args<C>,
  ask: (args: Args<C>) => Promise<Data<C>>,
): Promise<readonly Data<C>[]> {
  const pages: Data<C>[] = [];
  for (let more = args; ;) {
    const page = await ask(more);
    pages.push(page);
    const { next } = page as { readonly next?: number | string };
    if (next === undefined) return pages;
    more = { ...args, after: next };
  }
}

/** Of a space with several: `cotal up` starts no daemon beside one that runs. */
export const unservedShard = (shard: number, context = {}): Plane3Error =>
  new Plane3Error('not-serving', {
    detail: `nobody serves shard ${shard}`,
    context,
    help: `where no daemon runs: cotal up; beside others: cotal deliver --shard ${shard}`,
  });

/**
 * Asks the daemon of every shard; one that does not answer fails the whole, as `context.shard`. Side by side: in the time that
 * one needs to drain, another one would take over what a third has given back.
 */
export async function askEach<C extends DeliveryCommand>(
  holder: Holder,
  count: number,
  o: {
    readonly command: C;
    readonly args: Args<C>;
    readonly deadlineMs: number;
  },
): Promise<Data<C>> {
  const { command, args, deadlineMs } = o;
  const ofShard = (shard: number): Promise<readonly Data<C>[]> =>
    everyPage<C>(args, async (more) => {
      const answer = await holder.call(command, more, deadlineMs, shard);
      if (answer === undefined) throw unservedShard(shard, { shard });
      if (!answer.ok)
        throw refusalOf({ ...answer, message: `shard ${shard}: ${answer.message}` }, { shard });
      return answer.data;
    });
  const parts = await Promise.all(Array.from({ length: count }, (_, shard) => ofShard(shard)));
  return merged(command, parts.flat());
}

/** That of the first shard, unless another has worse to tell, which is named then. */
export function worstPart(
  statuses: readonly (StatusData | undefined)[],
  name: string,
): StatusPart | undefined {
  const parts = statuses.map((status) => status?.parts[name]);
  const worst =
    parts.find((p) => p !== undefined && p.state !== 'serving') ??
    parts.find((p) => p?.reason !== undefined);
  if (worst === undefined || worst === parts[0]) return parts[0];
  return { ...worst, reason: `shard ${parts.indexOf(worst)}: ${worst.reason ?? worst.state}` };
}

export interface ShardReport {
  readonly shard: number;
  readonly state: string;
  readonly reason: string | null;
  readonly incarnation: string | null;
  readonly pid: number | null;
  readonly since: string | null;
}

export const shardReport = ({ seat, status }: SeatLook, shard: number): ShardReport => ({
  shard,
  state: status?.state ?? 'down',
  reason: status === undefined ? seatText(seat) : (status.reason ?? null),
  incarnation: status?.incarnation ?? null,
  pid: status?.pid ?? null,
  since: isoOf(status?.since),
});
