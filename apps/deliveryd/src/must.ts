import { ERRORS, type ErrorCode, type NotDone, type Outcome, Plane3Error } from '@plane3/protocol';

/** Another holder is there, or may be. */
const OF_LEASE = ['fence-lost', 'superseded', 'lease-in-doubt'];

/** The general advice for that code is about agents. */
export const denied = (detail: string): Plane3Error =>
  new Plane3Error('permission-denied', {
    detail,
    help: 'start it with the credential that this issues: cotal up',
  });

/** The value of what a start cannot do without; throws the reason by its code. */
export const must = <T>(what: string, o: Outcome<T>): T => {
  if (o.kind === 'done') return o.value;
  throw whyNot(what, o);
};

export function whyNot(what: string, o: NotDone): Plane3Error {
  if (o.kind === 'unknown')
    return new Plane3Error('broker-unreachable', { detail: `${what}: ${o.cause}` });
  const detail = `${what}: ${o.detail}`;
  if (o.reason === 'unanswered') return new Plane3Error('broker-unreachable', { detail });
  if (o.reason === 'not-found' || o.reason === 'missing')
    return new Plane3Error('stream-missing', { detail });
  if (o.reason === 'permission-denied') return denied(detail);
  if (OF_LEASE.includes(o.reason)) return new Plane3Error('lease-lost', { detail });
  if (o.reason in ERRORS) return new Plane3Error(o.reason as ErrorCode, { detail });
  return new Plane3Error('failed-precondition', { detail: `${what}: ${o.reason}: ${o.detail}` });
}
