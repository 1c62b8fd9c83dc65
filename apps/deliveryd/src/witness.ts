import {
  Bucket,
  type BucketView,
  type Link,
  type Publisher,
  readBucket,
  within,
} from '@plane3/link';
import {
  done,
  type Outcome,
  Plane3Error,
  parseRecord,
  type RightsRow,
  refused,
  type SpaceNames,
} from '@plane3/protocol';
import * as z from 'zod';
import type { ReadBucket } from './forgotten-rows.ts';

/** Key of the state bucket. */
const KEY = 'seen';
/** A change of rights is in force without its note: nobody waits longer for that. */
const NOTE_WAIT_MS = 1_000;
const NOTE_AGAIN_MS = 2_000;

const seenSchema = z.looseObject({
  v: z.literal(1),
  /** When the broker made the bucket of memberships, once anybody has joined. */
  members: z.string().optional(),
  /** How far the rights went, and the latest `updatedAt` of their rows up to there. */
  revision: z.number(),
  updatedAt: z.number(),
  /** What showed that rights were lost. It stays until that is accepted: later writes hide the signs. */
  lost: z.string().optional(),
});
type Seen = z.infer<typeof seenSchema>;
type ByCursor = Outcome<string | undefined, string> | 'accepted';

/** Outlasts the terms of a daemon: a power cut may take the note together with the rights. */
export interface Recollection {
  seen?: Seen;
}

export interface WitnessParts {
  readonly link: Link;
  /** Sends nothing once the term is in doubt. */
  readonly publisher: Publisher;
  readonly names: SpaceNames;
  readonly rights: BucketView<RightsRow>;
  readonly members: () => ReadBucket;
  readonly recollection: Recollection;
  /** Everything has to be read again, and judged by a start. */
  readonly onLoss: (detail: string) => void;
}

/**
 * Notes what was seen of rights and memberships, so that a broker which forgets it is noticed: a right
 * that was taken away would be back, and a member owed nothing (ADR 48).
 */
export class Witness {
  readonly #p: WitnessParts;
  readonly #bucket: Bucket;
  #noted: Seen | undefined;
  #noting: Promise<void> | undefined;
  #again: NodeJS.Timeout | undefined;
  #unlisten: (() => void)[] = [];
  #isWatching = false;

  constructor(p: WitnessParts) {
    this.#p = p;
    this.#bucket = new Bucket(p.link, p.publisher, p.names.buckets.state);
  }

  /**
   * With the rights loaded, and before anything is released by them.
   *
   * @param byCursor what the cursor says, with its sign of lost rights; or `accepted`: somebody has looked
   * @throws Plane3Error `rights-lost`
   */
  async start(byCursor: ByCursor): Promise<Outcome<void, string>> {
    const { rights, recollection } = this.#p;
    const row = await this.#bucket.get(KEY);
    if (row.kind !== 'done') return row;
    this.#noted = row.value && parseRecord(seenSchema, row.value.value);
    const now = this.#now();
    const judged = await this.#judge(now, byCursor);
    if (judged.kind !== 'done') return judged;
    recollection.seen = now;
    this.#isWatching = true;
    // The contents are replaced only after a change of state, so the last of the old ones is seen.
    this.#unlisten = [rights.onState(() => this.#look()), rights.onChange(() => void this.#note())];
    await this.noted();
    return done(undefined);
  }

