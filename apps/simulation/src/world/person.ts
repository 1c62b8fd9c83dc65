import type { DeliveryCalls } from '@plane3/endpoint';
import { handOverDurable, type LifecycleKey, lifecycleKey } from '@plane3/protocol';
import type { Chance } from '../host/chance.ts';
import { Process } from '../host/process.ts';
import { CALL_MS, Calls } from './calls.ts';
import { LastWord } from './last-word.ts';
import { textOf } from './post.ts';
import { sleep } from './sleep.ts';
import { type Actor, DURABLE, LIVE } from './stage.ts';
import { broken } from './violation.ts';
import { WireClient, type WireMessage } from './wire-client.ts';
import type { Wish } from './word-ledger.ts';
import type { World } from './world.ts';

const PULL_MS = 3_000;
const LIST_EVERY_MS = 8_000;
const NS_PER_MS = 1_000_000;
/** No run has so many. */
const NO_GENERATION = 1_000_000;
/** None of them confirms or is charged: the copy comes again. */
const BUSY = ['-NAK', `-NAK {"delay":${500 * NS_PER_MS}}`, '+WPI'];

export interface Whims {
  readonly refuses: (seq: number) => boolean;
  /** Asked when a join or a leave has failed: whether it wants the opposite now. */
  readonly turnsBack: () => boolean;
}

/** Somebody who has a place in the space, whatever its client is. */
export interface Inhabitant {
  readonly member: LifecycleKey;
  readonly process: Process | undefined;
  /** It sees to its memberships by itself when the broker is back. */
  readonly outlivesBroker: boolean;
  start(): void;
  /** As SIGKILL; our client is sometimes closed in order instead. */
  crash(): void;
  /** Changes its mind about a channel. */
  turn(channel: string): void;
  /** Every wish was answered. */
  readonly isAtRest: boolean;
  retire(): void;
}

/**
 * A member that knows the wire contract and nothing of ours: joins and leaves, pulls from its
 * durable, surfaces, confirms or refuses. It may be slow, deaf for a while, or die at any moment; what it
 * wants survives its process.
 */
export class Person implements Inhabitant {
  readonly member: LifecycleKey;
  readonly outlivesBroker = false;
  readonly #world: World;
  readonly #actor: Actor;
  readonly #chance: Chance;
  readonly #refuses: (seq: number) => boolean;
  readonly #leavesLive: boolean;
  /** By channel: wants to be in. */
  readonly #wishes = new Map<string, boolean>();
  /** Frontier at which a membership was first asked for, until it is answered. */
  readonly #claims = new Map<string, number>();
  /** Claims any cursor, turns to the daemon of any shard, and asks to leave memberships that it does not have. */
  readonly #lies: boolean;
  /** By channel, the leaves that were not answered: they may end a membership behind any claim. */
  readonly #leavesInDoubt = new Map<string, number>();
  /** Channels where a join with an older claim has landed since the present one was made (seed 101023036). */
  readonly #overtaken = new Set<string>();
  /** It gives joins and leaves a deadline by the daemon's clock. */
  readonly #dates: boolean;
  readonly #lastWord: LastWord;
  readonly #turnsBack: () => boolean;
  #process: Process | undefined;
  readonly #wakes = new Set<() => void>();
  #isRetired = false;
  /** Channels whose wish is not answered. */
  readonly #open = new Set<string>();

  constructor(world: World, actor: Actor, { refuses, turnsBack }: Whims) {
    const chance = world.chanceOf(`${actor.lifecycle.actor} itself`);
    this.#world = world;
    this.#actor = actor;
    this.#chance = chance;
    this.#refuses = refuses;
    this.#leavesLive = chance.often(0.15) && world.has(`${actor.lifecycle.actor} leaves ${LIVE}`);
    this.#lies = chance.often(0.25) && world.has(`${actor.lifecycle.actor} lies`);
    this.#dates = chance.often(0.6);
    this.#turnsBack = turnsBack;
    this.member = lifecycleKey(actor.lifecycle);
    this.#lastWord = new LastWord(world, this.member);
    for (const channel of DURABLE) this.#wishes.set(channel, chance.often(0.7));
  }

  get process(): Process | undefined {
    return this.#process;
  }

