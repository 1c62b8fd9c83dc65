// Files of an own broker that a power cut has left empty: their names had reached the disk, their bytes had not (ADR 96).
import { existsSync, renameSync, rmSync, type Stats, statfsSync, statSync } from 'node:fs';
import path from 'node:path';
import { atLeast, Plane3Error } from '@plane3/protocol';
import {
  type MeshRecord,
  type SpacePaths,
  type StreamReport,
  type StreamSpec,
  streamSpecs,
  type Trust,
  writeSecretFile,
} from '@plane3/space';
import type { Context } from './context.ts';
import { namesIn } from './names-in.ts';
import { CHECKSUM, DESCRIPTION, foldersIn, MESSAGES, streamFolder } from './store-files.ts';
import { consumersFolder } from './stored-consumers.ts';
import { unsyncedSinceMs } from './unsynced.ts';

const DESCRIBING = [DESCRIPTION, CHECKSUM];
const BLOCK = /^(\d+)\.blk$/;
/** Nothing makes again what these lose, or tells of it. Posts are told as a gap. */
const IRREPLACEABLE: readonly StreamSpec['role'][] = [
  'inbox',
  'dead',
  'members',
  'acl',
  'records',
  'state',
  'dm',
  'task',
];
/** Stands before the name of a stream in that of a file, which is the operator's to remove. */
const HOLE_NOTE = 'hole.';
/** `f_type` of statfs(2). */
const XFS = 0x58465342;
/** 2.14.0 does not, in either mode; those between were not tried (ADR 99). */
const SYNCS_COMPACTED_FROM = '2.15.1';

const isEmpty = (folder: string | Buffer, name: string): boolean =>
  statSync(Buffer.concat([Buffer.from(folder), Buffer.from(path.sep + name)]), {
    throwIfNoEntry: false,
  })?.size === 0;

const isTorn = (folder: string | Buffer): boolean =>
  DESCRIBING.some((name) => isEmpty(folder, name));

/**
 * Before the broker starts. It loads nothing whose description is torn, and writes no new description over that one:
 * whatever was made in its place would be lost again at every start. No message is removed.
 */
export function mendTornStore(ctx: Context, trust: Trust): void {
  for (const { account, role, config } of streamSpecs(ctx.names)) {
    const place = [ctx.paths.jetStreamFolder, trust.accountKey(account), config.name] as const;
    for (const consumer of foldersIn(consumersFolder(...place)).filter(isTorn))
      rmSync(consumer, { recursive: true });
    const folder = streamFolder(...place);
    if (isTorn(folder)) removeDescription(ctx, folder);
    if (IRREPLACEABLE.includes(role)) noteHole(ctx, folder, role);
  }
}

function removeDescription({ out }: Context, stream: string): void {
  for (const file of DESCRIBING) rmSync(path.join(stream, file), { force: true });
  if (blocksOf(stream).some((block) => block.size > 0))
    out.warn(
      `${path.basename(stream)} has lost its description, as by a power cut, and counts as missing. Its messages are left: made anew it has them again`,
    );
}

/**
 * Empty files that the last start has met or made stay, and are no news. Those at the end are a lost end, unless
 * `isCompactionLossy`: then each but the very last may have had old messages.
 */
export function hasHole(
  blocks: readonly Pick<Stats, 'size' | 'mtimeMs'>[],
  o: { readonly startedAtMs: number; readonly isCompactionLossy: boolean },
): boolean {
  const end = blocks.findLastIndex((block) => o.isCompactionLossy || block.size > 0);
  return blocks.some((block, n) => n < end && block.size === 0 && block.mtimeMs > o.startedAtMs);
}

function noteHole({ paths, out }: Context, stream: string, role: StreamSpec['role']): void {
  const startedAtMs = unsyncedSinceMs(paths);
  // With the end of the member store goes the cursor, so all of that is copied again.
  const isCompactionLossy = role !== 'inbox' && isOnXfs(paths);
  if (startedAtMs === undefined || !hasHole(blocksOf(stream), { startedAtMs, isCompactionLossy }))
    return;
  const name = path.basename(stream);
  writeSecretFile(path.join(paths.brokerFolder, HOLE_NOTE + name), '');
  out.warn(`${holeText(name)}; what to do: cotal doctor`);
}

/** The files of messages, the oldest first. */
function blocksOf(stream: string): Stats[] {
  const folder = path.join(stream, MESSAGES);
  return namesIn(folder)
    .filter((name) => BLOCK.test(name))
    .sort((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10))
    .map((name) => statSync(path.join(folder, name)));
}

export const holeText = (stream: string): string =>
  `a power cut has emptied a file in the middle of ${stream}: what was in it is lost, however old, and no member is told`;

export interface Hole {
  readonly stream: string;
  /** The file that says so. */
  readonly note: string;
}

export const notedHoles = ({ brokerFolder }: SpacePaths): Hole[] =>
  namesIn(brokerFolder)
    .filter((name) => name.startsWith(HOLE_NOTE))
    .map((name) => ({ stream: name.slice(HOLE_NOTE.length), note: path.join(brokerFolder, name) }));

/** The broker renames a compacted file over the old one and syncs it later. ext4 and btrfs write it first by themselves. */
const isOnXfs = (paths: SpacePaths): boolean => statfsSync(paths.jetStreamFolder).type === XFS;

/** `version`: of the broker. */
export function warnOfXfs(
  { paths, out }: Context,
  sync: MeshRecord['sync'],
  version: string,
): void {
  if (isOnXfs(paths) && (sync === 'interval' || !atLeast(version, SYNCS_COMPACTED_FROM)))
    out.warn(
      `the store lies on XFS, where a power cut can take entries of any age; against that stop the mesh, then with nats-server ${SYNCS_COMPACTED_FROM} or later: cotal up --sync always`,
    );
}

/**
 * A broker passes over a stream whose description it cannot read. Asked to make that one anew, it deletes the messages
 * if it cannot read those either (ADR 101). Throws `failed-precondition`.
 */
export function requireLoaded(
  { paths }: Context,
  trust: Trust,
  found: readonly StreamReport[],
): void {
  for (const { kind, account, name } of found) {
    const folder = streamFolder(paths.jetStreamFolder, trust.accountKey(account), name);
    if ((kind === 'missing' || kind === 'lost') && existsSync(path.join(folder, DESCRIPTION)))
      throw new Plane3Error('failed-precondition', {
        detail: `the broker has not loaded ${name}, which lies in its store`,
        help: `see why in ${paths.brokerLog}, and stop the mesh; see to the disk, or remove ${DESCRIBING.join(' and ')} from ${folder} if they are damaged; then: cotal up`,
      });
  }
}

/** Of a stream that the broker has not loaded: it would put no copy back over its messages, which may be newer. */
export function moveUnloadedAside({ paths, out }: Context, account: string, name: string): void {
  const folder = streamFolder(paths.jetStreamFolder, account, name);
  if (!existsSync(folder) || DESCRIBING.some((file) => existsSync(path.join(folder, file)))) return;
  const aside = path.join(folder, '..', '..', `unloaded.${name}.${Date.now()}`);
  renameSync(folder, aside);
  out.warn(`what was left of ${name} lies in ${aside}; remove it once all is well`);
}
