import {
  Bucket,
  type BucketView,
  JetStreamApi,
  type Link,
  type Publisher,
  readBucket,
  within,
} from '@plane3/link';
import {
  bucketStream,
  done,
  type Outcome,
  Plane3Error,
  parseRecord,
  type RightsRow,
  refused,
  type SpaceNames,
} from '@plane3/protocol';
import { TOMBSTONE_MS } from '@plane3/space';
import * as z from 'zod';
import type { Forgotten, ReadBucket } from './forgotten-rows.ts';
import type { Logger } from './log.ts';
import { whyNot } from './must.ts';

/** Key of the state bucket. */
const KEY = 'seen';
/** A change of rights is in force without its note: nobody waits longer for that. */
const NOTE_WAIT_MS = 1_000;
const NOTE_AGAIN_MS = 2_000;
/** More than the clocks of operator, broker and daemon differ. */
const CLOCKS_APART_MS = 86_400_000;
/** So many of the rows that were written last are noted: a power cut takes those. */
const RECENT_ROWS = 64;

const seenSchema = z.looseObject({
  v: z.literal(1),
  /** When the broker made the bucket of memberships, once anybody has joined. */
  members: z.string().optional(),
  /** How far the rights went, and the latest `updatedAt` of their rows up to there. */
  revision: z.number(),
  updatedAt: z.number(),
  /** The row that had that revision, and when it expires, if ever. */
  last: z.object({ key: z.string(), goesAt: z.number().optional() }).optional(),
  /** Revisions of the rows that were written last, by key. */
  recent: z.record(z.string(), z.number()).optional(),
  /** What showed that rights were lost. It stays until that is accepted: later writes hide the signs. */
  lost: z.string().optional(),
  /** When lost rights, and memberships that were made anew, were last accepted: epoch ms. */
  accepted: z.object({ rights: z.number(), members: z.number() }).optional(),
});
type Seen = z.infer<typeof seenSchema>;
const NEVER = { rights: 0, members: 0 };

/** Of one shard, for as long as the process lives: a power cut may take the note together with the rights. */
export interface Recollection {
  seen?: Seen | undefined;
  /** What showed that rights were lost, in case its note was not stored. */
  lost?: string | undefined;
  /** The rights once ended there, with no row (ADR 63). The next write hides it. */
  emptyAt?: number | undefined;
  /** By the note. Once that says a later time, somebody has gone on with what is remembered here. */
  accepted?: Seen['accepted'];
}

export interface WitnessParts {
  readonly link: Link;
  /** Sends nothing once the term is in doubt. */
  readonly publisher: Publisher;
  readonly names: SpaceNames;
  readonly rights: BucketView<RightsRow>;
  readonly members: () => ReadBucket;
  readonly log: Logger;
  /** Somebody has looked: what is there now counts. */
  readonly accepts: boolean;
  /** Whether another daemon has provably begun since this term did. */
  readonly isReplaced: () => Promise<boolean>;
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
  /** To be noted, where this start has gone on with a loss. */
  #accepted: Seen['accepted'];
  #isWatching = false;

  constructor(p: WitnessParts) {
    this.#p = p;
    this.#bucket = new Bucket(p.link, p.publisher, p.names.buckets.state);
  }

  /** As soon as the rights are loaded: the start may fail before {@link judge}, and the signs go. */
  recall(): void {
    const { recollection, rights } = this.#p;
    recollection.lost ??= recollection.seen && lossOf(recollection.seen, rights);
    if (rights.isEndEmpty)
      recollection.emptyAt = Math.max(recollection.emptyAt ?? 0, rights.revision);
  }

