// What became of a removal that was answered with an error. The leader answers one when a majority has it, so
// never before a broker that says untruly that nobody leads (ADR 107).
import { done, type Outcome } from '@plane3/protocol';
import { NO_LEADER, outcomeOfError } from './api-answers.ts';
import { API_CODE, type ApiError, type ApiRefusal, isOfFile } from './api-codes.ts';
import type { LeaderReads } from './leader-reads.ts';
import { provedAtSeq, provedNextOf } from './proved-reads.ts';

/** The messages of `subject` below `upToSeq`; all without it. */
export interface PurgeRange {
  readonly subject: string;
  readonly upToSeq?: number;
}

/** False: it was not there. */
export async function deletedDespite(
  api: LeaderReads,
  stream: string,
  seq: number,
  error: ApiError,
): Promise<Outcome<boolean, ApiRefusal>> {
  if (error.err_code === API_CODE.sequenceNotFound) return done(false);
  if (error.err_code === API_CODE.noLeader) {
    const there = await provedAtSeq(api, stream, seq);
    return there.kind === 'done' && there.value === undefined ? done(true) : NO_LEADER;
  }
  if (error.err_code !== API_CODE.messageDeleteFailed || isOfFile(error))
    return outcomeOfError(error);
  // One code for "not there" and for a store that failed: look.
  const there = await api.atSeq(stream, seq);
  if (there.kind !== 'done') return there;
  return there.value === undefined ? done(false) : outcomeOfError(error);
}

/** For a purge that was told "no leader". Nobody says how many it took: 0. */
export async function purgedAnyway(
  api: LeaderReads,
  stream: string,
  { subject, upToSeq }: PurgeRange,
): Promise<Outcome<number, ApiRefusal>> {
  // That takes copies out of a member's reach with no barrier behind it, and the broker that answered keeps them.
  if (upToSeq === undefined) return NO_LEADER;
  const any = await api.hasSubject(stream, subject); // first: not all who may purge may read
  if (any.kind !== 'done') return NO_LEADER;
  if (!any.value) return done(0);
  const first = await provedNextOf(api, stream, subject, 1);
  return first.kind === 'done' && (first.value?.seq ?? upToSeq) >= upToSeq ? done(0) : NO_LEADER;
}
