// Unpacks S2, the extension of Snappy in which nats-server packs a copy of a stream; npm has Snappy alone, which
// lacks its repeats. The format: s2/README.md of github.com/klauspost/compress. Checksums are not compared.

const CHUNK = { packed: 0, plain: 1 } as const;
const CHUNK_HEAD_BYTES = 4;
const CHECKSUM_BYTES = 4;
const BLOCK_BYTES_MAX = 4 << 20;
/** What the length of a repeat is above the number in its one, two or three further bytes. */
const REPEAT_BASES = [8, 260, 65_540];
/** Below this a loop is faster than a call. */
const SHORT_BYTES = 32;

/**
 * The blocks of a stream that comes in pieces of any size.
 * @param skips asked with the size of each block; true: it is passed over, which takes no time
 * @throws RangeError for what is no S2
 */
export function* unpackS2(
  pieces: Iterable<Uint8Array>,
  skips: (bytes: number) => boolean = () => false,
): Generator<Buffer> {
  let rest = Buffer.alloc(0);
  for (const piece of pieces) {
    rest = Buffer.concat([rest, piece]);
    while (rest.length >= CHUNK_HEAD_BYTES) {
      const end = CHUNK_HEAD_BYTES + rest.readUIntLE(1, 3);
      if (rest.length < end) break;
      const data = rest.subarray(CHUNK_HEAD_BYTES + CHECKSUM_BYTES, end);
      if (rest[0] === CHUNK.plain && !skips(data.length)) yield data;
      if (rest[0] === CHUNK.packed && !skips(headOf(data).size)) yield unpackBlock(data);
      rest = rest.subarray(end);
    }
  }
}

/** What a packed block unpacks to, and where its tags begin. */
function headOf(from: Buffer): { size: number; at: number } {
  let [size, at] = [0, 0];
  for (let [byte, unit] = [128, 1]; byte >= 128; unit *= 128) {
    byte = from.readUInt8(at++);
    size += (byte % 128) * unit;
  }
  if (!(size <= BLOCK_BYTES_MAX)) throw new RangeError(`an S2 block of ${size} bytes`);
  return { size, at };
}

function unpackBlock(from: Buffer): Buffer {
  let { size, at } = headOf(from);
  const take = (bytes: number): number => {
    at += bytes;
    return from.readUIntLE(at - bytes, bytes);
  };
  const to = Buffer.alloc(size);
  let back = 0;
  for (let filled = 0; filled < size;) {
    const tag = take(1);
    const [kind, small] = [tag & 3, tag >> 2];
    let length = small + 1;
    if (kind === 0) {
      if (small >= 60) length = take(small - 59) + 1;
      copy(from, at, to, filled, length);
      at += length;
    } else {
      const offset = kind === 1 ? ((small >> 3) << 8) + take(1) : take(kind === 2 ? 2 : 4);
      if (kind === 1) length = (small & 7) + 4;
      // No offset: a repeat, which has that of the copy before.
      if (offset > 0) back = offset;
      else if (length > 8) length = take(length - 8) + (REPEAT_BASES[length - 9] ?? 0);
      if (back === 0 || back > filled) throw new RangeError('an S2 copy from outside its block');
      // It may reach into what it writes.
      for (let done = 0; done < length; done += back + done)
        copy(to, filled - back, to, filled + done, Math.min(back + done, length - done));
    }
    filled += length;
  }
  return to;
}

function copy(from: Buffer, at: number, to: Buffer, there: number, bytes: number): void {
  if (bytes > SHORT_BYTES) from.copy(to, there, at, at + bytes);
  else for (let i = 0; i < bytes; i++) to[there + i] = from[at + i] ?? 0;
}
