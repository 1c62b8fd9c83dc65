import { Election } from '../broker/election.ts';
import type { Chance } from '../host/chance.ts';
import type { World } from './world.ts';

/** Together a little more than one round among real brokers. */
const DEPOSED_MS_MAX = 7_000;
const VACANT_MS_MAX = 5_000;

/** A broker of the cluster fails, and the streams that it led elect another one, each in its own time. */
export function elect(world: World, chance: Chance): void {
  if (!world.isClustered) return;
  const share = chance.pick([0.15, 0.33, 1]);
  for (const { jetstream } of [world.account('space'), world.account('vault')])
    for (const kept of jetstream.streams.values()) {
      if (kept.election !== undefined || !chance.often(share)) continue;
      const election = new Election();
      kept.election = election;
      const deposedMs = chance.often(0.4) ? 0 : chance.next() * DEPOSED_MS_MAX;
      world.note(world.brokerProcess, `${kept.stream.name} elects`);
      world.later(deposedMs, () => {
        election.vacant = chance.pick(['silently', 'refused'] as const);
      });
      world.later(deposedMs + chance.next() ** 2 * VACANT_MS_MAX, () => {
        if (kept.election !== election) return; // the brokers were started anew
        const { length } = election.log;
        const applied = world.network.brokerIsDown ? 0 : chance.below(2 * length + 1);
        if (applied > 0) world.mark('a new leader applied what nobody answered');
        world.note(world.brokerProcess, `${kept.stream.name} has a leader`);
        jetstream.elected(kept, election.log.slice(0, applied));
        world.broker.flush();
      });
    }
}
