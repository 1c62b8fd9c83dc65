import { readdir, readFile } from 'node:fs/promises';
import { isIPv6 } from 'node:net';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isGreeted, listenerOf } from './port.ts';

const LOOK_EVERY_MS = 5;
/** The ports file follows the listener at once, or never: on a full disk it is not tried again. */
const FILE_WITHIN_MS = 1_000;

export interface ReadyFacts {
  readonly listenHost: string;
  readonly port: number;
  readonly url: string;
  readonly monitorUrl?: string;
}

export interface ReadinessOptions {
  readonly portsDir: string;
  readonly pid: number;
  /** Where it was told to listen; port 0 if that is not known. */
  readonly told: Pick<ReadyFacts, 'listenHost' | 'port'>;
  readonly isHandshakeFirst: boolean;
  readonly timeoutMs: number;
  readonly hasEnded: () => boolean;
}

/**
 * Waits until this very process has told its port and greets on it. `undefined`: it ended, or the
 * time ran out. The ports file bears the pid and is written when the listeners are open.
 */
export async function readiness(o: ReadinessOptions): Promise<ReadyFacts | undefined> {
  const endMs = performance.now() + o.timeoutMs;
  let askAtMs = performance.now() + Math.min(FILE_WITHIN_MS, o.timeoutMs / 2);
  while (!o.hasEnded() && performance.now() < endMs) {
    let facts = await portsOf(o.portsDir, o.pid);
    if (facts === undefined && performance.now() >= askAtMs) {
      facts = await byKernel(o);
      askAtMs = performance.now() + FILE_WITHIN_MS;
    }
    if (facts !== undefined) {
      // Where TLS comes first a look without it would be logged as a failed handshake.
      const isReady = o.isHandshakeFirst || (await isGreeted(facts.listenHost, facts.port));
      if (isReady && !o.hasEnded()) return facts;
    }
    await sleep(LOOK_EVERY_MS);
  }
  return undefined;
}

async function byKernel({
  told,
  pid,
  portsDir,
}: ReadinessOptions): Promise<ReadyFacts | undefined> {
  const { listenHost, port } = told;
  if (port === 0 || (await listenerOf(port))?.pid !== pid) return undefined;
  await sleep(FILE_WITHIN_MS);
  const url = `nats://${isIPv6(listenHost) ? `[${listenHost}]` : listenHost}:${port}`;
  return (await portsOf(portsDir, pid)) ?? { listenHost, port, url };
}

async function portsOf(portsDir: string, pid: number): Promise<ReadyFacts | undefined> {
  const names = await readdir(portsDir).catch(() => []);
  const name = names.find((n) => n.endsWith(`_${pid}.ports`));
  if (name === undefined) return undefined;
  try {
    const text = await readFile(path.join(portsDir, name), 'utf8');
    const ports = JSON.parse(text) as Record<string, readonly string[] | undefined>;
    const first = ports['nats']?.[0];
    if (first === undefined) return undefined;
    const { hostname, port } = new URL(first);
    const monitorUrl = ports['monitoring']?.[0];
    return {
      listenHost: hostname.replace(/^\[(.*)\]$/, '$1'),
      port: Number(port),
      url: `nats://${hostname}:${port}`,
      ...(monitorUrl === undefined ? {} : { monitorUrl }),
    };
  } catch {
    return undefined; // half written
  }
}
