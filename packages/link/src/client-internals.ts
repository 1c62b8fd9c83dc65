import { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { checkServerIdentity, type PeerCertificate, TLSSocket } from 'node:tls';
// Not from `nats-core`: in a host with several copies of that, these are the ones that connections use.
import {
  ConnectionError,
  type ConnectionOptions,
  connect,
  getTransportFactory,
  Kind,
  type Msg,
  MsgHdrsImpl,
  type NatsConnection,
  Parser,
  type ParserEvent,
  ProtocolHandler,
  type Server,
  type ServerInfo,
  Servers,
  type Transport,
} from '@nats-io/transport-node';
import { BROKER_HEADERS } from '@plane3/protocol';
import { FrameReader } from './frame-reader.ts';
import { readHeaderLines } from './header-lines.ts';

/**
 * The one place that reaches into the client, whose version is pinned exactly. Its public
 * interface cannot say "give up this dial, stay in the reconnect loop": an authenticator that
 * throws closes the connection for good, and a `close()` during a dial lets that dial go on to a
 * connection that nobody owns. Both are shown by tests, so that a new client version is noticed.
 */
interface Internals {
  readonly protocol?: {
    outMsgs: number;
    outBytes: number;
    readonly outbound: { readonly buffers: Uint8Array[]; byteLength: number };
    readonly pendingLimit: number;
    sendCommand(frame: Uint8Array): void;
    flushPending(): void;
    readonly transport?: { discard(): void };
    readonly connectError?: ((e: Error) => void) | undefined;
  };
}

type Address = Parameters<Transport['connect']>[0];
/** What is used here of the client's class of that name. */
interface NodeTransport extends Transport {
  readonly options: ConnectionOptions;
  readonly connected: boolean;
  /** The socket of a dial or a handshake that is under way. */
  readonly pending: Socket;
  socket: Socket;
  /** The greeting that is parsed once TLS stands, and all that has been read. */
  infoLine: Uint8Array;
  yields: Uint8Array[];
  dial(to: Address): Promise<Socket>;
  peekInfo(): Promise<ServerInfo>;
  startTLS(): Promise<Socket>;
  tlsFirst(to: Address): Promise<Socket>;
}

/** That class is not exported. A connect names its maker, also one whose options are refused before any dial. */
function transportPrototype(): NodeTransport {
  connect({ servers: ['not-with-a-port.invalid'], port: 1 }).catch(() => {});
  return Object.getPrototypeOf(getTransportFactory()?.factory?.());
}
const transports = transportPrototype();

const handlerOf = (nc: NatsConnection): ProtocolHandler =>
  (nc as unknown as { protocol: ProtocolHandler }).protocol;

/** The client times the pause between two dials by the wall clock: set back an hour, it would dial an hour later. */
const { selectServer } = Servers.prototype;
Servers.prototype.selectServer = function selectDialledBefore(this: Servers) {
  const server = selectServer.call(this);
  if (server !== undefined) server.lastConnect = Math.min(server.lastConnect, Date.now());
  return server;
};

/**
 * Whoever is on the way can have written a greeting that came before TLS. A broker from 2.12 on says
 * it all again within TLS, right behind its first answer to a ping.
 */
export const isGreetedUnproved = (nc: NatsConnection): boolean =>
  greetsBeforeTls(handlerOf(nc).options);
const greetsBeforeTls = ({ tls }: ConnectionOptions): boolean =>
  tls !== null && tls !== undefined && tls.handshakeFirst !== true;

/** A broker's is below a kilobyte, and some 30 bytes more for each address of its cluster. */
const GREETING_BYTES_MAX = 64 << 10;

/** The listener has closed before the end of its first line. */
export class UngreetedError extends ConnectionError {}
const foreignGreeting = () => new ConnectionError('the greeting is not that of a broker');

/** The client takes any JSON for a greeting, and tells of a close by rejecting with nothing. */
const { peekInfo } = transports;
async function greetingOf(transport: NodeTransport): Promise<ServerInfo> {
  const said: ServerInfo | null = await peekInfo
    .call(transport)
    .catch((e: unknown) => {
      if (e === undefined) throw new UngreetedError('closed without a greeting');
      const isOfSocket = e instanceof ConnectionError || Object.hasOwn(Object(e), 'code');
      throw isOfSocket ? e : foreignGreeting();
    })
    // Nobody else listens until TLS begins: a reset would end the process.
    .finally(() => transport.socket.on('error', () => {}));
  const areTexts = [said?.nonce ?? '', said?.version].every((x) => typeof x === 'string');
  if (!said || !areTexts || !/^\d+\.\d+\.\d+/.test(said.version)) throw foreignGreeting();
  return said;
}

/**
 * The client reads a greeting before TLS without end, and believes it: it does without headers on its word.
 * So it gets one line of our making.
 */
transports.peekInfo = function peekWarily(this: NodeTransport) {
  if (this.options.tls === null) return greetingOf(this).then(unlessTlsDemanded);
  if (!greetsBeforeTls(this.options)) return greetingOf(this);
  const { socket } = this;
  socket.on('data', () => {
    if (socket.bytesRead <= GREETING_BYTES_MAX) return;
    // `destroy` would tell it a tick later: if these bytes end the line, nobody listens by then.
    socket.emit('error', new ConnectionError('the greeting does not end'));
    socket.destroy();
  });
  return greetingOf(this).then((said) => {
    if (socket.destroyed) throw foreignGreeting();
    if (!said.tls_required && !said.tls_available)
      throw mismatch('the broker offers no TLS', 'ERR_TLS_NOT_OFFERED');
    const info = { ...said, tls_required: true, headers: true, connect_urls: [] };
    this.infoLine = Buffer.from(`INFO ${JSON.stringify(info)}\r\n`);
    this.yields = [this.infoLine];
    return info;
  });
};

/** The client refuses too, with an error that only its text tells from that of a broker that is away. */
const mismatch = (why: string, code: string) => Object.assign(new ConnectionError(why), { code });

function unlessTlsDemanded(said: ServerInfo): ServerInfo {
  if (!said.tls_required) return said;
  throw mismatch('the broker demands TLS', 'ERR_TLS_DEMANDED');
}

const dialWatchers = new WeakMap<ConnectionOptions, (why: unknown) => void>();
/** The client tells nobody why a dial of a reconnect has failed. */
export function onDialFailed(nc: NatsConnection, tell: (why: unknown) => void): void {
  dialWatchers.set(handlerOf(nc).options, tell);
}

/**
 * The client gives up at the second refusal in a row. A first connect needs that: each greeting of a cluster puts the
 * brokers that have refused back into its pool, and it would dial them without a pause until its time is over.
 */
export function dialOnWhenRefused(nc: NatsConnection): void {
  handlerOf(nc).options.ignoreAuthErrorAbort = true;
}

const { connect: connectTransport } = transports;
transports.connect = function connectNamed(this: NodeTransport, to, options) {
  // It checks an address that a broker has named for that broker's name. The certificate may be for the address.
  const orAddress = (name: string, cert: PeerCertificate) =>
    checkServerIdentity(name, cert) && checkServerIdentity(to.hostname, cert);
  const isGuessed = (to as Partial<Server>).gossiped && !('servername' in (options.tls ?? {}));
  const tls = {
    host: to.hostname,
    ...(isGuessed && { checkServerIdentity: orAddress }),
    ...options.tls,
  };
  const connecting = connectTransport.call(this, to, options.tls ? { ...options, tls } : options);
  connecting.catch((e: unknown) => dialWatchers.get(options)?.(e));
  return connecting;
};

/** The TCP socket of each dial, also under TLS: only that one can be reset. */
const sockets = new WeakMap<object, Socket>();
const { dial } = transports;
transports.dial = function dialKept(this: NodeTransport, to) {
  const dialling = dial.call(this, to);
  sockets.set(this, this.pending);
  return dialling;
};
transports.tlsFirst = async function tlsOverKept(this: NodeTransport, to) {
  this.socket = await this.dial(to);
  return this.startTLS();
};

/**
 * Of a connection that the client gives up the kernel goes on sending what it has, behind what the next
 * connection says. A reset ends that.
 */
ProtocolHandler.prototype.disconnect = function disconnectByReset(this: ProtocolHandler) {
  this.dispatchStatus({ type: 'staleConnection' });
  const transport = this.transport as NodeTransport;
  if (!transport.connected) return;
  reset(transport);
  void transport.close();
};

function reset(transport: NodeTransport): void {
  const socket = sockets.get(transport);
  // One that is being shut down refuses a reset, and would stay open.
  if (transport.socket?.writable && socket?.destroyed === false) socket.resetAndDestroy();
}

/** What the kernel has not sent yet is dropped: it would go on sending it after the process has ended. */
export function dropUnsent(nc: NatsConnection): void {
  reset(handlerOf(nc).transport as NodeTransport);
}

/** The broker's for this connection, and those that vouch for it; none in clear, and while it is away. */
export function shownCertificates(nc: NatsConnection): X509Certificate[] {
  const { socket } = handlerOf(nc).transport as NodeTransport;
  if (!(socket instanceof TLSSocket)) return [];
  const chain = new Set([socket.getPeerCertificate(true)]);
  for (const cert of chain) if (cert?.issuerCertificate) chain.add(cert.issuerCertificate);
  return [...chain].flatMap((cert) => (cert?.raw ? [new X509Certificate(cert.raw)] : []));
}

/** The client's parser would take what a peer has put into a subject for messages of the broker's. */
const { parse } = Parser.prototype;
/** Of this copy of the package: in a host with two versions `parse` may be the other one's. */
const FRAMES = Symbol('frames');
Parser.prototype.parse = function parseFrames(this: Parser & { [FRAMES]?: FrameReader }, chunk) {
  this[FRAMES] ??= new FrameReader({
    message: (msg, data) => this.dispatcher.push({ kind: Kind.MSG, msg, data } as ParserEvent),
    other: (line) => parse.call(this, line),
  });
  const frames = this[FRAMES];
  const arriving = arrivingAt(this.dispatcher);
  const apartMs = frames.isAmid ? performance.now() - arriving.lastPieceMs : 0;
  if (apartMs <= PIECES_APART_MS_MAX) arriving.ms += apartMs;
  frames.read(chunk);
  if (frames.isAmid) arriving.lastPieceMs = performance.now();
};

interface Arriving {
  ms: number;
  lastPieceMs: number;
}
/** Pieces of a message that are further apart have stalled: a record of TLS takes so long at 8 kB/s. */
const PIECES_APART_MS_MAX = 2_000;
/** Of all copies: the one that was loaded last parses. */
const ARRIVING = Symbol.for('plane3.arriving');
function arrivingAt(handler: object): Arriving {
  const kept: { [ARRIVING]?: Arriving } = handler;
  kept[ARRIVING] ??= { ms: 0, lastPieceMs: 0 };
  return kept[ARRIVING];
}

/** How long messages have been coming in piece by piece, over all reconnects. Nothing else is heard meanwhile, though the way is alive. */
export const arrivingMs = (nc: NatsConnection): number => arrivingAt(handlerOf(nc)).ms;

/** Of all copies: the one that was loaded last decodes. */
const SHORTENED = Symbol.for('plane3.headers.shortened');
const NO_STATUS = 'NATS/1.0';

/**
 * The broker passes on any header block. The client throws at a line that it would not have written,
 * which ends whoever reads, and its time grows with the square of the lines. It gets the first alone.
 */
const { decode } = MsgHdrsImpl;
MsgHdrsImpl.decode = (block) => {
  const { status, values, isWhole } = readHeaderLines(block);
  const headers = status === NO_STATUS ? new MsgHdrsImpl() : decode(Buffer.from(status));
  headers.headers = values;
  if (!isWhole) Object.defineProperty(headers, SHORTENED, { configurable: true });
  return headers;
};

/** Whether lines of its header block were left out. */
export const hasUnreadHeaders = ({ headers }: Msg): boolean =>
  headers !== undefined && SHORTENED in headers;

/**
 * Ends the dial in progress without sending another byte. The client goes on as after any failed
 * dial: with the next server, after its reconnect delay.
 */
export function abandonDial(nc: NatsConnection, why: string): void {
  const { protocol } = nc as unknown as Internals;
  protocol?.transport?.discard();
  protocol?.connectError?.(new Error(why));
}

/**
 * Queues one whole frame of the client protocol behind what was published before. Its public
 * interface takes a message in parts, checks and encodes each of them, and joins them again: a
 * third of all that a process spends on a copy. A frame that lies right behind the last one queued
 * becomes one piece with it, so that there is nothing left to join.
 */
export function sendFrame(nc: NatsConnection, frame: Uint8Array, payloadBytes: number): void {
  const protocol = (nc as unknown as Internals).protocol as Required<Internals>['protocol'];
  protocol.outMsgs++;
  protocol.outBytes += payloadBytes;
  const { outbound } = protocol;
  const { buffers } = outbound;
  const last = buffers[buffers.length - 1];
  if (last?.buffer !== frame.buffer || last.byteOffset + last.length !== frame.byteOffset) {
    protocol.sendCommand(frame);
    return;
  }
  const { buffer, byteOffset, length } = last;
  buffers[buffers.length - 1] = new Uint8Array(buffer, byteOffset, length + frame.length);
  outbound.byteLength += frame.length;
  if (outbound.byteLength >= protocol.pendingLimit) protocol.flushPending();
}

interface MsgInternals {
  /** `hdr`: bytes of the header block; negative without one. */
  readonly _msg: { readonly hdr: number; readonly subject: Uint8Array };
  readonly _rdata: Uint8Array;
  size(): number;
}

/** As the broker counts a message against the bytes of a pull: with subject, reply and headers. */
export const pulledBytesOf = (m: Msg): number => (m as unknown as MsgInternals).size();

/**
 * The header block of a message as it came. Its public interface takes every line apart, checks it
 * and sorts it: half of what it takes to read an entry.
 */
export function headerBlockOf(m: Msg): Uint8Array | undefined {
  const { _msg, _rdata } = m as unknown as MsgInternals;
  return _msg.hdr > 0 ? _rdata.subarray(0, _msg.hdr) : undefined;
}

const DIGIT_0 = 0x30;
const DIGITS_MAX = 15;

/**
 * The number that is the subject's end from `at` on; `NaN` where something else stands there. The
 * public interface makes a text of the whole subject first.
 */
export function numberBehind(m: Msg, at: number): number {
  const { subject } = (m as unknown as MsgInternals)._msg;
  const digits = subject.length - at;
  if (digits < 1 || digits > DIGITS_MAX) return Number.NaN;
  let number = 0;
  for (let i = at; i < subject.length; i++) {
    const digit = (subject[i] as number) - DIGIT_0;
    if (digit < 0 || digit > 9) return Number.NaN;
    number = number * 10 + digit;
  }
  return number;
}

const STATUS_AT = 'NATS/1.0'.length;
/** A blank and three digits, and room for more blanks. */
const STATUS_BYTES = 16;
const CR = 0x0d;

/** The code of a status message; 0: it is a message of somebody. No other line is read for it. */
export function statusOf(m: Msg): number {
  const block = headerBlockOf(m);
  if (block === undefined || block[STATUS_AT] === CR) return 0;
  const code = String.fromCharCode(...block.subarray(STATUS_AT, STATUS_AT + STATUS_BYTES));
  return Number(/^ *(\d+)/.exec(code)?.[1] ?? 0);
}

const BROKER_HEADER_LINE = new RegExp(`\r\n(?:${BROKER_HEADERS.join('|')}):`);

/** Whether it has a header that only the broker writes. No line is taken apart for it. */
export function bearsBrokerHeader(m: Msg): boolean {
  const block = headerBlockOf(m);
  if (block === undefined) return false;
  const bytes = Buffer.from(block.buffer, block.byteOffset, block.byteLength);
  return BROKER_HEADER_LINE.test(bytes.toString('latin1'));
}
