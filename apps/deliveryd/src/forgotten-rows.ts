import type { JetStreamApi, ViewFacts } from '@plane3/link';
import { done, type Outcome, type SpaceNames } from '@plane3/protocol';
import { hollowEnd } from './hollow-end.ts';
import type { Logger } from './log.ts';
import { storedCursor } from './stored-cursor.ts';

/** The marker of a removed membership stays for a day at least, but for ADR 66. */
const NOTHING_EXPIRES_MS = 86_400_000;

/** Last sequences of the buckets that say who is owed what. */
export type Revisions = Readonly<Record<string, number>>;

/** As it was read. */
export interface ReadBucket {
  readonly revision: number;
  /** When the broker made it. */
  readonly created: string;
}

interface Look {
  readonly api: JetStreamApi;
  readonly names: SpaceNames;
  readonly log: Logger;
  /** Takes the buckets that are warned of. */
  readonly endsLost: Set<string>;
}

/** What shows that rights are lost, and that another bucket was made anew. */
export interface Forgotten {
  rights?: string;
  madeAnew?: string;
}

/**
 * Whether the buckets still know what the stored cursor was written by. Whoever one that was made anew
 * does not name any more would be owed nothing from then on, in silence. One that only lost its end, as
 * by a power cut, is gone on with: its members join again by themselves. Not so the rights: one that was
 * taken away may be back.
 */
export async function forgottenByCursor(
  o: Look & { readonly shard: number },
  buckets: Readonly<Record<string, ReadBucket>>,
): Promise<Outcome<Forgotten, string>> {
  const cursor = await storedCursor(o.api, o.names, o.shard);
  if (cursor.kind !== 'done') return cursor;
  const found: Forgotten = {};
  if (cursor.value === undefined) return done(found);
  for (const [name, seen] of Object.entries(cursor.value.revisions ?? {})) {
    const now = buckets[name];
    if (now === undefined || now.revision >= seen) continue;
    const detail = `${name} ends at ${now.revision}, and ${seen} was seen`;
    if (name === 'acl') found.rights = detail;
    else if (Date.parse(now.created) > cursor.value.storedAtMs) found.madeAnew = detail;
    else tellEndLost(o, { bucket: name, seen, last: now.revision });
  }
  return done(found);
}

/** Of memberships and channels whose lost revisions stay used. Only a warning: no start fails for it. */
export async function tellHollowEnds(
  o: Look,
  buckets: Readonly<Record<'members' | 'channels', Pick<ViewFacts, 'revision' | 'isEndEmpty'>>>,
): Promise<void> {
  for (const bucket of ['members', 'channels'] as const) {
    const last = buckets[bucket].revision;
    const end = await hollowEnd(o.api, o.names.buckets[bucket], buckets[bucket]);
    if (end.kind === 'done' && end.value !== undefined && end.value.ageMs < NOTHING_EXPIRES_MS)
      tellEndLost(o, { bucket, last });
  }
}

function tellEndLost(o: Look, facts: { bucket: string; seen?: number; last: number }): void {
  o.endsLost.add(facts.bucket);
  o.log.warn(
    { event: 'bucket.end-lost', component: 'daemon', ...facts },
    'its last changes are lost, as by a power cut',
  );
}

/**
 * The same while a daemon runs: a bucket that ends before what was seen of it has forgotten somebody's
 * join, or that a right was taken away. What a cursor notes does not go down before a start has judged it.
 */
export class SeenRevisions {
  readonly #now: () => Revisions;
  readonly #onShorter: (detail: string) => void;
  #seen: Revisions = {};
  #isShorter = false;

  /** `onShorter`: everything has to be read again; called once. */
  constructor(now: () => Revisions, onShorter: (detail: string) => void) {
    this.#now = now;
    this.#onShorter = onShorter;
  }

  look(): Revisions {
    const now = this.#now();
    const shorter = Object.entries(this.#seen).find(([bucket, seen]) => (now[bucket] ?? 0) < seen);
    if (shorter === undefined) this.#seen = now;
    else if (!this.#isShorter) {
      this.#isShorter = true;
      const [bucket, seen] = shorter;
      this.#onShorter(`${bucket} ends at ${now[bucket]}, and ${seen} was seen`);
    }
    return this.#seen;
  }
}
