// A broker that fails to open a stream at its start deletes it, as on a disk that has just run full. So until it has
// read its store each file has a second name, which takes no room (ADR 98).
import { existsSync, linkSync, mkdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import { isErrno, syncFolder } from '@plane3/space';
import { namesIn } from './names-in.ts';
import { accountsFolder, foldersIn, syncBelow } from './store-files.ts';

/** Linked last and removed first: a folder that has it is whole. */
const DESCRIPTION = 'meta.inf';
const MESSAGES = 'msgs';
/** Of a stream on another file system, of one without links, and of a file of another user. */
const CANNOT_LINK = ['EXDEV', 'EPERM', 'ENOTSUP', 'ENOSYS'];

/** `store`, here and below: the broker's `store_dir`. */
export const keptFolder = (store: string): string => path.join(store, 'kept-while-starting');

/** As `<account>/streams/<name>`. */
const streamsIn = (folder: string): string[] =>
  foldersIn(folder)
    .map((account) => path.join(path.basename(account.toString()), 'streams'))
    .flatMap((streams) => namesIn(path.join(folder, streams)).map((n) => path.join(streams, n)))
    .filter((stream) => existsSync(path.join(folder, stream, DESCRIPTION)));

/** Without its consumers: agents decide how many there are, and `up` makes those again that count. */
function linkStream(from: string, to: string): void {
  mkdirSync(path.join(to, MESSAGES), { recursive: true, mode: 0o700 });
  const blocks = namesIn(path.join(from, MESSAGES)).map((name) => path.join(MESSAGES, name));
  for (const file of [...blocks, 'meta.sum', DESCRIPTION])
    if (existsSync(path.join(from, file)) && !existsSync(path.join(to, file)))
      linkSync(path.join(from, file), path.join(to, file));
}

/** Just before a broker starts. Throws what the file system says, unless that is that it cannot link. */
export function keepStreams(store: string): void {
  for (const stream of streamsIn(accountsFolder(store)))
    try {
      linkStream(path.join(accountsFolder(store), stream), path.join(keptFolder(store), stream));
    } catch (e) {
      if (!CANNOT_LINK.some((code) => isErrno(e, code))) throw e;
    }
}

export const deletedStreams = (store: string): string[] =>
  streamsIn(keptFolder(store)).filter(
    (stream) => !existsSync(path.join(accountsFolder(store), stream, DESCRIPTION)),
  );

/** Puts back what was deleted, and ends the second names. Throws what the file system says; those stay then. */
export function releaseStreams(store: string): void {
  const kept = keptFolder(store);
  if (!existsSync(kept)) return;
  const deleted = deletedStreams(store);
  for (const stream of deleted)
    linkStream(path.join(kept, stream), path.join(accountsFolder(store), stream));
  if (deleted.length > 0) syncBelow(accountsFolder(store));
  for (const stream of streamsIn(kept))
    rmSync(path.join(kept, stream, DESCRIPTION), { force: true });
  rmSync(kept, { recursive: true, force: true });
  syncFolder(store);
}
