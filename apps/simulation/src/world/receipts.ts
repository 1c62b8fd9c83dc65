import { parseEntryId, principalId } from '@plane3/protocol';
import type { Chance } from '../host/chance.ts';
import { Calls } from './calls.ts';
import { sleep } from './sleep.ts';
import type { Actor } from './stage.ts';
import { broken } from './violation.ts';
import { WireClient } from './wire-client.ts';
import type { World } from './world.ts';

const ASK_EVERY_MS = 4_000;
/** Of its last so many posts. */
const RECENT = 6;
/** Until the daemon has heard of a copy that the broker has stored. */
const HEARD_MS = 5;

/**
 * A sender asks what became of its posts. It is told of no confirmation that was not given, unless the store
 * lost its end and copies were made twice; and of all copies, unless a fault has cost their count.
 */
export async function askForReceipts(world: World, actor: Actor, chance: Chance): Promise<void> {
  const { names, network, ledger } = world;
  const { lifecycle, jwt, userKey } = actor;
  const client = new WireClient({ name: 'receipts', jwt, userKey, connect: network.connect });
  const calls = new Calls(client, names.prefix, lifecycle);
  for (;;) {
    await sleep(chance.next() * ASK_EVERY_MS);
    const own = [...ledger.posts.values()].filter((p) => p.from === principalId(lifecycle));
    if (own.length === 0) continue;
    const { channel, seq } = chance.pick(own.slice(-RECENT));
    const copies = () =>
      [...ledger.entries.stored().keys()].filter((id) => parseEntryId(id)?.seq === seq);
    const before = copies().length;
    await sleep(HEARD_MS);
    const answer = await calls.call('receipt', { channel, seq });
    if (answer.kind !== 'yes') continue;
    ledger.saw('receipt told');
    const { stored, confirmed } = answer.data;
    const acked = copies()
      .filter((id) => ledger.isAcked(id))
      .reduce((sum, id) => sum + 1 + ledger.entries.repeatsOf(id), 0);
    // Each shard counts its own members.
    const isShort = stored < before && world.shards === 1 && !ledger.isDisturbed;
    const isOver = confirmed > acked && !ledger.sometimes.has('inbox lost its tail');
    if (isShort || isOver)
      ledger.judge(
        broken('a receipt is true', `${seq}: ${confirmed} of ${stored}, not ${acked} of ${before}`),
      );
  }
}
