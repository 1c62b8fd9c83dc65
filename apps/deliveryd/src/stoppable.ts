import { racing } from '@plane3/link';
import { Plane3Error } from '@plane3/protocol';

export type OrStopped = <T>(step: Promise<T>) => Promise<T>;

/** Makes a step of a start end as soon as nobody wants it any more. */
export function stoppable(stopRequested: Promise<unknown> | undefined): OrStopped {
  if (stopRequested === undefined) return (step) => step;
  const stop = stopRequested.then(() => {
    throw new Plane3Error('cancelled', { detail: 'stopped while it started' });
  });
  return racing(stop);
}
