import { findBroker, isReached, listenerOf, versionOf } from '@plane3/broker';
import { ERRORS } from '@plane3/protocol';
import { meshOfBrokerConfig, serversOf } from '@plane3/space';
import type { MeshContext } from './context.ts';
import { lastTimeOf, mtimeOf } from './last-words.ts';
import { isoOf } from './output.ts';
import { isClockBehind } from './unsynced.ts';

export interface BrokerPart {
  readonly state: 'serving' | 'starting' | 'degraded' | 'down' | 'unknown';
  readonly url: string;
  readonly version: string | null;
  readonly pid: number | null;
  readonly since: string | null;
  readonly reason: string | null;
}

/**
 * The broker of the mesh record. One that somebody else started is said to be alive and not ours:
 * a missing process record is no proof that nothing runs.
 */
export async function brokerPart(mesh: Pick<MeshContext, 'record' | 'paths'>): Promise<BrokerPart> {
  const url = mesh.record.server;
  const gone = { url, version: null, pid: null, since: null };
  if (mesh.record.broker === 'external')
    return (await isAlive(mesh))
      ? { state: 'serving', ...gone, reason: 'not ours' }
      : { state: 'down', ...gone, reason: `not ours, and nobody listens at ${url}` };
  const found = await findBroker(mesh.paths.brokerPid);
  if (found.kind === 'running')
    return {
      state: found.record.ready ? 'serving' : 'starting',
      url,
      version: await brokerVersion(found.record.bin),
      pid: found.record.pid,
      since: isoOf(found.record.startedAtMs),
      reason: found.record.ready ? null : 'it reads its store; “cotal up” waits for it',
    };
  if (await isAlive(mesh))
    return { state: 'degraded', ...gone, reason: `not ours, alive at ${url}` };
  if (found.kind === 'unprovable') return { state: 'unknown', ...gone, reason: found.detail };
  if (await isClockBehind(mesh.paths))
    return { state: 'down', ...gone, reason: ERRORS['clock-behind'].message };
  if (found.kind === 'absent') return { state: 'down', ...gone, reason: 'not running: stopped' };
  // It left a record, so nobody stopped it in order; whoever was connected noticed at once.
  const { deliveryLog, managerLog, brokerLog } = mesh.paths;
  const noticed = [deliveryLog, managerLog]
    .map((log) => lastTimeOf(log, ['link.lost']))
    .filter((ms) => ms !== undefined && ms > found.record.startedAtMs) as number[];
  const sinceMs = noticed.length > 0 ? Math.min(...noticed) : mtimeOf(brokerLog);
  return { state: 'down', ...gone, since: isoOf(sinceMs), reason: 'killed or crashed' };
}

const NATS_PORT = 4222;

function addressOf(server: string): { host: string; port: number } {
  const { hostname, port } = new URL(server);
  return { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port || NATS_PORT) };
}

/** Whether anybody listens at a recorded address. */
export async function isAlive({ record }: Pick<MeshContext, 'record'>): Promise<boolean> {
  const reached = serversOf(record).map((server) => {
    const { host, port } = addressOf(server);
    return isReached(host, port);
  });
  return (await Promise.all(reached)).includes(true);
}

/** Who listens there without a record of this root, and for which root and other space it was started. */
export async function strangerOf(mesh: Pick<MeshContext, 'record'>): Promise<{
  readonly pid: number | null;
  readonly root: string | null;
  readonly space?: string;
}> {
  const listener = await listenerOf(addressOf(mesh.record.server).port);
  if (listener === undefined) return { pid: null, root: null };
  const config = listener.args[listener.args.indexOf('-c') + 1] ?? '';
  const { root = null, space = mesh.record.space } = meshOfBrokerConfig(config) ?? {};
  return { pid: listener.pid, root, ...(space === mesh.record.space ? {} : { space }) };
}

/** As the binary tells it; `null` when it cannot be asked any more. */
async function brokerVersion(bin: string): Promise<string | null> {
  try {
    return (await versionOf(bin)).replace(/^v/, '');
  } catch {
    return null;
  }
}
