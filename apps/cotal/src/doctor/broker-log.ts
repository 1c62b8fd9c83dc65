const DAMAGE = /(?:^|\n)\[(\d+)\] \S+ \S+ \[WRN\] Filestore \[([\w-]+)\] .*corrupt message/g;

/**
 * Streams in which that process has met a damaged message. By the words of nats-server 2.14, for want
 * of a code: its API says nothing, and a write over such a message gets no answer.
 */
export function damagedIn(log: string, pid: number | null): string[] {
  const lines = [...log.matchAll(DAMAGE)].filter((m) => Number(m[1]) === pid);
  return [...new Set(lines.flatMap((m) => m[2] ?? []))];
}
