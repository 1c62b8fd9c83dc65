import {
  bucketSubject,
  chatSubject,
  directDurableConfig,
  handOverDurable,
  handOverDurableConfig,
  handOverFenceSubject,
  handOverSubject,
  type LifecycleKey,
  lifecycleKey,
  principalId,
} from '@plane3/protocol';
import { Filter } from '../broker/subjects.ts';
import type { Chance } from '../host/chance.ts';
import { Process } from '../host/process.ts';
import { changeClasses } from './classes.ts';
import { ClientPerson } from './client-person.ts';
import { sendDirectly } from './direct-messages.ts';
import { Operator } from './operator.ts';
import { type Inhabitant, Person } from './person.ts';
import { BAD } from './post.ts';
import { askForReceipts } from './receipts.ts';
import { sleep } from './sleep.ts';
import { type Actor, CHANNELS, DURABLE, LIVE, usualClassOf } from './stage.ts';
import { askForTimers } from './timers.ts';
import { WireClient } from './wire-client.ts';
import type { World } from './world.ts';

const NS_PER_MS = 1_000_000;
/** From the row to the purge of an operator that is slow. */
const PURGE_MS_MAX = 300;
/** As in `cotal agent set`: the new credential waits so long for the daemon's answer. */
const CREDENTIAL_HELD_MS = 1_500;
const STIRRED_PAUSE_MS = 500;
/** With it a post is larger than the smallest read. */
const LONG_PART = { kind: 'data', data: 'x'.repeat(400) };

/** What people do in a run, until they are told to calm down. */
export class Workload {
  readonly people: Inhabitant[] = [];
  readonly #world: World;
  readonly #chance: Chance;
  /** Who leaves is owed nothing any more: what a blackout has cost it would never be found. */
  readonly #turnsUntilMs: number;
  #isOver = false;
  #posts = 0;
  #texts = 0;
  /** Whose rights are about to change. */
  readonly #busy = new Set<Actor>();
  readonly #retired = new Set<LifecycleKey>();
  /** Channels that are about to have their usual class again. */
  readonly #changing = new Set<string>();

  constructor(world: World) {
    this.#world = world;
    this.#chance = world.chanceOf('workload');
    const rest = world.chanceOf('rest');
    const rests = world.hasBlackouts && rest.often(0.7);
    const untilMs = rests ? rest.between(15_000, 35_000) : Number.POSITIVE_INFINITY;
    this.#turnsUntilMs = world.hasMildBlackouts ? 0 : untilMs;
  }

