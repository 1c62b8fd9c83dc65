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
export async function unrecordedBrokers(recordFile: string): Promise<readonly ProcessIdentity[]> {
  const found: ProcessIdentity[] = [];
  for (const name of await readdir('/proc').catch(() => [])) {
    if (!/^\d+$/.test(name) || !(await isStartedFor(name, recordFile))) continue;
    const broker = await identify(Number(name));
    if (broker !== undefined) found.push(broker);
  }
  return found;
}

/** By the folder itself, not its path: a container may have another one of the same name. */
async function isStartedFor(pid: string, recordFile: string): Promise<boolean> {
  const args = (await readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '')).split('\0');
  const at = args.indexOf(PORTS_FLAG);
  const folder = at < 0 ? undefined : args[at + 1];
  if (folder === undefined || path.basename(folder) !== path.basename(portsFolderOf(recordFile)))
    return false;
  const seen = path.isAbsolute(folder) ? `root${folder}` : `cwd/${folder}`;
  const [theirs, ours] = await Promise.all(
    [`/proc/${pid}/${seen}/..`, path.dirname(recordFile)].map(folderIdOf),
  );
  return theirs !== undefined && theirs === ours;
}
