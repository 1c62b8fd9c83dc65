import { Account } from './account.ts';
import type { BrokerClock } from './clock.ts';
import { type ClientSocket, Connection, type Login } from './connection.ts';
import type { StreamWatch } from './jetstream.ts';
import { remembered } from './remembered.ts';
import type { Permissions } from './rights.ts';
import { disconnectOf, listenersFor, SERVER } from './system.ts';
import type { Message } from './wire.ts';

/** Of the version whose behaviour is followed. */
const VERSION = '2.14.0';
const MAX_PAYLOAD = 1_048_576;

export interface BrokerOptions {
  readonly clock: BrokerClock;
  /** 0 up to 1: which member of a queue group gets a message. */
  readonly random: () => number;
  readonly onPublish?: (c: Connection, m: Message) => void;
  readonly watch?: StreamWatch;
  /** It says that it is one of a cluster. */
  readonly isClustered?: boolean;
}

interface Claims {
  readonly iss: string;
  readonly exp?: number;
  readonly nats: Permissions & { readonly issuer_account?: string };
}

/**
 * A message broker that speaks the client protocol of nats-server and keeps streams in memory:
 * accounts, rights of tokens, JetStream as far as this project uses it. It has no clock and no
 * socket of its own, so that a simulation decides about both.
 */
export class Broker {
  readonly #o: BrokerOptions;
  readonly #accounts = new Map<string, Account>();
  readonly #connections = new Set<Connection>();
  #clients = 0;
  /** Each run of a broker has an id of its own. */
  #startedMs: number;

  constructor(o: BrokerOptions) {
    this.#o = o;
    this.#startedMs = o.clock.wallMs();
  }

  /** Made at the first use. */
  account(name: string): Account {
    return this.#accounts.getOrInsertComputed(
      name,
      () => new Account(name, this.#clock, this.#o.random, this.#o.watch),
    );
  }

  get connections(): ReadonlySet<Connection> {
    return this.#connections;
  }

  /** A client has connected; what comes from it is for `receive`, its end for `end`. */
  accept(socket: ClientSocket): Connection {
    const greeting = {
      server_id: `${SERVER.id}${this.#startedMs}`,
      server_name: SERVER.name,
      version: VERSION,
      proto: 1,
      headers: true,
      jetstream: true,
      max_payload: MAX_PAYLOAD,
      client_id: ++this.#clients,
      ...(this.#o.isClustered === true ? { cluster: 'simulated' } : {}),
    };
    const ports = {
      login: (options: Readonly<Record<string, unknown>>) => this.#login(options),
      onPublish: (c: Connection, m: Message) => this.#o.onPublish?.(c, m),
      answer: (m: Message) => listenersFor(m, this.#connections),
      closed: (c: Connection) => this.#closed(c),
    };
    const connection = new Connection(socket, ports, greeting);
    this.#connections.add(connection);
    return connection;
  }

  receive(c: Connection, piece: Uint8Array): void {
    c.receive(piece);
    this.flush();
  }

  /** Sends what the last event caused. */
  flush(): void {
    for (const c of this.#connections) c.flush();
  }

  /** The process ends and starts again on its store; `forgets` as in JetStream's. */
  restart(forgets: () => boolean = () => false): void {
    this.#startedMs = this.#o.clock.wallMs();
    for (const c of [...this.#connections]) c.close();
    for (const a of this.#accounts.values()) a.jetstream.restart(forgets);
  }

  /** Only the observer has the right to hear it, whichever account it is of. */
  #closed(c: Connection): void {
    this.#connections.delete(c);
    const event = disconnectOf(c);
    if (event === undefined) return;
    for (const a of this.#accounts.values())
      if (a !== c.login?.account) a.send(event.subject, event);
    this.flush();
  }

  /** Whatever a timer of the broker causes is sent at its end. */
  get #clock(): BrokerClock {
    const { clock } = this.#o;
    return {
      wallMs: () => clock.wallMs(),
      after: (ms, run) =>
        clock.after(ms, () => {
          run();
          this.flush();
        }),
    };
  }

  #login(o: Readonly<Record<string, unknown>>): Login | undefined {
    const token = o['jwt'];
    if (typeof token !== 'string') return { account: this.account('$G'), permissions: undefined };
    const claims = claimsOf(token);
    const { nats, iss, exp } = claims;
    if (exp !== undefined && exp * 1_000 <= this.#o.clock.wallMs()) return undefined;
    return { account: this.account(nats.issuer_account ?? iss), permissions: nats, token };
  }
}

const TOKENS_MAX = 256;

/** For all brokers of this process: what stands in a token never changes. */
const claimsOf = remembered(TOKENS_MAX, (token: string): Claims => {
  const payload = Buffer.from(token.split('.')[1] ?? '', 'base64url').toString();
  return JSON.parse(payload) as Claims;
});
