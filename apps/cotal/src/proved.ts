import { type Outcome, Plane3Error } from '@plane3/protocol';

/** The general advice is to start the broker, but this one has let us in. */
const UNANSWERED = 'repeat the command; if that lasts: cotal doctor';
/** Refusals that are codes of the catalogue. */
const NAMED_ALIKE = ['permission-denied', 'conflict', 'already-exists', 'store-full'] as const;

/** The value of an outcome, or its reason as the error of the act. */
export function proved<T>(o: Outcome<T>): T {
  if (o.kind === 'done') return o.value;
  if (o.kind === 'unknown')
    throw new Plane3Error('broker-unreachable', { detail: o.cause, help: UNANSWERED });
  const code = NAMED_ALIKE.find((c) => c === o.reason);
  if (code !== undefined) throw new Plane3Error(code, { detail: o.detail });
  if (o.reason === 'unknown-agent') throw new Plane3Error('agent-unknown', { detail: o.detail });
  if (o.reason === 'too-many-revoked')
    throw new Plane3Error('resource-exhausted', {
      detail: o.detail,
      help: 'repeat this when the credentials of some have ended for a day; how many count: cotal doctor',
    });
  if (o.reason === 'not-found') throw new Plane3Error('stream-missing', { detail: o.detail });
  throw new Plane3Error('failed-precondition', { detail: `${o.reason}: ${o.detail}` });
}
