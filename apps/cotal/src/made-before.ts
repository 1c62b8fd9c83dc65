import { existsSync, readFileSync } from 'node:fs';
import { runningOf } from '@plane3/broker';
import { Plane3Error } from '@plane3/protocol';
import { type MeshRecord, readMeshRecord, type SpacePaths, TrustStore } from '@plane3/space';
import { isRootMarked } from './backup/cut-off.ts';
import { requireAsRead } from './broker-step.ts';
import type { Context, MeshContext } from './context.ts';
import { provedState } from './credentials.ts';
import { daemonProcess } from './daemon-step.ts';
import { namesIn } from './names-in.ts';
import { hasDescribedStream, hasStreams } from './store-files.ts';

/**
 * A mesh that was made before goes on with what it had. Where its keys or its store are gone, mostly
 * because a disk is not mounted or a folder was not copied, a start would make new ones, say that all
 * is well, and owe nothing to anybody.
 */
export async function requireSameMesh(
  ctx: Context,
  wanted: MeshRecord,
  o: { readonly acceptRecreated: boolean },
): Promise<void> {
  const before = readMeshRecord(ctx.root, ctx.space);
  if (before === undefined && !(await requireToldAgain(ctx, wanted))) return;
  requireKeys(ctx);
  if (wanted.broker === 'own' && !o.acceptRecreated) requireStore(ctx);
  if (before === undefined) return;
  if ((await daemonProcess(ctx)).kind === 'running') requireAsRead('daemon', before, wanted);
  // It outlives a broker, and would go on to look for it where it was: then nobody renews.
  if ((await runningOf(ctx.paths.managerPid)) !== undefined)
    requireAsRead('manager', before, wanted);
}

/**
 * For a root without a record; answers whether a mesh was made in it all the same. Defaults do not take
 * the place of a lost record (I48): the flags have to say how the broker is reached.
 */
export async function requireToldAgain(ctx: Context, wanted: MeshRecord): Promise<boolean> {
  const mode = await modeMade(ctx);
  if (mode === undefined) return false;
  const { brokerConfig, meshRecord } = ctx.paths;
  const hadTls = existsSync(brokerConfig) && /^tls \{/m.test(readFileSync(brokerConfig, 'utf8'));
  const isTold = wanted.transport.kind === 'tls' || (!hadTls && !wanted.server.endsWith(':0'));
  if (isTold && wanted.mode === mode) return true;
  const own = `--port N${hadTls ? ' --tls-cert FILE --tls-key FILE --tls-ca FILE' : ''}`;
  const least = `${mode === 'open' ? '--open ' : ''}${existsSync(brokerConfig) ? own : '--server URL'}`;
  throw new Plane3Error('settings-invalid', {
    detail: `a mesh${hadTls ? ' with TLS' : ''} was made here, and its record is lost: ${meshRecord}`,
    help: `put it back, or give again all options that it was made with, at least: cotal up ${least}`,
  });
}

/** By what a first `up` leaves only after the record: one that was cut off before has made no mesh. */
async function modeMade({ root, space, paths }: Context): Promise<MeshRecord['mode'] | undefined> {
  const trust = new TrustStore(root);
  if (trust.state(space) === 'ready') {
    const { state } = await provedState(paths, trust.open(space), 'delivery', Date.now());
    // A foreign one is of a restore that was given up.
    if (state !== 'missing' && state !== 'foreign') return 'auth';
  }
  return hasStreams(paths.jetStreamFolder, '$G') ? 'open' : undefined;
}

const hasEntries = (folder: string): boolean => namesIn(folder).length > 0;

/** Throws where a mesh that is recorded here was made elsewhere, or has lost its keys. */
export function requireKeys({ root, space }: Context): void {
  const trust = new TrustStore(root);
  if (trust.state(space) === 'absent') trust.open(space);
}

function requireStore({ paths }: Context): void {
  if (wasStored(paths) && !hasEntries(paths.jetStreamFolder))
    throw emptyStore(paths.jetStreamFolder);
}

/** Standing credentials are written once everything is in the store. */
export const wasStored = (paths: SpacePaths): boolean => existsSync(paths.credential('delivery'));

/** Of an own broker that runs: it goes on with the files that it has open, and acknowledges what ends with it. */
export function isStoreRemoved({ paths, record }: Pick<MeshContext, 'paths' | 'record'>): boolean {
  if (record.broker !== 'own' || isRootMarked(paths)) return false;
  return wasStored(paths) && !hasDescribedStream(paths.jetStreamFolder);
}
export const STORE_REMOVED = 'its store was removed, and all that it takes ends with it';

export const emptyStore = (where: string): Plane3Error =>
  new Plane3Error('stream-missing', {
    detail: `the store of the broker is empty: ${where}`,
    help: 'is its disk mounted? Or bring back the last backup: cotal restore DIR; or give up what was in it: cotal up --accept-recreated',
  });
