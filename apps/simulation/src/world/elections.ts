import type { Consumer } from '../broker/consumer.ts';
import { Election } from '../broker/election.ts';
import type { JetStream, Kept } from '../broker/jetstream.ts';
import type { Chance } from '../host/chance.ts';
import { broken } from './violation.ts';
import type { World } from './world.ts';

/** Together a little more than one round among real brokers. */
const DEPOSED_MS_MAX = 7_000;
const VACANT_MS_MAX = 5_000;
/** Of one write in one election: one every 50 ms is fewer. */
const TRIES_MAX = 250;
const TO_CALLS = ['silently', 'refused'] as const;

/** A broker of the cluster fails. The streams and consumers that it led elect another one, each in its own time. */
export function elect(world: World, chance: Chance): void {
  if (!world.isClustered) return;
  const [ofStreams, ofConsumers] = [chance.pick([0, 0.15, 0.33, 1]), chance.pick([0, 0.33, 1])];
  for (const { jetstream } of [world.account('space'), world.account('vault')])
    for (const kept of jetstream.streams.values()) {
      if (!kept.election && chance.often(ofStreams)) electForStream(world, chance, jetstream, kept);
      for (const c of kept.consumers.values())
        if (!c.vacant && chance.often(ofConsumers)) electForConsumer(world, chance, c);
    }
  world.broker.flush();
}

function electForStream(world: World, chance: Chance, jetstream: JetStream, kept: Kept): void {
  const election = new Election();
  kept.election = election;
  const deposedMs = chance.often(0.4) ? 0 : chance.next() * DEPOSED_MS_MAX;
  world.note(world.brokerProcess, `${kept.stream.name} elects`);
  world.later(deposedMs, () => {
    election.vacant = chance.pick(TO_CALLS);
  });
  world.later(deposedMs + chance.next() ** 2 * VACANT_MS_MAX, () => {
    if (kept.election !== election) return; // the brokers were started anew
    for (const [write, tries] of election.tries)
      if (tries > TRIES_MAX) world.broke(broken('a repeat waits', `${tries} times ${write}`));
    const applied = world.network.brokerIsDown ? 0 : chance.below(2 * election.log.length + 1);
    if (applied > 0) world.mark('a new leader applied what nobody answered');
    world.note(world.brokerProcess, `${kept.stream.name} has a leader`);
    jetstream.elected(kept, election.log.slice(0, applied));
    world.broker.flush();
  });
}

/** Meanwhile it takes no pull and no acknowledgement. */
function electForConsumer(world: World, chance: Chance, consumer: Consumer): void {
  consumer.vacant = chance.pick(TO_CALLS);
  consumer.endPulls(chance.often(0.3) ? '409 Leadership Change' : undefined);
  world.note(world.brokerProcess, `${consumer.name} elects`);
  world.later(chance.next() * (DEPOSED_MS_MAX + VACANT_MS_MAX), () => {
    if (!consumer.vacant) return;
    world.note(world.brokerProcess, `${consumer.name} has a leader`);
    consumer.restart(false);
    consumer.pump();
    world.broker.flush();
  });
}
