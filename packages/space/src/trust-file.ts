import { decode, encodeOperator } from '@nats-io/jwt';
import { createAccount, createOperator, fromSeed, type KeyPair } from '@nats-io/nkeys';
import { Plane3Error } from '@plane3/protocol';
import * as z from 'zod';
import type { SpacePaths } from './layout.ts';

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
export type AccountKeys = z.infer<typeof accountKeysSchema>;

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
export type TrustFile = z.infer<typeof trustFileSchema>;

export const unreadable = (paths: SpacePaths, detail: string, help?: string): Plane3Error =>
  new Plane3Error('credential-unreadable', {
    detail: `${paths.trustFile}: ${detail}`,
    context: { path: paths.trustFile },
    help: help ?? 'restore the file from a backup; without it the space cannot issue anything',
  });

export function checkedTrustFile(paths: SpacePaths, space: string, text: string): TrustFile {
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
export const keyOf = (seed: string): KeyPair => fromSeed(encoder.encode(seed));
export const publicOf = (seed: string): string => keyOf(seed).getPublicKey();
export const seedOf = (key: KeyPair): string => new TextDecoder().decode(key.getSeed());

export async function newTrustFile(space: string, quota: AccountQuota): Promise<TrustFile> {
  const operator = createOperator();
  const operatorSigner = createOperator();
  const account = (): AccountKeys => ({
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
