import type { Msg } from '@nats-io/nats-core';
import { headerBlockOf } from './client-internals.ts';

/** A message as the stream holds it. */
export interface StoredMessage {
  readonly subject: string;
  readonly seq: number;
  /** When it was stored, RFC 3339 with nanoseconds. */
  readonly time: string;
  readonly body: Uint8Array;
  /** Of body and headers, about. */
  readonly bytes: number;
  /** The first value of a header of exactly this name. */
  header(name: string): string | undefined;
  /** The names that the message itself bears; a name that comes twice is listed twice. */
  headerNames(): readonly string[];
}

interface Facts {
  readonly subject: string;
  readonly seq: number;
  readonly time: string;
  readonly body: Uint8Array;
}

/** Headers stay the text that they came as: of most messages one or two are looked at. */
class Message implements StoredMessage {
  readonly subject: string;
  readonly seq: number;
  readonly time: string;
  readonly body: Uint8Array;
  /** Lines behind the first one, each after its line break. */
  readonly #lines: string;

  constructor(facts: Facts, lines: string) {
    this.subject = facts.subject;
    this.seq = facts.seq;
    this.time = facts.time;
    this.body = facts.body;
    this.#lines = lines;
  }

  get bytes(): number {
    return this.body.length + this.#lines.length;
  }

  header(name: string): string | undefined {
    const at = this.#lines.indexOf(`\r\n${name}:`);
    if (at < 0) return undefined;
    const from = at + name.length + 3;
    const end = this.#lines.indexOf('\r\n', from);
    return this.#lines.slice(from, end < 0 ? undefined : end).trim();
  }

  headerNames(): readonly string[] {
    const names: string[] = [];
    for (const line of this.#lines.split('\r\n')) {
      const colon = line.indexOf(':');
      if (colon > 0) names.push(line.slice(0, colon));
    }
    return names;
  }
}

/** What follows the first line of a header block. */
function linesOf(block: Uint8Array): string {
  const text = Buffer.from(block.buffer, block.byteOffset, block.byteLength).toString('utf8');
  return text.slice(Math.max(0, text.indexOf('\r\n')));
}

/** A message in the answer of the leader's `STREAM.MSG.GET`. */
export interface ApiMessage {
  readonly subject: string;
  readonly seq: number;
  readonly time: string;
  readonly data?: string;
  readonly hdrs?: string;
}

export function fromApi(m: ApiMessage): StoredMessage {
  const body = Buffer.from(m.data ?? '', 'base64');
  const lines = m.hdrs === undefined ? '' : linesOf(Buffer.from(m.hdrs, 'base64'));
  return new Message({ subject: m.subject, seq: m.seq, time: m.time, body }, lines);
}

export interface DirectMessage {
  readonly message: StoredMessage;
  /** Sequence of the message before it in this batch, 0 for the first. */
  readonly previousSeq: number;
}

/** What a batched direct get puts behind the headers that the message bears itself. */
const ADDED =
  /\r\nNats-Stream: [^\r]*\r\nNats-Subject: ([^\r]*)\r\nNats-Sequence: (\d+)\r\nNats-Time-Stamp: ([^\r]*)\r\nNats-Num-Pending: \d+\r\nNats-Last-Sequence: (\d+)\r\n\r\n$/;
const FIRST_ADDED = '\r\nNats-Stream: ';

/** `undefined` for an answer that is not a message of a batched direct get. */
export function fromDirect(m: Msg): DirectMessage | undefined {
  const block = headerBlockOf(m);
  if (block === undefined) return undefined;
  const lines = linesOf(block);
  const ownEnd = lines.lastIndexOf(FIRST_ADDED);
  const added = ownEnd < 0 ? null : ADDED.exec(lines.slice(ownEnd));
  if (added === null) return undefined;
  const [, subject = '', seqText, time = '', previousText] = added;
  const seq = Number(seqText);
  const previousSeq = Number(previousText);
  if (!Number.isSafeInteger(seq) || !Number.isSafeInteger(previousSeq)) return undefined;
  const facts = { subject, seq, time, body: m.data };
  return { message: new Message(facts, lines.slice(0, ownEnd)), previousSeq };
}
