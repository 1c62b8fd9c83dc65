import { connect, createServer, type Server, type Socket } from 'node:net';

export type Direction = 'toServer' | 'toClient';

/** Held bytes per connection and direction; beyond it the sender is paused by back-pressure. */
const HELD_BYTES_MAX = 64 * 1024 * 1024;
const WATCHED_LENGTH_MAX = 200;

/** A TCP relay on a port of its own that can make a network misbehave. */
export interface Relay {
  readonly url: string;
  readonly port: number;
  /** Open client connections. */
  readonly connections: number;
  /** Client connections ever accepted. */
  readonly accepted: number;
  /**
   * Everything that went through in a direction behind the first `from` bytes, as latin1 text; for
   * "this never left" tests. One connection after the other: a frame that came in two chunks has
   * nothing of another between them.
   */
  captured(direction: Direction, from?: number): string;
  /** The same, a text for each connection. */
  capturedApart(direction: Direction, from?: number): string[];
  /** Runs `act` once, right after a chunk with that text has gone through. */
  onceSeen(direction: Direction, text: string, act: () => void): void;
  /** Bytes that are kept back at this moment. */
  heldBytes(direction: Direction): number;
  /** Keeps bytes back, in order, until `release`. Default both directions. */
  hold(direction?: Direction): void;
  release(direction?: Direction): void;
  /** Keeps back what comes for those clients alone that have sent the text; answers how to release it. */
  holdFor(sentText: string): () => void;
  /** Swallows bytes until `pass`. */
  drop(direction?: Direction): void;
  pass(direction?: Direction): void;
  /** Delays every chunk from now on; 0 ends it. */
  delay(ms: number, direction?: Direction): void;
  /** From now on each connection passes so many bytes a second; the rest waits here. */
  narrow(bytesPerS: number, direction?: Direction): void;
  /** Destroys every connection at once (a reset for both sides). */
  cut(): void;
  /** While refusing, a new connection is destroyed as soon as it is accepted. */
  refuse(refusing: boolean): void;
  stop(): Promise<void>;
}

interface Chunk {
  readonly bytes: Buffer;
  readonly dueMs: number;
}

/** One direction of one connection: a queue in order, drained when nothing holds it. */
class Pipe {
  /** This one alone, whatever the mode says. */
  isHeld = false;
  readonly #from: Socket;
  readonly #to: Socket;
  readonly #mode: Mode;
  readonly #queue: Chunk[] = [];
  #queuedBytes = 0;
  /** When a narrow way is through with what it has. */
  #freeAtMs = 0;
  /** The end of what went through: a text that is watched for may come in two chunks. */
  #tail = '';
  #timer: NodeJS.Timeout | undefined;

