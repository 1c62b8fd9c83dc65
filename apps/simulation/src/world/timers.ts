import { checkpointStatusKey, timerSubject } from '@plane3/protocol';
import type { Chance } from '../host/chance.ts';
import { sleep } from './sleep.ts';
import { WireClient, type WireMessage } from './wire-client.ts';
import type { World } from './world.ts';

const TIMERS_MAX = 6;
const LONGEST_MS = 20_000;
const AGAIN_MS = 100;

const isStored = (answer: WireMessage | undefined): boolean =>
  answer?.status === 0 && !answer.body.includes('"error"');

/** The author of a workflow: writes a checkpoint, asks for its timer until that is stored. */
export async function askForTimers(world: World, chance: Chance): Promise<void> {
  const { names, network, ledger, stage } = world;
  const { lifecycle, jwt, userKey } = stage.author;
  const client = new WireClient({ name: lifecycle.actor, jwt, userKey, connect: network.connect });
  for (let n = 1; n <= TIMERS_MAX; n++) {
    await sleep(chance.next() * 5_000);
    const timerId = `t${n}`;
    const deadline = Date.now() + Math.floor(chance.next() * LONGEST_MS);
    const { endpoint, instanceId } = stage.flow;
    const status = { state: 'waiting', deadlineGeneration: 1, deadline };
    world.write(names.buckets.records, checkpointStatusKey(endpoint, timerId), status);
    const at = { endpoint, instanceId, epoch: '1', timerId, verb: 'schedule' } as const;
    const body = JSON.stringify({ v: 1, timerId, generation: 1, deadline });
    ledger.timers.asked(timerId, deadline);
    while (!isStored(await client.request(timerSubject(names.prefix, at), body)))
      await sleep(AGAIN_MS);
    ledger.saw('timer asked for');
  }
}
