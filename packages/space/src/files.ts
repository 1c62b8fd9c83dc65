import { randomInt } from 'node:crypto';
import {
  chmodSync,
  closeSync,
  existsSync,
  fchmodSync,
  fchownSync,
  fsyncSync,
  lchownSync,
  mkdirSync,
  openSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, sep } from 'node:path';

/**
 * Files that hold secrets or that another process may read at any moment. A reader sees the old
 * bytes or the new ones, never a part; names reach the disk after their bytes, and before a write returns.
 */
export const SECRET_FILE_MODE = 0o600;
const SECRET_FOLDER_MODE = 0o700;
/** Below a root: what belongs to its meshes. */
export const COTAL_FOLDER = '.cotal';

/**
 * Whose that is to be which is not there yet; `undefined`: the caller's. What root makes in a mesh belongs to the owner of
 * the folder, who runs the mesh and could not read it otherwise; a backup elsewhere, with all its keys, stays root's.
 */
function heirOf(path: string): { readonly uid: number; readonly gid: number } | undefined {
  const isOfMesh = path.split(sep).includes(COTAL_FOLDER);
  if (process.getuid?.() !== 0 || !isOfMesh || existsSync(path)) return undefined;
  const above = statSync(dirname(path));
  return above.uid === 0 ? undefined : above;
}

/** Of a folder that may be written and not read, and of file systems that sync no folders. */
const CANNOT_SYNC = ['EACCES', 'EINVAL', 'ENOTSUP', 'EBADF'];

/** Until then a power cut undoes what was made, renamed or removed in it, even of a file that was synced (ADR 96). */
export function syncFolder(folder: string | Buffer): void {
  try {
    syncFile(folder);
  } catch (e) {
    if (!CANNOT_SYNC.some((code) => isErrno(e, code))) throw e;
  }
}

/** What any process has written to it is on the disk afterwards. Throws what the file system says. */
export function syncFile(file: string | Buffer): void {
  const fd = openSync(file, 'r');
  try {
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
}

/**
 * The folder with those above it that are missing. Node's own `recursive` never returns where a file
 * system makes none and says that the one above is missing, as `/proc` does. Throws what it says.
 */
export function makeFolders(path: string, mode?: number): void {
  if (existsSync(path)) return;
  makeFolders(dirname(path), mode);
  const heir = heirOf(path);
  try {
    mkdirSync(path, { mode });
    if (heir !== undefined) lchownSync(path, heir.uid, heir.gid);
  } catch (e) {
    if (!isErrno(e, 'EEXIST')) throw e; // made by another process at this moment
  }
  syncFolder(dirname(path));
}

/** Creates the folder for its owner alone, and takes away what an older one granted others. */
export function ensureSecretFolder(path: string): void {
  makeFolders(path, SECRET_FOLDER_MODE);
  if (isOpenToOthers(path)) chmodSync(path, SECRET_FOLDER_MODE);
}

/** 0600 in a 0700 folder, replaced at one instant. Throws what the file system says. */
export function writeSecretFile(path: string, data: string | Uint8Array): void {
  ensureSecretFolder(dirname(path));
  writePrivateFile(path, data);
}

/** The same where the caller wants it: a folder that is there belongs to others too. */
export function writePrivateFile(path: string, data: string | Uint8Array): void {
  makeFolders(dirname(path), SECRET_FOLDER_MODE);
  replace(path, data, SECRET_FILE_MODE);
}

/** Without secrets, for anyone on the machine to read. */
export function writePublicFile(path: string, data: string): void {
  makeFolders(dirname(path));
  replace(path, data, 0o644);
}

/** Not by `write-file-atomic`: on a disk that runs full it puts the first part of a file in its place (ADR 98). */
function replace(named: string, data: string | Uint8Array, mode: number): void {
  const old = statSync(named, { throwIfNoEntry: false });
  const path = old === undefined ? named : realpathSync(named);
  const draft = `${path}.${randomInt(2 ** 47)}`;
  const fd = openSync(draft, 'wx', mode);
  try {
    writeFileSync(fd, data);
    const owner = old ?? heirOf(path);
    if (owner !== undefined) whereAllowed(() => fchownSync(fd, owner.uid, owner.gid));
    whereAllowed(() => fchmodSync(fd, mode)); // whatever the umask
    fsyncSync(fd);
    renameSync(draft, path);
  } catch (e) {
    rmSync(draft, { force: true });
    throw e;
  } finally {
    closeSync(fd);
  }
  syncFolder(dirname(path));
}

/** Only root gives a file away, and some file systems know no owners. */
function whereAllowed(change: () => void): void {
  try {
    change();
  } catch (e) {
    if (!['EPERM', 'EINVAL', 'ENOSYS'].some((code) => isErrno(e, code))) throw e;
  }
}

/** `undefined` only for a file that is not there; every other failure is thrown. */
export function readFileIfPresent(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch (e) {
    if (isErrno(e, 'ENOENT')) return undefined;
    throw e;
  }
}

/** Whether anyone but the owner may read, write or enter it. */
export const isOpenToOthers = (path: string): boolean => (statSync(path).mode & 0o077) !== 0;

export const isErrno = (e: unknown, code: string): boolean =>
  e instanceof Error && 'code' in e && e.code === code;
