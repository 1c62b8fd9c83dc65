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
/** What brokers before that write: places in a header of POSIX ustar. */
const TAR = { blockBytes: 512, size: [124, 136], magic: [257, 262] } as const;
const ERROR_FILE = 'errors.txt';

/** `undefined`: a copy of an earlier broker, which is taken as it is, or of an unknown form. */
export function needsOf(pieces: Iterable<Uint8Array>): CopyNeeds | undefined {
  return reading(pieces, (bytes) => {
    if (bytes.text(ARCHIVE.magic.length) !== ARCHIVE.magic) return undefined;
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
  });
}

/**
 * Why the broker gave the copy up, in its words; no broker takes such a one back. nats-server 2.14.0 may say
 * that nowhere but in the copy. `undefined` also for a later or unknown form.
 */
export function failureIn(pieces: Iterable<Uint8Array>): string | undefined {
  return reading(pieces, (bytes) => {
    for (;;) {
      const header = bytes.text(TAR.blockBytes);
      if (header.slice(...TAR.magic) !== 'ustar') return undefined;
      const size = Number.parseInt(header.slice(...TAR.size), 8);
      if (header.startsWith(`${ERROR_FILE}\0`)) return bytes.text(Math.min(size, TAR.blockBytes));
      bytes.skip(Math.ceil(size / TAR.blockBytes) * TAR.blockBytes);
    }
  });
}

/** What cannot be read is left to the broker. */
function reading<T>(pieces: Iterable<Uint8Array>, read: (bytes: Bytes) => T): T | undefined {
  const bytes = new Bytes(pieces);
  try {
    return read(bytes);
  } catch (e) {
    if (e instanceof RangeError) return undefined;
    throw e;
  } finally {
    bytes.close();
  }
}

/** A copy as one row of unpacked bytes. Reading beyond its end is a RangeError. */
class Bytes {
  readonly #blocks: Generator<Uint8Array>;
  #block: Uint8Array = new Uint8Array(0);
  #at = 0;

  constructor(pieces: Iterable<Uint8Array>) {
    this.#blocks = unpackS2(pieces, (size) => {
      if (this.#at < size) return false;
      this.#at -= size;
      return true;
    });
  }

  next(): number {
    if (this.#at >= this.#block.length) {
      this.#at -= this.#block.length;
      const { done, value } = this.#blocks.next();
      if (done) throw new RangeError('the copy ends early');
      this.#block = value;
    }
    return this.#block[this.#at++] ?? 0;
  }

  /** A character for each byte. */
  text(length: number): string {
    return String.fromCharCode(...Array.from({ length }, () => this.next()));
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

  close(): void {
    this.#blocks.return(undefined);
  }
}
