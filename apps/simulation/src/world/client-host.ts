import type { Item, Member, Notice, ReceiveOptions } from '@plane3/member';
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
 * The program around our client, for one process. It reads, alone or twice at once or in slices, peeks and gives reads up; or it
 * has a handler called, which sometimes fails.
 */
export class ClientHost {
  readonly #o: HostOptions;
  /** Its reads hold one message, and a long one in slices. */
  readonly #isNarrow: boolean;
  /** By their texts: what it was given and has not answered for, with its channel, and what it is done with. */
  readonly #has = new Map<string, string | undefined>();
  readonly #confirmed = new Set<string>();
  /** Those without an id that it was given by a live copy, with their channels. */
  readonly #idless = new Map<string, string | undefined>();
  /** What it had of either kind when it left their channel: the client forgets those, and a leave may end nothing. */
  readonly #forgotten = new Set<string>();

  constructor(options: HostOptions) {
    this.#o = options;
    this.#isNarrow = options.chance.often(0.25);
  }

  async run(): Promise<void> {
    const { chance } = this.#o;
    if (chance.often(0.3)) return this.#handle();
    // Two that slice the same message would both be given it.
    await Promise.all([this.#read(), !this.#isNarrow && chance.often(0.3) && this.#read()]);
  }

  leaving(channel: string): void {
    for (const [text, of] of [...this.#has, ...this.#idless])
      if (of === channel) this.#forgotten.add(text);
  }

  async #read(): Promise<void> {
    const { world, chance, client, member, isThere } = this.#o;
    let continuation: string | undefined;
    while (isThere()) {
      const wish = this.#wish(continuation);
      const saidNoMail = reading(world, member);
      const { items, slice, notices, mail, more } = await client.receive(wish);
      const isEmpty = items.length === 0 && slice === undefined;
      if (isEmpty && mail === 'answered' && more === 0 && isThere()) saidNoMail();
      if (wish.peek && !isEmpty) world.mark('peeked');
      if (slice?.item !== undefined) world.ledger.saw('read in slices');
      continuation = slice?.continuation;
      const given = slice?.item === undefined ? items : [slice.item];
      await this.#take(wish.peek ? [] : given, notices);
      if (isEmpty && wish.waitMs === 0) await sleep(chance.next() * POLL_PAUSE_MS_MAX);
    }
  }

  #wish(continuation: string | undefined): ReceiveOptions {
    const { chance } = this.#o;
    const ended = new AbortController();
    if (chance.often(0.1)) setTimeout(() => ended.abort(), chance.next() ** 4 * 1_000);
    return {
      maxEntries: 8,
      waitMs: chance.pick(WAITS_MS),
      peek: chance.often(0.1),
      signal: ended.signal,
      ...(this.#isNarrow && { maxBytes: 1 }),
      ...(continuation !== undefined && chance.often(0.9) && { continuation }),
    };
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
  #given(item: Item): boolean {
    const { kind, text, channel, seq = 0 } = item;
    const { world, member, refuses } = this.#o;
    const { ledger } = world;
    const law = this.#brokenBy(item);
    if (law !== undefined) world.broke(broken(law, `"${text}"`));
    this.#has.set(text, channel);
    if (kind === 'live' && item.id === '') this.#idless.set(text, channel);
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

  #brokenBy({ kind, text, seq }: Item): string | undefined {
    if (kind === 'durable' && seq === undefined) return 'what is owed bears its sequence';
    if (this.#forgotten.has(text)) return undefined;
    if (this.#confirmed.has(text)) return 'nothing confirmed comes again';
    return this.#has.has(text) ? 'one surfacing at a time' : undefined;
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
