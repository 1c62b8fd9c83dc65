import { type JetStreamApi, provedLastOf } from '@plane3/link';
import {
  BROKER_HEADERS,
  bucketStream,
  bucketSubject,
  checkpointStatusKey,
  checkpointStatusSchema,
  Fifo,
  parseRecord,
} from '@plane3/protocol';
import type { CheckpointSeen } from '../model.ts';
import type { Checkpoints } from '../ports.ts';

/** Where a value was deleted, purged or expired, a message with one of these stands. */
const MARKERS = ['KV-Operation', 'Nats-Marker-Reason'];

/** A row may have 1 MiB, and a third more in its answer; the broker cuts off a connection for which 64 MiB wait. */
const READS_OPEN_MAX = 32;

/** Status rows of the records bucket in the vault, from the leader of its stream. */
export class NatsCheckpoints implements Checkpoints {
  readonly #api: JetStreamApi;
  readonly #bucket: string;
  /** No more than a batch of requests and two of looks. */
  readonly #waiting = new Fifo<() => void>();
  #open = 0;

  constructor(api: JetStreamApi, bucket: string) {
    this.#api = api;
    this.#bucket = bucket;
  }

  async status(endpoint: string, timerId: string): Promise<CheckpointSeen> {
    if (this.#open < READS_OPEN_MAX) this.#open++;
    else await new Promise<void>((ok) => this.#waiting.push(ok));
    try {
      return await this.#read(checkpointStatusKey(endpoint, timerId));
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#open--;
      else next();
    }
  }

  async #read(key: string): Promise<CheckpointSeen> {
    const row = await provedLastOf(
      this.#api,
      bucketStream(this.#bucket),
      bucketSubject(this.#bucket, key),
    );
    if (row.kind === 'unknown') return { kind: 'unknown', cause: row.cause };
    if (row.kind === 'refused')
      return { kind: 'unknown', cause: `${row.reason} ${row.detail}`.trim() };
    const m = row.value;
    if (m === undefined || MARKERS.some((h) => m.header(h) !== undefined))
      return { kind: 'absent' };
    if (BROKER_HEADERS.some((h) => m.header(h) !== undefined)) return { kind: 'unreadable' };
    const status = parseRecord(checkpointStatusSchema, m.body);
    return status === undefined ? { kind: 'unreadable' } : { kind: 'status', status };
  }
}
