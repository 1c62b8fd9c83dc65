import { readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { identify, type ProcessIdentity } from './identity.ts';
import { folderIdOf, portsFolderOf } from './record.ts';
import { stopProcess } from './stop.ts';

/** Names the folder that belongs to one record: by it a broker is known that no record names. */
export const PORTS_FLAG = '--ports_file_dir';

/**
 * Stops the brokers that were started for a record which names none that runs: it was removed, or whoever started them
 * was killed before it could write them down. A second one beside them would write to the same store. Found
 * where the system tells command lines (Linux, own processes or root).
 */
export async function stopUnrecorded(recordFile: string): Promise<void> {
  for (const left of await processes((pid, args) => isStartedFor(pid, args, recordFile)))
    await stopProcess(left);
}

/** The configuration that a command line names, if it is that of a broker which was started here. */
export const brokerConfigIn = (args: readonly string[]): string | undefined =>
  args[1] === '-c' && args[3] === PORTS_FLAG ? args[2] : undefined;

/**
 * Processes that were started for `folder`, by whatever name; if it is gone, by this one. Found as by {@link stopUnrecorded}.
 * @param folderIn the absolute path that a command line names; `undefined`: it is none of those that are meant
 */
export const startedFor = (
  folder: string,
  folderIn: (args: readonly string[]) => string | undefined,
): Promise<readonly ProcessIdentity[]> =>
  processes(async (pid, args) => {
    const named = folderIn(args);
    if (named === undefined) return false;
    const top = `/proc/${pid}/root`;
    if ((await folderIdOf(folder)) !== undefined) return isSame(`${top}${named}`, folder);
    return named === folder && isSame(top, '/');
  });

async function processes(
  is: (pid: string, args: readonly string[]) => Promise<boolean>,
): Promise<readonly ProcessIdentity[]> {
  const found: ProcessIdentity[] = [];
  for (const pid of await readdir('/proc').catch(() => [])) {
    if (!/^\d+$/.test(pid)) continue;
    const line = await readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '');
    const one = (await is(pid, line.split('\0'))) ? await identify(Number(pid)) : undefined;
    if (one !== undefined) found.push(one);
  }
  return found;
}

/** By the folder itself, not its path: a container may have another one of the same name. */
async function isSame(theirFolder: string, ourFolder: string): Promise<boolean> {
  const [theirs, ours] = await Promise.all([theirFolder, ourFolder].map(folderIdOf));
  return theirs !== undefined && theirs === ours;
}

async function isStartedFor(
  pid: string,
  args: readonly string[],
  recordFile: string,
): Promise<boolean> {
  const at = args.indexOf(PORTS_FLAG);
  const folder = at < 0 ? undefined : args[at + 1];
  if (folder === undefined || path.basename(folder) !== path.basename(portsFolderOf(recordFile)))
    return false;
  const seen = path.isAbsolute(folder) ? `root${folder}` : `cwd/${folder}`;
  return isSame(`/proc/${pid}/${path.dirname(seen)}`, path.dirname(recordFile));
}
