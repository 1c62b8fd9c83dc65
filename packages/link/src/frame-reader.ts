const CR = 0x0d;
const LF = 0x0a;
const BLANK = 0x20;
const DIGIT_0 = 0x30;
const MSG = 0x4d;
const HMSG = 0x48;
/** In no name of the wire contract. */
const QUESTION_MARK = 0x3f;
/** The most that a broker can be set to, for a message; a line holds no more than one. */
const BYTES_MAX = 64 << 20;

/** The line before a message, under the names that the client has for it. */
interface MessageLine {
  readonly subject: Uint8Array;
  readonly sid: number;
  readonly reply: Uint8Array | undefined;
  /** Bytes of the header block; -1 without one. */
  readonly hdr: number;
  /** Bytes with those of the header block. */
  readonly size: number;
}

export interface FrameSink {
  message(line: MessageLine, data: Uint8Array): void;
  /** Any other line, whole and with its end. */
  other(line: Uint8Array): void;
}

/**
 * Cuts what a broker sends into frames, whatever stands in their subjects (ADR 37). A peer can get
 * blanks, carriage returns and line feeds into those, but never the last two in a row. So a line ends
 * at that pair alone, and is read from its end, which the broker wrote.
 */
export class FrameReader {
  readonly #sink: FrameSink;
  /** The beginning of a line. */
  #line: Uint8Array | undefined;
  /** Room for a whole message whose beginning has come. */
  #frame: Uint8Array | undefined;
  #filled = 0;

  constructor(sink: FrameSink) {
    this.#sink = sink;
  }

  /** Whether a frame has begun, and its end has not come. */
  get isAmid(): boolean {
    return this.#line !== undefined || this.#frame !== undefined;
  }

  /** @throws RangeError for what no broker sends */
  read(chunk: Uint8Array): void {
    const bytes = this.#line === undefined ? chunk : Buffer.concat([this.#line, chunk]);
    this.#line = undefined;
    let at = this.#frame === undefined ? 0 : this.#fill(this.#frame, bytes);
    while (at < bytes.length) at = this.#readOne(bytes, at);
  }

  /** Answers how many bytes it took. */
  #fill(frame: Uint8Array, bytes: Uint8Array): number {
    const part = bytes.subarray(0, frame.length - this.#filled);
    frame.set(part, this.#filled);
    this.#filled += part.length;
    this.#frame = this.#filled < frame.length ? frame : undefined;
    if (this.#frame === undefined) this.#readOne(frame, 0);
    return part.length;
  }

  /** Answers where the next one begins. */
  #readOne(bytes: Uint8Array, from: number): number {
    let lf = bytes.indexOf(LF, from);
    while (lf >= 0 && bytes[lf - 1] !== CR) lf = bytes.indexOf(LF, lf + 1);
    if (lf < 0) {
      if (bytes.length - from > BYTES_MAX) throw new RangeError('a line without an end');
      this.#line = bytes.subarray(from);
      return bytes.length;
    }
    if (bytes[from] !== MSG && bytes[from] !== HMSG) {
      this.#sink.other(bytes.subarray(from, lf + 1));
      return lf + 1;
    }
    const line = messageLine(bytes, from, lf - 1);
    const next = lf + 1 + line.size + 2;
    if (next > bytes.length) {
      this.#filled = 0;
      this.#fill(Buffer.allocUnsafe(next - from), bytes.subarray(from));
    } else if (line.sid >= 0) this.#sink.message(line, bytes.subarray(lf + 1, next - 2));
    return next;
  }
}

/** `MSG subject sid [reply] size`, or `HMSG` with `hdr` before the size. `sid` -1: nobody can tell. */
function messageLine(bytes: Uint8Array, from: number, end: number): MessageLine {
  const isHeaded = bytes[from] === HMSG;
  const subjectAt = from + (isHeaded ? 'HMSG ' : 'MSG ').length;
  const sizeAt = wordBefore(bytes, subjectAt, end);
  const hdrAt = isHeaded ? wordBefore(bytes, subjectAt, sizeAt - 1) : sizeAt;
  const size = numberIn(bytes, sizeAt, end);
  const hdr = isHeaded ? numberIn(bytes, hdrAt, sizeAt - 1) : -1;
  if (size < 0 || size > BYTES_MAX || hdr > size) throw new RangeError('a message without a size');
  // An empty reply may leave its blank behind.
  const lastEnd = bytes[hdrAt - 2] === BLANK ? hdrAt - 2 : hdrAt - 1;
  const lastAt = wordBefore(bytes, subjectAt, lastEnd);
  const last = numberIn(bytes, lastAt, lastEnd);
  const secondAt = wordBefore(bytes, subjectAt, lastAt - 1);
  const second = secondAt > subjectAt ? numberIn(bytes, secondAt, lastAt - 1) : -1;
  if (last < 0) {
    const reply = tamed(bytes, lastAt, lastEnd);
    return { subject: tamed(bytes, subjectAt, secondAt - 1), sid: second, reply, hdr, size };
  }
  // Of two numbers one is the peer's: the end of its subject, or its reply. It would choose who gets it.
  const sid = second < 0 ? last : -1;
  return { subject: tamed(bytes, subjectAt, lastAt - 1), sid, reply: undefined, hdr, size };
}

/** Where the word begins that ends at `end`. */
function wordBefore(bytes: Uint8Array, least: number, end: number): number {
  let at = end;
  while (at > least && bytes[at - 1] !== BLANK) at--;
  return at;
}

/** -1: something else stands there. */
function numberIn(bytes: Uint8Array, from: number, to: number): number {
  let number = from < to ? 0 : -1;
  for (let at = from; at < to; at++) {
    const digit = (bytes[at] as number) - DIGIT_0;
    if (digit < 0 || digit > 9) return -1;
    number = number * 10 + digit;
  }
  return number;
}

/** Without blanks and control characters, so that it can be written into a frame or a header again. */
function tamed(bytes: Uint8Array, from: number, to: number): Uint8Array {
  const name = new Uint8Array(bytes.buffer, bytes.byteOffset + from, Math.max(0, to - from));
  for (let at = from; at < to; at++)
    if ((bytes[at] as number) <= BLANK) return name.map((b) => (b <= BLANK ? QUESTION_MARK : b));
  return name;
}
