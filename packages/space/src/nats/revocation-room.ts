import type { ApiRefusal } from '@plane3/link';
import { done, type Outcome, refused } from '@plane3/protocol';
import { beginNow } from './direct-begin.ts';
import type { AdminLinks } from './links.ts';

/**
 * Revoked keys up to which each act is done. Each takes 93 bytes of the account's token. A broker takes none
 * above 1 MiB, nor starts with one: so no keys are made well before none can be revoked (ADR 111).
 */
export const REVOKED_KEYS_MAX = { add: 8_000, reissue: 9_500, revoke: 10_500 } as const;

/** Refuses where too many would be revoked with `keys`, also once the expired are dropped. */
export async function roomToRevoke(
  links: AdminLinks,
  act: keyof typeof REVOKED_KEYS_MAX,
  keys: readonly { readonly key: string }[] = [],
): Promise<Outcome<void, ApiRefusal | 'too-many-revoked'>> {
  const max = REVOKED_KEYS_MAX[act];
  const fits = (): boolean => {
    const known = new Set(links.trust.revokedKeys());
    const more = keys.filter((k) => !known.has(k.key)).length;
    return known.size + more <= max || (act === 'revoke' && more === 0);
  };
  if (fits()) return done(undefined);
  const there = await beginNow(links);
  if (there.kind !== 'done') return there;
  if (there.value !== undefined) links.trust.forgetExpired(there.value.at);
  if (fits()) return done(undefined);
  const why = `over ${max} revoked keys`;
  return refused('too-many-revoked', act === 'revoke' ? `its keys are NOT revoked: ${why}` : why);
}
