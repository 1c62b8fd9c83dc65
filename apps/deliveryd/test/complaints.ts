import type { Link } from '@plane3/link';
import { historyDurable, type Lifecycle } from '@plane3/protocol';
import { NAMES } from './world.ts';

/**
 * A request that an agent may make, and that the broker answers with so many bytes: its complaint
 * repeats the field, and each of these signs is six in JSON.
 */
const complaint = (asker: Lifecycle, bytes: number): [subject: string, body: Buffer] => [
  `$JS.API.CONSUMER.CREATE.${NAMES.streams.chat}.${historyDurable(asker)}.${NAMES.prefix}.chat.*.*.team`,
  Buffer.from(JSON.stringify({ ['<'.repeat(bytes / 6)]: 1 })),
];

/** Has the broker send so many bytes to each of the subjects, where the agent need not be allowed to write. */
export function complainTo(
  link: Link,
  asker: Lifecycle,
  subjects: readonly string[],
  bytes: number,
): void {
  const request = complaint(asker, bytes);
  for (const reply of subjects) link.publish(...request, { reply });
}

/** Resolves behind the smaller ones that were asked for before. */
export async function hearComplaint(link: Link, asker: Lifecycle, bytes: number): Promise<void> {
  await link.nc.request(...complaint(asker, bytes), { timeout: 30_000 });
}
