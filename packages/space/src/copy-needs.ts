// What a broker must be to take a copy of a stream back. It says so itself only once the stream of that name is
// deleted, so the copy is read here. Its makers promise no format; this is what 2.15.1 writes (ADR 83).
import { unpackS2 } from './s2.ts';

export interface CopyNeeds {
  /** Of nats-server. */
  readonly versionMin: string;
  /** Headers and body of the largest message: the least `max_payload`. */
  readonly payloadBytesMin: number;
}

const ARCHIVE = { magic: 'NATSARC1', versionMin: '2.15.0' };

/** `undefined`: a copy of an earlier broker, which is taken as it is, or of an unknown form. */
export function needsOf(pieces: Iterable<Uint8Array>): CopyNeeds | undefined {
  const blocks = unpackS2(pieces);
  const bytes = new Bytes(blocks);
  try {
    for (const letter of Buffer.from(ARCHIVE.magic)) if (bytes.next() !== letter) return undefined;
    let payloadBytesMin = 0;
    // Entries: the state, the consumers, the messages (those with a sequence), and one without a name.
    for (let nameBytes = bytes.number(); nameBytes > 0; nameBytes = bytes.number()) {
      bytes.number(); // its time
      const seq = bytes.number();
      const size = bytes.number() + bytes.number();
      if (seq > 0) payloadBytesMin = Math.max(payloadBytesMin, size);
      bytes.skip(nameBytes + size);
    }
    return { versionMin: ARCHIVE.versionMin, payloadBytesMin };
  } catch (e) {
    if (e instanceof RangeError) return undefined;
    throw e;
  } finally {
    blocks.return(undefined);
  }
}

/** Blocks as one row of bytes. Reading beyond its end is a RangeError. */
class Bytes {
  readonly #blocks: Iterator<Uint8Array>;
  #block: Uint8Array = new Uint8Array(0);
  #at = 0;

  constructor(blocks: Iterator<Uint8Array>) {
    this.#blocks = blocks;
  }

  next(): number {
    while (this.#at >= this.#block.length) {
      const { done, value } = this.#blocks.next();
      if (done) throw new RangeError('the copy ends early');
      this.#at -= this.#block.length;
      this.#block = value;
    }
    return this.#block[this.#at++] ?? 0;
  }

  /** Seven bits a byte, the lowest first. */
  number(): number {
    let sum = 0;
    for (let unit = 1; ; unit *= 128) {
      const byte = this.next();
      sum += (byte % 128) * unit;
      if (byte < 128) return sum;
    }
  }

  skip(bytes: number): void {
    this.#at += bytes;
  }
}
