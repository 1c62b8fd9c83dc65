import path from 'node:path';
import { Plane3Error } from '@plane3/protocol';
import { readMeshRecord, serverConfig, TrustStore, writeSecretFile } from '@plane3/space';
import { isRootMarked } from './backup/cut-off.ts';
import type { Context } from './context.ts';
import { makeGivenFolder } from './given-folder.ts';

/** Brokers listen for each other this far above the port for clients. */
const ROUTE_PORT_ABOVE = 2_000;
const CLIENT_PORT = 4_222;

/** Until nats-server is mended (ADR 37). */
export const CLUSTER_WARNING =
  'on a cluster an agent can post as another one and stop delivery, by faults of nats-server: use one only where all agents are trusted';

export const UNSYNCED_WARNING =
  'unless its brokers sync each write (--sync always), a power cut of one machine can lose posts, unnoticed';

export interface ClusterFlags {
  readonly node: readonly string[];
  /** Unset: `always`. A replica that a power cut has torn is not mended by the others (ADR 99). */
  readonly sync?: 'interval' | 'always';
}

interface Node {
  readonly host: string;
  readonly port: number;
}

function nodeOf(text: string): Node {
  const at = text.lastIndexOf(':');
  const [host, port] =
    at < 0 ? [text, CLIENT_PORT] : [text.slice(0, at), Number(text.slice(at + 1))];
  if (host === '' || !Number.isInteger(port) || port < 1 || port + ROUTE_PORT_ABOVE > 65_535)
    throw new Plane3Error('usage', { detail: `not HOST or HOST:PORT: ${text}` });
  return { host, port };
}

/**
 * Writes one folder for each broker of a cluster: its configuration, with the trust of this mesh
 * and a password for the others, and the places of its store. What `up --server` then dials is told.
 */
export async function clusterConfig(ctx: Context, folder: string, o: ClusterFlags): Promise<void> {
  const { sync = 'always' } = o;
  const nodes = o.node.map(nodeOf);
  if (nodes.length < 3)
    throw new Plane3Error('usage', { detail: 'a cluster that survives a loss has three nodes' });
  const record = readMeshRecord(ctx.root, ctx.space);
  if (record?.broker === 'own')
    ctx.out.warn(
      'this mesh has a broker of its own, and cotal up will not move it: for a cluster name a new --root or --space',
    );
  else if (record?.transport.kind === 'tls')
    ctx.out.warn(
      'this mesh demands TLS: add a tls block with its certificate to each configuration',
    );
  const trust = await new TrustStore(ctx.root).create(ctx.space);
  const route = ({ host, port }: Node): string => `${host}:${port + ROUTE_PORT_ABOVE}`;
  const files: string[] = [];
  for (const [i, node] of nodes.entries()) {
    const home = path.join(path.resolve(folder), `node-${i + 1}`);
    // Where the broker runs: the folder is copied to its host and is the working directory there.
    const paths = { key: ctx.paths.key, jetStreamFolder: 'store', resolverFolder: 'resolver' };
    const config = await serverConfig(paths, trust, {
      host: node.host,
      port: node.port,
      sync,
      node: {
        name: `node-${i + 1}`,
        listen: route(node),
        routes: nodes.filter((n) => n !== node).map(route),
        password: trust.routePassword,
      },
    });
    makeGivenFolder(path.join(home, 'resolver'), { mode: 0o700 });
    const file = path.join(home, 'nats-server.conf');
    writeSecretFile(file, config);
    files.push(file);
  }
  const server = nodes.map((n) => `nats://${n.host}:${n.port}`).join(',');
  // With three replicas on five brokers the loss of two stops the streams that both have held.
  const replicas = nodes.length >= 5 ? 5 : 3;
  const value = { space: ctx.space, files, server, replicas };
  const next = isRootMarked(ctx.paths) ? 'restore DIR' : `up --replicas ${replicas} --sync ${sync}`;
  ctx.out.data(value, () =>
    [
      ...files.map((f) => `written  ${f}`),
      'copy each folder to its host and run there, in the folder: nats-server -c nats-server.conf',
      `then: cotal ${next} --space ${ctx.space} --root ${ctx.root} --server ${server}`,
    ].join('\n'),
  );
  ctx.out.warn(CLUSTER_WARNING);
  if (sync === 'interval') ctx.out.warn(UNSYNCED_WARNING);
}
