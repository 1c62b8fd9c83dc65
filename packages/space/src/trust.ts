import { createHmac } from 'node:crypto';
import { linkSync, readdirSync, unlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { decode, encodeAccount, encodeOperator, type Account as JwtAccount } from '@nats-io/jwt';
import { createAccount, createOperator, fromSeed, type KeyPair } from '@nats-io/nkeys';
import { Plane3Error, spaceNames } from '@plane3/protocol';
import * as z from 'zod';
import { newPrivateHead, spaceImports, systemExports, vaultImports } from './api-imports.ts';
import {
  ensureSecretFolder,
  isErrno,
  isOpenToOthers,
  readFileIfPresent,
  syncFolder,
  writeSecretFile,
} from './files.ts';
import { type SpacePaths, spacePaths } from './layout.ts';
import { circleExports, circleImports } from './own-services.ts';
import { claimsOf, outranking, PRELOADED_TAG, revocationsIn } from './revocations.ts';
import { RevokedKeys } from './revoked-keys.ts';
import { agentsBytesAllowed } from './store-bytes.ts';

/** `space`: agents live there. `vault`: what decides; no agent ever. `system`: the broker's own. */
export type Account = 'space' | 'vault' | 'system';
export const ACCOUNTS: readonly Account[] = ['space', 'vault', 'system'];

/** JetStream limits of an account; -1 or absent is unlimited. */
export interface AccountQuota {
  readonly diskBytesMax?: number;
  readonly memoryBytesMax?: number;
  readonly connectionsMax?: number;
}

const accountKeysSchema = z.strictObject({
  publicKey: z.string(),
  /** Users are signed by this one only; the account's own seed is thrown away at creation. */
  signingSeed: z.string(),
  /** While the signing key is being changed the broker takes both. */
  nextSigningSeed: z.string().optional(),
});

const trustFileSchema = z.strictObject({
  v: z.literal(1),
  space: z.string(),
  created: z.number(),
  operator: z.strictObject({ jwt: z.string(), seed: z.string(), signingSeed: z.string() }),
  accounts: z.strictObject({
    space: accountKeysSchema,
    vault: accountKeysSchema,
    system: accountKeysSchema,
  }),
  quota: z.strictObject({
    diskBytesMax: z.number().optional(),
    memoryBytesMax: z.number().optional(),
    connectionsMax: z.number().optional(),
  }),
});
type TrustFile = z.infer<typeof trustFileSchema>;

/**
 * `unfinished`: a creation was cut off before its one atomic step. Nothing was ever issued from
 * it, so `create` simply finishes the work.
 */
export type TrustState = 'absent' | 'unfinished' | 'ready' | 'damaged';

/**
 * The trust chains of the spaces of one root. A chain is one file of mode 0600 that appears whole
 * or not at all, so there is no order of writes that a crash could tear.
 */
export class TrustStore {
  readonly #root: string;

  constructor(root: string) {
    this.#root = root;
  }

  state(space: string): TrustState {
    const paths = spacePaths(this.#root, space);
    if (readFileIfPresent(paths.trustFile) === undefined)
      return leftovers(paths).length > 0 ? 'unfinished' : 'absent';
    try {
      this.open(space);
      return 'ready';
    } catch {
      return 'damaged';
    }
  }

  /**
   * Makes the chain, or opens the one that is there: two creations at once end with the same one.
   * @throws Plane3Error `credential-unreadable` if a damaged one stands in the way
   */
  async create(space: string, quota: AccountQuota = {}): Promise<Trust> {
    const paths = spacePaths(this.#root, space);
    if (readFileIfPresent(paths.trustFile) !== undefined) return this.open(space);
    ensureSecretFolder(paths.revokedFolder); // none revoked is not the same as all lost (ADR 122)
    const draft = `${paths.trustFile}.${process.pid}.${Date.now()}.draft`;
    writeSecretFile(draft, JSON.stringify(await newTrustFile(space, quota)));
    try {
      linkSync(draft, paths.trustFile);
    } catch (e) {
      if (!isErrno(e, 'EEXIST')) throw e;
    }
    for (const leftover of leftovers(paths)) unlinkSync(leftover);
    syncFolder(dirname(paths.trustFile));
    return this.open(space);
  }

  /**
   * First step of changing what signs the users of an account: a second key, which the broker takes
   * beside the first once the account's token is pushed. Repeated it answers the same one.
   */
  beginRotation(space: string, account: Account): Trust {
    const trust = this.open(space);
    return trust.isRotating(account) ? trust : this.#keep(trust.withNextKey(account));
  }

  /**
   * Last step: the second key is the only one, and whom the first has signed is refused. It counts as
   * rotating until `tell` has made that known to the broker.
   */
  async finishRotation(
    space: string,
    account: Account,
    tell: (trust: Trust) => Promise<void>,
  ): Promise<Trust> {
    await tell(this.#keep(this.open(space).withNextKeyOnly(account)));
    return this.#keep(this.open(space).rotated(account));
  }

  #keep(trust: Trust): Trust {
    trust.write();
    return this.open(trust.space);
  }

  /**
   * @throws Plane3Error `credential-missing` if there is none; `credential-unreadable` if it is damaged,
   * of another space, or open to other users of this machine
   */
  open(space: string): Trust {
    const paths = spacePaths(this.#root, space);
    const text = readFileIfPresent(paths.trustFile);
    if (text === undefined)
      throw new Plane3Error('credential-missing', {
        detail: `the keys of space ${space} are not here: ${paths.trustFile}`,
        context: { space, path: paths.trustFile },
        help: 'do it where the mesh was made; to renew an agent that acts from here: agent export NAME there, then cotal agent import FILE; if the keys were lost here: cotal restore DIR',
      });
    if (isOpenToOthers(paths.trustFile))
      throw unreadable(paths, 'others may read it', `chmod 600 ${paths.trustFile}`);
    return new Trust(paths, checkedTrustFile(paths, space, text));
  }
}

/** Drafts that a creation cut off has left. */
function leftovers(paths: SpacePaths): string[] {
  const folder = dirname(paths.trustFile);
  const prefix = `${paths.trustFile}.`;
  try {
    return readdirSync(folder)
      .map((name) => join(folder, name))
      .filter((path) => path.startsWith(prefix) && /\.draft(\.\d+)?$/.test(path));
  } catch (e) {
    if (isErrno(e, 'ENOENT')) return [];
    throw e;
  }
}

const unreadable = (paths: SpacePaths, detail: string, help?: string): Plane3Error =>
  new Plane3Error('credential-unreadable', {
    detail: `${paths.trustFile}: ${detail}`,
    context: { path: paths.trustFile },
    help: help ?? 'restore the file from a backup; without it the space cannot issue anything',
  });

function checkedTrustFile(paths: SpacePaths, space: string, text: string): TrustFile {
  let file: TrustFile;
  try {
    file = trustFileSchema.parse(JSON.parse(text));
  } catch {
    // The parser's message may quote the content, and the content is secret.
    throw unreadable(paths, 'it is not a whole trust file');
  }
  if (file.space !== space) throw unreadable(paths, 'it belongs to another space');
  try {
    const claim = decode<{ signing_keys?: string[]; system_account?: string }>(file.operator.jwt);
    const signer = publicOf(file.operator.signingSeed);
    const whole =
      claim.sub === publicOf(file.operator.seed) &&
      claim.iss === claim.sub &&
      claim.nats.signing_keys?.includes(signer) === true &&
      claim.nats.system_account === file.accounts.system.publicKey;
    if (whole) return file;
  } catch {
    // Falls through to the one answer.
  }
  throw unreadable(paths, 'its keys and its operator token do not belong together');
}

const encoder = new TextEncoder();
const keyOf = (seed: string): KeyPair => fromSeed(encoder.encode(seed));
const publicOf = (seed: string): string => keyOf(seed).getPublicKey();
const seedOf = (key: KeyPair): string => new TextDecoder().decode(key.getSeed());

async function newTrustFile(space: string, quota: AccountQuota): Promise<TrustFile> {
  const operator = createOperator();
  const operatorSigner = createOperator();
  const account = (): z.infer<typeof accountKeysSchema> => ({
    publicKey: createAccount().getPublicKey(),
    signingSeed: seedOf(createAccount()),
  });
  const accounts = { space: account(), vault: account(), system: account() };
  // Strict: what the operator's or an account's own key signs is refused by the broker.
  const claims = {
    signing_keys: [operatorSigner.getPublicKey()],
    system_account: accounts.system.publicKey,
    strict_signing_key_usage: true,
  };
  return {
    v: 1,
    space,
    created: Date.now(),
    operator: {
      jwt: await encodeOperator(`cotal ${space}`, operator, claims),
      seed: seedOf(operator),
      signingSeed: seedOf(operatorSigner),
    },
    accounts,
    quota: { ...quota },
  };
}

/** The opened chain of one space. Holds secrets: it belongs into no log and no daemon. */
export class Trust {
  readonly space: string;
  readonly operatorJwt: string;
  readonly #paths: SpacePaths;
  readonly #file: TrustFile;
  readonly #revoked: RevokedKeys;
  readonly #signers = new Map<Account, KeyPair>();

  constructor(paths: SpacePaths, file: TrustFile) {
    this.space = file.space;
    this.operatorJwt = file.operator.jwt;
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

  #with(account: Account, change: Partial<z.infer<typeof accountKeysSchema>>): Trust {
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
   * @param replaced the token that a broker elsewhere holds
   */
  async accountJwt(
    account: Account,
    preloaded?: { readonly agentsBytesMax: number | undefined },
    replaced = '',
  ): Promise<string> {
    const agentsBytesMax = preloaded
      ? preloaded.agentsBytesMax
      : agentsBytesAllowed(this.#paths.brokerConfig);
    const { publicKey, nextSigningSeed } = this.#file.accounts[account];
    const next = nextSigningSeed === undefined ? [] : [publicOf(nextSigningSeed)];
    const claims: Partial<JwtAccount> = {
      signing_keys: [...new Set([this.signer(account).getPublicKey(), ...next])],
      ...this.#shared(account, agentsBytesMax),
      ...(preloaded && { tags: [PRELOADED_TAG] }),
      default_permissions: { pub: { deny: ['>'] }, sub: { deny: ['>'] } },
      revocations: this.revocations(account),
    };
    const signer = keyOf(this.#file.operator.signingSeed);
    const token = await encodeAccount(`${account} ${this.space}`, publicKey, claims, {
      signer,
    } as never);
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
   * undo each other.
   */
  revoke(account: Account, userKey: string, expiresAtMs: number): void {
    this.#revoked.add(account, userKey, expiresAtMs);
  }

  /**
   * Records those that a broker's token for the agents' account has. A token replaces the one before, a root that came
   * from a backup lacks who was revoked since, and the next backup has only what is recorded.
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
   */
  revocations(account: Account): Record<string, number> {
    // What an own broker knows already: the keys, and with them older revocations, may be of a backup.
    const all = { ...revocationsIn(this.toldBroker(account)), ...this.#revoked.of(account) };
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
