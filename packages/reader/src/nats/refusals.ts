import type { ApiRefusal, NotStored } from '@plane3/link';
import { type Outcome, refused } from '@plane3/protocol';
import type { StoreRefusal } from '../ports.ts';

/** The API's refusals in this package's words; `done` and `unknown` stay what they are. */
export function inOurWords<T>(o: Outcome<T, ApiRefusal>): Outcome<T, StoreRefusal> {
  if (o.kind !== 'refused') return o;
  if (o.reason === 'not-found') return refused('missing', o.detail);
  if (o.reason === 'permission-denied') return refused('permission-denied', o.detail);
  return refused('rejected', o.detail);
}

/** The same for a write; a caller that tells more refusals apart looks at those first. */
export function notWritten(o: NotStored): Outcome<never, StoreRefusal> {
  if (o.kind === 'unknown') return o;
  if (o.reason === 'permission-denied' || o.reason === 'store-full')
    return refused(o.reason, o.detail);
  return refused('rejected', `${o.reason} ${o.detail}`.trim());
}
