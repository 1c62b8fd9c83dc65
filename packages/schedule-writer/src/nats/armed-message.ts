import {
  BROKER_HEADERS,
  parseRecord,
  type TimerSubject,
  timerRequestSchema,
  timerSubject,
} from '@plane3/protocol';
import type { Armed } from '../model.ts';

export const SCHEDULE = 'Nats-Schedule';
export const TARGET = 'Nats-Schedule-Target';

/** RFC 3339 in UTC with milliseconds, as the broker's scheduler reads it. */
export const at = (ms: number): string => `@at ${new Date(ms).toISOString()}`;

const DATE_MS_MAX = 8.64e15;
export const isDate = (ms: number): boolean => ms >= 0 && ms <= DATE_MS_MAX;

type Header = (name: string) => string | undefined;

/** Bears the headers that only this writer may write, and none of the broker's own. */
export const isSchedule = (prefix: string, timer: TimerSubject, header: Header): boolean =>
  header(TARGET) === timerSubject(prefix, { ...timer, verb: 'fire' }) &&
  !BROKER_HEADERS.some((h) => header(h) !== undefined);

/** A message on an armed subject: only what this writer would arm itself counts. */
export function readArmed(
  prefix: string,
  timer: TimerSubject,
  header: Header,
  body: Uint8Array,
): Armed | undefined {
  if (!isSchedule(prefix, timer, header)) return undefined;
  const read = parseRecord(timerRequestSchema, body);
  if (read?.timerId !== timer.timerId) return undefined;
  const { generation, deadline: deadlineMs } = read;
  return isDate(deadlineMs) && header(SCHEDULE) === at(deadlineMs)
    ? { generation, deadlineMs }
    : undefined;
}
