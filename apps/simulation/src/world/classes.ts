import type { Chance } from '../host/chance.ts';
import { Operator } from './operator.ts';
import { sleep } from './sleep.ts';
import { DURABLE } from './stage.ts';
import type { World } from './world.ts';

/**
 * Makes a durable channel live for a while, under load. What is posted from then on until each
 * daemon has seen that it is durable again is owed to nobody; everything else is. One that is not
 * connected at that moment has to see it before it sees a post.
 */
export async function changeClasses(
  world: World,
  chance: Chance,
  o: { isOver(): boolean; readonly open: Set<string> },
): Promise<void> {
  const { ledger, names } = world;
  const operator = new Operator(world, 'classes');
  while (!o.isOver()) {
    // Some spells as durable are over before a daemon in trouble has written them down.
    await sleep(
      chance.often(0.5) || world.hasMildBlackouts
        ? chance.between(200, 2_000)
        : chance.between(2_000, 15_000),
    );
    if (o.isOver()) return;
    const channel = chance.pick(DURABLE);
    o.open.add(channel);
    const durableAgain = ledger.live(channel, world.frontier());
    world.write(names.buckets.channels, channel, { deliveryClass: 'live' });
    ledger.saw('class changed');
    await sleep(chance.next() * (world.hasMildBlackouts ? 10_000 : 4_000));
    for (let revision = 0; ; await sleep(50)) {
      const isKept = (): boolean => world.isKept(names.buckets.channels, channel, revision);
      if (!isKept()) {
        revision = world.write(names.buckets.channels, channel, { deliveryClass: 'durable' });
        if (areDaemonsAway(world)) durableAgain(world.frontier());
      }
      if ((await operator.settled('channels', revision)) && isKept()) break;
    }
    durableAgain(world.frontier());
    o.open.delete(channel);
  }
}

const areDaemonsAway = ({ network, seats }: World): boolean =>
  ![...network.lines].some((line) => seats.some((seat) => seat.process === line.process));
