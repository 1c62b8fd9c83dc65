import type { Chance } from '../host/chance.ts';
import type { Line } from '../host/network.ts';
import type { Process } from '../host/process.ts';
import { RESTLESS_MS } from './stage.ts';
import type { World } from './world.ts';

/** A term begins with it, and has sent so many messages when it serves and has compared its timers. */
const TERM = { at: /\.dinbox\._fence\./, messages: 170 };
/** Behind each a daemon reads, and then writes by what it has read. */
const WORK: readonly (typeof TERM)[] = [
  { at: /\.delivery\.(join|leave)\./, messages: 20 },
  { at: /\.delivery\.(hold|resume)\./, messages: 4 },
  { at: /\.delivery\.dead-letter-|\.dead\.[^_]/, messages: 8 },
  { at: /^\$KV\.cotal_channels_/, messages: 4 },
  { at: /^\$KV\.cotal_(state|members)_/, messages: 4 },
  { at: /\.ept\..*\.schedule$/, messages: 5 },
  { at: /\.dinbox\.[^_]|^\$JS\.ACK\.DLV_|\.hand-ack\./, messages: 12 },
];
const PAUSE_MS_MAX = 3_000;
/** For work of the chosen kind. */
const AIM_MS_MAX = 3_000;
/** A successor has served for so long at most when the other one goes on. */
const SUCCESSOR_MS_MAX = 6_000;
const LOOK_EVERY_MS = 100;

/**
 * Again and again a daemon stands still at one message of a start or of a piece of work, until another one
 * has served for a while. Then it goes on with what it had read. A stall at a random moment meets an idle daemon,
 * and is mostly over before another one has done anything.
 */
export function planStands(world: World): void {
  if (!world.hasStands) return;
  const plan = (n: number): void => {
    const part = `stand ${n}`;
    const chance = world.chanceOf(part);
    const next = (): void => plan(n + 1);
    world.later(chance.next() * PAUSE_MS_MAX, () => {
      if (world.agenda.nowMs >= RESTLESS_MS) return;
      if (world.has(part)) aim(world, chance, (line) => stand(world, chance, line, next));
      else next();
    });
  };
  plan(1);
}

/** `strike` runs once, when a daemon is about to send the chosen message. */
function aim(world: World, chance: Chance, strike: (line: Line) => void): void {
  const { network, seats } = world;
  let isDue = true;
  const behind = ({ at, messages }: typeof TERM): void =>
    world.ambush(at, (from) => {
      // Who has sent that; else whoever serves.
      const sender = seats.find((s) => from !== undefined && s.process === from.process);
      let passed = chance.below(messages);
      const isMeant = ({ process }: Line): boolean =>
        seats.some((s) => s.process === process && (sender ? s === sender : s.serves)) &&
        passed-- <= 0;
      network.waylay({ test: (_, line) => isMeant(line) }, (line) => {
        if (isDue && world.agenda.nowMs < RESTLESS_MS) strike(line);
        isDue = false;
      });
    });
  const inStart = (): void => {
    if (!isDue || world.agenda.nowMs >= RESTLESS_MS) return;
    behind(TERM);
    world.ledger.isDisturbed = true;
    for (const seat of seats)
      if (seat.serves) chance.often(0.5) ? seat.stop('stopped') : seat.process?.kill();
  };
  if (chance.often(0.4)) inStart();
  else {
    // Rare work gets its turn only while no frequent one is waited for.
    behind(chance.pick(WORK));
    world.later(AIM_MS_MAX, () => isDue && behind(chance.pick(WORK)));
    world.later(2 * AIM_MS_MAX, inStart);
  }
}

function stand(world: World, chance: Chance, line: Line, onOver: () => void): void {
  const { agenda, ledger, seats } = world;
  const { process } = line;
  const sinceMs = agenda.nowMs;
  ledger.isDisturbed = true;
  ledger.losses.answersHindered();
  world.mark('a daemon stands');
  process.stop();
  // It has stopped just before that message left it, or just behind.
  const letGo = chance.often(0.5) ? line.keepBack() : () => {};
  const goOn = (): void => {
    letGo();
    world.resume(process, chance);
    onOver();
  };
  const successor = (): Process | undefined =>
    seats.find((s) => s.serves && s.process !== process && ledger.leases.isOusted(process, sinceMs))
      ?.process;
  const look = (): void => {
    const leftMs = RESTLESS_MS - agenda.nowMs;
    const next = successor();
    if (leftMs <= 0 || !process.isAlive) goOn();
    else if (next === undefined) world.later(LOOK_EVERY_MS, look);
    else {
      world.grant(chance.pick(world.stage.posters)); // a renewal: the successor notes later rights
      world.later(Math.min(leftMs, chance.next() * SUCCESSOR_MS_MAX), () => {
        world.mark('a daemon goes on behind its successor');
        if (chance.often(0.2)) next.kill();
        goOn();
      });
    }
  };
  world.later(LOOK_EVERY_MS, look);
}
