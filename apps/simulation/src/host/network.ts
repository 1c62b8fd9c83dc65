import type { Broker } from '../broker/broker.ts';
import type { Connection } from '../broker/connection.ts';
import type { Agenda } from './agenda.ts';
import type { Chance } from './chance.ts';
import type { Process } from './process.ts';
import { SimulatedSocket } from './socket.ts';

/** One way of a connection: what is sent arrives late, in order, or not at all. */
class Pipe {
  /** When that was sent which arrived last. */
  sentAtMs = 0;
  readonly #o: { readonly agenda: Agenda; readonly owner: Process; delayMs(): number };
  readonly #arrived: (bytes: Uint8Array) => void;
  #waiting: Uint8Array[] = [];
  #sentInTurn = -1;
  #busyUntilMs = 0;
  /** Bytes of the last packet that still get through. */
  #cut: number | undefined;
  /** Not sent yet, though its sender has let go of it. */
  #keptBack: Uint8Array[] | undefined;

  constructor(
    o: { readonly agenda: Agenda; readonly owner: Process; delayMs(): number },
    arrived: (bytes: Uint8Array) => void,
  ) {
    this.#o = o;
    this.#arrived = arrived;
  }

  send(bytes: Uint8Array, sentAtMs = this.#o.agenda.nowMs): void {
    if (this.#cut !== undefined) return;
    if (this.#keptBack !== undefined) {
      this.#keptBack.push(bytes);
      return;
    }
    const { agenda } = this.#o;
    // What one turn writes travels together.
    if (this.#sentInTurn === agenda.turns && this.#waiting.length > 0) {
      this.#waiting.push(bytes);
      return;
    }
    this.#sentInTurn = agenda.turns;
    const packet = [bytes];
    this.#waiting = packet;
    this.afterwards(() => {
      if (this.#waiting === packet) this.#waiting = [];
      this.sentAtMs = sentAtMs;
      this.#deliver(packet);
    });
  }

  /** What is sent from now on leaves when the answer is called. */
  keepBack(): () => void {
    const kept: Uint8Array[] = [];
    const sentAtMs = this.#o.agenda.nowMs;
    this.#keptBack = kept;
    return () => {
      this.#keptBack = undefined;
      for (const bytes of kept) this.send(bytes, sentAtMs);
    };
  }

  /** Nothing arrives before that moment. */
  hold(untilMs: number): void {
    this.#busyUntilMs = Math.max(this.#busyUntilMs, untilMs);
  }

  /** Nothing more is sent; of what is on its way so many bytes arrive. */
  cut(bytes: number): void {
    this.#cut ??= bytes;
  }

  /** Happens after all that is on its way has arrived. */
  afterwards(run: () => void): void {
    const { agenda, owner } = this.#o;
    this.#busyUntilMs = Math.max(this.#busyUntilMs, agenda.nowMs + this.#o.delayMs());
    agenda.at(this.#busyUntilMs, owner, run).isArrival = true;
  }

  #deliver(packet: readonly Uint8Array[]): void {
    const whole = packet.length === 1 ? (packet[0] as Uint8Array) : Buffer.concat(packet);
    const part = this.#cut === undefined ? whole : whole.subarray(0, this.#cut);
    if (this.#cut !== undefined) this.#cut -= part.length;
    if (part.length > 0) this.#arrived(part);
  }
}

/** A connection of a process to the broker, as the network sees it. */
export interface Line {
  readonly process: Process;
  /** The broker's end of it. */
  readonly client: Connection | undefined;
  /** When the process sent what the broker got last. */
  readonly sentAtMs: number;
  /** Delays everything on it; the ends notice nothing. */
  hold(ms: number): void;
  /** What its process sends in this turn leaves only when the answer is called. */
  keepBack(): () => void;
  /** Ends it for both sides; what was on its way is lost. */
  cut(): void;
  /** Ends it for the process after the next moment; all that it sent till then arrives so much later. */
  linger(ms: number): void;
}

/** Picks messages; a regular expression does so by their subjects. */
interface Sending {
  test(subject: string, line: Line): boolean;
}

export interface NetworkOptions {
  readonly agenda: Agenda;
  readonly chance: Chance;
  readonly broker: Broker;
  readonly brokerProcess: Process;
}

const ALL = Number.POSITIVE_INFINITY;
/** Of a connection that breaks at most so many bytes still arrive. */
const SENT_MAX = 2_000;
/** A connection that is about to break takes what is sent for so long at most. */
const LINGERS_OPEN_MS = 300;
const PUBLISH = /^H?PUB (\S+)/gm;
const DELAY_MS = { low: 0.05, high: 0.6 };

/** Connects simulated processes to the simulated broker. */
export class Network {
  readonly lines = new Set<Line>();
  /** Processes whose dials are refused. */
  readonly refused = new Set<Process>();
  /** Agents whose key is revoked, by the name of their processes. */
  readonly #shutOut = new Set<string>();
  brokerIsDown = false;
  /** One message in so many takes `slowMs` longer. */
  slow = { oneIn: 0, maxMs: 0 };
  readonly #o: NetworkOptions;
  readonly #waylayers = new Set<{ readonly at: Sending; run(line: Line): void }>();

  constructor(o: NetworkOptions) {
    this.#o = o;
  }

  /** Runs when a process is next about to send on such a subject: what it does to the line meets that message. */
  waylay(at: Sending, run: (line: Line) => void): void {
    this.#waylayers.add({ at, run });
  }

  #sending(line: Line, bytes: Uint8Array): void {
    if (this.#waylayers.size === 0) return;
    for (const [, subject = ''] of Buffer.from(bytes).toString('latin1').matchAll(PUBLISH))
      for (const w of this.#waylayers)
        if (w.at.test(subject, line) && this.#waylayers.delete(w)) w.run(line);
  }

  /** `undefined` once it has ended, though its last words may still arrive. */
  lineOf(client: Connection): Line | undefined {
    for (const line of this.lines) if (line.client === client) return line;
    return undefined;
  }

  /** Ends the connections of all processes of that name, and lets none in until the answer is called. */
  shutOut(name: string): () => void {
    this.#shutOut.add(name);
    for (const line of [...this.lines]) if (line.process.name === name) line.cut();
    return () => void this.#shutOut.delete(name);
  }

  readonly connect = (_port: number, _host: string, connected: () => void): SimulatedSocket => {
    const { agenda } = this.#o;
    const owner = agenda.current;
    const socket = new SimulatedSocket();
    agenda.at(agenda.nowMs + this.#delayMs(), owner, () => {
      if (socket.destroyed) return;
      if (this.brokerIsDown || this.refused.has(owner) || this.#shutOut.has(owner.name)) {
        const refusal = Object.assign(new Error('refused'), { code: 'ECONNREFUSED' });
        socket.emit('error', refusal);
        socket.emit('close');
        return;
      }
      this.#join(socket, owner);
      connected();
    });
    return socket;
  };

  #join(socket: SimulatedSocket, process: Process): void {
    const { agenda, broker, brokerProcess, chance } = this.#o;
    const delayMs = (): number => this.#delayMs();
    let client: Connection | undefined;
    const inward = new Pipe({ agenda, owner: process, delayMs }, (b) => socket.emit('data', b));
    const outward = new Pipe({ agenda, owner: brokerProcess, delayMs }, (b) => {
      if (client !== undefined) broker.receive(client, b);
    });
    let open = true;
    /** So many bytes of what is on its way still arrive. */
    const end = (bytesOut: number, bytesIn: number): void => {
      if (!open) return;
      open = false;
      this.lines.delete(line);
      inward.cut(bytesIn);
      outward.cut(bytesOut);
      outward.afterwards(() => client?.end());
      inward.afterwards(() => {
        if (!socket.destroyed) socket.emit('close');
      });
    };
    const line: Line = {
      process,
      get client() {
        return client;
      },
      get sentAtMs() {
        return outward.sentAtMs;
      },
      hold: (ms) => {
        inward.hold(agenda.nowMs + ms);
        outward.hold(agenda.nowMs + ms);
      },
      keepBack: () => outward.keepBack(),
      linger: (ms) => {
        outward.hold(agenda.nowMs + ms);
        agenda.at(agenda.nowMs + chance.next() * LINGERS_OPEN_MS, brokerProcess, () => end(ALL, 0));
      },
      cut: () => end(chance.below(SENT_MAX), chance.below(SENT_MAX)),
    };
    this.lines.add(line);
    process.onEnd(() => end(chance.often(0.5) ? ALL : chance.below(SENT_MAX), 0));
    socket.attach({
      send: (bytes) => {
        this.#sending(line, bytes);
        outward.send(bytes);
      },
      close: () => end(ALL, 0),
    });
    client = broker.accept({ write: (b) => inward.send(b), close: () => end(0, ALL) });
  }

  #delayMs(): number {
    const { chance } = this.#o;
    const ms = chance.between(DELAY_MS.low, DELAY_MS.high);
    const { oneIn, maxMs } = this.slow;
    return oneIn > 0 && chance.below(oneIn) === 0 ? ms + chance.next() * maxMs : ms;
  }
}
