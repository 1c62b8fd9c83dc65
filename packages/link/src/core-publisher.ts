import { CongestionWindow, done, type Outcome, type Refused, refused } from '@plane3/protocol';
import { sendFrame } from './client-internals.ts';
import { FrameWriter, isPlainSubject } from './frame-writer.ts';
import { type HeaderList, messageHeaders, type SharedHeaders } from './header-block.ts';
import type { Link } from './link.ts';

/** Bytes sent that the broker has not been seen to have read; beyond it nothing more is sent. */
const UNREAD_BYTES_MAX = 8 << 20;
/** A flush is asked for once this much was sent since the last one. */
const FLUSH_EVERY_BYTES = 512 << 10;

/** Nothing was sent: there is no connection, or the message is impossible. */
export type CoreRefusal = 'not-connected' | 'too-large' | 'rejected' | 'full';

/**
 * Plain messages, which no stream keeps and nobody acknowledges, one piece of memory each. What a
 * slow broker has not read yet is bounded here: the client would keep all of it.
 */
export class CorePublisher {
  readonly #link: Link;
  readonly #frames = new FrameWriter();
  readonly #unreadBytesMax: number;
  readonly #congestion: CongestionWindow | undefined;
  readonly #rooms: (() => void)[] = [];
  #sinceFlush = 0;
  #inFlush = 0;
  #flushing = false;
  /** Outlasts a flush that is late: the next one would seem quick. */
  #onPassed: (() => void) | undefined;
  /** What is published now is sent together, at the end. */
  #together = false;
  #togetherBytes = 0;

  /** `adapts`: on a narrow way there is less room. For a caller that waits for it, and has no window of its own. */
  constructor(link: Link, o: { readonly unreadBytesMax?: number; readonly adapts?: boolean } = {}) {
    this.#link = link;
    this.#unreadBytesMax = o.unreadBytesMax ?? UNREAD_BYTES_MAX;
    if (o.adapts)
      this.#congestion = new CongestionWindow(this.#unreadBytesMax, () => performance.now());
  }

  /** Bytes that the broker may not have read yet. */
  get unreadBytes(): number {
    return this.#sinceFlush + this.#inFlush;
  }

  get hasRoom(): boolean {
    return this.unreadBytes < (this.#congestion?.bytesMax ?? this.#unreadBytesMax);
  }

  /** Calls `run` once there is room, or the connection was lost; never before this returns. */
  whenRoom(run: () => void): void {
    this.#rooms.push(run);
    this.#flush();
  }

  /** @param subject without wildcards; `done` means sent to the broker, and nothing more. */
  publish(
    subject: string,
    body: Uint8Array,
    shared: SharedHeaders | undefined,
    own: HeaderList,
  ): Outcome<void, CoreRefusal> {
    const link = this.#link;
    const headers = messageHeaders(shared, own);
    if (headers === undefined || !isPlainSubject(subject)) return REJECTED;
    if (!link.connected || link.nc.isClosed() || link.nc.isDraining()) return NOT_CONNECTED;
    if (!this.hasRoom) return FULL;
    const bytes = headers.bytes + body.length;
    if (bytes > link.maxPayload) return TOO_LARGE;
    if (!this.#frames.hasRoom(subject, headers, body)) this.#send();
    this.#frames.add(subject, NO_REPLY, 0, headers, body);
    this.#togetherBytes += bytes;
    if (!this.#together) this.#send();
    this.#sinceFlush += bytes;
    if (this.#sinceFlush >= FLUSH_EVERY_BYTES) this.#flush();
    return SENT;
  }

  /** Whatever `publish` does is sent as one piece of memory, before this returns. */
  together(publish: () => void): void {
    this.#together = true;
    try {
      publish();
    } finally {
      this.#together = false;
      this.#send();
    }
  }

  #send(): void {
    const frames = this.#frames.take();
    if (frames !== undefined) sendFrame(this.#link.nc, frames, this.#togetherBytes);
    this.#togetherBytes = 0;
  }

  #flush(): void {
    if (this.#flushing) return;
    this.#flushing = true;
    this.#inFlush = this.#sinceFlush;
    this.#sinceFlush = 0;
    this.#onPassed ??= this.#congestion?.time(this.#inFlush, this.#inFlush);
    void this.#link.flush().then((o) => {
      if (o.kind === 'done') this.#onPassed?.();
      this.#flushing = false;
      // A late answer proves nothing: what was sent counts on, until a flush or a loss ends it.
      if (o.kind !== 'done' && this.#link.connected) this.#sinceFlush += this.#inFlush;
      else this.#onPassed = undefined;
      this.#inFlush = 0;
      if (this.hasRoom || !this.#link.connected) this.#wake();
      else if (this.#rooms.length > 0) this.#flush();
    });
  }

  #wake(): void {
    for (const run of this.#rooms.splice(0)) this.#link.guard('room', run, undefined);
  }
}

const NO_REPLY = new Uint8Array(0);
const SENT = done<void>(undefined);
const NOT_CONNECTED: Refused<CoreRefusal> = refused('not-connected');
const REJECTED: Refused<CoreRefusal> = refused('rejected', 'not a plain subject or header');
const TOO_LARGE: Refused<CoreRefusal> = refused('too-large');
const FULL: Refused<CoreRefusal> = refused('full');
