import type { Chance } from '../host/chance.ts';
import { Calls } from './calls.ts';
import { type Actor, DURABLE } from './stage.ts';
import { WireClient } from './wire-client.ts';
import type { World } from './world.ts';

const sleep = (ms: number): Promise<void> => new Promise((ok) => setTimeout(ok, ms));

/**
 * Makes a durable channel live for a while, under load. What is posted from then on until the
 * daemon tells the channel as durable again is owed to nobody; everything else is.
 */
export async function changeClasses(
  world: World,
  chance: Chance,
  o: { isOver(): boolean; readonly open: Set<string> },
): Promise<void> {
  const { ledger, names, network, stage } = world;
  const { lifecycle, jwt, userKey } = stage.posters[0] as Actor;
  const client = new WireClient({ name: 'classes', jwt, userKey, connect: network.connect });
  const calls = new Calls(client, names.prefix, lifecycle);
  const isDurable = async (channel: string): Promise<boolean> => {
    const answer = await calls.call('list', {});
    const known = answer.kind === 'yes' ? answer.data.channels : [];
    return known.some((c) => c.channel === channel && c.class === 'durable');
  };
  while (!o.isOver()) {
    // Some spells as durable are over before a daemon in trouble has written them down.
    await sleep(chance.often(0.5) ? chance.between(200, 2_000) : chance.between(2_000, 15_000));
    if (o.isOver()) return;
    const channel = chance.pick(DURABLE);
    o.open.add(channel);
    const durableAgain = ledger.live(channel, world.frontier());
    world.write(names.buckets.channels, channel, { deliveryClass: 'live' });
    ledger.saw('class changed');
    await sleep(chance.next() * 4_000);
    world.write(names.buckets.channels, channel, { deliveryClass: 'durable' });
    do await sleep(50);
    while (!(await isDurable(channel)));
    durableAgain(world.frontier());
    o.open.delete(channel);
  }
}
