import { type Account, type ClaimsData, decode } from '@nats-io/jwt';

/** Marks the token in a broker's configuration. */
export const PRELOADED_TAG = 'preloaded';

/** When that token was signed, in seconds since the epoch; `undefined`: it is no preloaded one. */
export function preloadedAtS(token: string): number | undefined {
  const claims = claimsOf(token);
  return claims?.nats.tags?.includes(PRELOADED_TAG) ? claims.iat : undefined;
}

/** Those of an account's token that still matter: user key to seconds since the epoch. */
export function revocationsIn(token: string): Record<string, number> {
  const all = Object.entries(claimsOf(token)?.nats.revocations ?? {});
  return Object.fromEntries(all.filter(([, untilS]) => untilS >= Date.now() / 1000));
}

function claimsOf(token: string): ClaimsData<Account> | undefined {
  try {
    return decode<Account>(token);
  } catch {
    return undefined; // none, or cut off by a power cut: the records of the root stand by themselves
  }
}
