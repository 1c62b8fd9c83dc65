import { type NatsProc, startNats } from './nats.ts';

export interface NatsCluster {
  /** Named `n0` to `n2`. They have yet to elect a leader. */
  readonly nodes: readonly [NatsProc, NatsProc, NatsProc];
  stop(): Promise<void>;
}

/** Three open brokers with JetStream. A fourth without a store picks the port for routes, and the others dial it. */
export async function startCluster(): Promise<NatsCluster> {
  const config = (name: string, routes: string): string => `server_name: ${name}
    cluster { name: c, listen: "127.0.0.1:-1", routes: [${routes}] }`;
  const hub = await startNats({ config: config('hub', ''), jetstream: false });
  const line = await hub.waitForLine(/Listening for route connections on .*:\d+/);
  const route = `"nats://127.0.0.1:${/(\d+)$/.exec(line)?.[1]}"`;
  const start = (name: string) => startNats({ config: config(name, route) });
  const nodes = [await start('n0'), await start('n1'), await start('n2')] as const;
  return {
    nodes,
    stop: async () => {
      for (const n of [...nodes, hub]) await n.stop();
    },
  };
}
