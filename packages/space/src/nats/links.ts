import { Bucket, type Link, openLink, type Transport } from '@plane3/link';
import { isPlane3Error, type Outcome, Plane3Error, type SpaceNames } from '@plane3/protocol';
import type { ReadChange } from '../bars.ts';
import { PROFILES, type ProfileArguments, type ProfileName } from '../grants.ts';
import { mint } from '../mint.ts';
import type { StreamSpec } from '../streams.ts';
import type { Account, Trust } from '../trust.ts';
import { brokersLettingIn, type PushRefusal, type PushTurn, pushAccount } from './claims.ts';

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

/** For this share of its credential's life a connection is given out. The rest is for the step that has it. */
const GIVEN_SHARE = 0.2;
/** No timer takes the 30 days of some profiles. */
const OPEN_MS_MAX = 86_400_000;

/**
 * Connections for administrative acts, each under a credential of the one profile that the
 * step needs, minted on the spot and never written to a file. Opened on first use. Ask anew for each
 * step: some of these credentials end after five minutes, and what is given has four of them left.
 */
export class AdminLinks {
  readonly trust: Trust;
  readonly names: SpaceNames;
  /** Then a stream may be without a leader for a while. */
  readonly isReplicated: boolean;
  readonly #options: AdminOptions;
  readonly #given = new Map<PlainProfile, { link: Promise<Link>; untilMs: number }>();
  /** Each with what closes it when its credential ends. */
  readonly #open = new Map<Promise<Link>, NodeJS.Timeout>();

  constructor(options: AdminOptions) {
    this.trust = options.trust;
    this.names = options.names;
    this.isReplicated = (options.replicas ?? 1) > 1;
    this.#options = options;
  }

  /** @throws Plane3Error `broker-unreachable`, `transport-refused` or `credential-refused` */
  get(profile: PlainProfile): Promise<Link> {
    const known = this.#given.get(profile);
    if (known !== undefined && this.#open.has(known.link) && Date.now() < known.untilMs)
      return known.link;
    const lifetimeMs = Math.min(PROFILES[profile].lifetimeMs, OPEN_MS_MAX);
    const link = this.#connect(profile);
    const end = () => this.#end(link);
    this.#given.set(profile, { link, untilMs: Date.now() + GIVEN_SHARE * lifetimeMs });
    this.#open.set(link, setTimeout(end, lifetimeMs).unref());
    link.catch(end);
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
  async push(
    account: Account,
    trust = this.trust,
    changes: readonly ReadChange[] = [],
  ): Promise<Outcome<void, PushRefusal>> {
    const { pushTurn, isOwnBroker = false, replicas = 1 } = this.#options;
    return pushAccount(await this.get('claims-pusher'), trust, account, pushTurn, {
      isOwnBroker,
      replicas,
      changes,
    });
  }

  /** How many are known: those in `servers`, and no fewer than a stream has replicas. */
  async brokers(): Promise<number> {
    const { servers, replicas = 1 } = this.#options;
    return (await this.get('claims-pusher')).isClustered ? Math.max(servers.length, replicas) : 1;
  }

  /** For each of these revoked keys: how many of the {@link brokers} may still let it in. */
  async brokersLettingIn(keys: readonly string[]): Promise<Map<string, number>> {
    return brokersLettingIn(
      await this.get('claims-pusher'),
      this.trust,
      keys,
      await this.brokers(),
    );
  }

  async close(): Promise<void> {
    await Promise.allSettled(this.#open.keys());
    await Promise.all([...this.#open.keys()].map((link) => this.#end(link)));
  }

  async #end(link: Promise<Link>): Promise<void> {
    clearTimeout(this.#open.get(link));
    this.#open.delete(link);
    await (await link.catch(() => undefined))?.close();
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
