import { existsSync, readFileSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { Plane3Error } from '@plane3/protocol';
import {
  type BackupSet,
  type SpacePaths,
  type StreamReport,
  syncFolder,
  writeSecretFile,
} from '@plane3/space';
import { requireWhole } from '@plane3/space/nats';

/** For as long as no stream can say so: keys without streams look like a mesh that is yet to begin. */
export const markRoot = (paths: SpacePaths): void => writeSecretFile(paths.restoreMark, '');

export function unmarkRoot(paths: SpacePaths): void {
  rmSync(paths.restoreMark, { force: true });
  syncFolder(dirname(paths.restoreMark));
}

export const isRootMarked = (paths: SpacePaths): boolean => existsSync(paths.restoreMark);

const says = (paths: SpacePaths, text: string): boolean =>
  isRootMarked(paths) && readFileSync(paths.restoreMark, 'utf8') === text;

const OLDER_KEYS = 'has the keys of a backup\n';

/** Until they were held against the rights that the mesh still has, which {@link markRoot} then says. */
export const markOlderKeys = (paths: SpacePaths): void =>
  writeSecretFile(paths.restoreMark, OLDER_KEYS);

export const hasOlderKeys = (paths: SpacePaths): boolean => says(paths, OLDER_KEYS);

const wentBackTo = (set: BackupSet): string => `went back to ${set.takenAt}\n`;

/** All of the older state is back: what a stream takes from now on is not what `--older` gave up. */
export const markGoneBack = (paths: SpacePaths, set: BackupSet): void =>
  writeSecretFile(paths.restoreMark, wentBackTo(set));

export const hasGoneBack = (paths: SpacePaths, set: BackupSet): boolean =>
  says(paths, wentBackTo(set));

/** Streams can be given up. Older keys would let in whoever was shut out since. */
export function requireRootFinished(paths: SpacePaths, isGivenUp: boolean): void {
  if (!(isGivenUp ? hasOlderKeys(paths) : isRootMarked(paths))) return;
  throw new Plane3Error('failed-precondition', {
    detail: `a restore into ${paths.root} was cut off`,
    help: 'finish it: cotal restore DIR',
  });
}

/**
 * Before anything is made: a new channel stream would acknowledge posts that the rest of the restore
 * destroys.
 */
export function requireStreamsFinished(reports: readonly StreamReport[]): void {
  requireWhole(reports.filter((r) => r.kind === 'unfinished'));
}
