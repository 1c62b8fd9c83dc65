import { encodeUser, fmtCreds } from '@nats-io/jwt';
import { createUser } from '@nats-io/nkeys';
import { Caller } from '@plane3/endpoint/nats';
import { type Link, type Msg, openLink } from '@plane3/link';
import {
  HEADER,
  handAckSubject,
  handOverDurable,
  handSubject,
  type Lifecycle,
  lifecycleKey,
} from '@plane3/protocol';
import type { Mode } from './taker.ts';
import { must, NAMES, type World } from './world.ts';

/** The daemon answers `unavailable` when a request's time is over, as on a busy machine; an agent then asks again. */
const TRIES_MAX = 5;
const { prefix, streams } = NAMES;
const PULL_MS = 5_000;
const PULL_MAX = 512;
const NS_PER_MS = 1e6;
const WINDOW = { mode: 'direct', window: 64, bytes: 1024 * 1024 };
const EMPTY = new Uint8Array(0);

interface One {
  readonly lifecycle: Lifecycle;
  readonly caller: Caller;
}

/**
 * Many members at the price of one: all speak over one connection whose credential may do anything
 * in the space account, as none of a mesh may. They confirm at once whatever comes.
 */
export class Crowd {
  readonly #link: Link;
  readonly #all: readonly One[];
  readonly #ears: { unsubscribe(): void }[] = [];
  /** Those who have had a copy, with how many copies there were by then. */
  readonly #firsts = new Map<string, number>();
  #received = 0;

  private constructor(link: Link, all: readonly One[]) {
    this.#link = link;
    this.#all = all;
  }

  /** @param all whose rights rows stand already */
  static async of(world: World, all: readonly Lifecycle[]): Promise<Crowd> {
    const { trust } = world;
    const user = createUser();
    const every = { allow: ['>'], deny: [] };
    const rights = { pub: every, sub: every };
    const signer = trust.signer('space');
    const jwt = await encodeUser('crowd', user, trust.accountKey('space'), rights, { signer });
    const creds = fmtCreds(jwt, user);
    const link = await openLink({
      name: 'crowd',
      servers: [world.nats.url],
      transport: { kind: 'plain' },
      credentials: () => creds,
    });
    const open = async (lifecycle: Lifecycle): Promise<One> => {
      return { lifecycle, caller: must(await Caller.open({ link, prefix, caller: lifecycle })) };
    };
    return new Crowd(link, await Promise.all(all.map(open)));
  }

  /** Copies, repeated ones too. */
  get received(): number {
    return this.#received;
  }

  /** How many copies there were when the last of them had its first one. */
  get receivedByFirsts(): number {
    return this.#firsts.size < this.#all.length
      ? Number.POSITIVE_INFINITY
      : Math.max(...this.#firsts.values());
  }

  async join(channel: string): Promise<void> {
    await this.#ask('join', { channel });
  }

  async attach(mode: Mode): Promise<void> {
    if (mode === 'dlv') {
      for (const one of this.#all) this.#pull(one.lifecycle);
      return;
    }
    for (const { lifecycle } of this.#all) this.#listen(lifecycle);
    await this.#ask('attach', WINDOW);
  }

  async detach(): Promise<void> {
    for (const ear of this.#ears.splice(0)) ear.unsubscribe();
    await this.#ask('detach', WINDOW);
  }

  close(): Promise<void> {
    return this.#link.close();
  }

  async #ask(command: 'join' | 'attach' | 'detach', args: object): Promise<void> {
    const ask = async ({ caller }: One): Promise<void> => {
      for (let tries = 1; ; tries++) {
        const a = await caller.call(command, args as never, { deadlineMs: 20_000 });
        if (a.ok) return;
        if (a.code !== 'unavailable' || tries === TRIES_MAX) throw new Error(JSON.stringify(a));
      }
    };
    await Promise.all(this.#all.map(ask));
  }

  #hear(subject: string, take: (m: Msg) => void): void {
    this.#ears.push(
      this.#link.nc.subscribe(subject, {
        callback: (error, m) => {
          if (error === null) take(m);
        },
      }),
    );
  }

  #count(member: string): void {
    this.#received++;
    if (!this.#firsts.has(member)) this.#firsts.set(member, this.#received);
  }

  #listen(lifecycle: Lifecycle): void {
    let tokens: string[] = [];
    const confirm = (): void => {
      this.#link.publish(handAckSubject(prefix, lifecycle), Buffer.from(JSON.stringify(tokens)));
      tokens = [];
    };
    this.#hear(handSubject(prefix, lifecycle), (m) => {
      this.#count(m.subject);
      if (tokens.push(m.headers?.get(HEADER.token) ?? '') === 1) setImmediate(confirm);
    });
  }

  #pull(lifecycle: Lifecycle): void {
    const inbox = `${this.#link.inboxPrefix}.${lifecycleKey(lifecycle)}`;
    const subject = `$JS.API.CONSUMER.MSG.NEXT.${streams.dlv}.${handOverDurable(lifecycle)}`;
    const request = Buffer.from(JSON.stringify({ batch: PULL_MAX, expires: PULL_MS * NS_PER_MS }));
    const pull = (): void => this.#link.publish(subject, request, { reply: inbox });
    this.#hear(inbox, (m) => {
      if (m.subject === inbox) return pull(); // a status: the time is over
      this.#count(inbox);
      m.respond(EMPTY);
    });
    pull();
  }
}
