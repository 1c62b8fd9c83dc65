import { logLinesOf } from '@plane3/broker';

const DAMAGE = /^\[WRN\] Filestore \[([\w-]+)\] .*corrupt message/;
const FAILED_READ = /^\[WRN\] Filestore \[([\w-]+)\] loadBlock error: .*\.blk: /;
/** In a container each start may have the same pid. */
const START = '[INF] Starting nats-server';

/**
 * Streams in which that process has met a damaged message. By the words of nats-server 2.14, for want
 * of a code: its API says nothing, and a write over such a message gets no answer.
 */
export const damagedIn = (log: string, pid: number | null): string[] => streamsIn(log, pid, DAMAGE);

/** Those of which it has failed to read a file. Its API says that there is no such message (ADR 101). */
export const unreadIn = (log: string, pid: number | null): string[] =>
  streamsIn(log, pid, FAILED_READ);

function streamsIn(log: string, pid: number | null, warning: RegExp): string[] {
  const lines = logLinesOf(log).flatMap((line) => (line.pid === pid ? line.text : []));
  const own = lines.slice(lines.lastIndexOf(START) + 1);
  return [...new Set(own.flatMap((line) => warning.exec(line)?.[1] ?? []))];
}
