import { shardAskedAbout } from '@plane3/deliveryd';
import type { DeliveryCommand } from '@plane3/endpoint';
import { Plane3Error } from '@plane3/protocol';
import { type MeshContext, requireAuth } from './context.ts';
import { Holder } from './holder.ts';
import { refusalOf } from './refusal.ts';
import { type Args, askEach, type Data, everyPage, unservedShard } from './shards.ts';

const ASK_DEADLINE_MS = 5_000;
/** These may read all that is stored for a member, and get the most that a daemon grants. */
const WALKS: readonly DeliveryCommand[] = [
  'pending',
  'explain',
  'dead-letters',
  'dead-letter-retry',
];
const WALK_DEADLINE_MS = 60_000;
/** Who says it, where the daemon does. */
export const DAEMON = 'the daemon';

/** Lets `work` ask the daemon one operator command, as often as it needs, on the same connections. A refusal is thrown. */
export async function asking<C extends DeliveryCommand, T>(
  mesh: MeshContext,
  command: C,
  work: (ask: (args: Args<C>) => Promise<Data<C>>) => Promise<T>,
  deadlineMs = WALKS.includes(command) ? WALK_DEADLINE_MS : ASK_DEADLINE_MS,
): Promise<T> {
  requireAuth(mesh, command);
  const holder = await Holder.open(mesh);
  try {
    const count = await holder.shards();
    return await work(async (args) => {
      const shard = shardAskedAbout(command, args, count);
      if (shard === 'each') return askEach(holder, count, { command, args, deadlineMs });
      // Every daemon reads the letters of all shards.
      const answer = await (command === 'dead-letters' && !('member' in args)
        ? holder.callAny(command, args, deadlineMs)
        : holder.call(command, args, deadlineMs, shard));
      if (answer === undefined && count > 1) throw unservedShard(shard);
      if (answer === undefined)
        throw new Plane3Error('not-serving', { detail: 'nobody holds the lease' });
      if (answer.ok) return answer.data;
      throw refusalOf(answer);
    });
  } finally {
    await holder.close();
  }
}

export const ask = <C extends DeliveryCommand>(
  mesh: MeshContext,
  command: C,
  args: Args<C>,
  deadlineMs?: number,
): Promise<Data<C>> => asking(mesh, command, (ask) => ask(args), deadlineMs);

/** However many answers it takes. */
export const askPages = <C extends DeliveryCommand>(
  mesh: MeshContext,
  command: C,
  args: Args<C>,
): Promise<readonly Data<C>[]> => asking(mesh, command, (ask) => everyPage<C>(args, ask));
