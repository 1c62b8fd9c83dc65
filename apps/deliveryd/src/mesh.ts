import { readFileSync } from 'node:fs';
import path from 'node:path';
import {
  type CredentialSource,
  type Link,
  type LinkOptions,
  openLink,
  type Transport,
} from '@plane3/link';
import type { SecretSource } from '@plane3/observer-check';
import { FileSecrets } from '@plane3/observer-check/nats';
import { Plane3Error } from '@plane3/protocol';
import { readMeshRecord, serversOf, spacePaths, storeBytesAllowed } from '@plane3/space';
import type { Settings } from './settings.ts';

/** What every connection of this daemon uses; decided once, never at a reconnect. */
export interface Mesh {
  readonly servers: readonly string[];
  readonly transport: Transport;
  /** For the space account and for the vault; read at every connect. */
  readonly delivery: CredentialSource;
  readonly vault: CredentialSource;
  /** For the display feed of memberships; read at every connect. */
  readonly membershipFeed: CredentialSource;
  /** The `$SYS` pair, for the check at the start and for every scan after it. */
  readonly secrets: SecretSource;
  /** Where a credential comes from, for a person: a path, a key of a store. */
  where(name: MeshCredential): string;
  /** The broker syncs to disk before it answers. */
  readonly syncsAlways: boolean;
  /** Opens every connection of the daemon, with `openLink` at the end. Unset: that alone. */
  readonly connect?: ((o: LinkOptions) => Promise<Link>) | undefined;
  /** What its broker may store, as far as this host can tell; asked again after its restarts. */
  readonly storeBytesMax?: (() => number | undefined) | undefined;
  /** Names of all brokers, where there is a cluster. */
  readonly roster?: readonly string[] | undefined;
}

/** @throws Plane3Error as `openLink` */
export const dial = (
  { servers, transport, connect = openLink }: Mesh,
  o: Omit<LinkOptions, 'servers' | 'transport'>,
): Promise<Link> => connect({ ...o, servers, transport });

export const MESH_CREDENTIALS = ['delivery', 'vault'] as const;
export type MeshCredential = (typeof MESH_CREDENTIALS)[number];

/** The file is read at every connect, so that a renewed credential is used at the next one. */
export const fileCredential =
  (file: string): CredentialSource =>
  () => {
    try {
      return readFileSync(file);
    } catch (cause) {
      if ((cause as NodeJS.ErrnoException).code === 'EACCES')
        throw new Plane3Error('credential-unreadable', {
          detail: `this user may not read ${file}`,
          help: 'act as its owner, or correct the permissions of that file and its folders',
          cause,
        });
      throw new Plane3Error('credential-missing', { detail: file, cause });
    }
  };

/**
 * From the mesh record of the root. Settings may repeat it, and add TLS; a contradiction is
 * refused before anything is dialled. Without a record the settings must name the server.
 */
export function resolveMesh(settings: Settings): Mesh {
  const paths = spacePaths(settings.root, settings.space);
  const record = readMeshRecord(settings.root, settings.space);
  if (record?.mode === 'open')
    throw new Plane3Error('settings-invalid', {
      detail: `space ${settings.space} runs in open mode, which is live only and has no daemon`,
      help: 'create an authenticated mesh: cotal up',
    });
  if (record !== undefined && settings.server !== undefined && settings.server !== record.server)
    throw new Plane3Error('settings-invalid', {
      detail: `--server ${settings.server} contradicts the mesh record, which says ${record.server}`,
      help: `leave --server away, or correct ${paths.meshRecord}`,
    });
  const server = record?.server ?? settings.server;
  if (server === undefined)
    throw new Plane3Error('space-unknown', {
      detail: `no mesh record ${paths.meshRecord}, and no --server`,
      help: `create the mesh (cotal up --space ${settings.space} --root ${settings.root}) or give --server`,
    });
  const files = {
    delivery: path.resolve(settings.creds ?? paths.credential('delivery')),
    vault: path.resolve(settings.vaultCreds ?? paths.credential('delivery-vault')),
  };
  return {
    servers: serversOf({ server }),
    transport: transportOf(settings, record?.transport),
    delivery: fileCredential(files.delivery),
    vault: fileCredential(files.vault),
    membershipFeed: fileCredential(paths.credential('membership-rw')),
    secrets: new FileSecrets(paths.credentialsFolder),
    where: (name) => files[name],
    syncsAlways: (settings.sync ?? record?.sync) === 'always',
    storeBytesMax: () => storeBytesAllowed(paths.brokerConfig),
    roster: settings.brokers,
  };
}

/** As recorded; settings can add TLS, and never take it away. */
function transportOf({ tls, tlsCa }: Settings, recorded: Transport = { kind: 'plain' }): Transport {
  if (recorded.kind === 'plain' && tls !== true && tlsCa === undefined) return recorded;
  return { ...recorded, kind: 'tls', ...(tlsCa === undefined ? {} : { caFile: tlsCa }) };
}
