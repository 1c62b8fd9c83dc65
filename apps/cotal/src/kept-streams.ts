// A broker that fails to open a stream at its start deletes it, as on a disk that has just run full. So until it has
// read its store each file has a second name, which takes no room (ADR 98).
import {
  accessSync,
  constants,
  existsSync,
  linkSync,
  mkdirSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs';
import path from 'node:path';
import { Plane3Error } from '@plane3/protocol';
import { isErrno, syncFolder } from '@plane3/space';
import { namesIn } from './names-in.ts';
import {
  accountsFolder,
  CHECKSUM,
  DESCRIPTION,
  foldersIn,
  MESSAGES,
  syncBelow,
} from './store-files.ts';

/** Of a stream on another file system, and of one without links. */
const CANNOT_LINK = ['EXDEV', 'EPERM', 'ENOTSUP', 'ENOSYS'];

/** `store`, here and below: the broker's `store_dir`. */
const keptFolder = (store: string): string => path.join(store, 'kept-while-starting');
/** Of those, the ones that were seen to be deleted by that very start. */
export const savedFolder = (store: string): string => path.join(store, 'to-be-put-back');

/** As `<account>/streams/<name>`. The description is linked last and removed first: a folder of ours that has it is whole. */
const streamsIn = (folder: string): string[] =>
  foldersIn(folder)
    .map((account) => path.join(path.basename(account.toString()), 'streams'))
    .flatMap((streams) => namesIn(path.join(folder, streams)).map((n) => path.join(streams, n)))
    .filter((stream) => existsSync(path.join(folder, stream, DESCRIPTION)));

const namesOf = (streams: readonly string[]): string[] => streams.map((s) => path.basename(s));

/** Without its consumers: agents decide how many there are, and `up` makes those again that count. */
const filesOf = (stream: string): string[] => [
  ...namesIn(path.join(stream, MESSAGES)).map((name) => path.join(MESSAGES, name)),
  ...[CHECKSUM, DESCRIPTION].filter((name) => existsSync(path.join(stream, name))),
];

function linkStream(from: string, to: string): void {
  mkdirSync(path.join(to, MESSAGES), { recursive: true, mode: 0o700 });
  for (const file of filesOf(from))
    if (!existsSync(path.join(to, file))) linkSync(path.join(from, file), path.join(to, file));
}

/** Single files of messages go at any start; behind the last one the broker notes its sequence in another. */
const hasMessages = (stream: string): boolean =>
  filesOf(stream).some(
    (file) =>
      file.endsWith('.blk') && statSync(path.join(stream, file), { throwIfNoEntry: false })?.size,
  );
const has = (name: string) => (stream: string) => existsSync(path.join(stream, name));

/** One that is ready has finished each deletion, and moves files of messages as it likes. */
const PARTS = { ready: [has(DESCRIPTION)], ended: [has(DESCRIPTION), has(CHECKSUM), hasMessages] };
export type BrokerNow = keyof typeof PARTS;

function discard(ours: string, streams = streamsIn(ours)): void {
  for (const stream of streams) rmSync(path.join(ours, stream, DESCRIPTION), { force: true });
  if (streamsIn(ours).length === 0) rmSync(ours, { recursive: true, force: true });
  syncFolder(path.dirname(ours));
}

/** Just before a broker starts. Answers those that cannot be kept so; else throws what the file system says. */
export function keepStreams(store: string): string[] {
  const unguarded: string[] = [];
  for (const stream of streamsIn(accountsFolder(store))) {
    const folder = path.join(accountsFolder(store), stream);
    // What another user has left there the broker could not open either.
    for (const file of ['.', ...filesOf(folder)])
      accessSync(path.join(folder, file), constants.R_OK | constants.W_OK);
    try {
      linkStream(folder, path.join(keptFolder(store), stream));
    } catch (e) {
      if (!CANNOT_LINK.some((code) => isErrno(e, code))) throw e;
      unguarded.push(stream);
    }
  }
  return namesOf(unguarded);
}

/** Ends the second names of all but the deleted streams, and answers those. */
export function releaseStreams(store: string, broker: BrokerNow): string[] {
  const kept = keptFolder(store);
  if (!existsSync(kept)) return [];
  const deleted = streamsIn(kept).filter((stream) =>
    PARTS[broker].some(
      (isIn) => isIn(path.join(kept, stream)) && !isIn(path.join(accountsFolder(store), stream)),
    ),
  );
  discard(
    kept,
    streamsIn(kept).filter((stream) => !deleted.includes(stream)),
  );
  return namesOf(deleted);
}

/** Behind `releaseStreams`, by the command of that start. To put them back takes room, and waits for the next. */
export const saveDeleted = (store: string): void =>
  renameSync(keptFolder(store), savedFolder(store));

/** Behind a command that was killed the broker may have served for long, and what is kept may hold old rights. */
export function requireNoneLeft(store: string, broker: BrokerNow): void {
  const left = releaseStreams(store, broker);
  if (left.length > 0)
    throw new Plane3Error('failed-precondition', {
      detail: `${left.join(', ')}: gone from the store, and kept as of a start that was cut off`,
      help: `stop the mesh; if it has not served since that start, rename ${keptFolder(store)} to ${savedFolder(store)}, else move it away; then: cotal up`,
    });
}

/** While no broker runs. Answers which. */
export function putBackSaved(store: string): string[] {
  const saved = savedFolder(store);
  if (!existsSync(saved)) return [];
  const streams = streamsIn(saved);
  for (const stream of streams)
    linkStream(path.join(saved, stream), path.join(accountsFolder(store), stream));
  syncBelow(accountsFolder(store));
  discard(saved);
  return namesOf(streams);
}
