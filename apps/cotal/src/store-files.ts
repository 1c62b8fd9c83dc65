// The files of an own broker's store.
import { lstatSync, readdirSync, type Stats, statSync } from 'node:fs';
import path from 'node:path';
import { isErrno, syncFile, syncFolder } from '@plane3/space';
import { isThere, namesIn } from './names-in.ts';

/** All of the broker's. Beside it may lie what only root can read, as `lost+found` on a disk of its own. */
export const accountsFolder = (store: string): string => path.join(store, 'jetstream');

/** In the folder of a stream or consumer: what it is, and the checksum of that. */
export const DESCRIPTION = 'meta.inf';
export const CHECKSUM = 'meta.sum';
/** In that of a stream. */
export const MESSAGES = 'msgs';

/** `account`: its public key. */
export const streamFolder = (store: string, account: string, stream: string): string =>
  path.join(streamsFolder(store, account), stream);

const streamsFolder = (store: string, account: string): string =>
  path.join(accountsFolder(store), account, 'streams');

export const hasStreams = (store: string, account: string): boolean =>
  namesIn(streamsFolder(store, account)).length > 0;

/** Of any account. A broker makes the folders anew that a consumer needs, but no stream's description. */
export const hasDescribedStream = (store: string): boolean =>
  namesIn(accountsFolder(store)).some((account) =>
    namesIn(streamsFolder(store, account)).some((stream) =>
      isThere(path.join(streamFolder(store, account, stream), DESCRIPTION)),
    ),
  );

/**
 * Each file and folder, a folder after what is in it. By the bytes of the names: agents name the folders of
 * their consumers, and need not do so in UTF-8.
 */
function* below(
  place: Buffer,
  stat: (place: Buffer) => Stats = lstatSync,
  isPassedOver: (folder: Buffer) => boolean = () => false,
): Generator<readonly [Buffer, Stats]> {
  const found = unlessGone(() => stat(place));
  if (found === undefined) return;
  const names =
    found.isDirectory() && !isPassedOver(place)
      ? unlessGone(() => readdirSync(place, 'buffer'))
      : [];
  for (const name of names ?? [])
    yield* below(Buffer.concat([place, Buffer.from(path.sep), name]), stat, isPassedOver);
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

/** Also behind links. Of a folder that is passed over only the names in it are synced. */
export function syncBelow(folder: string, isPassedOver?: (folder: Buffer) => boolean): void {
  for (const [place, found] of below(inside(folder), statSync, isPassedOver)) {
    if (found.isFile()) unlessGone(() => syncFile(place));
    if (found.isDirectory()) unlessGone(() => syncFolder(place));
  }
}

export function foldersIn(folder: string): Buffer[] {
  const top = inside(folder);
  return [...below(top, lstatSync, (place) => place !== top)].flatMap(([place, found]) =>
    place !== top && found.isDirectory() ? [place] : [],
  );
}
