/** Texts of which many entries have the same; with more than so many all are forgotten. */
const SHARED_MAX = 4_096;
const shared = new Map<string, string>();

/**
 * The same text in memory of its own. One that is cut from a header block keeps the whole block, some
 * 700 bytes, for as long as anybody knows the entry.
 */
export const ownText = (text: string): string => Buffer.from(text).toString();

/** The same, once for all who have it: a channel, a sender. */
export function sharedText(text: string): string {
  const known = shared.get(text);
  if (known !== undefined) return known;
  if (shared.size >= SHARED_MAX) shared.clear();
  const own = ownText(text);
  shared.set(own, own);
  return own;
}

/** A body that is cut from what the socket has read keeps all of that, up to 64 KiB. So does a small `Buffer`, of its pool. */
export const ownBytes = (bytes: Uint8Array): Uint8Array =>
  2 * bytes.length >= bytes.buffer.byteLength ? bytes : new Uint8Array(bytes);
