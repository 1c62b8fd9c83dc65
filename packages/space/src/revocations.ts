import { type Account, decode } from '@nats-io/jwt';

/** Those of an account's token that still matter: user key to seconds since the epoch. */
export function revocationsIn(token: string): Record<string, number> {
  try {
    const all = Object.entries(decode<Account>(token).nats.revocations ?? {});
    return Object.fromEntries(all.filter(([, untilS]) => untilS >= Date.now() / 1000));
  } catch {
    return {}; // none, or cut off by a power cut: the records of the root stand by themselves
  }
}
