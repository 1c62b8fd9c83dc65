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

export interface DaemonFacts {
  /** Empty: it stands by, as others serve all of its shards. */
  readonly incarnation: string;
  readonly space: string;
}

/** The record's time is moved on so often: what a kill leaves behind tells when it was. */
const SIGN_OF_LIFE_MS = 2_000;

const besideOf = (file: string, pid: number): string => file.replace(/pid$/, `${pid}.pid`);

/**
 * Every daemon of a root that provably runs. `file` names one only, so each has a record beside it;
 * those of the dead are removed here.
 */
export async function recordedDaemons(file: string): Promise<PidRecord[]> {
  const running: PidRecord[] = [];
  for (const name of await readdir(path.dirname(file)).catch(() => [])) {
    const beside = besideOf(file, Number(name.split('.').at(-2)));
    if (path.basename(beside) !== name) continue;
    const found = await readPidFile(beside);
    if (found.kind !== 'record' || found.standing === 'unprovable') continue;
    if (found.standing === 'proved-ours') running.push(found.record);
    else await removePidRecord(beside, found.record);
  }
  return running;
}

/**
 * The daemon's own record of itself, written after it holds the lease. One that only stands by, or was started by hand for
 * shards of its own, leaves that of another daemon alone: `cotal up` follows its daemon by it.
 * Removed only if its own. The one beside it is written in any case.
 */
export class ProcessRecord {
  readonly #file: string;
  readonly #startingFile: string;
  #isBeside: boolean;
  #signs: NodeJS.Timeout | undefined;
  #self: PidRecord | undefined;
  #record: PidRecord<DaemonFacts> | undefined;

  /** `replacesNobody`: it serves named shards, and takes over no others. */
  constructor(paths: SpacePaths, o: { readonly replacesNobody: boolean }) {
    this.#file = paths.deliveryPid;
    this.#startingFile = paths.deliveryStartingPid;
    this.#isBeside = o.replacesNobody;
  }

  async write(facts: DaemonFacts): Promise<void> {
    const self = await ownIdentity();
    // What the killed have left does not pile up, and is in nobody's way.
    if (this.#self === undefined) await recordedDaemons(this.#file).catch(() => {});
    this.#self = self;
    await writePidRecord(besideOf(this.#file, self.pid), self);
    if (this.#isBeside && (await runningOf(this.#startingFile))?.pid === self.pid)
      this.#isBeside = false;
    const isBeside = this.#isBeside || facts.incarnation === '';
    if (isBeside && (await this.#isOthers(self.pid))) return;
    this.#record = { ...self, ...facts };
    await writePidRecord(this.#file, this.#record);
    this.#signs ??= setInterval(() => {
      const now = new Date();
      utimes(this.#file, now, now).catch(() => {}); // taken away by somebody: nothing depends on it
    }, SIGN_OF_LIFE_MS).unref();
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
