import path from 'node:path';
import { Plane3Error } from '@plane3/protocol';
import {
  prepareStore,
  readMeshRecord,
  serverConfig,
  TrustStore,
  writeSecretFile,
} from '@plane3/space';
import { isRootMarked } from './backup/cut-off.ts';
import { beforePort, LOOPBACK } from './broker-step.ts';
import { type ClusterTlsFlags, nodesTls, placeTls } from './cluster-tls.ts';
import type { Context } from './context.ts';
import { makeGivenFolder } from './given-folder.ts';
import { quoted } from './hints.ts';

/** Brokers listen for each other this far above the port for clients. */
export const ROUTE_PORT_ABOVE = 2_000;
const CLIENT_PORT = 4_222;

/** Until nats-server is mended (ADR 37). */
export const CLUSTER_WARNING =
  'on a cluster an agent can post as another one and stop delivery, by faults of nats-server: use one only where all agents are trusted';

export const UNSYNCED_WARNING =
  'unless its brokers sync each write (--sync always), a power cut of one machine can lose posts, unnoticed';

export interface ClusterFlags extends ClusterTlsFlags {
  readonly node: readonly string[];
  /** Unset: `always`. A replica that a power cut has torn is not mended by the others (ADR 99). */
  readonly sync?: 'interval' | 'always';
}

interface Node {
  /** One of IPv6 without its brackets. */
  readonly host: string;
  readonly port: number;
}

function nodeOf(text: string): Node {
  const [, ipv6, other, digits] = /^(?:\[([\w:.]+)]|([^:@[\]]+))(?::(\d+))?$/.exec(text) ?? [];
  const [host, port] = [ipv6 ?? other, Number(digits ?? CLIENT_PORT)];
  if (host === undefined || port < 1 || port + ROUTE_PORT_ABOVE > 65_535)
    throw new Plane3Error('usage', {
      detail: `not HOST or HOST:PORT: ${text.replace(/.*@/s, '…@')}`,
    });
  return { host, port };
}

const addressOf = ({ host, port }: Node, above = 0): string =>
  `${beforePort(host)}:${port + above}`;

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
  else if (record !== undefined)
    ctx.out.warn(
      'each broker is named by its place in --node: keep those that run at theirs, and put a successor at the place of the one that is gone',
    );
  const hosts = nodes.map((n) => n.host);
  const given = await nodesTls(hosts, o, record?.transport);
  const trust = await new TrustStore(ctx.root).create(ctx.space);
  const route = (node: Node): string => addressOf(node, ROUTE_PORT_ABOVE);
  const files: string[] = [];
  for (const [i, node] of nodes.entries()) {
    const home = path.join(path.resolve(folder), `node-${i + 1}`);
    // Where the broker runs: the folder is copied to its host and is the working directory there.
    const paths = { key: ctx.paths.key, jetStreamFolder: 'store', resolverFolder: 'resolver' };
    makeGivenFolder(path.join(home, 'resolver'), { mode: 0o700 });
    try {
      prepareStore(path.join(home, paths.jetStreamFolder), trust);
    } catch (e) {
      // It may be another user's, or lie on its own host.
      ctx.out.warn(`${(e as Error).message}; if that store is empty, take one from a new folder`);
    }
    const tls = given[i] && placeTls(home, given[i]);
    const config = await serverConfig(paths, trust, {
      host: node.host,
      port: node.port,
      sync,
      ...(tls && { tls }),
      node: {
        name: `node-${i + 1}`,
        listen: route(node),
        routes: nodes.filter((n) => n !== node).map(route),
        password: trust.routePassword,
        ...(tls && { tls }),
      },
    });
    const file = path.join(home, 'nats-server.conf');
    writeSecretFile(file, config);
    files.push(file);
  }
  const server = nodes.map((n) => `nats://${addressOf(n)}`).join(',');
  // With three replicas on five brokers the loss of two stops the streams that both have held.
  const replicas = nodes.length >= 5 ? 5 : 3;
  const value = { space: ctx.space, files, server, replicas };
  const [tls] = given;
  const first = tls?.handshakeFirst ? ' --tls-first' : '';
  const transport = tls && record === undefined ? ` --tls-ca ${quoted(tls.caFile)}${first}` : '';
  const up = `up --replicas ${replicas} --sync ${sync}${transport}`;
  const next = isRootMarked(ctx.paths) ? 'restore DIR' : up;
  ctx.out.data(value, () =>
    [
      ...files.map((f) => `written  ${f}`),
      'copy each folder to its host and run there, in the folder: nats-server -c nats-server.conf',
      `then: cotal ${next} --space ${ctx.space} --root ${quoted(ctx.root)} --server ${quoted(server)}`,
    ].join('\n'),
  );
  ctx.out.warn(CLUSTER_WARNING);
  if (tls === undefined && !hosts.every((host) => LOOPBACK.includes(host)))
    ctx.out.warn(
      'these brokers send all in clear, also the password that lets a broker join: a mesh gets TLS when it is made, by --tls-cert, --tls-key, --tls-ca',
    );
  if (sync === 'interval') ctx.out.warn(UNSYNCED_WARNING);
}
