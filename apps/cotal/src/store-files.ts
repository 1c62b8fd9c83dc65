// The files of an own broker's store.
import {
  closeSync,
  fsyncSync,
  lstatSync,
  openSync,
  readdirSync,
  type Stats,
  statSync,
} from 'node:fs';
import path from 'node:path';
import { isErrno } from '@plane3/space';

/**
 * Each file and folder, a folder after what is in it. By the bytes of the names: agents name the folders of
 * their consumers, and need not do so in UTF-8.
 */
function* below(
  place: Buffer,
  stat: (place: Buffer) => Stats = lstatSync,
): Generator<readonly [Buffer, Stats]> {
  const found = unlessGone(() => stat(place));
  if (found === undefined) return;
  const names = found.isDirectory() ? unlessGone(() => readdirSync(place, 'buffer')) : [];
  for (const name of names ?? [])
    yield* below(Buffer.concat([place, Buffer.from(path.sep), name]), stat);
  yield [place, found];
}

/** A broker that runs removes some, and a link may lead nowhere. */
function unlessGone<T>(run: () => T): T | undefined {
  try {
    return run();
  } catch (e) {
    if (isErrno(e, 'ENOENT') || isErrno(e, 'ELOOP')) return undefined;
    throw e;
  }
}

/** The folder itself may be a link. */
const inside = (...names: string[]): Buffer => Buffer.from(`${path.join(...names)}${path.sep}.`);

export function bytesBelow(...names: string[]): number {
  let bytes = 0;
  for (const [, found] of below(inside(...names))) if (!found.isDirectory()) bytes += found.size;
  return bytes;
}

/** Milliseconds since the epoch; 0 if nothing is there. Also behind links, as to a larger disk. */
export function lastWrittenAtMs(folder: string): number {
  let atMs = 0;
  for (const [, found] of below(inside(folder), statSync))
    if (found.isFile()) atMs = Math.max(atMs, found.mtimeMs);
  return atMs;
}

/** A broker does not sync what it unpacks of a copy, whatever its `sync_interval`, nor when it ends. */
export function syncBelow(folder: string): void {
  for (const [place, found] of below(inside(folder))) {
    if (!found.isFile() && !found.isDirectory()) continue;
    const fd = unlessGone(() => openSync(place, 'r'));
    if (fd === undefined) continue;
    try {
      fsyncSync(fd);
    } finally {
      closeSync(fd);
    }
  }
}