  constructor(from: Socket, to: Socket, mode: Mode) {
    this.#from = from;
    this.#to = to;
    this.#mode = mode;
    from.on('data', (bytes: Buffer) => this.#take(bytes));
    from.on('end', () => to.end());
    from.on('error', () => {});
    from.on('close', () => {
      clearTimeout(this.#timer);
      to.destroy();
    });
  }

  #take(bytes: Buffer): void {
    if (this.#mode.dropping) return;
    const passMs = (1_000 * bytes.length) / this.#mode.bytesPerS;
    this.#freeAtMs = Math.max(this.#freeAtMs, performance.now()) + passMs;
    this.#queue.push({ bytes, dueMs: this.#freeAtMs + this.#mode.delayMs });
    this.#queuedBytes += bytes.length;
    if (this.#queuedBytes > HELD_BYTES_MAX) this.#from.pause();
    this.drain();
  }

  get heldBytes(): number {
    return this.#queuedBytes;
  }

  drain(): void {
    clearTimeout(this.#timer);
    while (!this.#mode.holding && !this.isHeld) {
      const head = this.#queue[0];
      if (head === undefined) return;
      const waitMs = head.dueMs - performance.now();
      if (waitMs > 0) {
        this.#timer = setTimeout(() => this.drain(), waitMs);
        return;
      }
      this.#queue.shift();
      this.#queuedBytes -= head.bytes.length;
      if (this.#queuedBytes <= HELD_BYTES_MAX) this.#from.resume();
      this.#mode.captured.push({ pipe: this, bytes: head.bytes });
      this.#to.write(head.bytes);
      this.#tell(head.bytes);
    }
  }

  #tell(bytes: Buffer): void {
    if (this.#mode.watches.size === 0) return;
    const seen = this.#tail + bytes.toString('latin1');
    this.#tail = seen.slice(-WATCHED_LENGTH_MAX);
    for (const watch of this.#mode.watches) {
      if (!seen.includes(watch.text)) continue;
      this.#mode.watches.delete(watch);
      watch.act();
    }
  }
}

interface Watch {
  readonly text: string;
  readonly act: () => void;
}

interface Mode {
  holding: boolean;
  dropping: boolean;
  delayMs: number;
  bytesPerS: number;
  readonly captured: { readonly pipe: Pipe; readonly bytes: Buffer }[];
  readonly watches: Set<Watch>;
}

const newMode = (): Mode => ({
  holding: false,
  dropping: false,
  delayMs: 0,
  bytesPerS: Number.POSITIVE_INFINITY,
  captured: [],
  watches: new Set(),
});

class TcpRelay implements Relay {
  accepted = 0;
  readonly #modes: Record<Direction, Mode> = { toServer: newMode(), toClient: newMode() };
  readonly #pipes = new Map<Socket, readonly [toServer: Pipe, toClient: Pipe]>();
  readonly #server: Server;
  readonly #target: { readonly host: string; readonly port: number };
  #refusing = false;
  port = 0;

  constructor(target: { host: string; port: number }) {
    this.#target = target;
    this.#server = createServer((client) => this.#accept(client));
  }

  get url(): string {
    return `nats://127.0.0.1:${this.port}`;
  }
  get connections(): number {
    return this.#pipes.size;
  }

  async listen(): Promise<void> {
    await new Promise<void>((ok, no) => {
      this.#server.once('error', no);
      this.#server.listen(0, '127.0.0.1', () => ok());
    });
    this.port = (this.#server.address() as { port: number }).port;
  }

  captured(direction: Direction, from?: number): string {
    return this.capturedApart(direction, from).join('');
  }
  capturedApart(direction: Direction, from = 0): string[] {
    return [...this.#capturedBy(direction, from).values()];
  }
  #capturedBy(direction: Direction, from: number): Map<Pipe, string> {
    const apart = new Map<Pipe, Buffer[]>();
    let skip = from;
    for (const { pipe, bytes } of this.#modes[direction].captured) {
      const rest = bytes.subarray(skip);
      skip = Math.max(0, skip - bytes.length);
      if (rest.length === 0) continue;
      apart.getOrInsert(pipe, []).push(rest);
    }
    return new Map([...apart].map(([pipe, all]) => [pipe, Buffer.concat(all).toString('latin1')]));
  }
  onceSeen(direction: Direction, text: string, act: () => void): void {
    this.#modes[direction].watches.add({ text, act });
  }
  heldBytes(direction: Direction): number {
    const at = direction === 'toServer' ? 0 : 1;
    return [...this.#pipes.values()].reduce((sum, pipes) => sum + pipes[at].heldBytes, 0);
  }
  hold(direction?: Direction): void {
    this.#set(direction, (m) => {
      m.holding = true;
    });
  }
  release(direction?: Direction): void {
    this.#set(direction, (m) => {
      m.holding = false;
    });
  }
  holdFor(sentText: string): () => void {
    const sent = this.#capturedBy('toServer', 0);
    const held = [...this.#pipes.values()]
      .filter(([toServer]) => sent.get(toServer)?.includes(sentText))
      .map(([, toClient]) => toClient);
    if (held.length === 0) throw new Error(`no connection has sent ${sentText}`);
    for (const pipe of held) pipe.isHeld = true;
    return () => {
      for (const pipe of held) {
        pipe.isHeld = false;
        pipe.drain();
      }
    };
  }
  drop(direction?: Direction): void {
    this.#set(direction, (m) => {
      m.dropping = true;
    });
  }
  pass(direction?: Direction): void {
    this.#set(direction, (m) => {
      m.dropping = false;
    });
  }
  delay(ms: number, direction?: Direction): void {
    this.#set(direction, (m) => {
      m.delayMs = ms;
    });
  }
  narrow(bytesPerS: number, direction?: Direction): void {
    this.#set(direction, (m) => {
      m.bytesPerS = bytesPerS;
    });
  }
  cut(): void {
    for (const client of [...this.#pipes.keys()]) client.destroy();
  }
  refuse(refusing: boolean): void {
    this.#refusing = refusing;
  }
  async stop(): Promise<void> {
    this.cut();
    await new Promise<void>((ok) => this.#server.close(() => ok()));
  }

  #accept(client: Socket): void {
    this.accepted++;
    if (this.#refusing) {
      client.on('error', () => {});
      client.destroy();
      return;
    }
    const server = connect(this.#target.port, this.#target.host);
    client.setNoDelay(true);
    server.setNoDelay(true);
    this.#pipes.set(client, [
      new Pipe(client, server, this.#modes.toServer),
      new Pipe(server, client, this.#modes.toClient),
    ]);
    client.on('close', () => this.#pipes.delete(client));
  }

  #set(direction: Direction | undefined, change: (m: Mode) => void): void {
    for (const d of direction === undefined ? (['toServer', 'toClient'] as const) : [direction])
      change(this.#modes[d]);
    for (const pipes of this.#pipes.values()) for (const p of pipes) p.drain();
  }
}

/** A relay in front of `target`, a URL or a port of 127.0.0.1. */
export async function startRelay(target: string | number): Promise<Relay> {
  const url = typeof target === 'number' ? undefined : new URL(target);
  const relay = new TcpRelay(
    url === undefined
      ? { host: '127.0.0.1', port: target as number }
      : { host: url.hostname, port: Number(url.port) },
  );
  await relay.listen();
  return relay;
}
