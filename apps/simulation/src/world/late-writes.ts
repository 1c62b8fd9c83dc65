import type { Chance } from '../host/chance.ts';
import type { Line } from '../host/network.ts';
import { RESTLESS_MS } from './stage.ts';
import type { World } from './world.ts';

/** What decides about a membership or a hold, and can be undone by the next. The rows count twice. */
const DECISIONS = [
  /^\$KV\.cotal_members_/,
  /^\$KV\.cotal_members_/,
  /^\$KV\.cotal_state_.*hold/,
  /\.delivery\.(join|leave|resume)\./,
];
export const LATE = 'a write held up';
const HELD_UP_MS = { min: 3_000, max: 25_000 };

/** Some of the next such messages land when their sender has long given them up, and had others acknowledged (ADR 124). */
export function holdUpWrites(world: World, chance: Chance, others: readonly RegExp[]): void {
  const { network, agenda, seats } = world;
  for (let n = chance.below(3); n >= 0; n--) {
    const at = chance.pick(chance.often(0.7) ? DECISIONS : others);
    let passed = chance.below(3); // a leave takes several
    const meet = (line: Line): void => {
      const leftMs = RESTLESS_MS - agenda.nowMs;
      if (leftMs < HELD_UP_MS.min) return;
      if (passed-- > 0) {
        world.later(0, () => network.waylay(at, meet));
        return;
      }
      world.ledger.losses.answersHindered();
      const heldMs = chance.between(HELD_UP_MS.min, Math.min(HELD_UP_MS.max, leftMs));
      world.timeline.began(LATE, heldMs);
      line.linger(heldMs);
      // Before it can repeat that itself.
      if (seats.some((s) => s.process === line.process) && chance.often(0.6))
        world.later(0, () => line.process.kill());
    };
    network.waylay(at, meet);
  }
}
