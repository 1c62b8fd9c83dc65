// A stream whose write has failed takes no other until its broker starts again, and answers none. Only `$SYS` is told (ADR 98).
import { atLeast, done, type Outcome, parseRecord, unknown } from '@plane3/protocol';
import * as z from 'zod';
import { HEALTH_SUBJECT } from '../grants/system.ts';
import { ACCOUNTS } from '../trust.ts';
import { askAll } from './ask-all.ts';
import { CLUSTER_ASKED_FROM } from './hidden-reads.ts';
import type { AdminLinks } from './links.ts';

const QUESTION = JSON.stringify({ details: true });
const ANSWER_WITHIN_MS = 5_000;

export interface FailedWrite {
  /** `undefined`: the broker has given up all of them. */
  readonly stream: string | undefined;
  /** For people, such as “no space left on device”. */
  readonly cause: string;
}

/**
 * What the system has refused, by the words of Go, for want of a code; `lmb missing` stands for a file that was not made.
 * A write over a damaged message is listed alike: that stream takes others, no new start mends it, and an agent can bring it about.
 */
const OF_SYSTEM =
  / write error: (?:.*: )?(lmb missing|no space left on device|dis[ck] quota exceeded|input\/output error|read-only file system|too many open files(?: in system)?|file too large|cannot allocate memory|permission denied|operation not permitted)$/;

const faultSchema = z.object({
  type: z.string(),
  account: z.string().default(''),
  stream: z.string().optional(),
  error: z.string().default(''),
});
const healthSchema = z.object({
  server: z.object({ name: z.string() }),
  data: z.object({ errors: z.array(faultSchema).default([]) }),
});

/** What the system has refused in one of those accounts. */
const causeIn = (
  fault: z.infer<typeof faultSchema>,
  accounts: readonly string[],
): string | undefined =>
  accounts.includes(fault.account) ? OF_SYSTEM.exec(fault.error)?.[1] : undefined;

/** Of those accounts, by the broker's answer; `undefined`: it is none. */
export function failedWritesIn(
  answer: string,
  accounts: readonly string[],
): FailedWrite[] | undefined {
  const faults = parseRecord(healthSchema, Buffer.from(answer))?.data.errors;
  return faults?.flatMap((fault) => {
    if (fault.type === 'JETSTREAM')
      return [{ stream: undefined, cause: 'it has turned JetStream off' }];
    const cause = causeIn(fault, accounts);
    return cause === undefined ? [] : [{ stream: fault.stream, cause }];
  });
}

/**
 * The streams of this space that a single broker writes no more. None on a cluster: see {@link failedReplica}.
 * `silent`: it is connected and has not answered in time, as while a stream is locked. Throws only what `links.get` throws.
 */
export async function failedWrites(
  links: AdminLinks,
  waitMs = ANSWER_WITHIN_MS,
): Promise<Outcome<FailedWrite[] | 'silent'>> {
  const link = await links.get('health-reader');
  if (link.isClustered) return done([]);
  const answer = await link.nc
    .request(HEALTH_SUBJECT, QUESTION, { timeout: waitMs })
    .catch((e: Error) => e);
  if (answer instanceof Error)
    return answer.name === 'TimeoutError' && link.connected
      ? done('silent')
      : unknown(answer.message);
  const accounts = [links.trust.accountKey('space'), links.trust.accountKey('vault')];
  const failed = failedWritesIn(answer.string(), accounts);
  return failed === undefined ? unknown('the broker tells no health') : done(failed);
}

/**
 * A broker of a cluster whose write has failed. It keeps some replicas no more until it starts again, and the others go
 * on without a word. `undefined`: none has said so in time. Throws only what `links.get` throws.
 */
export async function failedReplica(
  links: AdminLinks,
): Promise<{ readonly broker: string; readonly cause: string } | undefined> {
  const link = await links.get('health-reader');
  if (!link.isClustered || !atLeast(link.serverVersion, CLUSTER_ASKED_FROM)) return undefined;
  const accounts = ['', ...ACCOUNTS.map((a) => links.trust.accountKey(a))]; // none: of the broker itself
  for await (const { server, data } of askAll(link, HEALTH_SUBJECT, QUESTION, healthSchema)) {
    const [cause] = data.errors.flatMap((f) => causeIn(f, accounts) ?? []);
    if (cause !== undefined) return { broker: server.name, cause };
  }
  return undefined;
}
