import type { CallFailure } from '@plane3/endpoint/nats';
import { NO_RESPONDERS_KIND } from '@plane3/endpoint/nats';
import { Plane3Error } from '@plane3/protocol';

/** Never on the wire: who is to be asked could not be read. */
export const LEASE_UNREAD_KIND = 'lease-unread';

/** A refusal of the daemon as the failure of a verb. That nobody serves has one code and one repair. */
export function refusalOf(
  { code, message, details }: CallFailure,
  context: { readonly shard?: number } = {},
): Plane3Error {
  if (details?.some((d) => d.kind === NO_RESPONDERS_KIND) === true)
    return new Plane3Error('not-serving', { detail: message, context });
  if (details?.some((d) => d.kind === LEASE_UNREAD_KIND) === true)
    return new Plane3Error(code, {
      detail: message,
      context,
      help: 'see what is wrong: cotal doctor',
    });
  return new Plane3Error(code, {
    detail: message,
    context,
    ...(code === 'contract-mismatch'
      ? { help: 'the daemon is of another version; start this one: cotal down && cotal up' }
      : {}),
    ...(code === 'deadline-exceeded'
      ? { help: 'the daemon is busy or stuck; try again, or see which: cotal status' }
      : {}),
  });
}
