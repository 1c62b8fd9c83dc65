import type { MsgHdrs } from '@nats-io/nats-core';
import { HEADER } from '@plane3/protocol';

export type HeaderList = readonly (readonly [name: string, value: string])[];

const START = 'NATS/1.0\r\n';
const BEYOND_ASCII = /[\u0080-\uffff]/;
const NAME = /^[!-9;-~]+$/;
/** Names once found good. They are constants of ours, so the bound is never met in service. */
const goodNames = new Set<string>();
const GOOD_NAMES_MAX = 1_024;

function isName(name: string): boolean {
  if (goodNames.has(name)) return true;
  const good = NAME.test(name);
  if (good && goodNames.size < GOOD_NAMES_MAX) goodNames.add(name);
  return good;
}

/** Header lines as text; `undefined` where a name or value would break out of its line. */
function headerLines(pairs: HeaderList): string | undefined {
  let text = '';
  for (const [name, value] of pairs) {
    if (value.includes('\n') || value.includes('\r') || !isName(name)) return undefined;
    text += `${name}: ${value}\r\n`;
  }
  return text;
}

/** Of which subject the headers expect something, other than the message's own. */
export const expectedSubjectIn = (pairs: HeaderList): string | undefined =>
  pairs.find(([name]) => name === HEADER.expectSubject)?.[1];

/**
 * UTF-8, one character a byte. A small buffer is a part of Node's pool: whoever kept the headers of some
 * thousand posts so would keep their bodies too.
 */
const bytesOf = (text: string): string =>
  BEYOND_ASCII.test(text) ? Buffer.from(text).toString('latin1') : text;

/** Header lines that many messages share, encoded once. */
export class SharedHeaders {
  /** @internal The beginning of a header block, without its end; one character a byte. */
  readonly bytes: string;
  /** @internal The subject of which they expect something. */
  readonly expects: string | undefined;

  private constructor(bytes: string, expects: string | undefined) {
    this.bytes = bytes;
    this.expects = expects;
  }

  /** `undefined` where a name or value would break out of its line. */
  static of(pairs: HeaderList): SharedHeaders | undefined {
    const lines = headerLines(pairs);
    return lines === undefined
      ? undefined
      : new SharedHeaders(bytesOf(START + lines), expectedSubjectIn(pairs));
  }
}

/** Headers of one message, made by {@link messageHeaders}. */
export interface MessageHeaders {
  /** From the `NATS/1.0` line on, without the empty line that ends the block; one character a byte. */
  readonly shared: string;
  /** Lines that follow, all of one byte a character. */
  readonly own: HeaderList;
  /** Of the whole block. */
  readonly bytes: number;
}

const PLAIN_VALUE = /^[ -~]*$/;
const NONE: HeaderList = [];
const END_BYTES = 2;
/** Colon, blank and line break. */
const LINE_BYTES = 4;

/** `undefined` where a name or value of `own` would break out of its line. */
export function messageHeaders(
  shared: SharedHeaders | undefined,
  own: HeaderList,
): MessageHeaders | undefined {
  const before = shared?.bytes ?? START;
  let bytes = before.length + END_BYTES;
  for (let i = 0; i < own.length; i++) {
    const [name, value] = own[i] as readonly [string, string];
    if (!isName(name)) return undefined;
    if (!PLAIN_VALUE.test(value)) return encoded(before, own);
    bytes += name.length + value.length + LINE_BYTES;
  }
  return { shared: before, own, bytes };
}

function encoded(before: string, own: HeaderList): MessageHeaders | undefined {
  const lines = headerLines(own);
  if (lines === undefined) return undefined;
  const shared = before + bytesOf(lines);
  return { shared, own: NONE, bytes: shared.length + END_BYTES };
}

/** A whole header block. */
export const headerBlock = ({ shared, own }: MessageHeaders): Uint8Array =>
  Buffer.from(`${shared}${headerLines(own)}\r\n`, 'latin1');

/** The client only ever asks headers that it sends for their bytes. */
export const asMsgHdrs = (block: Uint8Array): MsgHdrs =>
  ({ encode: () => block }) as unknown as MsgHdrs;
