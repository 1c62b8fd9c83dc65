import { createHmac } from 'node:crypto';
import { join } from 'node:path';
import { encodeAccount, type Account as JwtAccount } from '@nats-io/jwt';
import { createAccount, type KeyPair } from '@nats-io/nkeys';
import { spaceNames } from '@plane3/protocol';
import { newPrivateHead, spaceImports, systemExports, vaultImports } from './api-imports.ts';
import { type ReadChange, withBars } from './bars.ts';
import { readFileIfPresent, writeSecretFile } from './files.ts';
import type { SpacePaths } from './layout.ts';
import { LetInKeys } from './let-in-keys.ts';
import { circleExports, circleImports } from './own-services.ts';
import { claimsOf, mappingsIn, outranking, PRELOADED_TAG, revocationsIn } from './revocations.ts';
import { RevokedKeys } from './revoked-keys.ts';
import { agentsBytesAllowed } from './store-bytes.ts';
import { type AccountKeys, keyOf, publicOf, seedOf, type TrustFile } from './trust-file.ts';

/** `space`: agents live there. `vault`: what decides; no agent ever. `system`: the broker's own. */
export type Account = 'space' | 'vault' | 'system';
export const ACCOUNTS: readonly Account[] = ['space', 'vault', 'system'];

/** The opened chain of one space. Holds secrets: it belongs into no log and no daemon. */
export class Trust {
  readonly space: string;
  readonly operatorJwt: string;
  readonly letIn: LetInKeys;
  readonly #paths: SpacePaths;
  readonly #file: TrustFile;
  readonly #revoked: RevokedKeys;
  readonly #signers = new Map<Account, KeyPair>();

  constructor(paths: SpacePaths, file: TrustFile) {
    this.space = file.space;
    this.operatorJwt = file.operator.jwt;
    this.letIn = new LetInKeys(paths.letInFolder);
    this.#paths = paths;
    this.#file = file;
    this.#revoked = new RevokedKeys(paths.revokedFolder);
  }

  accountKey(account: Account): string {
    return this.#file.accounts[account].publicKey;
  }

  isRotating(account: Account): boolean {
    return this.#file.accounts[account].nextSigningSeed !== undefined;
  }

  /** With one more key for the account; not written yet. */
  withNextKey(account: Account): Trust {
    return this.#with(account, { nextSigningSeed: seedOf(createAccount()) });
  }

  /** As {@link rotated}, but the rotation is not over. */
  withNextKeyOnly(account: Account): Trust {
    const { signingSeed, nextSigningSeed = signingSeed } = this.#file.accounts[account];
    return this.#with(account, { signingSeed: nextSigningSeed });
  }

  /** Signs with the next key of the account, as if its rotation were over; not written yet. */
  rotated(account: Account): Trust {
    return this.withNextKeyOnly(account).#with(account, { nextSigningSeed: undefined });
  }

