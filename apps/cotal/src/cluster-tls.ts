import { readFileSync } from 'node:fs';
import path from 'node:path';
import { Plane3Error } from '@plane3/protocol';
import { type MeshRecord, writeSecretFile } from '@plane3/space';
import { transportKept } from './broker-step.ts';
import { certificatesAlone, checkCertificate } from './certificate.ts';

export interface ClusterTlsFlags {
  /** One for all nodes, or one for each in their order. So too the keys. */
  readonly tlsCert?: readonly string[];
  readonly tlsKey?: readonly string[];
  readonly tlsCa?: string;
  readonly tlsFirst?: boolean;
}

export interface NodeTls {
  readonly certFile: string;
  readonly keyFile: string;
  readonly caFile: string;
  readonly handshakeFirst: boolean;
}

/** In the folder of a node, which is its broker's working directory. */
const FILES = { certFile: 'broker.pem', keyFile: 'broker.key', caFile: 'ca.pem' } as const;

/**
 * What each of the hosts shows to clients and to the other brokers; none for a cluster in clear (ADR 125).
 * @param transport of the mesh, if it is made already
 * @throws Plane3Error `usage`; `settings-invalid` against that transport; `transport-refused` for a certificate
 */
export async function nodesTls(
  hosts: readonly string[],
  flags: ClusterTlsFlags,
  transport: MeshRecord['transport'] | undefined,
): Promise<NodeTls[]> {
  const { tlsCert, tlsKey, tlsCa, tlsFirst = false } = flags;
  const ofMesh = transport?.kind === 'tls' ? transport : undefined;
  if (!(tlsCert || tlsKey || tlsCa !== undefined || tlsFirst)) {
    if (ofMesh) throw transportKept('demands TLS', 'add --tls-cert, --tls-key and --tls-ca');
    return [];
  }
  if (!tlsCert || !tlsKey || tlsCa === undefined)
    throw new Plane3Error('usage', { detail: '--tls-cert, --tls-key and --tls-ca go together' });
  if (transport?.kind === 'plain')
    throw transportKept(
      'has no TLS',
      'leave the --tls flags away, or use another --space or --root',
    );
  const handshakeFirst = ofMesh ? ofMesh.handshakeFirst === true : tlsFirst;
  if (tlsFirst && !handshakeFirst) throw transportKept('has no --tls-first', 'leave it away');

  const nodes: NodeTls[] = [];
  for (const [i, name] of hosts.entries()) {
    const own = (files: readonly string[]): string => {
      if (files.length === 1 || files.length === hosts.length) return files[i % files.length] ?? '';
      throw new Plane3Error('usage', {
        detail: '--tls-cert and --tls-key name one file for all, or one for each node',
      });
    };
    const files = { certFile: own(tlsCert), keyFile: own(tlsKey), caFile: path.resolve(tlsCa) };
    await checkCertificate({ ...files, name, isOfNode: true });
    // As the clients of the mesh will.
    if (ofMesh) {
      const { caFile, serverName = name } = ofMesh;
      await checkCertificate({ ...files, caFile, name: serverName });
    }
    nodes.push({ ...files, handshakeFirst });
  }
  return nodes;
}

/** Copies the files into the folder of a node, and answers them as its configuration names them. */
export function placeTls(home: string, tls: NodeTls): NodeTls {
  writeSecretFile(path.join(home, FILES.keyFile), readFileSync(tls.keyFile));
  for (const which of ['certFile', 'caFile'] as const)
    writeSecretFile(path.join(home, FILES[which]), certificatesAlone(tls[which]));
  return { ...tls, ...FILES };
}
