import type { MessageHeaders } from './header-block.ts';

/**
 * Frames are written one after the other into slabs, each twice as large as the last, within these
 * bounds: most connections say little. Larger frames get their own.
 */
const SLAB_BYTES_MIN = 4 * 1024;
const SLAB_BYTES_MAX = 128 * 1024;
const CR = 0x0d;
const LF = 0x0a;
const BLANK = 0x20;
const DIGIT_0 = 0x30;
const COLON = 0x3a;
/** So many characters are copied here in less time than the call takes that would do it. */
const SHORT_TEXT_MAX = 32;
/** All that a frame has beside subject, reply, headers and body: verb, blanks, ends, three numbers. */
const REST_BYTES_MAX = 64;

/**
 * Writes whole frames of the client protocol: one piece of memory a message, where the
 * client's own publish makes four and joins them later. Nothing is put together as text first: half
 * of what a copy costs in memory would be that. A slab is given up when it is full and never
 * written again, because nobody tells when the socket has taken a frame.
 */
export class FrameWriter {
  #slab = Buffer.alloc(0);
  #at = 0;
  /** Where the frames begin that were added and not taken. */
  #from = 0;

  /** One frame, behind all that was added before and is to be taken first. Parameters as of {@link add}. */
  write(
    subject: string,
    replyHead: Uint8Array,
    replyId: number,
    headers: MessageHeaders | undefined,
    body: Uint8Array,
  ): Uint8Array {
    this.add(subject, replyHead, replyId, headers, body);
    return this.take() as Uint8Array;
  }

  /** Whether a message without a reply fits behind what was added. If not, that is taken first. */
  hasRoom(subject: string, headers: MessageHeaders, body: Uint8Array): boolean {
    return this.#fits(subject.length + headers.bytes + body.length);
  }

  /** All frames that were added since the last call, as one piece. */
  take(): Uint8Array | undefined {
    const from = this.#from;
    this.#from = this.#at;
    if (from === this.#at) return undefined;
    const slab = this.#slab;
    return new Uint8Array(slab.buffer, slab.byteOffset + from, this.#at - from);
  }

  /**
   * @param subject visible ASCII without blanks, see {@link isPlainSubject}
   * @param replyHead what stands before the number in the reply subject; empty: no reply
   */
  add(
    subject: string,
    replyHead: Uint8Array,
    replyId: number,
    headers: MessageHeaders | undefined,
    body: Uint8Array,
  ): void {
    const bytes = headers?.bytes ?? 0;
    this.#room(subject.length + replyHead.length + bytes + body.length);
    this.#text(headers === undefined ? 'PUB ' : 'HPUB ');
    this.#text(subject);
    this.#byte(BLANK);
    if (replyHead.length > 0) {
      this.#bytes(replyHead);
      this.#number(replyId);
      this.#byte(BLANK);
    }
    if (headers !== undefined) {
      this.#number(bytes);
      this.#byte(BLANK);
    }
    this.#number(bytes + body.length);
    this.#end();
    if (headers !== undefined) this.#headers(headers);
    this.#bytes(body);
    this.#end();
  }

  #headers({ shared, own }: MessageHeaders): void {
    this.#text(shared);
    for (let i = 0; i < own.length; i++) {
      const line = own[i] as readonly [string, string];
      this.#text(line[0]);
      this.#byte(COLON);
      this.#byte(BLANK);
      this.#text(line[1]);
      this.#end();
    }
    this.#end();
  }

  #fits(bytes: number): boolean {
    return this.#at + bytes + REST_BYTES_MAX <= this.#slab.length;
  }

  #room(bytes: number): void {
    if (this.#fits(bytes)) return;
    const next = Math.min(SLAB_BYTES_MAX, 2 * this.#slab.length);
    this.#slab = Buffer.allocUnsafeSlow(Math.max(SLAB_BYTES_MIN, next, bytes + REST_BYTES_MAX));
    this.#at = 0;
    this.#from = 0;
  }

  #byte(value: number): void {
    this.#slab[this.#at++] = value;
  }

  #bytes(bytes: Uint8Array): void {
    this.#slab.set(bytes, this.#at);
    this.#at += bytes.length;
  }

  /** One byte a character. */
  #text(text: string): void {
    const slab = this.#slab;
    const at = this.#at;
    if (text.length > SHORT_TEXT_MAX) slab.write(text, at, 'latin1');
    else for (let i = 0; i < text.length; i++) slab[at + i] = text.charCodeAt(i);
    this.#at += text.length;
  }

  /** A whole number, not negative. */
  #number(value: number): void {
    let digits = 1;
    for (let x = 10; x <= value; x *= 10) digits++;
    let rest = value;
    for (let at = this.#at + digits - 1; at >= this.#at; at--) {
      this.#slab[at] = DIGIT_0 + (rest % 10);
      rest = Math.floor(rest / 10);
    }
    this.#at += digits;
  }

  #end(): void {
    this.#slab[this.#at++] = CR;
    this.#slab[this.#at++] = LF;
  }
}

const PLAIN = /^[!-~]+$/;

/** Whether every character is one byte and none ends the subject early. */
export const isPlainSubject = (subject: string): boolean => PLAIN.test(subject);
