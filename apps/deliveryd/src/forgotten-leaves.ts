import type { Bucket } from '@plane3/link';
import { done, OneAtATime, type Outcome, parseRecord } from '@plane3/protocol';
import type { ForgottenLeaves, LeaveCursor } from '@plane3/registry';
import * as z from 'zod';

const rowSchema = z.looseObject({ v: z.literal(1), incarnation: z.string(), seq: z.number() });

const seqOf = (leave: LeaveCursor | undefined, incarnation: string): number =>
  leave?.incarnation === incarnation ? leave.seq : 0;

/** The registry's port, as one row a shard in the state bucket (ADR 75). One that nobody can read says nothing. */
export class ForgottenLeaveRow implements ForgottenLeaves {
  readonly #bucket: Pick<Bucket, 'get' | 'put'>;
  readonly #key: string;
  readonly #turns = new OneAtATime<string>();
  /** The latest that was asked for: a sweep asks for many at once, and one write serves them all. */
  #latest: LeaveCursor | undefined;
  #stored: LeaveCursor | undefined;

  constructor(bucket: Pick<Bucket, 'get' | 'put'>, shard: number) {
    this.#bucket = bucket;
    this.#key = `forgotten.${shard}`;
  }

  /** Answers the row's revision, if there is a row. */
  async load(): Promise<Outcome<number | undefined>> {
    const row = await this.#bucket.get(this.#key);
    if (row.kind !== 'done') return row;
    this.#stored = row.value && parseRecord(rowSchema, row.value.value);
    return done(row.value?.revision);
  }

  seqIn(incarnation: string): number {
    return Math.max(seqOf(this.#stored, incarnation), seqOf(this.#latest, incarnation));
  }

  note({ incarnation, seq }: LeaveCursor): Promise<Outcome<void>> {
    this.#latest = { incarnation, seq: Math.max(seq, this.seqIn(incarnation)) };
    return this.#turns.run(this.#key, async () => {
      if (seq <= seqOf(this.#stored, incarnation)) return done(undefined);
      // By its revision: the late write of a former daemon must not set it back.
      const revision = await this.load();
      if (revision.kind !== 'done') return revision;
      const row = { v: 1, incarnation, seq: this.seqIn(incarnation) };
      const put = await this.#bucket.put(
        this.#key,
        Buffer.from(JSON.stringify(row)),
        revision.value,
      );
      if (put.kind !== 'done') return put;
      this.#stored = row;
      return done(undefined);
    });
  }
}