  /** Who still waits for an answer. */
  unsettled(): string[] {
    const asking = this.people.filter((p) => !p.isAtRest).map((p) => p.member);
    const rights = [...this.#busy].map((a) => `rights of ${a.lifecycle.actor}`);
    return [...asking, ...rights, ...[...this.#changing].map((c) => `class of ${c}`)];
  }

  start(): void {
    const { stage } = this.#world;
    const actors = stage.agents.slice(0, 2 + this.#chance.below(4)).map(([first]) => first);
    for (const actor of [...actors, ...stage.posters]) this.#admit(actor);
    const withClient = this.#chance.often(0.4) ? actors.at(-1) : undefined;
    for (const actor of actors) this.#settle(actor, actor === withClient);
    for (const { member } of this.people) this.#world.ledger.mentions.owedTo.add(member);
    for (const actor of [...stage.posters, actors[0] as Actor])
      this.#run(`${actor.lifecycle.actor}'s posts`, (c) => this.#post(actor, actors, c));
    if (withClient !== undefined && this.people.at(-1) instanceof ClientPerson) {
      const o = { from: stage.posters[0] as Actor, to: withClient, isOver: () => this.#isOver };
      this.#run('direct messages', (c) => sendDirectly(this.#world, c, o));
    }
    if (this.#chance.often(0.6)) this.#run('operator', (c) => this.#narrow(actors, c));
    if (this.#chance.often(0.3)) this.#run('retirement', (c) => this.#retire(c));
    if (this.#chance.often(this.#world.hasStands ? 0.7 : 0.4))
      this.#run('timers', (c) => askForTimers(this.#world, c));
    if (this.#chance.often(0.4) || this.#world.hasMildBlackouts)
      this.#run('classes', (c) =>
        changeClasses(this.#world, c, { isOver: () => this.#isOver, open: this.#changing }),
      );
    if (this.#chance.often(0.25))
      this.#run('receipts', (c) => askForReceipts(this.#world, c.pick(stage.posters), c));
    this.#operate(actors);
  }

  #operate(actors: readonly Actor[]): void {
    const isOver = (): boolean => this.#isOver;
    const as = (name: string): Operator => new Operator(this.#world, name);
    // Never left out: what has become a dead letter arrives by nothing else.
    this.#world.within(new Process('letters'), () =>
      as('letters').tendLetters(this.#world.chanceOf('letters'), isOver),
    );
    if (this.#chance.often(this.#world.hasStands ? 0.6 : 0.25))
      this.#run('pauses', (c) => as('pauses').pause(actors, c, isOver));
    if (this.#chance.often(0.25))
      this.#run('releases', (c) => as('releases').release(actors, c, isOver));
  }

  /** Some members refuse some posts, most of the times that they come, until the run is calm. */
  #refusesOf(actor: Actor): (seq: number) => boolean {
    const name = `${actor.lifecycle.actor}'s refusals`;
    const chance = this.#world.chanceOf(name);
    if (!chance.often(0.25) || !this.#world.has(name)) return () => false;
    const oneIn = 1 + chance.below(4);
    return (seq) => {
      const refuses = !this.#isOver && seq % oneIn === 0 && chance.often(0.8);
      if (refuses) this.#world.ledger.refusing(lifecycleKey(actor.lifecycle), seq);
      return refuses;
    };
  }

  #settle(actor: Actor, withClient = false): void {
    const name = actor.lifecycle.actor;
    if (!this.#world.has(name)) return;
    const doubts = this.#world.chanceOf(`${name}'s second thoughts`);
    const person = new (withClient ? ClientPerson : Person)(this.#world, actor, {
      refuses: this.#refusesOf(actor),
      turnsBack: () =>
        !this.#isOver && this.#world.agenda.nowMs < this.#turnsUntilMs && doubts.often(0.2),
    });
    this.people.push(person);
    person.start();
    this.#run(`${name}'s mind`, (chance) => this.#changeMind(person, chance));
  }

  /** No more changes; everybody is there and wants to be where it is. */
  calm(): void {
    this.#isOver = true;
    if (this.#world.hasBlackouts) this.behindBlackout();
    for (const person of this.people) if (person.process?.isAlive !== true) person.start();
  }

  /** It may have taken the row that gave a channel its usual class again, or gave a right. Once the run is calm those are written anew. */
  behindBlackout(): void {
    if (!this.#isOver) return;
    const { channels } = this.#world.names.buckets;
    for (const channel of CHANNELS) {
      const row = { deliveryClass: usualClassOf(channel) };
      // As `cotal channel set`: the first daemon would take older posts for those of another class (ADR 42; seed 101185840).
      if (`${this.#world.rowOf(channels, channel)?.body}` !== JSON.stringify(row))
        this.#world.write(channels, channel, row);
    }
    this.#world.grantAgain();
  }

  /** For so long posts, joins and leaves follow each other closely. */
  stir(name: string, forMs: number): void {
    const { agenda, stage } = this.#world;
    const untilMs = agenda.nowMs + forMs;
    const isOver = (): boolean => this.#isOver || agenda.nowMs > untilMs;
    const pace = { pauseMs: STIRRED_PAUSE_MS, isOver };
    const readers = stage.agents.slice(0, 2).map(([first]) => first);
    this.#run(`posts ${name}`, (c) => this.#post(c.pick(stage.posters), readers, c, pace));
    this.#run(`minds ${name}`, async (chance) => {
      const restless = this.people.filter(() => chance.often(0.5));
      const restsAtMs = agenda.nowMs + chance.next() * forMs * 0.6;
      for (
        ;
        !isOver() && agenda.nowMs < restsAtMs;
        await sleep(chance.next() * 2 * STIRRED_PAUSE_MS)
      )
        chance.pick(restless)?.turn(chance.pick(DURABLE));
    });
  }

  #run(name: string, act: (chance: Chance) => Promise<void>): void {
    if (this.#world.has(name))
      this.#world.within(new Process(name), () => act(this.#world.chanceOf(name)));
  }

  #admit(actor: Actor): void {
    const { names, isClustered } = this.#world;
    this.#world.grant(actor);
    const { jetstream } = this.#world.account('space');
    const { lifecycle } = actor;
    for (const [stream, config] of [
      [names.streams.dlv, handOverDurableConfig(names, lifecycle, undefined, isClustered)],
      [names.streams.dm, directDurableConfig(names, lifecycle, 0)],
    ] as const) {
      const kept = jetstream.streams.get(stream);
      if (kept !== undefined)
        jetstream.addConsumer(kept, { ...config, ack_wait: 3_000 * NS_PER_MS });
    }
  }

  async #changeMind(person: Inhabitant, chance: Chance): Promise<void> {
    while (!this.#isOver) {
      await sleep(chance.between(500, 12_000));
      if (this.#isOver) return;
      if (this.#world.agenda.nowMs < this.#turnsUntilMs && chance.often(0.7))
        person.turn(chance.pick(DURABLE));
      else if (person.process?.isAlive === true) {
        person.crash();
        this.#world.ledger.saw('member died');
      } else person.start();
    }
  }

  async #post(
    actor: Actor,
    readers: readonly Actor[],
    chance: Chance,
    // Mostly few posts: what goes wrong depends on the moment, seldom on the number.
    { pauseMs, isOver } = {
      pauseMs: chance.often(0.1) ? 1_000 : 8_000,
      isOver: () => this.#isOver,
    },
  ): Promise<void> {
    const { lifecycle, jwt, userKey } = actor;
    const { names, network } = this.#world;
    const client = new WireClient({
      name: `${lifecycle.actor}-posts`,
      jwt,
      userKey,
      connect: network.connect,
    });
    // The broker stores its answer to a post wherever the sender says.
    const tricks = [
      handOverFenceSubject(names.prefix, 0),
      ...readers.map((r) => handOverSubject(names.prefix, r.lifecycle)),
      ...readers.map((r) => bucketSubject(names.buckets.presence, principalId(r.lifecycle))),
    ];
    while (!isOver()) {
      await sleep(chance.next() * pauseMs);
      const burst = chance.often(0.05) ? 15 : 1;
      for (let i = 0; i < burst; i++) {
        const channel = chance.pick(CHANNELS);
        const id = chance.often(0.1) ? '' : `m${++this.#posts}`;
        const body = this.#bodyOf(actor, { channel, id, readers, chance });
        const headers: [string, string][] = id === '' ? [] : [['Nats-Msg-Id', id]];
        const trick = chance.often(0.02) ? { reply: chance.pick(tricks) } : {};
        if (trick.reply !== undefined) this.#world.ledger.saw('answer aimed at somebody');
        client.publish(chatSubject(names.prefix, lifecycle, channel), body, { headers, ...trick });
      }
    }
  }

  #bodyOf(
    actor: Actor,
    o: {
      readonly channel: string;
      readonly id: string;
      readonly readers: readonly Actor[];
      readonly chance: Chance;
    },
  ): string {
    const { channel, id, readers, chance } = o;
    const text = `${++this.#texts} by ${actor.lifecycle.actor}`;
    const message = {
      id,
      ts: 1,
      space: this.#world.names.space,
      from: { id: principalId(actor.lifecycle), name: actor.lifecycle.actor },
      channel,
      parts: [{ kind: 'text', text }, ...(chance.often(0.05) ? [LONG_PART] : [])],
      ...(channel === LIVE && chance.often(0.3)
        ? { mentions: [chance.pick(readers).lifecycle.actor] }
        : {}),
    };
    if (!chance.often(0.04)) return JSON.stringify(message);
    this.#world.ledger.saw('bad post');
    const bad = { ...message, mark: JSON.parse(BAD) };
    return chance.pick([
      `{${BAD}`,
      JSON.stringify({ ...bad, from: { id: 'local.somebody', name: 'x' } }),
      JSON.stringify({ ...bad, channel: 'elsewhere' }),
      JSON.stringify({ ...bad, parts: 'none' }),
    ]);
  }

  /** Takes a right away, holds that for a while, gives it back. */
  async #narrow(actors: readonly Actor[], chance: Chance): Promise<void> {
    const { ledger } = this.#world;
    const operator = new Operator(this.#world, 'operator');
    while (!this.#isOver) {
      await sleep(chance.between(1_000, 8_000));
      if (this.#isOver) return;
      const actor = chance.pick(actors);
      const channel = chance.pick(chance.often(0.1) ? [LIVE] : DURABLE);
      const member = lifecycleKey(actor.lifecycle);
      if (this.#retired.has(member)) continue;
      this.#busy.add(actor);
      const left = CHANNELS.filter((c) => c !== channel);
      const byCeiling = chance.often(0.3);
      const row = byCeiling ? { issuedAllowSubscribe: left } : { allowSubscribe: left };
      const how = chance.pick(['row alone', 'row alone', 'agent set', 'agent set', 'bare purge']);
      const letIn = how === 'agent set' ? this.#shutOut(member) : undefined;
      const revision = this.#world.grant(actor, row);
      ledger.narrowing(member, channel, this.#world.agenda.nowMs);
      // No publish can be made to depend on a purge: whoever pulls meanwhile may get a newer copy first.
      if (how === 'bare purge') ledger.isDisturbed = true;
      if (how !== 'row alone') {
        await sleep(chance.next() ** 3 * PURGE_MS_MAX);
        this.#purgeCopies(actor);
      }
      const settled = operator.settled('acl', revision);
      if (letIn !== undefined) void Promise.race([settled, sleep(CREDENTIAL_HELD_MS)]).then(letIn);
      if (await settled) {
        ledger.narrowed(member, channel);
        ledger.saw(byCeiling ? 'ceiling lowered' : 'right taken away');
        await sleep(chance.between(500, 5_000));
      }
      ledger.widened(member, channel, this.#world.agenda.nowMs);
      if (!this.#retired.has(member)) this.#world.grant(actor);
      this.#busy.delete(actor);
    }
  }

  /** As a revocation does, until the new credential is written. */
  #shutOut(member: LifecycleKey): (() => void) | undefined {
    const process = this.people.find((p) => p.member === member)?.process;
    return process && this.#world.network.shutOut(process.name);
  }

  /** As `cotal agent set` does, for the case that no daemon runs. */
  #purgeCopies({ lifecycle }: Actor): void {
    const { names, ledger } = this.#world;
    const dlv = this.#world.account('space').jetstream.streams.get(names.streams.dlv);
    const own = new Filter([handOverSubject(names.prefix, lifecycle)]);
    if (dlv?.stream.shelf.purge(own, Number.POSITIVE_INFINITY)) ledger.saw('copies purged');
  }

  /** One member goes for good, and its name is given to a new one. */
  async #retire(chance: Chance): Promise<void> {
    const { ledger, stage, names } = this.#world;
    const operator = new Operator(this.#world, 'retirement');
    await sleep(chance.between(8_000, 40_000));
    const [old, next] = stage.agents[0] as readonly [Actor, Actor];
    // A shrunk run may be without it.
    const person = this.people.find((p) => p.member === lifecycleKey(old.lifecycle));
    if (person === undefined || this.#isOver) return;
    this.#busy.add(old);
    this.#retired.add(person.member);
    ledger.retiring(person.member);
    // `cotal` empties the rights as well; a host need not.
    const rights = chance.often(0.5) ? { allowSubscribe: [], issuedAllowSubscribe: [] } : {};
    const write = (): number => this.#world.grant(old, { ...rights, retiredAt: Date.now() });
    let revision = write();
    const { jetstream } = this.#world.account('space');
    const dlv = jetstream.streams.get(names.streams.dlv);
    if (dlv !== undefined) jetstream.removeConsumer(dlv, handOverDurable(old.lifecycle));
    while (!(await operator.settled('acl', revision)))
      if (!this.#world.isKept(names.buckets.acl, person.member, revision)) revision = write();
    ledger.retired(person.member);
    ledger.saw('member retired');
    person.retire();
    this.#admit(next);
    this.#settle(next);
    this.#busy.delete(old);
  }
}
