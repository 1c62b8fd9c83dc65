import { Bucket, type Link, type Publisher } from '@plane3/link';
import { done, type LifecycleKey, type Outcome, parseRecord, refused } from '@plane3/protocol';
import * as z from 'zod';

/** Key of the state bucket. */
const HOLDS = 'holds';
/** Pauses of one space. Whoever needs more wants something else than a pause. */
const HOLDS_MAX = 1_000;
/** Another operator may write between a read and a write. */
const WRITE_ATTEMPTS_MAX = 5;

const recordSchema = z.looseObject({
  v: z.literal(1),
  /** Member, and the channel or `null` for all. */
  holds: z.array(z.tuple([z.string(), z.string().nullable()])).max(HOLDS_MAX),
});
type Hold = z.infer<typeof recordSchema>['holds'][number];

/** What operators paused: kept in the vault, so that it outlives the daemon, and in memory. */
export class HoldList {
  readonly #bucket: Bucket;
  #holds: readonly Hold[] = [];
  /** Of whom the bucket may say otherwise. It is not in force, and the next write takes it back. */
  readonly #unanswered = new Set<LifecycleKey>();
  /** Until this term has written the row, a write of an earlier one may land on it. */
  #hasWritten = false;
  /** One change at a time: what one reads would take from memory what another has just stored. */
  #turn: Promise<unknown> = Promise.resolve();

  constructor(o: { readonly link: Link; readonly publisher: Publisher; readonly bucket: string }) {
    this.#bucket = new Bucket(o.link, o.publisher, o.bucket);
  }

  async load(): Promise<Outcome<number>> {
    const found = await this.#bucket.get(HOLDS);
    if (found.kind !== 'done') return found;
    const record = found.value ? parseRecord(recordSchema, found.value.value) : { holds: [] };
    // Nothing is released for a row that nobody can read.
    if (record === undefined) return refused('rejected', `${HOLDS} in the state bucket`);
    const isInDoubt = ([member]: Hold): boolean => this.#unanswered.has(member);
    this.#holds = [...record.holds.filter((h) => !isInDoubt(h)), ...this.#holds.filter(isInDoubt)];
    return done(found.value?.revision ?? 0);
  }

  isOnHold(member: LifecycleKey, channel: string): boolean {
    if (this.#holds.length === 0) return false;
    return this.#holds.some(([m, c]) => m === member && (c === null || c === channel));
  }

  /** Whether anything changed. `isLive`: pauses of members that are gone go with this write. */
  set(
    member: LifecycleKey,
    channel: string | undefined,
    onHold: boolean,
    isLive: (member: LifecycleKey) => boolean,
  ): Promise<Outcome<boolean>> {
    const of = channel ?? null;
    const isIt = ([m, c]: Hold): boolean => m === member && c === of;
    return this.#inTurn(() =>
      this.#change(member, (holds) => {
        if (holds.some(isIt) === onHold) return undefined;
        const rest = holds.filter((h) => isLive(h[0]) && !isIt(h));
        return onHold ? [...rest, [member, of]] : rest;
      }),
    );
  }

  has(member: LifecycleKey): boolean {
    return this.#holds.some(([m]) => m === member);
  }

  /** Ends all pauses of a retired member. Most have none, and cost the broker nothing. */
  forget(member: LifecycleKey): Promise<Outcome<boolean>> {
    return this.#inTurn(async () =>
      this.has(member)
        ? this.#change(member, (holds) => holds.filter(([m]) => m !== member))
        : done(false),
    );
  }

  #inTurn(work: () => Promise<Outcome<boolean>>): Promise<Outcome<boolean>> {
    const set = this.#turn.then(work);
    this.#turn = set.catch(() => {}); // whoever asked hears of it
    return set;
  }

  /** `next` answers `undefined` where all is to stay. */
  async #change(
    member: LifecycleKey,
    next: (holds: readonly Hold[]) => readonly Hold[] | undefined,
  ): Promise<Outcome<boolean>> {
    for (let attempt = 1; ; attempt++) {
      const loaded = await this.load();
      if (loaded.kind !== 'done') return loaded;
      const changed = next(this.#holds);
      if (changed === undefined && this.#hasWritten && !this.#unanswered.has(member))
        return done(false);
      const holds = changed ?? this.#holds;
      if (holds.length > HOLDS_MAX) return refused('full', `${HOLDS_MAX} pauses at most`);
      const bytes = new TextEncoder().encode(JSON.stringify({ v: 1, holds }));
      const written = await this.#bucket.put(HOLDS, bytes, loaded.value);
      if (written.kind === 'done') {
        this.#holds = holds;
        this.#hasWritten = true;
        this.#unanswered.clear();
        return done(changed !== undefined);
      }
      if (written.kind === 'unknown') this.#unanswered.add(member);
      if (written.kind === 'unknown' || attempt === WRITE_ATTEMPTS_MAX) return written;
    }
  }
}