  /**
   * With the rights loaded, and before anything is done by them.
   *
   * @param byCursor what the cursor of fan-out shows
   * @throws Plane3Error `rights-lost`; `lease-lost` where it cannot tell
   */
  async judge(byCursor: Forgotten): Promise<Outcome<void, string>> {
    const { rights, recollection, members, accepts, log } = this.#p;
    const row = await this.#bucket.get(KEY);
    if (row.kind !== 'done') return row;
    this.#noted = row.value && parseRecord(seenSchema, row.value.value);
    this.#forgetAccepted();
    this.recall();
    const before = [this.#noted, recollection.seen].filter((seen) => seen !== undefined);
    const unseen = await this.#unseenLoss(before);
    if (unseen.kind !== 'done') return unseen;
    const told = this.#noted?.lost;
    const lost =
      told ??
      recollection.lost ??
      byCursor.rights ??
      before.map((s) => lossOf(s, rights)).find(Boolean) ??
      unseen.value ??
      (row.value && !this.#noted ? `the note of them is unreadable: ${KEY}` : undefined);
    const madeAnew = byCursor.madeAnew ?? before.map((s) => remakeOf(s, members())).find(Boolean);
    const detail = [lost, madeAnew].filter(Boolean).join('; ');
    if (detail === '') return done(undefined);
    // Note and cursor may be a successor's, of rights that came after ours were loaded.
    if (await this.#p.isReplaced()) {
      // What does not rest on them is kept for another term: that one may have ended before it looked.
      recollection.lost ??= unseen.value;
      throw new Plane3Error('lease-lost', { detail: 'another daemon began during this start' });
    }
    // Who accepts another loss has not looked at the rights, unless a refusal said so.
    if (accepts && lost === told) {
      log.warn({ event: 'bucket.loss-accepted', component: 'daemon', detail }, 'gone on with');
      const was = recollection.accepted ?? NEVER;
      const after = (ms: number): number => Math.max(Date.now(), ms + 1);
      this.#accepted = {
        rights: lost === undefined ? was.rights : after(was.rights),
        members: madeAnew === undefined ? was.members : after(was.members),
      };
      return done(undefined);
    }
    if (lost === undefined) return refused('store-recreated', detail);
    recollection.lost = lost;
    const stored = await this.#write({ ...this.#noted, ...this.#now(), lost });
    if (stored.kind !== 'done' && told === undefined && recollection.seen !== undefined) {
      // This may be the only one who knows, and it can begin another term. What a first one has found, the next start finds.
      const why = whyNot(`a note that ${detail}`, stored);
      if (why.code === 'broker-unreachable' || why.code === 'lease-lost') throw why;
    }
    throw new Plane3Error('rights-lost', { detail });
  }

  #forgetAccepted(): void {
    const { recollection: known, rights } = this.#p;
    const [was, is] = [known.accepted ?? NEVER, this.#noted?.accepted];
    if (is === undefined) return;
    if (is.rights > was.rights) {
      known.seen = known.lost = undefined;
      // A lower one is judged by the note: it may be of a later loss, and hidden by now.
      if ((known.emptyAt ?? 0) > rights.revision) known.emptyAt = undefined;
    }
    if (is.members > was.members) known.seen &&= { ...known.seen, members: undefined };
    known.accepted = {
      rights: Math.max(is.rights, was.rights),
      members: Math.max(is.members, was.members),
    };
  }

  /** Of rows behind all that was seen. One that expires is written beside a daemon, which notes it. */
  async #unseenLoss(before: readonly Seen[]): Promise<Outcome<string | undefined>> {
    const { link, names, recollection } = this.#p;
    const { emptyAt = 0 } = recollection;
    if (before.length === 0 || before.some((s) => s.revision >= emptyAt)) return done(undefined);
    const row = await new JetStreamApi(link).atSeq(bucketStream(names.buckets.acl), emptyAt);
    return row.kind === 'done' ? done(row.value ? undefined : lacksRow(emptyAt)) : row;
  }

  /** Once the cursor is a new one: until then a start that fails leaves a loss as it was told. */
  async start(): Promise<Outcome<void, string>> {
    const { rights, recollection } = this.#p;
    const now = this.#now();
    if (this.#accepted !== undefined) {
      now.accepted = this.#accepted;
      // An acceptance that is not stored would be asked for again.
      const stored = await this.#write(now);
      if (stored.kind !== 'done') return stored;
      this.#forgetAccepted();
    }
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
    const { rights, members, recollection } = this.#p;
    let updatedAt = 0;
    let last: Seen['last'];
    const recent: Record<string, number> = {};
    const revisions = Float64Array.from(rights.entries(), ([, row]) => row.revision).sort();
    const recentFrom = revisions.at(-RECENT_ROWS) ?? 0;
    for (const [key, { value, revision }] of rights.entries()) {
      updatedAt = Math.max(updatedAt, value.updatedAt);
      if (revision >= recentFrom) recent[key] = revision;
      const { goesAt } = value;
      if (revision === rights.revision)
        last = typeof goesAt === 'number' ? { key, goesAt } : { key };
    }
    const { revision, created } = members();
    const joined = revision > 0 ? { members: created } : {};
    const { accepted } = recollection;
    return { v: 1, ...joined, revision: rights.revision, updatedAt, last, recent, accepted };
  }

