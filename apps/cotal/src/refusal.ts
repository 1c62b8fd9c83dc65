import type { CallFailure } from '@plane3/endpoint/nats';
import { NO_RESPONDERS_KIND } from '@plane3/endpoint/nats';
import { type ErrorCode, Plane3Error } from '@plane3/protocol';

/** Never on the wire: who is to be asked could not be read. */
export const LEASE_UNREAD_KIND = 'lease-unread';

/** Where the catalogue's advice is too general for an answer of the daemon. */
const ADVICE: Partial<Record<ErrorCode, string>> = {
  'contract-mismatch': 'the daemon is of another version; start this one: cotal down && cotal up',
  'deadline-exceeded': 'the daemon is busy or stuck; try again, or see which: cotal status',
  'resource-exhausted': 'try again later; if that lasts, see whether a store is full: cotal doctor',
};

/** A refusal of the daemon as the failure of a verb. That nobody serves has one code and one repair. */
export function refusalOf(
  {
    code,
    message,
    details,
    outcome,
  }: Pick<CallFailure, 'message' | 'details'> & {
    readonly code: ErrorCode;
    readonly outcome?: CallFailure['outcome'];
  },
  where: { readonly shard?: number } = {},
): Plane3Error {
  const context = outcome === 'unknown' ? { ...where, outcome } : where;
  if (details?.some((d) => d.kind === NO_RESPONDERS_KIND) === true)
    return new Plane3Error('not-serving', { detail: message, context });
  if (details?.some((d) => d.kind === LEASE_UNREAD_KIND) === true)
    return new Plane3Error(code, {
      detail: message,
      context,
      help: 'see what is wrong: cotal doctor',
    });
  const help = ADVICE[code];
  return new Plane3Error(code, { detail: message, context, ...(help && { help }) });
}
