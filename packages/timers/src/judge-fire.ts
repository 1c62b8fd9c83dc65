import { parseTimer, readFire } from '@plane3/protocol';
import type { FireFacts, FireVerdict, IgnoredFire, Owner, SeenCheckpoint, Timer } from './model.ts';

/** Then an early fire is judged again: the clock that was behind may be right by now. */
const EARLY_WAIT_MS_MAX = 30_000;

const ignore = (why: IgnoredFire): FireVerdict => ({ kind: 'ignore', why });

/** The timer that a fire names, if it is one of this owner and the broker's scheduler made it. */
export function timerOf(owner: Owner, f: FireFacts): Timer | undefined {
  const subject = parseTimer(owner.prefix, f.subject);
  if (subject?.verb !== 'fire') return undefined;
  if (subject.endpoint !== owner.endpoint || subject.instanceId !== owner.instanceId)
    return undefined;
  const fire = readFire(owner.prefix, subject, f.header, f.body);
  return fire && { timerId: subject.timerId, ...fire };
}

/**
 * What a fire means for its run. The checkpoint decides: generation and deadline must be those that
 * it waits for, so a late, repeated or early fire settles nothing.
 */
export function judgeFire(
  f: Pick<FireFacts, 'seq' | 'nowMs'>,
  timer: Timer,
  checkpoint: SeenCheckpoint | undefined,
): FireVerdict {
  if (checkpoint === undefined) return ignore('no-checkpoint');
  const isCurrent =
    checkpoint.deadlineGeneration === timer.generation && checkpoint.deadline === timer.deadlineMs;
  // A broker that has lost its end gives a sequence again. Earlier releases noted no generation.
  const { expiredBy, expiredIn = timer.generation } = checkpoint;
  const hasSettled = expiredBy === f.seq && expiredIn === timer.generation;
  // Its handler may have asked for the next one before it failed. After a cancel it would only ask again.
  if (
    hasSettled &&
    checkpoint.state === 'waiting' &&
    timer.generation < checkpoint.deadlineGeneration
  )
    return { kind: 'again', timer };
  if (!isCurrent) return ignore('stale');
  if (checkpoint.state === 'resumed') return ignore('settled');
  if (checkpoint.state === 'expired')
    return hasSettled ? { kind: 'again', timer } : ignore('duplicate');
  const waitMs = Math.min(timer.deadlineMs - f.nowMs, EARLY_WAIT_MS_MAX);
  return waitMs > 0 ? { kind: 'early', waitMs } : { kind: 'expire', timer };
}
