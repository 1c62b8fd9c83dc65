import { type Account, type ClaimsData, decode } from '@nats-io/jwt';
import type { KeyPair } from '@nats-io/nkeys';
import type { Mappings } from './bars.ts';

/** Marks the token in a broker's configuration. */
export const PRELOADED_TAG = 'preloaded';

/** When that token was signed, in seconds since the epoch; `undefined`: it is no preloaded one. */
export function preloadedAtS(token: string): number | undefined {
  const claims = claimsOf(token);
  return claims?.nats.tags?.includes(PRELOADED_TAG) ? claims.iat : undefined;
}

/** Those of an account's token: user key to seconds since the epoch. */
export const revocationsIn = (token: string): Record<string, number> =>
  claimsOf(token)?.nats.revocations ?? {};

export const mappingsIn = (token: string): Mappings =>
  (claimsOf(token)?.nats as { mappings?: Mappings } | undefined)?.mappings ?? {};

/**
 * Of two tokens that they meet by themselves brokers keep the one with the later date. Where one of
 * `earlier` was signed by a clock that was ahead, `token` is dated a second after it (ADR 77).
 */
export function outranking(token: string, earlier: readonly string[], signer: KeyPair): string {
  const latestS = Math.max(...earlier.map((t) => claimsOf(t)?.iat ?? 0));
  const claims = decode<Account>(token);
  if (latestS <= claims.iat) return token;
  // Brokers take two tokens with one id for the same.
  const dated = JSON.stringify({ ...claims, iat: latestS + 1, jti: `${claims.jti}${latestS}` });
  const signed = `${token.split('.')[0]}.${Buffer.from(dated).toString('base64url')}`;
  return `${signed}.${Buffer.from(signer.sign(Buffer.from(signed))).toString('base64url')}`;
}

export function claimsOf(token: string): ClaimsData<Account> | undefined {
  try {
    return decode<Account>(token);
  } catch {
    return undefined; // none, or cut off by a power cut: the records of the root stand by themselves
  }
}
