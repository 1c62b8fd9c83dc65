import { Bucket, type Link, leaveIfCutOff, type PublishRefusal, paced } from '@plane3/link';
import {
  checkpointStatusKey,
  checkpointStatusSchema,
  done,
  type NotDone,
  type Outcome,
  parseRecord,
  refused,
} from '@plane3/protocol';
import type { SeenCheckpoint, TimerRefusal } from './model.ts';

export interface StoredCheckpoint {
  readonly status: SeenCheckpoint;
  readonly revision: number;
}

/** The status rows of one endpoint: leader reads and compare-and-set. */
export class Checkpoints {
  readonly #link: Link;
  readonly #bucket: Bucket;
  readonly #endpoint: string;

  constructor(link: Link, bucket: string, endpoint: string) {
    this.#bucket = new Bucket(link, undefined, bucket, { mayCount: false });
    this.#link = link;
    this.#endpoint = endpoint;
  }

  /** `undefined`: there is none. */
  async read(timerId: string): Promise<Outcome<StoredCheckpoint | undefined, TimerRefusal>> {
    const key = checkpointStatusKey(this.#endpoint, timerId);
    const row = await paced(this.#bucket.get(key), (o) => o.kind !== 'done');
    leaveIfCutOff(this.#link, row);
    if (row.kind === 'unknown') return row;
    if (row.kind === 'refused') return translated(row.reason, row.detail);
    if (row.value === undefined) return done(undefined);
    const status = parseRecord(checkpointStatusSchema, row.value.value);
    if (status === undefined) return refused('rejected', `unreadable checkpoint ${timerId}`);
    return done({ status, revision: row.value.revision });
  }

  /** `revision`: of what was read; 0: there was none. Answers the new one. */
  async write(
    timerId: string,
    status: SeenCheckpoint,
    revision: number,
  ): Promise<Outcome<number, TimerRefusal>> {
    const body = new TextEncoder().encode(JSON.stringify(status));
    const key = checkpointStatusKey(this.#endpoint, timerId);
    const written = await this.#bucket.put(key, body, revision);
    return written.kind === 'refused' ? translated(written.reason, written.detail) : written;
  }
}

export function translated(reason: PublishRefusal | string, detail: string): NotDone<TimerRefusal> {
  if (reason === 'wrong-sequence') return refused('conflict', detail);
  if (reason === 'store-full' || reason === 'permission-denied') return refused(reason, detail);
  return refused('rejected', `${reason} ${detail}`.trim());
}
