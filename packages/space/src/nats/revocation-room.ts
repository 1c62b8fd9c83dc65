import { done, type Outcome, refused } from '@plane3/protocol';
import type { PushRefusal } from './claims.ts';
import type { AdminLinks } from './links.ts';

/**
 * Revoked keys up to which each act is done. Each takes 93 bytes of the account's token. A broker takes none
 * above 1 MiB, nor starts with one: so no keys are made well before none can be revoked (ADR 111).
 */
const REVOKED_KEYS_MAX = { add: 8_000, reissue: 9_500, revoke: 10_500 } as const;

/** Refuses with `rejected` where too many would be revoked with `keys`, also once the expired are dropped. */
export async function roomToRevoke(
  links: AdminLinks,
  act: keyof typeof REVOKED_KEYS_MAX,
  keys: readonly { readonly key: string }[] = [],
): Promise<Outcome<void, PushRefusal>> {
  const max = REVOKED_KEYS_MAX[act];
  const fits = () =>
    new Set([...Object.keys(links.trust.revocations('space')), ...keys.map((k) => k.key)]).size <=
    max;
  if (fits()) return done(undefined);
  const pushed = await links.push('space'); // drops them by the broker's clock
  if (pushed.kind !== 'done' || fits()) return pushed;
  return refused(
    'rejected',
    `over ${max} revoked keys: each counts until a day after its credential would have ended`,
  );
}
