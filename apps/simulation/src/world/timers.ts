import { checkpointStatusKey, timerSubject } from '@plane3/protocol';
import type { Shelf } from '../broker/shelf.ts';
import type { Chance } from '../host/chance.ts';
import { killBroker } from './faults.ts';
import { sleep } from './sleep.ts';
import { WireClient, type WireMessage } from './wire-client.ts';
import type { World } from './world.ts';

const TIMERS_MAX = 6;
const LONGEST_MS = 20_000;
/** Beyond the end of every run. */
const FAR_MS = 3_600_000;
const AGAIN_MS = 100;
/** Between two steps of one timer at most. */
const STEP_MS = 8_000;

/** So old is at most what the disk has at a power cut, and so much time passes at most before it is noted. */
const UNSYNCED_MS_MAX = 22_000;

const isStored = (answer: WireMessage | undefined): boolean =>
  answer?.status === 0 && !answer.body.includes('"error"');

/** What a checkpoint waits for. */
interface Wait {
  readonly generation: number;
  readonly deadline: number;
}

/**
 * The author of a workflow: writes checkpoints and asks for their timers. Some it moves, some are
 * answered before they are due, and some requests it sends again, also of a deadline that has been moved.
 */
export async function askForTimers(world: World, chance: Chance): Promise<void> {
  const { lifecycle, jwt, userKey } = world.stage.author;
  const { connect } = world.network;
  const client = new WireClient({ name: lifecycle.actor, jwt, userKey, connect });
  const cuts = world.chanceOf('power cut behind timers');
  if (cuts.often(0.4) && world.has('power cut behind timers'))
    world.later(cuts.next() * UNSYNCED_MS_MAX, () => loseEnds(world, cuts));
  for (let n = 1; n <= TIMERS_MAX; n++) {
    await sleep(chance.next() * 5_000);
    void tend(world, client, `t${n}`);
  }
}

/** Of schedules and fires, of requests, or of both, the disk has only what is there now. The checkpoints are left. */
function loseEnds(world: World, chance: Chance): void {
  const { jetstream } = world.account('space');
  const { timers, timerRequests } = world.names.streams;
  const losses = chance.pick([[timers], [timerRequests], [timers, timerRequests]]).map((name) => {
    const shelf = jetstream.streams.get(name)?.stream.shelf as Shelf;
    const [messages, last] = [shelf.all(), shelf.last];
    return (): void => {
      // Its index may be newer: then what is lost has used up its sequences.
      jetstream.goBack(name, { messages, last: chance.often(0.3) ? shelf.last : last });
      world.ledger.wentBack(name, { messages, last });
      world.mark('timers lost their end');
    };
  });
  world.later(chance.next() * UNSYNCED_MS_MAX, () => {
    world.ledger.isDisturbed = true;
    killBroker(world, chance, () => {
      for (const lose of losses) lose();
    });
  });
}

async function tend(world: World, client: WireClient, timerId: string): Promise<void> {
  const { names, ledger } = world;
  const { endpoint, instanceId } = world.stage.flow;
  const chance = world.chanceOf(`timer ${timerId}`);
  const at = { endpoint, instanceId, epoch: '1', timerId, verb: 'schedule' } as const;
  // Often at once: then the writer is still at the step before.
  const pause = (): Promise<void> => sleep(chance.next() ** 4 * STEP_MS);
  const note = (state: 'waiting' | 'resumed', { generation, deadline }: Wait): void => {
    const status = { state, deadlineGeneration: generation, deadline, instanceId, epoch: at.epoch };
    world.write(names.buckets.records, checkpointStatusKey(endpoint, timerId), status);
  };
  const ask = async (wait: Wait): Promise<void> => {
    const body = JSON.stringify({ v: 1, timerId, ...wait });
    while (!isStored(await client.request(timerSubject(names.prefix, at), body)))
      await sleep(AGAIN_MS);
  };
  const waits: Wait[] = [];
  const isAnswered = chance.often(0.25);
  for (let left = chance.pick([1, 1, 2, 3]); left > 0; left--) {
    const isFar = (left > 1 || isAnswered) && chance.often(0.5);
    const deadline = Date.now() + (isFar ? FAR_MS : Math.floor(chance.next() * LONGEST_MS));
    const wait = { generation: waits.length + 1, deadline };
    waits.push(wait);
    note('waiting', wait);
    ledger.timers.asked(timerId, wait.generation, deadline);
    await ask(wait);
    ledger.saw(wait.generation === 1 ? 'timer asked for' : 'timer moved');
    await pause();
    if (left > 1 || !isAnswered) continue;
    note('resumed', wait);
    ledger.timers.answered(timerId);
    await ask(wait);
    ledger.saw('timer answered');
  }
  while (chance.often(0.5)) {
    await sleep(chance.next() * STEP_MS);
    await ask(chance.pick(waits));
    ledger.saw('timer asked for again');
  }
}
