import { type CheckpointStatus, isId, isUid, type TimerSubject } from '@plane3/protocol';
import type { ArmedSeen, ArmOrder, DecideInput, Decision, ReviewedTimer } from './model.ts';
import { awaitedBy, isFor } from './model.ts';

/**
 * Between our clock and the broker's at most this is assumed. Further before its deadline a timer
 * has hardly fired, so a new request does not look.
 */
const CLOCK_SKEW_MS_MAX = 60_000;

/** Whether the stored fire decides anything for this deadline. */
export const mayHaveFired = (deadlineMs: number, nowMs: number): boolean =>
  deadlineMs <= nowMs + CLOCK_SKEW_MS_MAX;

/** A schedule that still stands this long after its time is stuck: the broker fires within 250 ms. */
export const OVERDUE_MS = 5_000;

const outage = (why: string): Decision => ({ kind: 'retry', why, blame: 'outage' });
const notYet = (why: string): Decision => ({ kind: 'retry', why, blame: 'request' });

/**
 * What to do with a well-formed request, or with a timer that is reviewed. Target comes from its
 * subject, time and generation from the authoritative status; the request only asks to look (wire
 * contract section 7).
 *
 * What the broker does not tell is retried, never dropped and never armed. The same facts always give
 * the same answer, so a request that is handed over again after any crash ends the same way.
 */
export function decide(input: DecideInput): Decision {
  const { judged, checkpoint, armed, isLastLook } = input;
  if (checkpoint.kind === 'unknown') return outage(`checkpoint unknown: ${checkpoint.cause}`);
  if (checkpoint.kind === 'unreadable') {
    if (!isLastLook) return notYet('checkpoint unreadable');
    return { kind: 'refuse', reason: 'checkpoint-unreadable', detail: judged.timer.timerId };
  }
  if (checkpoint.kind === 'absent') {
    if (judged.kind === 'review') return { kind: 'settled', disarmSeq: plantedSeq(armed) };
    if (!isLastLook) return notYet('checkpoint absent');
    return { kind: 'refuse', reason: 'no-checkpoint', detail: judged.timer.timerId };
  }
  const { status } = checkpoint;
  if (armed.kind === 'unknown') return outage(`armed schedule unknown: ${armed.cause}`);
  if (status.state !== 'waiting') return { kind: 'settled', disarmSeq: seqOf(armed) };
  if (judged.kind === 'review' && judged.isHearsay && !isOf(status, judged.timer))
    return { kind: 'settled', disarmSeq: plantedSeq(armed) };
  if (judged.kind === 'review' && isSuperseded(judged, status, armed))
    return { kind: 'settled', disarmSeq: seqOf(armed) };
  const generation =
    judged.kind === 'review' ? status.deadlineGeneration : judged.request.generation;
  if (generation < status.deadlineGeneration) return { kind: 'stale' };
  if (generation > status.deadlineGeneration) {
    if (!isLastLook) return notYet('checkpoint has not reached the generation');
    const detail = `${generation}, the checkpoint is at ${status.deadlineGeneration}`;
    return { kind: 'refuse', reason: 'generation-ahead', detail };
  }
  return decideCurrent(input, status, armed);
}

/** The request is for the generation that the checkpoint waits in. */
function decideCurrent(
  input: DecideInput,
  status: Readonly<CheckpointStatus>,
  armed: Exclude<ArmedSeen, { kind: 'unknown' }>,
): Decision {
  const { judged, fired, nowMs, limits } = input;
  const deadlineMs = status.deadline;
  const isTime = Number.isSafeInteger(deadlineMs) && deadlineMs >= 0;
  if (!isTime || deadlineMs - nowMs > limits.deadlineLimitMs)
    return { kind: 'refuse', reason: 'deadline-beyond-limit', detail: String(deadlineMs) };
  // No fire of it would be known as one.
  if (status.deadlineGeneration < 1) return { kind: 'settled', disarmSeq: seqOf(armed) };
  const awaited = awaitedBy(status);
  if (armed.kind === 'schedule') {
    // The checkpoint of a request was read before. That of a review is the truth: if it is behind
    // what is armed, it was taken back, by a restored backup.
    if (judged.kind === 'request' && armed.armed.generation > status.deadlineGeneration)
      return { kind: 'stale' };
    const isSame = isFor(armed.armed, awaited);
    // Written once more a stuck one fires; the compare-and-set keeps it from firing twice.
    const isStuck = judged.kind === 'review' && deadlineMs < nowMs - OVERDUE_MS;
    if (isSame && !isStuck) return { kind: 'already-armed' };
  }
  if (fired.kind === 'unknown') return outage(`stored fire unknown: ${fired.cause}`);
  if (fired.kind === 'fired' && isFor(fired, awaited) && !isPassedOver(judged, fired.seq))
    return { kind: 'already-fired', fireSeq: fired.seq };
  const order: ArmOrder = {
    timer: judged.timer,
    atMs: deadlineMs,
    expectedSeq: seqOf(armed),
    body: {
      v: 1,
      timerId: judged.timer.timerId,
      generation: status.deadlineGeneration,
      deadline: deadlineMs,
    },
  };
  return { kind: deadlineMs <= nowMs ? 'fire-now' : 'arm', order };
}

/** A run settles its checkpoint before it acknowledges a fire: one that still waits has not heard it. */
const isPassedOver = (judged: DecideInput['judged'], fireSeq: number): boolean =>
  judged.kind === 'review' && fireSeq <= (judged.passedThroughSeq ?? 0);

/** `String` throws for some objects of JSON. */
const textOf = (value: unknown): string =>
  typeof value === 'string' || typeof value === 'number' ? String(value) : '';

/** The run that waits, where its checkpoint says it. */
export function runOf(
  status: Readonly<CheckpointStatus>,
): Pick<TimerSubject, 'instanceId' | 'epoch'> | undefined {
  const instanceId = textOf(status['instanceId']);
  const epoch = textOf(status['epoch']);
  return isUid(instanceId) && isId(epoch) ? { instanceId, epoch } : undefined;
}

/** Another run waits now, in a generation that this one has not asked for: armed for it, this one could take the expiry. */
function isSuperseded(
  r: ReviewedTimer,
  status: Readonly<CheckpointStatus>,
  armed: ArmedSeen,
): boolean {
  if (r.generation === undefined || runOf(status) === undefined || isOf(status, r.timer))
    return false;
  const asked = Math.max(r.generation, armed.kind === 'schedule' ? armed.armed.generation : 0);
  return asked < status.deadlineGeneration;
}

/** Whether the checkpoint names this run as the one that waits. */
const isOf = (status: Readonly<CheckpointStatus>, t: TimerSubject): boolean =>
  status['instanceId'] === t.instanceId && textOf(status['epoch']) === t.epoch;

/** Nobody knows the timer: what stands there by trickery goes, a schedule stays. */
const plantedSeq = (armed: ArmedSeen): number => (armed.kind === 'planted' ? armed.seq : 0);

const seqOf = (armed: Exclude<ArmedSeen, { kind: 'unknown' }>): number =>
  armed.kind === 'nothing' ? 0 : armed.seq;
