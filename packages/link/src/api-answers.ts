import type { ConsumerInfo, StreamInfo } from '@nats-io/jetstream';
import type { Msg } from '@nats-io/nats-core';
import { done, type Outcome, refused, unknown } from '@plane3/protocol';
import {
  API_CODE,
  type ApiError,
  type ApiRefusal,
  apiRefusalOf,
  detailOf,
  isTransient,
} from './api-codes.ts';
import { MALFORMED_ANSWER } from './consumer-page.ts';
import type { ApiMessage } from './stored-message.ts';

/** The broker's error is kept apart, for calls in which one of its codes is an answer. */
export type Answer<T> =
  Outcome<T, ApiRefusal> | { readonly kind: 'error'; readonly error: ApiError };

/**
 * Always this very object. It may be untrue, and the call carried out: a broker that led a stream until its write
 * failed says so to every call, and only the first answer is delivered (ADR 107).
 */
export const NO_LEADER = unknown('a broker of the cluster knows no leader');

/** Beside such a broker the leader may be the first to answer only every other read. */
const READ_TRIES_MAX = 10;
/** None begins later: that a cluster has no majority is told after half a second. */
const READ_TRIES_MS = 400;

export async function untilLeaderAnswers<O>(read: () => Promise<O>): Promise<O> {
  const untilMs = performance.now() + READ_TRIES_MS;
  for (let tries = 1; ; tries++) {
    const o = await read();
    if (o !== NO_LEADER || tries === READ_TRIES_MAX || performance.now() > untilMs) return o;
  }
}

export function answerIn(message: Msg): Answer<unknown> {
  try {
    const value = JSON.parse(message.string()) as { readonly error?: ApiError };
    return value.error === undefined ? done(value) : { kind: 'error', error: value.error };
  } catch {
    return unknown(MALFORMED_ANSWER);
  }
}

export const outcomeOf = <T>(answer: Answer<T>): Outcome<T, ApiRefusal> =>
  answer.kind === 'error' ? outcomeOfError(answer.error) : answer;

export const orNothing = (
  answer: Answer<{ message: ApiMessage }>,
): Outcome<{ message: ApiMessage } | undefined, ApiRefusal> =>
  answer.kind === 'error' && answer.error.err_code === API_CODE.noMessageFound
    ? done(undefined)
    : outcomeOf(answer);

/** A follower that learns of the leader while it answers names it, and lists it among the others. */
export const isByLeader = ({ cluster }: Pick<StreamInfo, 'cluster'>): boolean =>
  !!cluster?.leader && !cluster.replicas?.some(({ name }) => name === cluster.leader);

/** While there is no leader a follower answers from its own store, even one that is cut off. */
export const ofLeader = (
  answer: Outcome<StreamInfo, ApiRefusal>,
): Outcome<StreamInfo, ApiRefusal> =>
  answer.kind === 'done' && answer.value.config.num_replicas > 1 && !isByLeader(answer.value)
    ? NO_LEADER
    : answer;

export function outcomeOfError(e: ApiError): Outcome<never, ApiRefusal> {
  if (e.err_code === API_CODE.noLeader) return NO_LEADER;
  if (isTransient(e)) return unknown(detailOf(e));
  // A cluster that has removed a broker says no more than that of each new consumer.
  const isShort = e.err_code === API_CODE.insufficientResources;
  const cause = isShort ? ': too little room, or fewer brokers than replicas' : '';
  return refused(apiRefusalOf(e), detailOf(e) + cause);
}

/**
 * As a broker of a cluster tells of a consumer whose replica it has yet to make (ADR 113). A single
 * broker tells the same of one that has never had a message.
 */
export const isAllZeros = (c: ConsumerInfo): boolean =>
  !isByLeader(c) && c.delivered.stream_seq === 0 && c.num_pending === 0;
