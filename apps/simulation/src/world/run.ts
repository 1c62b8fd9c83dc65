import { BlackoutLedger } from './blackout-ledger.ts';
import { planBlackouts } from './blackouts.ts';
import { wronglyDisplayed } from './display.ts';
import { planFaults } from './faults.ts';
import { planJunk } from './junk.ts';
import { Seat } from './seat.ts';
import { RESTLESS_MS } from './stage.ts';
import { planStands } from './stands.ts';
import type { Violation } from './violation.ts';
import { Workload } from './workload.ts';
import { EPOCH_MS, World, type WorldOptions } from './world.ts';

const LOOK_EVERY_MS = 500;
const SETTLE_MAX_MS = 60_000;
/** For so long our client holds off the copies of a membership whose leave a blackout has taken (ADR 92). */
const HELD_OFF_MS = 120_000;

export interface RunResult {
  readonly seed: number;
  readonly violation: Violation | undefined;
  readonly simulatedMs: number;
  readonly turns: number;
  readonly sometimes: Readonly<Record<string, number>>;
  readonly parts: readonly string[];
}

export type RunOptions = Pick<WorldOptions, 'seed' | 'stage' | 'without' | 'trace'>;

let current: World | undefined;

/** What no promise caught, while a seed is played. */
export function uncaught(e: unknown): void {
  const detail = e instanceof Error ? (e.stack ?? e.message) : String(e);
  current?.broke({ law: 'no defects', detail });
}

/** Plays one seed to its end. */
export async function play(o: RunOptions): Promise<RunResult> {
  const world = new World(o);
  current = world;
  const { agenda, ledger } = world;
  const workload = new Workload(world);
  const chance = world.chanceOf('seats');
  const hasRivals = chance.often(world.shards === 1 ? 0.3 : 0.7) || world.hasStands;
  const seats = hasRivals ? 2 + chance.below(2) : 1;
  for (let n = 1; n <= seats; n++) {
    if (n > 1 && !world.has(`rival ${n}`)) continue;
    const seat = new Seat(world, `d${n}`);
    world.seats.push(seat);
    seat.start();
  }
  workload.start();
  planFaults(world);
  planJunk(world);
  planStands(world);
  if (ledger instanceof BlackoutLedger) planBlackouts(world, ledger, workload);
  await agenda.run(RESTLESS_MS).catch(uncaught);
  workload.calm();
  const endMs = agenda.nowMs + SETTLE_MAX_MS + (world.hasBlackouts ? HELD_OFF_MS : 0);
  while (world.violation === undefined) {
    await agenda.run(agenda.nowMs + LOOK_EVERY_MS).catch(uncaught);
    const open = [
      ['every request is answered', workload.unsettled()],
      ['what is owed arrives', ledger.missing()],
      ['every direct message arrives', ledger.direct.missing()],
      ['what is confirmed goes', world.leftovers(workload.people.map((p) => p.member))],
      ['the retired have no letters', world.lettersOf(ledger.allRetired)],
      ['the display follows', wronglyDisplayed(world)],
      ['every timer fires', ledger.timers.missing(EPOCH_MS + endMs)],
      ['what is answered is disarmed', ledger.timers.leftovers()],
    ] as const;
    const [law, left] = open.find(([, list]) => list.length > 0) ?? [];
    if (law === undefined || left === undefined) break;
    if (agenda.nowMs > endMs) world.broke({ law, detail: left.slice(0, 5).join(', ') });
  }
  return {
    seed: o.seed,
    violation: world.violation,
    simulatedMs: agenda.nowMs,
    turns: agenda.turns,
    sometimes: Object.fromEntries(ledger.sometimes),
    parts: world.parts,
  };
}
