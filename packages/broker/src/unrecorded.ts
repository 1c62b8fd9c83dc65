import { readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { identify, type ProcessIdentity } from './identity.ts';
import { folderIdOf, portsFolderOf } from './record.ts';

/** Names the folder that belongs to one record: by it a broker is known that no record names. */
export const PORTS_FLAG = '--ports_file_dir';

/**
 * Brokers that were started for this record and do not stand in it: whoever started them was killed
 * before it could write them down. A second one beside them would write to the same store. Found
 * where the system tells command lines (Linux, own processes or root).
 */
export const unrecordedBrokers = (recordFile: string): Promise<readonly ProcessIdentity[]> =>
  processes((pid, args) => isStartedFor(pid, args, recordFile));

/** As they stand on the command line of the broker of that record. */
export const brokerArgs = (recordFile: string): string[] => [PORTS_FLAG, portsFolderOf(recordFile)];

/**
 * Processes that have these arguments in a row, and for which the absolute path `folder` leads where it does here;
 * if it is gone, `/`. Found as {@link unrecordedBrokers} are.
 */
export const startedWith = (
  row: readonly string[],
  folder: string,
): Promise<readonly ProcessIdentity[]> =>
  processes(async (pid, args) => {
    if (!args.some((_, at) => row.every((arg, i) => args[at + i] === arg))) return false;
    const there = (await folderIdOf(folder)) === undefined ? '/' : folder;
    return isSame(`/proc/${pid}/root${there}`, there);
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
  return isSame(`/proc/${pid}/${seen}/..`, path.dirname(recordFile));
}