  start(): void {
    if (this.#isRetired) return;
    const process = new Process(this.#actor.lifecycle.actor);
    this.#process = process;
    this.#world.within(process, () => this.#live(process));
  }

  crash(): void {
    this.#process?.kill();
  }

  turn(channel: string): void {
    if (this.#isRetired) return;
    this.#wishes.set(channel, this.#wishes.get(channel) !== true);
    this.#open.add(channel);
    for (const wake of this.#wakes) wake();
    this.#wakes.clear();
  }

  get isAtRest(): boolean {
    return this.#open.size === 0;
  }

  /** It is gone for good. */
  retire(): void {
    this.#isRetired = true;
    this.#open.clear();
    this.crash();
  }

  async #live(process: Process): Promise<void> {
    const { lifecycle, jwt, userKey } = this.#actor;
    const client = new WireClient({
      name: lifecycle.actor,
      jwt,
      userKey,
      connect: this.#world.network.connect,
    });
    const calls = new Calls(client, this.#world.names.prefix, lifecycle, () => this.#anyHolder());
    await sleep(5);
    for (const channel of DURABLE) void this.#follow(process, calls, channel);
    void this.#hearLosses(calls);
    if (this.#leavesLive) void this.#leaveLive(calls);
    await this.#receive(process, client);
  }

  #anyHolder(): string | undefined {
    const { shards } = this.#world;
    if (!this.#lies || shards === 1 || this.#chance.often(0.5)) return undefined;
    return this.#world.holderOf(this.#chance.below(shards));
  }

  /** Makes the membership what is wanted, one request at a time, until it is answered. */
  async #follow(process: Process, calls: Calls, channel: string): Promise<void> {
    let isIn: boolean | undefined;
    this.#open.add(channel);
    while (process.isAlive && !this.#isRetired) {
      const wanted = this.#wishes.get(channel) === true;
      if (wanted === isIn) {
        this.#open.delete(channel);
        await new Promise<void>((ok) => this.#wakes.add(ok));
        continue;
      }
      isIn = undefined;
      if (await (wanted ? this.#join(calls, channel) : this.#leave(calls, channel))) isIn = wanted;
      else {
        if (this.#turnsBack()) this.#wishes.set(channel, !wanted);
        await sleep(200 + this.#chance.next() * 300);
      }
    }
  }

  async #join(calls: Calls, channel: string): Promise<boolean> {
    const { ledger } = this.#world;
    const frontier = this.#world.frontier();
    const claim = this.#lies
      ? this.#chance.pick([0, this.#chance.below(frontier + 1), frontier + 1_000])
      : (this.#claims.get(channel) ?? frontier);
    if (!this.#claims.has(channel)) this.#overtaken.delete(channel);
    this.#claims.set(channel, claim);
    ledger.joining(this.member, channel, this.#lies);
    const { answer, granted } = await this.#ask(calls, 'join', { channel, joinCursor: claim });
    if (answer.kind !== 'yes') return false;
    this.#claims.delete(channel);
    const { generation, joinCursor, lost } = answer.data;
    ledger.joined(this.member, channel, { generation, joinCursor }, lost);
    granted();
    if (this.#lies) {
      ledger.saw('false claim');
      // Whatever it is answered, the membership stands.
      void calls.call('leave', {
        channel,
        generation: generation > 1 ? generation - 1 : NO_GENERATION,
      });
    } else if (
      !this.#leavesInDoubt.get(channel) &&
      !this.#overtaken.has(channel) &&
      joinCursor > claim &&
      lost?.from !== claim + 1
    )
      ledger.judge(
        broken(
          'a true claim holds',
          `${claim} became ${joinCursor} on ${channel} for ${this.member}`,
        ),
      );
    return true;
  }

  async #leave(calls: Calls, channel: string): Promise<boolean> {
    const { ledger } = this.#world;
    const inDoubt = this.#leavesInDoubt.get(channel) ?? 0;
    this.#leavesInDoubt.set(channel, inDoubt + 1);
    this.#claims.delete(channel);
    ledger.leaving(this.member, channel);
    const { answer, granted } = await this.#ask(calls, 'leave', { channel });
    if (answer.kind !== 'yes') return false;
    this.#leavesInDoubt.set(channel, inDoubt);
    ledger.left(this.member, channel, this.#world.nextGeneration());
    granted();
    return true;
  }

  async #ask<W extends Wish>(calls: Calls, wish: W, args: DeliveryCalls[W]['args']) {
    const [{ channel }, { ledger }] = [args, this.#world];
    let granted = (): void => {};
    const onSent = (nonce: string): void => {
      const countsMs = this.#dates ? CALL_MS : Number.POSITIVE_INFINITY;
      granted = this.#lastWord.asking(wish, channel, countsMs);
      // Held up on an old connection it undoes a later one (seed 100162298), and claims a place of before.
      this.#world.ambush(new RegExp(nonce), () => {
        if (!this.#lastWord.mayLand(wish, channel)) return;
        if ('joinCursor' in args && args.joinCursor !== this.#claims.get(channel))
          this.#overtaken.add(channel);
        if (wish === 'join') ledger.joining(this.member, channel, true);
        else ledger.leaving(this.member, channel);
      });
    };
    const answer = await calls[this.#dates ? 'dated' : 'call'](wish, args, { onSent });
    return { answer, granted };
  }

  /** No membership ends there, but the mentions that wait go. */
  async #leaveLive(calls: Calls): Promise<void> {
    for (;;) {
      await sleep(this.#chance.next() * 10_000);
      const { mentions, entries } = this.#world.ledger;
      const left = mentions.leaving(this.member, entries.stored());
      if ((await calls.call('leave', { channel: LIVE })).kind === 'yes') left();
    }
  }

  async #hearLosses(calls: Calls): Promise<void> {
    for (;;) {
      await sleep(LIST_EVERY_MS);
      const answer = await calls.call('list', {});
      if (answer.kind !== 'yes') continue;
      for (const gap of answer.data.gaps) {
        this.#world.ledger.losses.told(this.member, gap);
        this.#world.ledger.saw(`told a loss: ${gap.reason}`);
      }
    }
  }

  async #receive(process: Process, client: WireClient): Promise<void> {
    const { streams } = this.#world.names;
    const durable = handOverDurable(this.#actor.lifecycle);
    const subject = `$JS.API.CONSUMER.MSG.NEXT.${streams.dlv}.${durable}`;
    let wake: () => void = () => {};
    let left = 0;
    const inbox = `${client.inbox}.p`;
    client.subscribe(inbox, (m) => {
      if (m.status === 0) {
        left--;
        void this.#surface(client, m);
      } else left = 0;
      if (left <= 0) wake();
    });
    while (process.isAlive) {
      if (this.#chance.often(0.1)) await sleep(this.#chance.next() * 4_000);
      left = 1 + this.#chance.below(12);
      const request = JSON.stringify({ batch: left, expires: PULL_MS * NS_PER_MS });
      await new Promise<void>((ok) => {
        const timer = setTimeout(ok, PULL_MS + 500);
        wake = () => {
          clearTimeout(timer);
          ok();
        };
        if (!client.publish(subject, request, { reply: inbox })) left = 0;
      });
      if (left <= 0) await sleep(20);
    }
  }

  async #surface(client: WireClient, m: WireMessage): Promise<void> {
    const seq = Number(m.headers.get('Cotal-Seq'));
    if (!m.headers.has('Cotal-Delivery-Frame')) {
      client.publish(m.reply, '+TERM'); // no frame: somebody had the broker answer there
      return;
    }
    if (this.#chance.often(0.3)) await sleep(this.#chance.next() * 300);
    if (this.#chance.often(0.04)) {
      this.#world.ledger.saw('said busy');
      client.publish(m.reply, this.#chance.pick(BUSY));
      return;
    }
    this.#world.ledger.shown(this.member, textOf(m.body), 'daemon');
    if (this.#refuses(seq)) {
      client.publish(m.reply, '+TERM not this one');
      return;
    }
    this.#world.ledger.surfaced(this.member, seq);
    if (this.#chance.often(0.05)) return; // comes again after the ack wait
    if (this.#chance.often(0.3)) await sleep(this.#chance.next() * 300);
    this.#world.ledger.acked(this.member, seq);
    client.publish(m.reply, '+ACK');
  }
}