  write(): void {
    writeSecretFile(this.#paths.trustFile, JSON.stringify(this.#file));
  }

  #with(account: Account, change: Partial<AccountKeys>): Trust {
    const { accounts } = this.#file;
    const changed = { ...accounts, [account]: { ...accounts[account], ...change } };
    return new Trust(this.#paths, { ...this.#file, accounts: changed });
  }

  /** What signs the users of an account. */
  signer(account: Account): KeyPair {
    const known = this.#signers.get(account);
    if (known !== undefined) return known;
    const signer = keyOf(this.#file.accounts[account].signingSeed);
    this.#signers.set(account, signer);
    return signer;
  }

  /**
   * The account's token as of now, with every revocation that still matters. A user without
   * permissions of its own gets none. Nothing leads into the vault or out of it; the account of the
   * agents gets JetStream's API in the form that `api-imports.ts` describes.
   *
   * @param preloaded for a broker's configuration, with what the agents may store by it; else that is read from it
   * @param replaced the token that the broker holds: this one keeps its revocations, and differs from it, or would be skipped
   * @param changes what agents lose or get back by this token; the other bars of `replaced` stay
   */
  async accountJwt(
    account: Account,
    preloaded?: { readonly agentsBytesMax: number | undefined },
    replaced = '',
    changes: readonly ReadChange[] = [],
  ): Promise<string> {
    const agentsBytesMax = preloaded
      ? preloaded.agentsBytesMax
      : agentsBytesAllowed(this.#paths.brokerConfig);
    const { publicKey, nextSigningSeed } = this.#file.accounts[account];
    const next = nextSigningSeed === undefined ? [] : [publicOf(nextSigningSeed)];
    const nowS = Math.floor(Date.now() / 1_000);
    const mappings = withBars(spaceNames(this.space), mappingsIn(replaced), changes, nowS);
    const claims: Partial<JwtAccount> = {
      signing_keys: [...new Set([this.signer(account).getPublicKey(), ...next])],
      ...this.#shared(account, agentsBytesMax),
      ...(preloaded && { tags: [PRELOADED_TAG] }),
      default_permissions: { pub: { deny: ['>'] }, sub: { deny: ['>'] } },
      revocations: this.revocations(account, replaced),
      ...(Object.keys(mappings).length > 0 && { mappings }),
    };
    const signer = keyOf(this.#file.operator.signingSeed);
    const sign = (more?: Partial<JwtAccount>): Promise<string> =>
      encodeAccount(`${account} ${this.space}`, publicKey, { ...claims, ...more }, {
        signer,
      } as never);
    const plain = await sign();
    const token = plain === replaced ? await sign({ tags: ['again'] }) : plain;
    return outranking(token, [replaced, this.toldBroker(account)], signer);
  }

  /** Where JetStream answers calls that destroy in the account of the agents: a secret. */
  get privateHead(): string {
    return newPrivateHead(this.#file.accounts.space.signingSeed);
  }

  /**
   * What the brokers of a cluster let each other in by, and with that to everything. The same each time: a node whose
   * folder is lost can be made again. From a key that is in no token, and that no rotation changes.
   */
  get routePassword(): string {
    return createHmac('sha256', this.#file.operator.seed).update('routes').digest('hex');
  }

  #shared(
    account: Account,
    agentsBytesMax: number | undefined,
  ): Pick<JwtAccount, 'imports' | 'exports' | 'limits'> {
    const system = this.accountKey('system');
    const imports = {
      space: spaceImports(spaceNames(this.space), system, this.privateHead),
      vault: vaultImports(system),
      system: circleImports(system),
    }[account];
    const exports = account === 'system' ? [...systemExports(), ...circleExports()] : [];
    const limits = accountLimits(account, this.#file.quota, agentsBytesMax);
    return {
      imports,
      exports,
      limits: {
        ...limits,
        imports: imports.length,
        exports: exports.length,
        wildcards: exports.length > 0,
      },
    };
  }

  /**
   * Records that `userKey` is refused for good. Repeating it is harmless. The broker learns it when
   * the account's token is pushed to it. One file per key, so that two revocations at once cannot
   * undo each other. `uid`: of the lifecycle that had the key.
   */
  revoke(account: Account, userKey: string, expiresAtMs: number, uid?: string): void {
    this.#revoked.add(account, userKey, expiresAtMs, uid);
  }

  /** Of the lifecycle that had a revoked key; `undefined` where {@link revoke} was not told. */
  uidOfRevoked(userKey: string): string | undefined {
    return this.#revoked.uidOf(userKey);
  }

  /**
   * Records those that a broker's token for the agents' account has. A broker can forget them, a root that came
   * from a backup lacks who was revoked since, and the next backup has only what is recorded. Some ms for each.
   */
  learn(token: string): void {
    const recorded = this.#revoked.of('space');
    for (const [key, untilS] of Object.entries(revocationsIn(token)))
      try {
        if (untilS > (recorded[key] ?? 0)) this.revoke('space', key, untilS * 1000);
      } catch (e) {
        // As on a full disk. What an own broker holds is in the next token all the same.
        if (token !== this.toldBroker('space')) throw e;
        return;
      }
  }

  /** The same by name and content of a file of the revocations, as a backup has it. */
  revokeAsRecorded(name: string, record: Uint8Array): void {
    this.#revoked.adopt(name, record);
  }

  /** Whether {@link revokeAsRecorded} would change anything. */
  lacksRecorded(name: string, record: Uint8Array): boolean {
    return this.#revoked.lacks(name, record);
  }

  /**
   * User key to seconds since the epoch: the broker refuses its tokens that were issued until then,
   * which are all of them, whatever clock has signed them. Without those that {@link forgetExpired} has dropped.
   *
   * @param held a broker's token for that account, whose revocations count though they are not recorded yet
   */
  revocations(account: Account, held = ''): Record<string, number> {
    // What an own broker knows already: the keys, and with them older revocations, may be of a backup.
    const all = { ...revocationsIn(this.toldBroker(account)), ...this.#revoked.of(account) };
    for (const [key, untilS] of Object.entries(revocationsIn(held)))
      all[key] = Math.max(all[key] ?? 0, untilS);
    const fromS = this.#revoked.expiredBeforeS();
    return Object.fromEntries(Object.entries(all).filter(([, untilS]) => untilS >= fromS));
  }

  /** Drops the revocations whose credentials have long expired, by our clock and by the broker's (ADR 77). */
  forgetExpired(brokerMs: number): void {
    this.#revoked.forgetExpired(brokerMs);
  }

  /** Of a credential that ended before then nobody knows any more whether it was revoked. */
  forgottenBeforeMs(): number {
    return this.#revoked.expiredBeforeS() * 1_000;
  }

  /** Of all accounts. Unlike {@link revocations} it reads no record, and so throws for no unreadable one. */
  revokedKeys(): string[] {
    return this.#revoked.keys();
  }

  /** A token that is damaged tells of no revocation, just as one that is gone. */
  hasToldBroker(account: Account): boolean {
    return claimsOf(this.toldBroker(account)) !== undefined;
  }

  /** The token that an own broker holds; empty without one. */
  toldBroker(account: Account): string {
    const file = join(this.#paths.resolverFolder, `${this.accountKey(account)}.jwt`);
    return readFileIfPresent(file) ?? '';
  }
}

function accountLimits(
  account: Account,
  quota: TrustFile['quota'],
  agentsBytesMax: number | undefined,
): NonNullable<JwtAccount['limits']> {
  const connections = { conn: quota.connectionsMax ?? -1, leaf: 0, disallow_bearer: true };
  const messages = { subs: -1, data: -1, payload: -1 };
  if (account === 'system') return { ...messages, ...connections };
  const ofAgents = account === 'space' && agentsBytesMax !== undefined;
  return {
    ...messages,
    ...connections,
    mem_storage: quota.memoryBytesMax ?? -1,
    disk_storage: quota.diskBytesMax ?? (ofAgents ? agentsBytesMax : -1),
    streams: -1,
    consumer: -1,
  };
}
