import { directSubject, principalId } from '@plane3/protocol';
import type { Chance } from '../host/chance.ts';
import { killBroker } from './faults.ts';
import { sleep } from './sleep.ts';
import type { Actor } from './stage.ts';
import { WireClient } from './wire-client.ts';
import type { World } from './world.ts';

const PAUSE_MS_MAX = 4_000;
/** From a direct message to a power cut: its host has just been given it. */
const CUT_MS_MAX = 50;

/**
 * One agent writes to another until the run is calm: sometimes several at once, some without an id. In some runs
 * the power goes right behind them. Among the other faults that would come too seldom to meet a late confirm.
 */
export async function sendDirectly(
  world: World,
  chance: Chance,
  o: { readonly from: Actor; readonly to: Actor; isOver(): boolean },
): Promise<void> {
  const { lifecycle, jwt, userKey } = o.from;
  const { names, network } = world;
  const name = `${lifecycle.actor}-direct`;
  const client = new WireClient({ name, jwt, userKey, connect: network.connect });
  const subject = directSubject(names.prefix, o.to.lifecycle, lifecycle);
  const from = { id: principalId(lifecycle), name: lifecycle.actor };
  const envelope = { ts: 1, space: names.space, from, to: principalId(o.to.lifecycle) };
  const cutShare = chance.often(0.4) && world.has('power cuts behind direct messages') ? 0.15 : 0;
  for (let n = 1; ;) {
    await sleep(chance.next() * PAUSE_MS_MAX);
    if (o.isOver()) return;
    for (let left = chance.often(0.1) ? 5 : 1; left > 0; left--, n++) {
      const id = chance.often(0.1) ? '' : `d${n}`;
      const parts = [{ kind: 'text', text: `direct ${n}` }];
      client.publish(subject, JSON.stringify({ ...envelope, id, parts }));
    }
    if (chance.often(cutShare))
      world.later(chance.next() * CUT_MS_MAX, () => loseEnd(world, chance));
  }
}

function loseEnd(world: World, chance: Chance): void {
  world.ledger.isDisturbed = true;
  killBroker(world, chance, () => {
    const { jetstream } = world.account('space');
    const { dm } = world.names.streams;
    const shelf = jetstream.streams.get(dm)?.stream.shelf;
    if (shelf === undefined) return;
    const last = Math.max(0, shelf.last - 1 - chance.below(3));
    jetstream.goBack(dm, { messages: shelf.all().filter((m) => m.seq <= last), last });
    world.ledger.direct.wentBack(last);
    world.mark('direct messages lost their end');
  });
}
