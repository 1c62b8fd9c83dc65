import { type NatsProc, startNats } from './nats.ts';

export interface NatsCluster {
  /** Named `n0` to `n2`. They have yet to elect a leader. */
  readonly nodes: readonly [NatsProc, NatsProc, NatsProc];
  stop(): Promise<void>;
}

/** Starts one broker, with `cluster` as a part of its configuration. */
type StartNode = (node: {
  readonly name: string;
  readonly cluster: string;
  readonly hasStore: boolean;
}) => Promise<NatsProc>;

const startOpen: StartNode = ({ name, cluster, hasStore }) =>
  startNats({ config: `server_name: ${name}\n${cluster}`, jetstream: hasStore });

/**
 * Three brokers with JetStream; open ones, unless `startNode` makes others. A fourth without a store, `hub`,
 * picks the port for routes, and the others dial it.
 */
export async function startCluster(startNode = startOpen): Promise<NatsCluster> {
  const block = (routes: string) =>
    `cluster { name: c, listen: "127.0.0.1:-1", routes: [${routes}] }\n`;
  const hub = await startNode({ name: 'hub', cluster: block(''), hasStore: false });
  const line = await hub.waitForLine(/Listening for route connections on .*:\d+/);
  const cluster = block(`"nats://127.0.0.1:${/(\d+)$/.exec(line)?.[1]}"`);
  const start = (name: string) => startNode({ name, cluster, hasStore: true });
  const nodes = [await start('n0'), await start('n1'), await start('n2')] as const;
  return {
    nodes,
    stop: async () => {
      for (const n of [...nodes, hub]) await n.stop();
    },
  };
}
