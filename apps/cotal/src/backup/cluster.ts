import { setTimeout as sleep } from 'node:timers/promises';
import type { Link } from '@plane3/link';

/** A broker gives a transfer up after five seconds without a piece; the rest is slack. */
const ABANDONED_WITHIN_MS = 8_000;

export interface Time {
  nowMs(): number;
  sleep(ms: number): Promise<void>;
}

const REAL_TIME: Time = { nowMs: () => performance.now(), sleep };

/**
 * A cluster that gives up the transfer of an earlier restore removes the stream of that name, even one
 * that was put back meanwhile. Nothing shows such a transfer, and it may be of another root.
 */
export async function outwaitTransfers(
  link: Pick<Link, 'isClustered'>,
  time = REAL_TIME,
): Promise<void> {
  if (link.isClustered) await time.sleep(ABANDONED_WITHIN_MS);
}
