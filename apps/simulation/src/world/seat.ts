import { createLogger, resolveSettings, startDelivery } from '@plane3/deliveryd';
import { isPlane3Error } from '@plane3/protocol';
import type { Chance } from '../host/chance.ts';
import { Process } from '../host/process.ts';
import { repair } from './blackouts.ts';
import { SPACE } from './stage.ts';
import type { World } from './world.ts';

const RESTART_MS = 400;
const DRAIN_MS = 1_500;
/** Whoever was refused the lease looks again after this. */
const AGAIN_MS = 4_000;
/** Those call for an operator, and nothing here gives cause for them. */
const WITHOUT_CAUSE = ['stream-missing', 'failed-precondition', 'defect'];
/** So do those, and only a blackout gives cause for them, or a clock that was set back (ADR 92). */
const LOSSES = ['end-lost', 'rights-lost', 'store-recreated'];

/** As the first signal does, or `cotal drain`. */
export type Stop = 'stopped' | 'drained';

/** A place that is always taken by a daemon: one that ends is followed by another one. */
export class Seat {
  readonly name: string;
  readonly #world: World;
  #process: Process | undefined;
  readonly #chance: Chance;
  /** Its daemon is through its start, and has not ended. */
  serves = false;
  #starts = 0;
  #acceptsLosses = false;
  #pauseMs = RESTART_MS;
  #stop: (how: Stop) => void = () => {};

  constructor(world: World, name: string) {
    this.#world = world;
    this.name = name;
    this.#chance = world.chanceOf(name);
  }

  get process(): Process | undefined {
    return this.#process;
  }

  start(): void {
    const process = new Process(`${this.name}.${++this.#starts}`);
    this.#process = process;
    const world = this.#world;
    this.#pauseMs = RESTART_MS;
    process.onEnd(() => {
      this.serves = false;
      world.ledger.losses.daemonEnded();
      world.later(this.#pauseMs * (0.5 + this.#chance.next()), () => this.start());
    });
    world.within(process, () => this.#run(process));
  }

  /** An orderly end, also in the middle of a start. */
  stop(how: Stop): void {
    const stop = this.#stop;
    if (this.#process !== undefined) this.#world.within(this.#process, async () => stop(how));
  }

  /** Its machine has lost power too. */
  blackout(lateMs: number): void {
    this.#pauseMs = Math.max(RESTART_MS, lateMs);
    this.#process?.kill();
  }

  /** With two shards each seat serves one and stands by for the other; a lone one serves both. */
  #shards(): object {
    const { shards, seats } = this.#world;
    const own = seats.indexOf(this) % 2;
    if (shards === 1) return {};
    return seats.length === 1 ? { shards } : { shards, shard: [own], standby: [1 - own] };
  }

  async #run(process: Process): Promise<void> {
    const world = this.#world;
    const { stage, logLevel, settings } = world;
    const accepts = this.#acceptsLosses ? { onRecreated: 'restart' } : {};
    const flags = { ...settings, ...accepts, root: stage.root, logLevel, ...this.#shards() };
    const write = (line: string): void => world.logged(process, line);
    const stopRequested = new Promise<Stop>((ok) => {
      this.#stop = ok;
    });
    let code: string;
    try {
      const delivery = await startDelivery({
        stopRequested,
        settings: resolveSettings({ flags, env: {} }),
        log: createLogger({ space: SPACE, level: world.logLevel, destination: { write } }),
      });
      world.note(process, 'serves');
      this.serves = true;
      this.#acceptsLosses = false;
      const why = await Promise.race([delivery.ended.then((e) => e.code), stopRequested]);
      world.note(process, `ended: ${why}`);
      world.ledger.saw(`ended: ${why}`);
      if (why === 'drained') await delivery.drain({ waitMs: DRAIN_MS }).catch(unlessNotServing);
      await delivery.close();
      code = why;
    } catch (e) {
      code = isPlane3Error(e) ? e.code : 'defect';
      if (code === 'lease-held') this.#pauseMs = AGAIN_MS;
      world.note(process, `refused: ${code} ${e instanceof Error ? e.message : String(e)}`);
      world.ledger.saw(`refused: ${code}`);
      if (code === 'defect') world.broke({ law: 'no defects', detail: String((e as Error).stack) });
    }
    if (WITHOUT_CAUSE.includes(code))
      world.broke({ law: 'what passes is waited for', detail: `${process.name}: ${code}` });
    if (LOSSES.includes(code) && !world.hasBlackouts && !world.ledger.entries.wasClockSetBack)
      world.broke({ law: 'no loss is made up', detail: `${process.name}: ${code}` });
    if (code === 'rights-lost' && world.hasBlackouts) {
      world.grantAgain();
      this.#acceptsLosses = true;
    }
    if (code === 'end-lost') await repair(world).catch(() => {}); // else the next refusal does
    process.kill();
  }
}

function unlessNotServing(e: unknown): void {
  if (!isPlane3Error(e) || e.code !== 'not-serving') throw e;
}
