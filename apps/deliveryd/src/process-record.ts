import { readdir, utimes } from 'node:fs/promises';
import path from 'node:path';
import {
  ownIdentity,
  type PidRecord,
  readPidFile,
  removePidRecord,
  runningOf,
  writePidRecord,
} from '@plane3/broker';
import type { SpacePaths } from '@plane3/space';
import { type Settings, sharesSpace } from './settings.ts';

interface DaemonFacts {
  /** Empty: it stands by, as others serve all of its shards. */
  readonly incarnation: string;
  readonly space: string;
  /** It was started by hand for named shards: it does not stand for the daemon that `cotal up` follows. */
  readonly isAside?: boolean;
}
export type DaemonRecord = PidRecord<DaemonFacts>;

/** The record's time is moved on so often: what a kill leaves behind tells when it was. */
const SIGN_OF_LIFE_MS = 2_000;

const besideOf = (file: string, pid: number): string => file.replace(/pid$/, `${pid}.pid`);

/**
 * Every daemon of a root that provably runs. `file` names one only, so each has a record beside it;
 * those of the dead are removed here.
 */
export async function recordedDaemons(file: string): Promise<DaemonRecord[]> {
  const running: DaemonRecord[] = [];
  for (const name of await readdir(path.dirname(file)).catch(() => [])) {
    const beside = besideOf(file, Number(name.split('.').at(-2)));
    if (path.basename(beside) !== name) continue;
    const found = await readPidFile<DaemonFacts>(beside);
    if (found.kind !== 'record' || found.standing === 'unprovable') continue;
    if (found.standing === 'proved-ours') running.push(found.record);
    else await removePidRecord(beside, found.record);
  }
  return running;
}

/**
 * The daemon's own record of itself, written after it holds the lease. One that only stands by, or is aside and takes over
 * no shards, leaves the root's record to another daemon. Removed only if its own. The one beside it is written in any case.
 */
export class ProcessRecord {
  readonly #file: string;
  readonly #startingFile: string;
  readonly #shards: Pick<Settings, 'shard' | 'standby'>;
  #signs: NodeJS.Timeout | undefined;
  #self: DaemonRecord | undefined;
  #record: DaemonRecord | undefined;

  constructor(paths: SpacePaths, shards: Pick<Settings, 'shard' | 'standby'>) {
    this.#file = paths.deliveryPid;
    this.#startingFile = paths.deliveryStartingPid;
    this.#shards = shards;
  }

  async write(facts: Omit<DaemonFacts, 'isAside'>): Promise<void> {
    // What the killed have left does not pile up, and is in nobody's way.
    if (this.#self === undefined) await recordedDaemons(this.#file).catch(() => {});
    const isAside = this.#self?.isAside ?? (await this.#isAside());
    const self = { ...(await ownIdentity()), ...facts, isAside };
    this.#self = self;
    await writePidRecord(besideOf(this.#file, self.pid), self);
    const yields = facts.incarnation === '' || (isAside && this.#shards.standby.length === 0);
    if (yields && (await this.#isOthers(self.pid))) return;
    this.#record = self;
    await writePidRecord(this.#file, self);
    this.#signs ??= setInterval(() => {
      const now = new Date();
      utimes(this.#file, now, now).catch(() => {}); // taken away by somebody: nothing depends on it
    }, SIGN_OF_LIFE_MS).unref();
  }

  async #isAside(): Promise<boolean> {
    if (!sharesSpace(this.#shards)) return false;
    return (await runningOf(this.#startingFile))?.pid !== process.pid;
  }

  async #isOthers(pid: number): Promise<boolean> {
    const found = await runningOf(this.#file);
    return found !== undefined && found.pid !== pid;
  }

  async remove(): Promise<void> {
    clearInterval(this.#signs);
    if (this.#record !== undefined) await removePidRecord(this.#file, this.#record);
    if (this.#self !== undefined)
      await removePidRecord(besideOf(this.#file, this.#self.pid), this.#self);
  }
}
