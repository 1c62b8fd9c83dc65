/** A header block up to this size has too few lines to be dear. */
const SHORT_BLOCK_BYTES = 1_024;
/** Of a longer one so many lines are read at each end: the broker adds its own behind the sender's. */
const END_LINES = 64;
/** The status line, or the empty line and the nothing behind it with which a block ends. */
const LINES_AROUND = { head: 1, tail: 2 };
const HEADER_LINE = /^[!-9;-~]+:[^\r\n]*$/;
const LINE_END = '\r\n';

export interface HeaderLines {
  /** The first line. */
  readonly status: string;
  /** Name → its values, in their order. */
  readonly values: Map<string, string[]>;
  /** False: lines were left out. */
  readonly isWhole: boolean;
}

/**
 * Reads any header block, whoever wrote it, in a time that a peer cannot raise by the number of
 * its lines. Those that no client would write are left out, and so is the middle of a long block.
 */
export function readHeaderLines(block: Uint8Array): HeaderLines {
  const bytes = Buffer.from(block.buffer, block.byteOffset, block.byteLength);
  const ends = bytes.length > SHORT_BLOCK_BYTES ? endsOf(bytes) : undefined;
  const lines = (ends ?? bytes.toString()).split(LINE_END);
  const values = new Map<string, string[]>();
  let isWhole = ends === undefined;
  for (let n = 1; n < lines.length; n++) {
    const line = lines[n] as string;
    if (!HEADER_LINE.test(line)) {
      isWhole &&= line === '';
      continue;
    }
    const colon = line.indexOf(':');
    const [name, value] = [line.slice(0, colon), line.slice(colon + 1).trim()];
    if (values.get(name)?.push(value) === undefined) values.set(name, [value]);
  }
  return { status: lines[0] as string, values, isWhole };
}

/** The block without its middle; `undefined` where it has none. */
function endsOf(bytes: Buffer): string | undefined {
  let headEnd = 0;
  for (let n = 0; n < LINES_AROUND.head + END_LINES; n++) {
    const at = bytes.indexOf(LINE_END, headEnd, 'latin1');
    if (at < 0) return undefined;
    headEnd = at + LINE_END.length;
  }
  let before = bytes.length;
  for (let n = 0; n < LINES_AROUND.tail + END_LINES; n++) {
    before = bytes.lastIndexOf(LINE_END, before - 1, 'latin1');
    if (before < headEnd) return undefined;
  }
  return bytes.toString('utf8', 0, headEnd) + bytes.toString('utf8', before + LINE_END.length);
}
