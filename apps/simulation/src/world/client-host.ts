import type { Item, Member, Notice } from '@plane3/member';
import type { LifecycleKey } from '@plane3/protocol';
import type { Chance } from '../host/chance.ts';
import { reading } from './no-mail.ts';
import { sleep } from './sleep.ts';
import { broken } from './violation.ts';
import type { World } from './world.ts';

/** A host may take so long over a direct message, while it reads on: longer than a broker is away. */
const DIRECT_HELD_MS_MAX = 10_000;
const WORK_MS_MAX = 500;
/** Of its reads. A false "no mail" is mostly said by one that does not wait. */
const WAITS_MS = [0, 0, 300, 5_000];
const POLL_PAUSE_MS_MAX = 1_000;
/** Then a handler is stopped, and the next one begins. */
const HANDLES_MS_MAX = 20_000;

export interface HostOptions {
  readonly world: World;
  readonly chance: Chance;
  readonly member: LifecycleKey;
  readonly client: Member;
  readonly refuses: (seq: number) => boolean;
  /** Its process has not ended, nor begun to close. */
  readonly isThere: () => boolean;
}

/**
 * The program around our client, for one process. It reads, alone or twice at once, peeks and gives reads up; or it
 * has a handler called, which sometimes fails.
 */
export class ClientHost {
  readonly #o: HostOptions;
  /** By their texts: what it was given and has not answered for, and what it is done with. */
  readonly #has = new Set<string>();
  readonly #confirmed = new Set<string>();

  constructor(options: HostOptions) {
    this.#o = options;
  }

  async run(): Promise<void> {
    const { chance } = this.#o;
    if (chance.often(0.3)) return this.#handle();
    await Promise.all([this.#read(), chance.often(0.25) && this.#read()]);
  }

  async #read(): Promise<void> {
    const { world, chance, client, member, isThere } = this.#o;
    while (isThere()) {
      const [waitMs, peek] = [chance.pick(WAITS_MS), chance.often(0.1)];
      const ended = new AbortController();
      if (chance.often(0.1)) setTimeout(() => ended.abort(), chance.next() ** 4 * 1_000);
      const saidNoMail = reading(world, member);
      const got = await client.receive({ maxEntries: 8, waitMs, peek, signal: ended.signal });
      const isEmpty = got.items.length === 0;
      if (isEmpty && got.mail === 'answered' && got.more === 0 && isThere()) saidNoMail();
      if (peek && !isEmpty) world.ledger.saw('peeked');
      await this.#take(peek ? [] : got.items, got.notices);
      if (isEmpty && waitMs === 0) await sleep(chance.next() * POLL_PAUSE_MS_MAX);
    }
  }

  async #take(items: readonly Item[], notices: readonly Notice[]): Promise<void> {
    // Before anything is waited for: what the client has given out, no leave takes back.
    const refused = items.filter((item) => !this.#given(item));
    const taken = items.filter((item) => !refused.includes(item));
    for (const item of taken) if (item.kind === 'direct') void this.#confirm(item);
    for (const notice of notices) {
      this.#told(notice);
      if (notice.reason === 'lost') await notice.confirm();
    }
    for (const item of taken) if (item.kind !== 'direct') await this.#confirm(item);
    for (const item of refused) await this.#refuse(item);
  }

  async #handle(): Promise<void> {
    const { world, chance, client, isThere } = this.#o;
    const handler = async (item: Item): Promise<void> => {
      if (chance.often(0.1)) {
        world.ledger.saw('handler failed');
        throw new Error('not now');
      }
      if (!this.#given(item)) return this.#refuse(item);
      if (chance.often(0.2)) await sleep(chance.next() * WORK_MS_MAX);
      this.#confirming(item);
    };
    while (isThere()) {
      const stop = client.handle(handler, { onNotice: (notice) => this.#told(notice) });
      await sleep(chance.next() * HANDLES_MS_MAX);
      await stop();
    }
  }

  /** Whether it takes it. */
  #given({ kind, text, seq = 0 }: Item): boolean {
    const { world, member, refuses } = this.#o;
    const { ledger } = world;
    if (kind === 'durable' && seq === 0)
      world.broke(broken('what is owed bears its sequence', text));
    if (this.#confirmed.has(text))
      world.broke(broken('nothing confirmed comes again', `"${text}"`));
    if (this.#has.has(text)) world.broke(broken('one surfacing at a time', `"${text}"`));
    this.#has.add(text);
    if (kind === 'direct') {
      ledger.direct.shown(text);
      return true;
    }
    const isRefused = kind === 'durable' && refuses(seq);
    if (kind !== 'durable') ledger.surfacedByText(member, text);
    else if (!isRefused) ledger.surfaced(member, seq, true);
    ledger.shown(member, text, kind === 'durable' ? 'daemon' : 'broker');
    return !isRefused;
  }

  #told(notice: Notice): void {
    if (notice.reason === 'lost') this.#o.world.ledger.losses.told(this.#o.member, notice);
  }

  async #confirm(item: Item): Promise<void> {
    const { world, chance } = this.#o;
    const isDirect = item.kind === 'direct';
    if (chance.often(isDirect ? 0.7 : 0.2))
      await sleep(chance.next() * (isDirect ? DIRECT_HELD_MS_MAX : WORK_MS_MAX));
    this.#confirming(item);
    if ((await item.confirm()).kind !== 'done') return;
    world.ledger.saw(isDirect ? 'confirmed a direct message' : `confirmed a ${item.kind} copy`);
  }

  #confirming({ kind, text, seq }: Item): void {
    const { world, member } = this.#o;
    if (kind === 'direct') world.ledger.direct.confirming(text);
    else if (kind === 'durable') world.ledger.acked(member, seq);
    else world.ledger.ackedByText(member, text);
    this.#has.delete(text);
    this.#confirmed.add(text);
  }

  async #refuse(item: Item): Promise<void> {
    this.#has.delete(item.text);
    await item.refuse('not this one');
  }
}
