import { rm, stat } from 'node:fs/promises';
import { Plane3Error } from '@plane3/protocol';
import { type PidRecord, readPidFile, removePidRecord, writePidRecord } from './pid-record.ts';
import { readiness } from './readiness.ts';
import { STOP_GRACE_MS, type StopOptions, type Stopped, stopProcess } from './stop.ts';

/**
 * A broker that serves writes down at its end what it has not synced: up to two minutes of posts. Killed
 * meanwhile it would read its whole store before it serves again.
 */
const SYNC_GRACE_MS = 30_000;
/** Whether a broker that somebody else has started still runs. */
const LOOK_EVERY_MS = 1_000;

export interface BrokerFacts {
  /** False between the start of the process and the proof that it serves. */
  readonly ready: boolean;
  /** Address it listens on; `host` of the identity is the machine's name. */
  readonly listenHost: string;
  readonly port: number;
  /** `nats://<listenHost>:<port>`; says nothing about TLS, which the mesh record decides. */
  readonly url: string;
  readonly monitorUrl?: string;
  readonly bin: string;
  readonly configFile: string;
  /** {@link folderIdOf} the folder of that file at the start; its path may lead to another one by now. */
  readonly configFolderId?: string | undefined;
  readonly logFile?: string;
  readonly startedAtMs: number;
}

export type BrokerRecord = PidRecord<BrokerFacts>;

export type FoundBroker =
  | { readonly kind: 'absent' }
  /** The very process of the record runs. It serves, or did, if `record.ready`. */
  | { readonly kind: 'running'; readonly record: BrokerRecord }
  /** A record of a broker that does not run any more. */
  | { readonly kind: 'stale'; readonly record: BrokerRecord }
  /** A file that is none of ours, or a process that cannot be proved from here. */
  | { readonly kind: 'unprovable'; readonly detail: string };

/** Device and inode: the same under each name of a folder, and another for a copy. `undefined`: it cannot be seen. */
export const folderIdOf = (folder: string): Promise<string | undefined> =>
  stat(folder, { bigint: true }).then(
    ({ dev, ino }) => `${dev}:${ino}`,
    () => undefined,
  );

/** Where a broker writes the ports it got, beside its record. */
export const portsFolderOf = (recordFile: string): string => `${recordFile}.ports`;

/** What the record of a broker is worth at this moment. */
export async function findBroker(recordFile: string): Promise<FoundBroker> {
  const file = await readPidFile<BrokerFacts>(recordFile);
  if (file.kind === 'absent') return file;
  if (file.kind === 'unreadable') return { kind: 'unprovable', detail: file.detail };
  const { record, standing } = file;
  if (standing === 'proved-ours') return { kind: 'running', record };
  if (standing !== 'unprovable') return { kind: 'stale', record };
  return {
    kind: 'unprovable',
    detail: `${recordFile} names process ${record.pid}, which cannot be proved from here`,
  };
}

/**
 * The same, once a broker that still reads its store has read it. Whoever started it may be gone:
 * ended, it would begin anew. Throws `broker-failed` if it ends before.
 */
export async function awaitBroker(
  recordFile: string,
  o: { readonly handshakeFirst: boolean },
): Promise<FoundBroker> {
  for (let isAwaited = false; ; isAwaited = true) {
    const found = await findBroker(recordFile);
    if (found.kind !== 'running' && isAwaited)
      throw new Plane3Error('broker-failed', { detail: 'somebody else had started it' });
    if (found.kind !== 'running' || found.record.ready) return found;
    const ready = await readiness({
      portsDir: portsFolderOf(recordFile),
      pid: found.record.pid,
      told: found.record,
      isHandshakeFirst: o.handshakeFirst,
      timeoutMs: LOOK_EVERY_MS,
      hasEnded: () => false,
    });
    if (ready !== undefined)
      await writePidRecord(recordFile, { ...found.record, ...ready, ready: true });
  }
}

/**
 * Stops the broker of a record and removes the record. Idempotent: `was-gone` if there is none or
 * it is stale. Throws `not-ours` if nobody can prove whose process it is, and signals nobody then.
 */
export async function stopBroker(recordFile: string, o: StopOptions = {}): Promise<Stopped> {
  const found = await findBroker(recordFile);
  if (found.kind === 'absent') return 'was-gone';
  if (found.kind === 'unprovable') throw unprovable(recordFile, found.detail);
  const graceMs = found.record.ready ? SYNC_GRACE_MS : STOP_GRACE_MS;
  const stopped = await stopProcess(found.record, { graceMs, ...o });
  await removePidRecord(recordFile, found.record);
  await rm(portsFolderOf(recordFile), { recursive: true, force: true });
  return stopped;
}

export const unprovable = (recordFile: string, detail: string): Plane3Error =>
  new Plane3Error('not-ours', {
    detail,
    help: `look at it, stop it by hand, then remove ${recordFile}`,
    context: { recordFile },
  });
