import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { Plane3Error } from '@plane3/protocol';

/** What runs for months should be small. One helper thread instead of four saves 10 MiB: each keeps what it has ever needed. */
const ONE_HELPER = '--v8-pool-size=1';
/**
 * Half the engine's own room for new objects saves 16 MiB and costs a daemon at its limit a twentieth of its time
 * (docs/performance.md). The manager never fills that room, and such a flag voids all bytecode, Node's own too.
 */
const SMALL_NURSERY = '--max-semi-space-size=8';
/**
 * Else glibc keeps for the helper thread what its largest compilation took, 10 to 19 MiB, of which the
 * program can use nothing. Other C libraries do not read it.
 */
const ONE_ARENA = { MALLOC_ARENA_MAX: '1' };

/** By name, where the user has one. */
export function ownerOf(file: string): string {
  const { uid } = statSync(file);
  const line = readFileSync('/etc/passwd', 'utf8')
    .split('\n')
    .find((l) => l.split(':')[2] === String(uid));
  return line?.split(':')[0] ?? String(uid);
}

/**
 * `file`: of whoever has run this mesh so far. What root starts leaves files that this user cannot
 * read, and then the mesh does not start any more.
 */
export function requireOwnMesh(file: string): void {
  const uid = statSync(file, { throwIfNoEntry: false })?.uid ?? 0;
  if (process.getuid?.() !== 0 || uid === 0) return;
  const owner = ownerOf(file);
  throw new Plane3Error('permission-denied', {
    detail: `root would start what ${owner} runs, who could not start it again`,
    help: `do the same as ${owner}; what root has left there: chown -R ${owner}: ROOT/.cotal (or root: to make it root's for good)`,
  });
}

/** By these a part of the mesh is started, and known again when its record is gone. */
export const ownArgs = (
  verb: 'deliver' | 'manager',
  { space, root }: { readonly space: string; readonly root: string },
): string[] => [verb, '--space', space, '--root', root];

/** The root that a command line names, if {@link spawnSelf} has made it of {@link ownArgs}: not `ssh HOST cotal deliver …`. */
export function spawnedRoot(
  args: readonly string[],
  verb: 'deliver' | 'manager',
  space: string,
): string | undefined {
  if (!args.slice(1, 3).includes(ONE_HELPER)) return undefined;
  const row = ownArgs(verb, { space, root: '' }).slice(0, -1); // the root comes last
  const at = args.findIndex((_, from) => row.every((arg, i) => args[from + i] === arg));
  return at < 0 ? undefined : args[at + row.length];
}

/**
 * Starts another verb of this very program, detached: it outlives the terminal. What it writes to
 * standard error before its own log is open goes to `stderrFile`.
 */
export function spawnSelf(
  args: readonly string[],
  o: { readonly stderrFile: string },
): ChildProcess {
  const main = process.argv[1];
  if (main === undefined) throw new TypeError('started without a script');
  // The script may be named without its extension.
  const gone = [process.execPath, path.dirname(main)].find((file) => !existsSync(file));
  if (gone !== undefined)
    throw new Plane3Error('failed-precondition', {
      detail: `${gone} is gone since this process began, as after an upgrade`,
      help: 'start the mesh with the program that is there now: cotal up; for a service: cotal service install',
    });
  requireOwnMesh(o.stderrFile);
  mkdirSync(path.dirname(o.stderrFile), { recursive: true });
  const fd = openSync(o.stderrFile, 'a', 0o640);
  const isDaemon = args[0] === 'deliver';
  const engine = isDaemon ? [SMALL_NURSERY, ONE_HELPER] : [ONE_HELPER];
  try {
    const child = spawn(process.execPath, [...engine, ...process.execArgv, main, ...args], {
      detached: true,
      env: { ...(isDaemon && ONE_ARENA), ...process.env },
      stdio: ['ignore', 'ignore', fd],
      cwd: path.parse(process.cwd()).root,
    });
    child.unref();
    return child;
  } finally {
    closeSync(fd);
  }
}
