/**
 * JetStream's error codes that mean something to us; the only place where they are named.
 * Every other code is a plain refusal.
 */
export const API_CODE = {
  noLeader: 10008,
  noMessageFound: 10037,
  sequenceNotFound: 10043,
  streamNotFound: 10059,
  consumerNotFound: 10014,
  consumerDoesNotExist: 10149,
  consumerExists: 10148,
  consumerNameInUse: 10013,
  streamNameInUse: 10058,
  messageDeleteFailed: 10057,
  wrongLastSequence: 10071,
  /** Of a replicated stream: another write that expects something of that subject is under way. */
  anotherExpectation: 10164,
  /** Of a replicated stream: a message with that id is under way. */
  idUnderWay: 10158,
  storeFailed: 10077,
  insufficientResources: 10023,
  storageExceeded: 10047,
  memoryExceeded: 10028,
  accountResourcesExceeded: 10002,
  messageTooLarge: 10054,
  headerTooLarge: 10097,
} as const;

const C = API_CODE;
const NOT_FOUND: ReadonlySet<number> = new Set([
  C.streamNotFound,
  C.consumerNotFound,
  C.consumerDoesNotExist,
  C.noMessageFound,
  C.sequenceNotFound,
]);
const CONFLICT: ReadonlySet<number> = new Set([
  C.consumerExists,
  C.consumerNameInUse,
  C.streamNameInUse,
  C.wrongLastSequence,
]);
const STORE_FULL: ReadonlySet<number> = new Set([
  C.storeFailed,
  C.insufficientResources,
  C.storageExceeded,
  C.memoryExceeded,
  C.accountResourcesExceeded,
]);

/**
 * Passing states of the broker: a cluster without a leader (10008, 10009, 10073), JetStream not
 * up yet (10039, 10076), all brokers of a stream or consumer away (10118, 10119),
 * the same message id under way (10158), another expectation about the same
 * subject under way (10164), a stream that is sent more than it can queue (10167).
 * Nothing was decided, so they are `unknown`.
 */
const TRANSIENT: ReadonlySet<number> = new Set([
  C.noLeader,
  10009,
  10039,
  10073,
  10076,
  10118,
  10119,
  C.idUnderWay,
  C.anotherExpectation,
  10167,
]);

export interface ApiError {
  readonly code: number;
  readonly err_code: number;
  readonly description: string;
}

export const isTransient = (e: ApiError): boolean => TRANSIENT.has(e.err_code);

/** The system has refused something of a file of messages. By its path in the text, for want of a code. */
export const isOfFile = (e: ApiError): boolean => /[/\\]\d+\.blk: /.test(e.description);

export const detailOf = (e: ApiError): string => `${e.description} (${e.err_code})`;

export function apiRefusalOf(e: ApiError): 'not-found' | 'conflict' | 'rejected' {
  if (NOT_FOUND.has(e.err_code)) return 'not-found';
  return CONFLICT.has(e.err_code) ? 'conflict' : 'rejected';
}

export function publishRefusalOf(
  e: ApiError,
): 'wrong-sequence' | 'store-full' | 'too-large' | 'rejected' {
  if (e.err_code === C.wrongLastSequence) return 'wrong-sequence';
  if (STORE_FULL.has(e.err_code)) return 'store-full';
  if (e.err_code === C.messageTooLarge || e.err_code === C.headerTooLarge) return 'too-large';
  return 'rejected';
}

export type ApiRefusal = 'not-found' | 'permission-denied' | 'conflict' | 'rejected';
