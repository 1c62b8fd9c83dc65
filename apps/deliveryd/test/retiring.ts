import type { IssuedAgent } from '@plane3/space/nats';
import type { RunningDaemon } from './running-daemon.ts';
import { must, type World } from './world.ts';

/** Until it is settled: by that daemon, or by the next one where it `is away`. */
export async function retireWhile(
  world: World,
  agent: IssuedAgent,
  daemon: RunningDaemon,
  when: string,
): Promise<void> {
  if (when === 'is away') await daemon.stop();
  const [retired] = must(await world.agents.retire(agent.lifecycle));
  if (when === 'is away') await world.daemon();
  await world.ask('settled', { bucket: world.names.buckets.acl, revision: retired?.revision ?? 0 });
}
