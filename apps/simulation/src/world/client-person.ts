import { Member } from '@plane3/member';
import { type LifecycleKey, lifecycleKey } from '@plane3/protocol';
import type { Chance } from '../host/chance.ts';
import { Process } from '../host/process.ts';
import { ClientHost } from './client-host.ts';
import { LastWord } from './last-word.ts';
import type { Inhabitant, Whims } from './person.ts';
import { sleep } from './sleep.ts';
import { type Actor, BROKER_URL, DURABLE, SPACE } from './stage.ts';
import type { World } from './world.ts';

/** So long a join or a leave of our client counts, also behind its process. */
const REQUEST_COUNTS_MS = 10_000;
/** Of the processes: those that ask for no membership which the one before had. */
const RELIES_SHARE = 0.4;

/** A member with our own client: live copies, direct hand-over and all that it promises. */
export class ClientPerson implements Inhabitant {
  readonly member: LifecycleKey;
  readonly outlivesBroker = true;
  readonly #world: World;
  readonly #actor: Actor;
  readonly #chance: Chance;
  readonly #refuses: (seq: number) => boolean;
  readonly #turnsBack: () => boolean;
  readonly #lastWord: LastWord;
  readonly #wishes = new Set<string>(DURABLE);
  readonly #open = new Set<string>();
  /** By channel, what its last process was answered. */
  #isIn = new Map<string, boolean>();
  #wake: () => void = () => {};
  #process: Process | undefined;
  /** Of that process, until it ends or closes. */
  #client: Member | undefined;
  #isRetired = false;

  constructor(world: World, actor: Actor, { refuses, turnsBack }: Whims) {
    this.#turnsBack = turnsBack;
    this.#refuses = refuses;
    this.#world = world;
    this.#actor = actor;
    this.#chance = world.chanceOf(`${actor.lifecycle.actor} itself`);
    this.member = lifecycleKey(actor.lifecycle);
    this.#lastWord = new LastWord(world, this.member);
  }

  get process(): Process | undefined {
    return this.#process;
  }
  get isAtRest(): boolean {
    return this.#open.size === 0;
  }

  start(): void {
    if (this.#isRetired) return;
    const process = new Process(`${this.#actor.lifecycle.actor}*`);
    this.#process = process;
    for (const channel of DURABLE) this.#open.add(channel);
    this.#world.within(process, () => this.#live(process));
  }

  crash(): void {
    const [process, member] = [this.#process, this.#client];
    if (process === undefined) return;
    this.#client = undefined;
    for (const channel of this.#open)
      for (const wish of ['join', 'leave'] as const)
        this.#lastWord.asking(wish, channel, REQUEST_COUNTS_MS);
    if (member === undefined || this.#isRetired || this.#chance.often(0.6)) {
      process.kill();
      return;
    }
    // In order, for a change. The next process may begin before this one has said good-bye.
    this.#process = undefined;
    this.#world.within(process, async () => {
      await member.close();
      this.#world.ledger.saw('member closed');
      process.kill();
    });
  }

  turn(channel: string): void {
    if (this.#isRetired) return;
    if (!this.#wishes.delete(channel)) this.#wishes.add(channel);
    this.#open.add(channel);
    this.#wake();
  }

  retire(): void {
    this.#isRetired = true;
    this.#open.clear();
    this.crash();
  }

  async #live(process: Process): Promise<void> {
    while (this.#process === process) {
      const client = await this.#connect().catch(() => undefined);
      if (client === undefined) {
        await sleep(500); // the broker is away
        continue;
      }
      this.#client = client;
      const host = new ClientHost({
        world: this.#world,
        chance: this.#chance,
        member: this.member,
        client,
        refuses: this.#refuses,
        isThere: () => this.#client === client,
      });
      void this.#follow(client, host);
      await host.run();
    }
  }

  #connect(): Promise<Member> {
    const { lifecycle, creds } = this.#actor;
    return Member.open({
      space: SPACE,
      lifecycle,
      // Each of its processes may take its copies another way than the one before.
      handOver: this.#chance.often(0.25) ? 'dlv' : 'direct',
      presence: this.#chance.often(0.85),
      link: {
        name: lifecycle.actor,
        servers: [BROKER_URL],
        transport: { kind: 'plain' },
        credentials: () => creds,
      },
    });
  }

  async #follow(member: Member, host: ClientHost): Promise<void> {
    const { ledger } = this.#world;
    // One that relies on that hears nothing live, so no live copy covers for a durable one that it misses.
    const isIn = new Map(this.#chance.often(RELIES_SHARE) ? this.#isIn : []);
    this.#isIn = isIn;
    if ([...isIn.values()].includes(true)) ledger.saw('read without a join');
    while (this.#client === member) {
      const channel = DURABLE.find((c) => isIn.get(c) !== this.#wishes.has(c));
      if (channel === undefined) {
        this.#open.clear();
        await new Promise<void>((ok) => {
          this.#wake = ok;
        });
        continue;
      }
      isIn.delete(channel); // until it is answered nobody can say
      const wanted = this.#wishes.has(channel);
      // It asks for the opposite only when that counts no more.
      const granted = this.#lastWord.asking(wanted ? 'join' : 'leave', channel, 0);
      if (wanted) {
        ledger.joining(this.member, channel);
        const report = await member.join(channel);
        const { durable, generation, joinCursor, lost } = report;
        if (durable && generation !== undefined && joinCursor !== undefined) {
          ledger.joined(this.member, channel, { generation, joinCursor }, lost);
          isIn.set(channel, true);
        }
      } else {
        ledger.leaving(this.member, channel);
        host.leaving(channel);
        const left = await member.leave(channel);
        if (left.kind === 'done') {
          ledger.left(this.member, channel, this.#world.nextGeneration());
          isIn.set(channel, false);
        }
      }
      if (isIn.has(channel)) granted();
      else if (this.#client === member && this.#turnsBack()) this.turn(channel);
      if (isIn.get(channel) !== this.#wishes.has(channel)) await sleep(300);
    }
  }
}
