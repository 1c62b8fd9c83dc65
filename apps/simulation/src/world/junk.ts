import { handOverSubject } from '@plane3/protocol';
import type { Chance } from '../host/chance.ts';
import { RESTLESS_MS } from './stage.ts';
import type { World } from './world.ts';

/** Of the runs. */
const JUNK_SHARE = 0.2;
const FLOODS_MAX = 4;
const SMALL = Buffer.from('{}');
const SMALL_MAX = 120;
const LARGE = Buffer.alloc(950_000);
/** So many of those are more than a daemon bears (ADR 142). */
const LARGE_COUNT = 9;
/** Then an operator makes room. */
const FULL_MS_MAX = 12_000;
const LOOK_EVERY_MS = 50;
/** Behind `dlv`: of nobody, where no list looks, and among the fences. */
const ELSEWHERE = [`local.nobody.${'n'.repeat(26)}`, 'a.b', '_fence.blank'];

/** In some runs an agent has the broker store junk in the hand-over stream, beside all other faults (ADR 140, 142). */
export function planJunk(world: World): void {
  const chance = world.chanceOf('junk');
  if (!chance.often(JUNK_SHARE)) return;
  for (let n = 1 + chance.below(FLOODS_MAX); n > 0; n--) {
    const part = `junk ${n}`;
    const own = world.chanceOf(part);
    if (world.has(part)) world.later(own.next() * RESTLESS_MS, () => flood(world, own));
  }
}

function flood(world: World, chance: Chance): void {
  const { prefix } = world.names;
  const isLarge = chance.often(0.6);
  const subject =
    isLarge && chance.often(0.7)
      ? `${prefix}.dlv.${chance.pick(ELSEWHERE)}`
      : handOverSubject(prefix, chance.pick(world.stage.agents)[0].lifecycle);
  const junk = { subject, reply: '', headers: undefined, body: isLarge ? LARGE : SMALL };
  const count = isLarge ? LARGE_COUNT : 1 + chance.below(SMALL_MAX);
  const everyMs = chance.next() * (isLarge ? 100 : 20);
  world.mark('junk stored');
  world.ledger.isDisturbed = true;
  for (let n = 0; n < count; n++)
    world.later(n * everyMs, () => {
      if (world.network.brokerIsDown) return;
      world.account('space').send(subject, junk);
      world.broker.flush();
    });
  world.later(count * everyMs, () => {
    if (isLarge && chance.often(0.5)) fillAccount(world);
    // A daemon looks for junk when it starts, and when its connection returns.
    const { process } = chance.pick(world.seats);
    if (chance.often(0.5)) process?.kill();
    else for (const line of [...world.network.lines]) if (line.process === process) line.cut();
  });
}

/** The hand-over stream takes nothing until the junk has gone. */
function fillAccount(world: World): void {
  const stream = world.account('space').jetstream.streams.get(world.names.streams.dlv)?.stream;
  if (stream === undefined) return;
  const untilMs = world.agenda.nowMs + FULL_MS_MAX;
  world.mark('store full');
  const look = (): void => {
    stream.isFull = stream.shelf.bytes > LARGE.length * LARGE_COUNT && world.agenda.nowMs < untilMs;
    if (stream.isFull) world.later(LOOK_EVERY_MS, look);
  };
  look();
}
