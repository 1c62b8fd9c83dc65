import { existsSync, readFileSync, renameSync, rmdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import { takeStartLock } from '@plane3/broker';
import { Plane3Error } from '@plane3/protocol';
import { COTAL_FOLDER, syncFolder, TrustStore, writeBackupSet } from '@plane3/space';
import { type MeshContext, newestFirst, requireAuth, withAdmin } from '../context.ts';
import { makeGivenFolder } from '../given-folder.ts';
import { learnRevoked } from '../kept-revoked.ts';
import { ensureDurables } from '../missing-durables.ts';
import { isListed, namesIn } from '../names-in.ts';
import { roomBeside } from '../store-room.ts';
import { copyAll } from './copy.ts';
import { lackedPosts } from './lacked-posts.ts';

const DRAFT_KEY_CHARACTERS = 8;
/** A file has a number behind its name until it is whole, and is gone under that name a moment later. */
const BEING_WRITTEN = /\.\d+$/;

/**
 * Copies the streams and buckets that cannot be made anew, and the keys of the space, while the mesh runs.
 * The folder gets its name at the end, so one that is there is finished.
 */
export async function backup(mesh: MeshContext, folder: string): Promise<void> {
  requireAuth(mesh, 'backup');
  const target = path.resolve(folder);
  const account = new TrustStore(mesh.root).open(mesh.space).accountKey('space');
  // The lock keeps no other mesh from that folder.
  const draft = `${target}.${account.slice(-DRAFT_KEY_CHARACTERS)}.unfinished`;
  makeGivenFolder(path.dirname(target), { mode: 0o700 });
  // Of two at once the second would take the copy of the first away. Beside the record, where a lock can
  // be made, and where a new container clears what the one before has left.
  const lock = await takeStartLock(`${mesh.paths.meshRecord}.backup.lock`);
  try {
    freePlace(target);
    rmSync(draft, { recursive: true, force: true });
    makeGivenFolder(draft, { mode: 0o700 });
    const takenAt = Date.now();
    const streams = await withAdmin(mesh, async (links) => {
      const copied = await copyAll({
        out: mesh.out,
        links,
        folder: draft,
        requireRoom: roomBeside(draft),
        mendDurables: () => ensureDurables(mesh, links, { makes: false }),
      });
      await learnRevoked(mesh, links);
      return copied;
    });
    writeBackupSet(draft, {
      v: 1,
      space: mesh.space,
      account,
      takenAt,
      record: mesh.record,
      streams,
      files: keysOf(mesh),
    });
    freePlace(target);
    renameSync(draft, target);
    syncFolder(path.dirname(target));
    const lacked = lackedPosts(streams);
    if (lacked !== undefined)
      mesh.out.warn(`${lacked}. Keep the older ones, and see: cotal doctor`);
    const value = {
      folder: target,
      taken_at: new Date(takenAt).toISOString(),
      bytes: streams.reduce((sum, s) => sum + s.bytes + (s.later?.bytes ?? 0), 0),
      streams: streams.map((s) => ({
        name: s.name,
        messages: s.head.state.messages,
        last_seq: s.head.state.last_seq,
      })),
    };
    mesh.out.data(value, () =>
      [
        `${target}: ${streams.length} streams, ${value.bytes} bytes`,
        'it holds every content and the keys of the space: keep it as secret as these',
      ].join('\n'),
    );
  } finally {
    rmSync(draft, { recursive: true, force: true });
    await lock.release();
  }
}

/** An empty folder gives way, unless a disk is mounted there. */
function freePlace(target: string): void {
  if (!existsSync(target)) return;
  try {
    rmdirSync(target);
  } catch (cause) {
    const errno = (cause as NodeJS.ErrnoException).code ?? '';
    throw new Plane3Error('already-exists', {
      detail: `${target} is there and cannot be replaced: ${errno}`,
      help: 'name a new folder, in it or elsewhere',
      cause,
    });
  }
}

/** What a store cannot be opened without, and the credentials of the agents of this root. */
function keysOf({ root, paths }: MeshContext) {
  const inFolder = (folder: string): string[] =>
    namesIn(folder).flatMap((f) => (BEING_WRITTEN.test(f) ? [] : path.join(folder, f)));
  const files = [
    paths.trustFile,
    ...inFolder(paths.revokedFolder),
    ...newestFirst(inFolder(paths.agentsFolder)), // a restore keeps this order
  ];
  return files.flatMap((file) => {
    try {
      const base64 = readFileSync(file, 'base64');
      return { path: path.relative(path.join(root, COTAL_FOLDER), file), base64 };
    } catch (e) {
      if (file === paths.trustFile || isListed(file)) throw e;
      return []; // its agent was retired, or its revocation has run out, a moment ago
    }
  });
}
