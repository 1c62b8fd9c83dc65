import { JetStreamApi } from '@plane3/link';
import { type Plane3Error, spaceNames } from '@plane3/protocol';
import { NatsEntryStore } from '@plane3/reader/nats';
import type { Registry } from 'prom-client';
import { admit } from './admission.ts';
import { type Connections, openConnections } from './connections.ts';
import { type HostTime, timeOf } from './host.ts';
import { Motion } from './http/motion.ts';
import { type Logger, neverThrowing } from './log.ts';
import { type Mesh, resolveMesh } from './mesh.ts';
import { remembered } from './remembered.ts';
import { type DeliveryReport, startingReport } from './report.ts';
import { proveFlowControl } from './send-rights.ts';
import type { Settings } from './settings.ts';
import { shardCount } from './shard-count.ts';
import type { Closed } from './shard-daemon.ts';
import { ShardSet } from './shard-set.ts';
import { withPatience } from './start-patience.ts';
import { stoppable } from './stoppable.ts';
import { lookAtStore } from './store-look.ts';
import { requireStreams, watchStreams } from './streams.ts';
import { Totals } from './totals.ts';
import { lookAtWithheld } from './withheld-look.ts';

/** One look serves a whole scrape. */
const FACTS_MS = 1_000;

export interface DeliveryOptions {
  readonly settings: Settings;
  readonly log: Logger;
  /** Default: the mesh record of the root. */
  readonly mesh?: Mesh;
  /** Default: that of this process. Connections and what is shown keep to the process' own. */
  readonly time?: HostTime;
  /** Gets the metrics of the reference, with the label `space`. */
  readonly metrics?: Registry;
  /** The host wants to stop: ends a start at once, with `cancelled`; nothing is left of it. */
  readonly stopRequested?: Promise<unknown>;
  /**
   * Called whenever the lease is taken, before anything is served; what it throws ends the daemon, but a take-over is only tried again. With
   * an empty name: others serve all of its shards, and it stands by for them.
   */
  readonly onHeld?: (incarnation: string) => Promise<void>;
}

export interface Delivery {
  /** Of the daemon of the first shard that it holds, as `onHeld` is told; empty while it only stands by. */
  readonly incarnation: string;
  /** Settles with the reason when the daemon cannot go on; never by `close`. */
  readonly ended: Promise<Plane3Error>;
  /** An operator or `drain` asked it to finish, and it has: `close` is to follow. */
  readonly drained: Promise<void>;
  /** Where `settings.http` made it listen, and what opens it. */
  readonly http: { readonly url: string; readonly token: string } | undefined;
  status(): DeliveryReport;
  /** Settles while it serves, or once it does again; throws why it never will. */
  ready(): Promise<void>;
  /**
   * Hands nothing new over and waits for what is out, 10 s unless told otherwise; answers how many
   * copies were not confirmed. They stay owed. Throws `not-serving`.
   */
  drain(o?: { readonly waitMs?: number }): Promise<{ readonly unconfirmed: number }>;
  /** Stops intake, takes back what is unconfirmed, releases the lease, closes; bounded. */
  close(): Promise<Closed>;
}

/**
 * Starts a daemon inside this process. Order: transport and credentials, streams read back,
 * observer admission, lease, fence, engine, ready. Throws the reason of a refusal; nothing of it
 * is left then. Never exits the host and installs no signal handlers.
 */
export async function startDelivery(o: DeliveryOptions): Promise<Delivery> {
  const { settings } = o;
  const log = neverThrowing(o.log);
  const mesh = o.mesh ?? resolveMesh(settings);
  const names = spaceNames(settings.space);
  const orStopped = stoppable(o.stopRequested);
  let connections: Connections | undefined;
  let shards: ShardSet | undefined;
  const store = async () => connections && lookAtStore(new JetStreamApi(connections.vault), names);
  const report = (ofShards?: DeliveryReport[]) =>
    shards?.status(ofShards) ?? startingReport(settings.space);
  const totals = new Totals();
  const sinceMs = performance.now();
  const motion = new Motion();
  const lasting = (reports = shards?.reports() ?? []) => ({
    report: report(reports),
    totals: totals.read(),
    upMs: performance.now() - sinceMs,
    stillMs: motion.stillMs(reports, performance.now()).get('fan-out'),
    heldShare: shards?.heldShare,
    credentials: connections?.standing.part().counters,
  });
  const facts = remembered(async () => ({ ...lasting(), store: await store() }), FACTS_MS);
  // HTTP and metrics are loaded only where they are asked for: they take several MiB (ADR 54).
  const http =
    settings.http === undefined
      ? undefined
      : await (await import('./http/server.ts')).serveHttp({
          address: settings.http,
          token: settings.httpToken,
          report,
          lasting,
          shards: () => shards?.reports() ?? [],
          store,
          withheld: async () =>
            connections &&
            lookAtWithheld(
              new NatsEntryStore({ api: new JetStreamApi(connections.vault), names }),
              (entry) => shards?.stateOf(entry),
            ),
        });
  let removeMetrics = (): void => {};
  try {
    if (o.metrics !== undefined) {
      const { registerMetrics } = await import('./host-metrics.ts');
      removeMetrics = registerMetrics(o.metrics, { space: settings.space, facts });
    }
    connections = await openConnections(mesh, names, log, orStopped);
    const starting = { connections, settings, log };
    const asked = <T>(part: (c: Connections) => Promise<T>) =>
      orStopped(withPatience(starting, () => part(starting.connections)));
    const found = await asked((c) => requireStreams(c, names));
    const observer = await orStopped(admit(mesh, log));
    await asked((c) => proveFlowControl(c, names));
    const count = await asked((c) => shardCount(c, names, settings));
    const time = timeOf(o.time);
    const onClosed = removeMetrics;
    const parts = { ...o, log, time, mesh, names, connections, observer, http, count, onClosed };
    const streams = watchStreams(connections, names, found, log);
    shards = new ShardSet({ ...parts, streams, totals });
    await shards.start(orStopped);
    streams.start();
    return shards;
  } catch (e) {
    await connections?.close();
    await http?.close();
    removeMetrics();
    throw e;
  }
}
