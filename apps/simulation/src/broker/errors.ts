/** An error as the broker's API words it. */
export interface ApiError {
  readonly code: number;
  readonly err_code: number;
  readonly description: string;
}

const error = (code: number, err_code: number, description: string): ApiError => ({
  code,
  err_code,
  description,
});

/** The errors of nats-server 2.14 that the simulated one answers with. */
export const ERROR = {
  badRequest: error(400, 10003, 'bad request'),
  invalidJson: error(400, 10025, 'invalid JSON'),
  consumerNotFound: error(404, 10014, 'consumer not found'),
  consumerExists: error(400, 10148, 'consumer already exists'),
  consumerDoesNotExist: error(400, 10149, 'consumer does not exist'),
  duplicateConsumers: error(400, 10013, 'consumer name already in use'),
  noMessage: error(404, 10037, 'no message found'),
  streamNotFound: error(404, 10059, 'stream not found'),
  streamNameInUse: error(400, 10058, 'stream name already in use with a different configuration'),
  subjectsOverlap: error(400, 10065, 'subjects overlap with an existing stream'),
  messageDelete: error(500, 10057, 'message not found'),
  deleteDenied: error(500, 10057, 'message delete not permitted'),
  purgeDenied: error(500, 10110, 'stream purge not permitted'),
  rollupDenied: error(400, 10111, 'rollup not permitted'),
  ttlDisabled: error(400, 10166, 'per-message TTL is disabled'),
  ttlInvalid: error(400, 10165, 'invalid per-message TTL'),
  schedulesDisabled: error(400, 10188, 'message schedules is disabled'),
  batchesDisabled: error(400, 10174, 'atomic publish is disabled'),
  batchDuplicate: error(400, 10201, 'atomic publish contains duplicate message id'),
  unavailable: error(503, 10008, 'JetStream system temporarily unavailable'),
  storeFull: error(503, 10077, 'maximum messages exceeded'),
  bytesFull: error(503, 10077, 'maximum bytes exceeded'),
  subjectFull: error(503, 10077, 'maximum messages per subject exceeded'),
  tooLarge: error(400, 10054, 'message size exceeds maximum allowed'),
  wrongLastId: error(400, 10070, 'wrong last msg ID'),
  wrongStream: error(400, 10060, 'expected stream does not match'),
} as const;

export const wrongLastSequence = (seq: number): ApiError =>
  error(400, 10071, `wrong last sequence: ${seq}`);
