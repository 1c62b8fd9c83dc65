import type { Chance } from '../host/chance.ts';
import { Operator } from './operator.ts';
import { sleep } from './sleep.ts';
import { CHANNELS, LIVE, usualClassOf } from './stage.ts';
import type { World } from './world.ts';

/**
 * Gives a channel the other class for a while, under load. What is posted from then on until each
 * daemon has seen that it has its usual one again is owed to nobody; everything else is. A daemon that is not
 * connected when a channel is made durable has to see that before it sees a post.
 */
export async function changeClasses(
  world: World,
  chance: Chance,
  o: { isOver(): boolean; readonly open: Set<string> },
): Promise<void> {
  const { ledger, names, hasMildBlackouts } = world;
  const bucket = names.buckets.channels;
  const operator = new Operator(world, 'classes');
  while (!o.isOver()) {
    // Some usual spells are over before a daemon in trouble has written them down.
    const isShort = chance.often(0.5) || hasMildBlackouts;
    await sleep(isShort ? chance.between(200, 2_000) : chance.between(2_000, 15_000));
    if (o.isOver()) return;
    const channel = chance.pick(CHANNELS);
    o.open.add(channel);
    ledger.spellBegan(channel, world.brokerMs());
    world.write(bucket, channel, { deliveryClass: channel === LIVE ? 'durable' : 'live' });
    ledger.saw(channel === LIVE ? 'live channel made durable' : 'class changed');
    await sleep(chance.next() * (hasMildBlackouts ? 10_000 : 4_000));
    for (let revision = 0; ; await sleep(50)) {
      const isKept = (): boolean => world.isKept(bucket, channel, revision);
      if (!isKept()) {
        revision = world.write(bucket, channel, { deliveryClass: usualClassOf(channel) });
        // Not the other way round (ADR 42).
        if (channel !== LIVE && areDaemonsAway(world)) ledger.spellEnded(channel);
      }
      if ((await operator.settled('channels', revision)) && isKept()) break;
    }
    ledger.spellEnded(channel);
    o.open.delete(channel);
  }
}

const areDaemonsAway = ({ network, seats }: World): boolean =>
  ![...network.lines].some((line) => seats.some((seat) => seat.process === line.process));
