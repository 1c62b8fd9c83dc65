import { type Item, Member } from '@plane3/member';
import { type LifecycleKey, lifecycleKey } from '@plane3/protocol';
import type { Chance } from '../host/chance.ts';
import { Process } from '../host/process.ts';
import { LastWord } from './last-word.ts';
import { reading } from './no-mail.ts';
import type { Inhabitant, Whims } from './person.ts';
import { sleep } from './sleep.ts';
import { type Actor, BROKER_URL, DURABLE, SPACE } from './stage.ts';
import { broken } from './violation.ts';
import type { World } from './world.ts';

/** A host may take so long over a direct message, while it reads on: longer than a broker is away. */
const DIRECT_HELD_MS_MAX = 10_000;
/** So long a join or a leave of our client counts, also behind its process. */
const REQUEST_COUNTS_MS = 10_000;
/** Of its reads. A false "no mail" is mostly said by one that does not wait. */
const WAITS_MS = [0, 0, 300, 5_000];
const POLL_PAUSE_MS_MAX = 1_000;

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
    const { lifecycle, creds } = this.#actor;
    while (this.#process === process) {
      try {
        const member = await Member.open({
          space: SPACE,
          lifecycle,
          // Each of its processes may take its copies another way than the one before.
          handOver: this.#chance.often(0.25) ? 'dlv' : 'direct',
          link: {
            name: lifecycle.actor,
            servers: [BROKER_URL],
            transport: { kind: 'plain' },
            credentials: () => creds,
          },
        });
        this.#client = member;
        void this.#follow(member);
        await this.#receive(member);
      } catch {
        await sleep(500); // the broker is away
      }
    }
  }

  async #follow(member: Member): Promise<void> {
    const { ledger } = this.#world;
    const isIn = new Map<string, boolean>();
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

  async #receive(member: Member): Promise<void> {
    const confirmed = new Set<string>();
    while (this.#client === member) {
      const waitMs = this.#chance.pick(WAITS_MS);
      const saidNoMail = reading(this.#world, this.member);
      const { items: read, notices, mail, more } = await member.receive({ maxEntries: 8, waitMs });
      if (read.length === 0 && mail === 'answered' && more === 0 && this.#client === member)
        saidNoMail();
      for (const item of read) if (item.kind === 'direct') void this.#workOn(item, confirmed);
      const all = read.filter((item) => item.kind !== 'direct');
      const refused = all.filter((item) => item.kind === 'durable' && this.#refuses(item.seq ?? 0));
      const items = all.filter((item) => !refused.includes(item));
      // Before anything is waited for: what the client has given out, no leave takes back.
      for (const item of items)
        if (item.kind === 'durable') this.#world.ledger.surfaced(this.member, item.seq ?? 0, true);
        else this.#world.ledger.surfacedByText(this.member, item.text);
      for (const { text, kind } of all)
        this.#world.ledger.shown(this.member, text, kind === 'durable' ? 'daemon' : 'broker');
      for (const n of notices)
        if (n.reason === 'lost') {
          this.#world.ledger.losses.told(this.member, {
            channel: n.channel,
            from: n.from,
            to: n.to,
          });
          await n.confirm();
        }
      for (const item of items) await this.#confirm(item);
      for (const item of refused) await item.refuse('not this one');
      if (read.length === 0 && waitMs === 0) await sleep(this.#chance.next() * POLL_PAUSE_MS_MAX);
    }
  }

  /** `confirmed`: texts of the direct messages that this process is done with. */
  async #workOn(item: Item, confirmed: Set<string>): Promise<void> {
    const { ledger } = this.#world;
    ledger.direct.shown(item.text);
    if (confirmed.has(item.text))
      this.#world.broke(broken('nothing confirmed comes again', `"${item.text}"`));
    if (this.#chance.often(0.7)) await sleep(this.#chance.next() * DIRECT_HELD_MS_MAX);
    ledger.direct.confirming(item.text);
    confirmed.add(item.text);
    if ((await item.confirm()).kind === 'done') ledger.saw('confirmed a direct message');
  }

  async #confirm(item: Item): Promise<void> {
    const { ledger } = this.#world;
    if (this.#chance.often(0.2)) await sleep(this.#chance.next() * 500);
    if (item.kind === 'durable') ledger.acked(this.member, item.seq);
    else ledger.ackedByText(this.member, item.text);
    const confirmed = await item.confirm();
    if (confirmed.kind === 'done') ledger.saw(`confirmed a ${item.kind} copy`);
  }
}
