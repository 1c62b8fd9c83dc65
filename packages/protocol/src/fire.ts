import { BROKER_HEADERS } from './broker-headers.ts';
import { parseRecord, timerRequestSchema } from './records.ts';
import { type TimerSubject, timerSubject } from './subjects.ts';

/** On a fire: the armed subject that the broker's scheduler fired. */
const SCHEDULER = 'Nats-Scheduler';

export interface Fire {
  readonly generation: number;
  readonly deadlineMs: number;
}

/**
 * A message on a fire subject, if the broker's scheduler made it from the armed sibling of that very
 * subject (wire contract section 7). Anything else is somebody's trick.
 */
export function readFire(
  prefix: string,
  timer: TimerSubject,
  header: (name: string) => string | undefined,
  body: Uint8Array,
): Fire | undefined {
  if (BROKER_HEADERS.some((h) => header(h) !== undefined)) return undefined;
  if (header(SCHEDULER) !== timerSubject(prefix, { ...timer, verb: 'armed' })) return undefined;
  const read = parseRecord(timerRequestSchema, body);
  if (read?.timerId !== timer.timerId) return undefined;
  return { generation: read.generation, deadlineMs: read.deadline };
}
