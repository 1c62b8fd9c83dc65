import type { Kept } from '../broker/jetstream.ts';
import type { Chance } from '../host/chance.ts';
import type { World } from './world.ts';

const FAILING_MS_MAX = 12_000;

/** For a while the disk gives back none of what these streams have, or only the youngest. */
export function failReads(world: World, chance: Chance, struck: readonly Kept[]): void {
  for (const { stream } of struck) {
    world.note(world.brokerProcess, `${stream.name} cannot be read`);
    stream.unreadableThrough = stream.shelf.last - chance.pick([0, 0, 3, 20]);
  }
  world.later(chance.next() * FAILING_MS_MAX, () => {
    for (const { stream, consumers } of struck) {
      stream.unreadableThrough = 0;
      for (const consumer of consumers.values()) consumer.pump();
    }
    world.broker.flush();
  });
}
