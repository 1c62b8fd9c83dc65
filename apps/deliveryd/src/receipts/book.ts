import { setTimeout as sleep } from 'node:timers/promises';
import { Bucket, type Link, type Publisher, readBucket } from '@plane3/link';
import { done, type Outcome } from '@plane3/protocol';
import { CHUNKS_MAX, type PostPlace, ReceiptLedger, type Saved } from './ledger.ts';
import { decodeRow, encodeChunk, encodeHead } from './rows.ts';

/** Counted since the last write is lost with a process that is killed. */
const WRITE_EVERY_MS = 2_000;
export const KEPT_MS = 24 * 3_600_000;
const WRITES_OPEN = 16;
/** An end never waits longer for the last write. */
const STOP_WAIT_MS = 2_000;
/** Nor a join for the count of what it caught up; it holds a place of the catch-ups meanwhile. */
const KEEP_WAIT_MS = 500;

export interface BookParts {
  readonly link: Link;
  readonly publisher: Publisher;
  /** `cotal_state_<space>`. */
  readonly bucket: string;
  /** While this does not hold another daemon may write the rows. */
  readonly mayWrite: () => boolean;
}

/** The ledger, kept where the next daemon finds it: rows `receipts.*`, as many as a ring has. */
export class ReceiptBook {
  readonly ledger = new ReceiptLedger();
  readonly #p: BookParts;
  readonly #bucket: Bucket;
  #saved: Saved | undefined;
  #passed: PostPlace | undefined;
  #writing: Promise<void> = Promise.resolve();
  #isQueued = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(parts: BookParts) {
    this.#p = parts;
    this.#bucket = new Bucket(parts.link, parts.publisher, parts.bucket);
  }

  /** Before fan-out starts. Without an answer older posts are `expired`, and nothing else suffers. */
  async load(): Promise<Outcome<void, string>> {
    const read = await readBucket(this.#p.link, this.#bucket.name, {
      parse: decodeRow,
      keyFilter: 'receipts.>',
    });
    const rows = read.kind === 'done' ? [...read.value.values()].map(({ value }) => value) : [];
    const head = rows.flatMap((row) => ('head' in row ? [row.head] : []))[0];
    const chunks = rows.flatMap((row) =>
      'chunk' in row && row.incarnation === head?.incarnation ? [row.chunk] : [],
    );
    if (head !== undefined) this.#saved = { head, chunks };
    this.#timer = setInterval(() => void this.#writeNext(), WRITE_EVERY_MS);
    this.#timer.unref();
    return read.kind === 'done' ? done(undefined) : read;
  }

  /** The stored cursor of fan-out: the first of a stream is told before any copy is. */
  passed(at: PostPlace): void {
    if (at.incarnation !== this.#passed?.incarnation) this.ledger.begin(this.#saved, at);
    this.#saved = undefined;
    this.#passed = at;
  }

  get passedSeq(): number {
    return this.#passed?.seq ?? 0;
  }

  /** Writes now what is counted so far. */
  keep(waitMs = KEEP_WAIT_MS): Promise<void> {
    return Promise.race([this.#writeNext(), sleep(waitMs, undefined, { ref: false })]);
  }

  stop(): Promise<void> {
    clearInterval(this.#timer);
    return this.keep(STOP_WAIT_MS);
  }

  /** One write after the other, and one for all who wait; what fails is written with the next. */
  #writeNext(): Promise<void> {
    if (this.#isQueued) return this.#writing;
    this.#isQueued = true;
    this.#writing = this.#writing.then(() => {
      this.#isQueued = false;
      return this.#write();
    });
    return this.#writing;
  }

  /** The head last: what it speaks for is stored by then. */
  async #write(): Promise<void> {
    const passed = this.#passed;
    const changes = passed && this.#p.mayWrite() ? this.ledger.changes(passed) : undefined;
    if (changes === undefined) return;
    const { head, chunks } = changes;
    for (let i = 0; i < chunks.length; i += WRITES_OPEN) {
      const some = chunks.slice(i, i + WRITES_OPEN);
      const writes = some.map((chunk) =>
        this.#put(String(chunk.number % CHUNKS_MAX), encodeChunk(head.incarnation, chunk)),
      );
      if ((await Promise.all(writes)).includes(false) || !this.#p.mayWrite()) {
        this.ledger.unsaved(chunks);
        return;
      }
    }
    if (!(await this.#put('head', encodeHead(head)))) this.ledger.unsaved(chunks);
  }

  async #put(name: string, row: Uint8Array): Promise<boolean> {
    const o = await this.#bucket.put(`receipts.${name}`, row, undefined, {
      ttlSeconds: KEPT_MS / 1_000,
    });
    return o.kind === 'done';
  }
}
