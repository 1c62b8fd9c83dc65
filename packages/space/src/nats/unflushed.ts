// A broker does what a connection sends that it has closed, for as long as it still writes to it (ADR 131).
import { done, type Outcome, parseRecord, unknown } from '@plane3/protocol';
import * as z from 'zod';
import type { AdminLinks } from './links.ts';

/** The broker's last words to any connection are less. */
const FAREWELL_BYTES_MAX = 1_024;
const ANSWER_WITHIN_MS = 2_000;

const answerSchema = z.object({
  data: z.object({ connections: z.array(z.object({ pending_bytes: z.number() })) }),
});

/**
 * Whether a connection of that key had output waiting when it was closed; not whether that is written by now. By the
 * broker that answers first, which remembers its last 10,000. Throws only what `links.get` throws.
 */
export async function wasClosedUnflushed(
  links: AdminLinks,
  userKey: string,
): Promise<Outcome<boolean>> {
  const { nc } = await links.get('membership-observer');
  const subject = `$SYS.REQ.ACCOUNT.${links.trust.accountKey('space')}.CONNZ`;
  const question = JSON.stringify({ state: 1, user: userKey, sort: 'pending', limit: 1 }); // 1: closed
  const reply = await nc
    .request(subject, question, { timeout: ANSWER_WITHIN_MS })
    .catch(() => undefined);
  const answer = reply && parseRecord(answerSchema, reply.data);
  if (answer === undefined) return unknown('closed connections were not listed');
  return done(answer.data.connections.some((c) => c.pending_bytes > FAREWELL_BYTES_MAX));
}