  /** Answers when the rights as they are now are noted, or that takes too long. */
  async noted(): Promise<void> {
    await within(NOTE_WAIT_MS, this.#note());
  }

  /** Only the first one is worth a note. The registry may tell it before its view has it. */
  membershipChanged(): void {
    const { recollection, members } = this.#p;
    if (!this.#isWatching || recollection.seen === undefined) return;
    if (recollection.seen.members !== undefined) return;
    recollection.seen = { ...recollection.seen, members: members().created };
    void this.#note();
  }

  stop(): void {
    this.#look(() => {});
    this.#isWatching = false;
    clearTimeout(this.#again);
    for (const unlisten of this.#unlisten.splice(0)) unlisten();
  }

  #now(): Seen {
    const { rights, members } = this.#p;
    let updatedAt = 0;
    for (const [, { value }] of rights.entries()) updatedAt = Math.max(updatedAt, value.updatedAt);
    const { revision, created } = members();
    const joined = revision > 0 ? { members: created } : {};
    return { v: 1, ...joined, revision: rights.revision, updatedAt };
  }

  /** The rights first: who accepts another loss has not looked at them. */
  async #judge(now: Seen, byCursor: ByCursor): Promise<Outcome<void, string>> {
    const { rights, recollection } = this.#p;
    const before = [this.#noted, recollection.seen].filter((seen) => seen !== undefined);
    const told = this.#noted?.lost;
    const sign = byCursor !== 'accepted' && byCursor.kind === 'done' ? byCursor.value : undefined;
    const lost = told ?? sign ?? before.map((seen) => lossOf(seen, rights)).find(Boolean);
    // An acceptance that is not stored would be asked for again.
    if (byCursor === 'accepted' && lost === told) return this.#write(now);
    if (lost !== undefined) {
      await this.#write({ ...this.#noted, ...now, lost });
      throw new Plane3Error('rights-lost', { detail: lost });
    }
    if (byCursor !== 'accepted' && byCursor.kind !== 'done') return byCursor;
    // One that was put back from a copy has another time of creation too, but its rows.
    const { revision, created } = this.#p.members();
    return revision === 0 && before.some(({ members = created }) => members !== created)
      ? refused('store-recreated', 'members was made anew')
      : done(undefined);
  }

  #look(onLoss = this.#p.onLoss): void {
    const { rights, recollection } = this.#p;
    const { seen } = recollection;
    if (!this.#isWatching || seen === undefined) return;
    const lost = lossOf(seen, rights);
    if (lost === undefined) recollection.seen = { ...seen, ...this.#now() };
    else {
      this.#isWatching = false;
      onLoss(lost);
    }
  }

  /** One write at a time, for all that changed meanwhile. */
  #note(): Promise<void> {
    this.#noting ??= Promise.resolve().then(() => this.#catchUp());
    return this.#noting;
  }

  async #catchUp(): Promise<void> {
    clearTimeout(this.#again);
    for (this.#look(); this.#isWatching; this.#look()) {
      const { seen } = this.#p.recollection;
      if (seen === undefined || isNoted(seen, this.#noted)) break;
      if ((await this.#write(seen)).kind === 'done') continue;
      this.#again = setTimeout(() => void this.#note(), NOTE_AGAIN_MS).unref();
      break;
    }
    this.#noting = undefined;
  }

  async #write(seen: Seen): Promise<Outcome<void, string>> {
    const o = await this.#bucket.put(KEY, Buffer.from(JSON.stringify(seen)));
    if (o.kind !== 'done') return o;
    this.#noted = seen;
    return done(undefined);
  }
}

/** Whether a daemon has noted more of the rights than goes up to `revision`, or that some are lost. */
export async function areRightsMissed(
  link: Link,
  names: SpaceNames,
  revision: number,
): Promise<boolean> {
  const parse = (bytes: Uint8Array) => parseRecord(seenSchema, bytes);
  for (const keyFilter of [KEY, `*.${KEY}`]) {
    const rows = await readBucket(link, names.buckets.state, { parse, keyFilter });
    if (rows.kind !== 'done') return false; // lost with the rest
    for (const [, { value }] of rows.value)
      if (value.lost !== undefined || value.revision > revision) return true;
  }
  return false;
}

const isNoted = (seen: Seen, noted: Seen | undefined): boolean =>
  seen.revision === noted?.revision && seen.members === noted.members;

/** Revisions that were lost are given again: to rows that are younger than all that were seen. */
function lossOf(seen: Seen, rights: BucketView<RightsRow>): string | undefined {
  if (rights.revision < seen.revision)
    return `acl ends at ${rights.revision}, and ${seen.revision} was seen`;
  for (const [, { revision, value }] of rights.entries())
    if (revision <= seen.revision && value.updatedAt > seen.updatedAt)
      return `acl has another row at ${revision} than was seen`;
  return undefined;
}
