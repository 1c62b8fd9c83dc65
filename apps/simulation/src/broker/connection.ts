import { type Permissions, rightsOf } from './rights.ts';
import { CommandReader, type Commands, frame, type Message } from './wire.ts';

/** The way back to a client. */
export interface ClientSocket {
  write(bytes: Buffer): void;
  close(): void;
}

export interface Subscription {
  readonly connection: Connection;
  readonly subject: string;
  readonly queue: string;
  readonly sid: string;
  /** Ends after so many more; `Infinity` until it is told. */
  left: number;
}

/** Where its messages go. */
export interface Home {
  readonly name: string;
  send(to: string, m: Message): void;
  publish(from: Connection, m: Message): void;
  subscribed(s: Subscription): void;
  unsubscribed(s: Subscription): void;
}

/** Who a client turned out to be. */
export interface Login {
  readonly account: Home;
  readonly token?: string;
  readonly permissions: Permissions | undefined;
}

export interface ConnectionPorts {
  /** `undefined`: refused. */
  login(options: Readonly<Record<string, unknown>>): Login | undefined;
  /** Told of each message that comes in, before it has any effect. */
  onPublish(c: Connection, m: Message): void;
  /** The broker's own answer, where it is asked itself. */
  answer(m: Message): Message | undefined;
  closed(c: Connection): void;
}

const PONG = Buffer.from('PONG\r\n');

/** One client at the broker. */
export class Connection implements Commands {
  readonly #socket: ClientSocket;
  readonly #ports: ConnectionPorts;
  readonly #reader = new CommandReader();
  readonly #subscriptions = new Map<string, Subscription>();
  #login: Login | undefined;
  #rights = rightsOf(undefined);
  #out: Buffer[] = [];
  #closed = false;
  readonly id: number;
  name = '';
  wantsNoResponders = false;
  echoes = true;

  constructor(socket: ClientSocket, ports: ConnectionPorts, greeting: { client_id: number }) {
    this.id = greeting.client_id;
    this.#socket = socket;
    this.#ports = ports;
    this.#say(`INFO ${JSON.stringify(greeting)}`);
    this.flush();
  }

  get login(): Login | undefined {
    return this.#login;
  }

  /** By that very name. */
  subscribes(subject: string): boolean {
    return [...this.#subscriptions.values()].some((s) => s.subject === subject);
  }

  receive(piece: Uint8Array): void {
    if (!this.#closed) this.#reader.read(piece, this);
  }

  /** The socket is gone. */
  end(): void {
    if (this.#closed) return;
    this.#closed = true;
    for (const s of this.#subscriptions.values()) this.#login?.account.unsubscribed(s);
    this.#subscriptions.clear();
    this.#ports.closed(this);
  }

  close(): void {
    this.flush();
    this.#socket.close();
    this.end();
  }

  flush(): void {
    if (this.#out.length === 0 || this.#closed) return;
    const out = this.#out;
    this.#out = [];
    this.#socket.write(out.length === 1 ? (out[0] as Buffer) : Buffer.concat(out));
  }

  deliver(s: Subscription, m: Message): void {
    if (this.#closed) return;
    frame(s.sid, m, this.#out);
    if (--s.left <= 0) this.#forget(s);
  }

  connect(options: string): void {
    const o = JSON.parse(options) as Record<string, unknown>;
    this.name = String(o['name'] ?? '');
    this.wantsNoResponders = o['no_responders'] === true;
    this.echoes = o['echo'] !== false;
    this.#login = this.#ports.login(o);
    if (this.#login === undefined) {
      this.#say("-ERR 'Authorization Violation'");
      this.close();
      return;
    }
    this.#rights = rightsOf(this.#login.permissions);
  }

  ping(): void {
    this.#out.push(PONG);
  }

  subscribe(subject: string, queue: string, sid: string): void {
    if (this.#login === undefined) return;
    if (!this.#rights.maySubscribe(subject)) {
      const using = queue === '' ? '' : ` using queue "${queue}"`;
      this.#say(`-ERR 'Permissions Violation for Subscription to "${subject}"${using}'`);
      return;
    }
    const left = Number.POSITIVE_INFINITY;
    const s: Subscription = { connection: this, subject, queue, sid, left };
    this.#subscriptions.set(sid, s);
    this.#login.account.subscribed(s);
  }

  unsubscribe(sid: string, max: number): void {
    const s = this.#subscriptions.get(sid);
    if (s === undefined) return;
    if (max > 0) s.left = max;
    else this.#forget(s);
  }

  publish(m: Message): void {
    if (this.#login === undefined) return;
    if (!this.#rights.mayPublish(m.subject)) {
      this.#say(`-ERR 'Permissions Violation for Publish to "${m.subject}"'`);
      return;
    }
    this.#ports.onPublish(this, m);
    const answer = this.#ports.answer(m);
    if (answer === undefined) this.#login.account.publish(this, m);
    else this.#login.account.send(m.reply, answer);
  }

  #forget(s: Subscription): void {
    this.#subscriptions.delete(s.sid);
    this.#login?.account.unsubscribed(s);
  }

  #say(line: string): void {
    this.#out.push(Buffer.from(`${line}\r\n`));
  }
}
