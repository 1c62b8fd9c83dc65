import { Bucket, type Link, openLink, type Transport } from '@plane3/link';
import { isPlane3Error, type Outcome, Plane3Error, type SpaceNames } from '@plane3/protocol';
import type { ProfileArguments, ProfileName } from '../grants.ts';
import { mint } from '../mint.ts';
import type { StreamSpec } from '../streams.ts';
import type { Account, Trust } from '../trust.ts';
import { type PushRefusal, type PushTurn, pushAccount } from './claims.ts';

/** Profiles that need nothing but a lifecycle. */
export type PlainProfile = {
  [P in ProfileName]: object extends ProfileArguments[P] ? P : never;
}[ProfileName];

export interface AdminOptions {
  readonly trust: Trust;
  readonly names: SpaceNames;
  readonly servers: readonly string[];
  readonly transport: Transport;
  /** Needed where several processes revoke with one root. */
  readonly pushTurn?: PushTurn;
  /** See {@link pushAccount}. */
  readonly isOwnBroker?: boolean;
  /** Of the streams; default 1. Give it on a cluster, or a revocation may reach one broker alone. */
  readonly replicas?: number;
}

/**
 * Connections for one administrative act, each under a credential of the one profile that the
 * step needs, minted on the spot and never written to a file. Opened on first use, closed after the
 * act: some of these credentials end after five minutes.
 */
export class AdminLinks {
  readonly trust: Trust;
  readonly names: SpaceNames;
  readonly #options: AdminOptions;
  readonly #open = new Map<PlainProfile, Promise<Link>>();

  constructor(options: AdminOptions) {
    this.trust = options.trust;
    this.names = options.names;
    this.#options = options;
  }

  /** @throws Plane3Error `broker-unreachable`, `transport-refused` or `credential-refused` */
  get(profile: PlainProfile): Promise<Link> {
    const known = this.#open.get(profile);
    if (known !== undefined) return known;
    const link = this.#connect(profile);
    this.#open.set(profile, link);
    return link;
  }

  /** May read and change the settings of that account's streams. */
  provisionerOf(account: StreamSpec['account']): Promise<Link> {
    return this.get(account === 'vault' ? 'provisioner-vault' : 'provisioner');
  }

  /** A bucket of the vault, as an operator. */
  async bucket(name: 'acl' | 'channels'): Promise<Bucket> {
    return new Bucket(await this.get('operator-vault'), undefined, this.names.buckets[name]);
  }

  /** {@link pushAccount} in its turn. `trust`: whose token, if not of the one that signs these connections. */
  async push(account: Account, trust = this.trust): Promise<Outcome<void, PushRefusal>> {
    const { pushTurn, isOwnBroker = false, replicas = 1 } = this.#options;
    return pushAccount(await this.get('claims-pusher'), trust, account, pushTurn, {
      isOwnBroker,
      replicas,
    });
  }

  async close(): Promise<void> {
    const links = await Promise.allSettled(this.#open.values());
    this.#open.clear();
    await Promise.all(links.map((l) => (l.status === 'fulfilled' ? l.value.close() : undefined)));
  }

  async #connect(profile: PlainProfile): Promise<Link> {
    const { trust, names, servers, transport } = this.#options;
    const minted = await mint({ trust, names, profile, args: {} });
    const bytes = new TextEncoder().encode(minted.creds);
    const name = `cotal ${profile}`;
    return openLink({ name, servers, transport, credentials: () => bytes }).catch((e: unknown) => {
      if (profile !== 'claims-pusher' || !isPlane3Error(e) || e.code !== 'credential-refused')
        throw e;
      const detail = 'one that the $SYS key of this root has just signed';
      throw new Plane3Error(e.code, { detail, help: 'see why: cotal doctor', cause: e });
    });
  }
}