  #look(onLoss = this.#p.onLoss): void {
    const { rights, recollection } = this.#p;
    const { seen } = recollection;
    if (!this.#isWatching || seen === undefined) return;
    // Once noted, such an end would not be looked at by a start.
    const isUnseen = rights.revision > seen.revision && rights.isEndEmpty;
    const lost = lossOf(seen, rights) ?? (isUnseen ? lacksRow(rights.revision) : undefined);
    if (lost === undefined) recollection.seen = { ...seen, ...this.#now() };
    else {
      this.#isWatching = false;
      this.recall();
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
    const o = await this.#bucket.replace(KEY, Buffer.from(JSON.stringify(seen)));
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
): Promise<Outcome<boolean, string>> {
  const parse = (bytes: Uint8Array) => parseRecord(seenSchema, bytes);
  for (const keyFilter of [KEY, `*.${KEY}`]) {
    const rows = await readBucket(link, names.buckets.state, { parse, keyFilter });
    if (rows.kind === 'refused' && rows.reason === 'not-found') break; // lost with the rest
    if (rows.kind !== 'done') return rows;
    for (const [, { value }] of rows.value)
      if (value.lost !== undefined || value.revision > revision) return done(true);
  }
  return done(false);
}

const isNoted = (seen: Seen, noted: Seen | undefined): boolean =>
  seen.revision === noted?.revision &&
  seen.members === noted.members &&
  seen.last?.key === noted.last?.key &&
  noted.recent !== undefined;

/** One that was put back from a copy has another time of creation too, but its rows. */
const remakeOf = ({ members }: Seen, now: ReadBucket): string | undefined =>
  now.revision === 0 && members !== undefined && members !== now.created
    ? 'members was made anew'
    : undefined;

/** Revisions that were lost are given again, to rows that are younger than all that were seen; or an older row is back. */
function lossOf(seen: Seen, rights: BucketView<RightsRow>): string | undefined {
  if (rights.revision < seen.revision)
    return `acl ends at ${rights.revision}, and ${seen.revision} was seen`;
  for (const [, { revision, value }] of rights.entries())
    if (revision <= seen.revision && value.updatedAt > seen.updatedAt && !isLongRetired(value))
      return `acl has another row at ${revision} than was seen`;
  const { last, recent } = seen;
  // Notes of older daemons name the last one alone.
  const rows = recent ?? (last === undefined ? {} : { [last.key]: seen.revision });
  for (const [key, revision] of Object.entries(rows)) {
    const now = rights.get(key);
    if (now !== undefined && now.revision < revision && !isLongRetired(now.value))
      return lacksRow(revision);
  }
  return isLastRowGone(seen, rights) ? lacksRow(seen.revision) : undefined;
}

const lacksRow = (revision: number): string => `acl has lost its row at ${revision}`;

/** Where the broker has kept lost revisions used: there is no row, and no write took it. */
function isLastRowGone({ last, revision }: Seen, rights: BucketView<RightsRow>): boolean {
  if (last === undefined || rights.get(last.key) !== undefined) return false;
  const mayHaveExpired = last.goesAt !== undefined && mayBePast(last.goesAt);
  return rights.revision === revision && !mayHaveExpired;
}

/** A killed broker brings back the row that an expired one was written over. Such a one grants nothing. */
const isLongRetired = ({ retiredAt }: RightsRow): boolean =>
  retiredAt !== undefined && mayBePast(retiredAt + TOMBSTONE_MS);

const mayBePast = (atMs: number): boolean => Date.now() + CLOCKS_APART_MS > atMs;
