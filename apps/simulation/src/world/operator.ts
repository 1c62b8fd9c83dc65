import { lifecycleKey } from '@plane3/protocol';
import type { Chance } from '../host/chance.ts';
import { Calls } from './calls.ts';
import type { Hold } from './ledger.ts';
import { sleep } from './sleep.ts';
import { type Actor, CHANNELS } from './stage.ts';
import { WireClient } from './wire-client.ts';
import type { World } from './world.ts';

/** A daemon may be away for so many deadlines. */
const TRIES_MAX = 5;

/** What an operator does, on a connection of its own. To be made inside its process. */
export class Operator {
  readonly #world: World;
  readonly #calls: Calls;

  constructor(world: World, name: string) {
    const { lifecycle, jwt, userKey } = world.stage.operator;
    const client = new WireClient({ name, jwt, userKey, connect: world.network.connect });
    this.#world = world;
    this.#calls = new Calls(client, world.names.prefix, lifecycle);
  }

  /** Whether the daemon of each shard said that a bucket is in force up to a revision. */
  async settled(bucket: 'acl' | 'channels', revision: number): Promise<boolean> {
    const { names, shards } = this.#world;
    const args = { bucket: names.buckets[bucket], revision };
    const open = new Set(Array.from({ length: shards }, (_, shard) => shard));
    for (let n = 0; n < TRIES_MAX && open.size > 0; n++)
      for (const shard of open) {
        const holder = shards === 1 ? undefined : this.#world.holderOf(shard);
        const answer = await this.#calls.call('settled', args, { instanceId: holder });
        if (answer.kind === 'yes') open.delete(shard);
      }
    return open.size === 0;
  }

  /** Retries and drops dead letters as they come; once the run is calm it retries all. */
  async tendLetters(chance: Chance, isOver: () => boolean): Promise<void> {
    const { ledger } = this.#world;
    /** Left where they are: were one of them owed after all, it would never arrive. */
    const owedNoMore = new Set<number>();
    for (;;) {
      await sleep(chance.between(100, 3_000));
      if (ledger.entries.letters().every((id) => owedNoMore.has(id))) continue;
      const listed = await this.#calls.call('dead-letters', {});
      const letters = listed.kind === 'yes' ? listed.data.letters : [];
      const asks = letters.map(async ({ id, entry, member }) => {
        if (entry === undefined || member === undefined || owedNoMore.has(id)) return;
        const act = !isOver() && chance.often(0.15) ? 'drop' : 'retry';
        ledger.entries.asking(act, entry);
        const answer = await this.#calls.call(`dead-letter-${act}`, { ids: [id], member });
        const result = answer.kind === 'yes' ? answer.data.results[0]?.result : undefined;
        if (result !== undefined) ledger.saw(`letter ${result}`);
        if (result === 'owed-no-more') owedNoMore.add(id);
      });
      await Promise.all(asks);
    }
  }

  /** Pauses a member or one channel of it for a while. */
  async pause(actors: readonly Actor[], chance: Chance, isOver: () => boolean): Promise<void> {
    const { ledger } = this.#world;
    /** A `hold` without an answer may still be carried out. */
    const inDoubt: Hold[] = [];
    const all: Hold[] = [];
    /** Of which a `resume` has just failed: it thinks again. */
    let again: Hold | undefined;
    while (!isOver()) {
      const member = lifecycleKey(chance.pick(actors).lifecycle);
      const args =
        again ?? (chance.often(0.5) ? { member } : { member, channel: chance.pick(CHANNELS) });
      const isFirst = !all.some((before) => before.member === args.member);
      all.push(args);
      ledger.rights.mayBeHeld(args.member, Number.POSITIVE_INFINITY);
      if (await this.#hold(args, again !== undefined)) {
        if (isFirst || this.#world.doDatesHold) ledger.paused(args);
        ledger.saw('member paused');
      } else inDoubt.push(args);
      await sleep(chance.between(500, again === undefined ? 5_000 : 15_000));
      ledger.paused(undefined);
      const isResumed = (await this.#calls.dated('resume', args)).kind === 'yes';
      again = !isResumed && !isOver() && chance.often(0.5) ? args : undefined;
      if (again !== undefined) continue;
      if (!isResumed) await this.#resume(args);
      if (this.#world.doDatesHold && !inDoubt.some((hold) => hold.member === args.member))
        ledger.rights.mayBeHeld(args.member, this.#world.agenda.nowMs);
      await sleep(chance.between(1_000, 8_000));
    }
    // A blackout may have taken a `resume`.
    if (this.#world.hasBlackouts) for (const args of all) await this.#resume(args);
    for (; inDoubt.length > 0; await sleep(2_000))
      for (const args of inDoubt) await this.#resume(args);
  }

  async #hold(args: Hold, insists: boolean): Promise<boolean> {
    for (let n = insists ? TRIES_MAX : 1; n > 0; n--, await sleep(1_000))
      if ((await this.#calls.dated('hold', args)).kind === 'yes') return true;
    return false;
  }

  async #resume(args: Hold): Promise<void> {
    for (; ; await sleep(300)) {
      const answer = await this.#calls.dated('resume', args);
      if (answer.kind === 'yes' || (answer.kind === 'no' && answer.code === 'not-found')) return;
    }
  }

  /** Looks at what waits for a member, and has one entry of it explained and handed over now. */
  async release(actors: readonly Actor[], chance: Chance, isOver: () => boolean): Promise<void> {
    for (; !isOver(); await sleep(chance.next() * 6_000)) {
      const member = lifecycleKey(chance.pick(actors).lifecycle);
      const pending = await this.#calls.call('pending', { member, entriesMax: 8 });
      const entries = pending.kind === 'yes' ? (pending.data.entries ?? []) : [];
      if (entries.length === 0) continue;
      const { entry, channel, seq } = chance.pick(entries);
      await this.#calls.call('explain', { member, channel, seq });
      this.#world.ledger.isDisturbed = true;
      const released = await this.#calls.call('release', { entry });
      if (released.kind === 'yes') this.#world.ledger.saw(`release: ${released.data.result}`);
    }
  }
}
