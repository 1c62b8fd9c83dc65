import type { DeadLetterFacts } from '@plane3/endpoint';
import {
  type HeaderList,
  type JetStreamApi,
  type PublishAnswer,
  type Publisher,
  provedAtSeq,
  provedNextOf,
  readPage,
  type StoredMessage,
} from '@plane3/link';
import {
  causeOf,
  deadPostSubject,
  done,
  FRAME_VERSION,
  HEADER,
  inboxFenceSubject,
  type LifecycleKey,
  OneAtATime,
  type Outcome,
  parseLifecycle,
  principalId,
  type SpaceNames,
  unknown,
} from '@plane3/protocol';
import { type Disposing, isMeantBy, type Reader, type StoredEntry } from '@plane3/reader';
import { entryHeaders, letterOf } from '@plane3/reader/nats';
import type { Registry } from '@plane3/registry';
import { type LettersKept, lookAtDeadLetters } from './letters-kept.ts';
import type { Shard } from './shard.ts';
import { IN_DOUBT } from './term-writes.ts';

/** Letters read at a time. */
const PAGE = { entries: 128, bytes: 1 << 20 };
/** Pages of one question; whoever wants more asks on from where it ended. */
const PAGES_MAX = 32;
/** Of a body, in one answer; in base64 it stays below what a broker takes by default. */
export const BODY_SLICE_MAX = 512 << 10;

export interface LetterFilter {
  /** Lifecycles; absent: everybody's letters, and posts that became nobody's copy. */
  readonly members?: readonly LifecycleKey[];
  readonly reason?: string;
}

interface Letter {
  readonly facts: DeadLetterFacts;
  readonly body: Uint8Array;
  /** Of a member's letter. */
  readonly entry: StoredEntry | undefined;
}

/** What became of one letter; `detail` says more where a person can do something about it. */
export interface LetterDone {
  readonly id: number;
  readonly result:
    | 'retried'
    | 'dropped'
    | 'not-found'
    | 'no-entry'
    | 'owed-no-more'
    | 'withheld'
    | 'leaving';
  readonly detail?: string;
}

/** Ids of the entries in the stores of members, each store read once for all letters of a request. */
export type StoresMet = Map<LifecycleKey, Set<string>>;

interface BookParts {
  /** Both of the vault account. */
  readonly api: JetStreamApi;
  readonly publisher: Pick<Publisher, 'publish'>;
  readonly names: SpaceNames;
  readonly shard: Shard;
  /** Of the member store. */
  readonly fenceSeq: number;
  /** Whether the term is trusted now: no fence holds a removal back. */
  readonly mayWrite: () => boolean;
  readonly reader: Reader;
  readonly registry: Pick<Registry, 'generationState'>;
  /** Fan-out's. */
  readonly cursor: () => { readonly incarnation: string; readonly seq: number } | undefined;
  readonly onPutBack: (entry: StoredEntry) => void;
}

/** The dead letters of a space, and what an operator does with them. */
export class DeadLetterBook {
  readonly #p: BookParts;
  readonly #stream: string;
  /** By letter: entries that are being written back into the store, and that the reader was not told of. */
  readonly #writing = new Map<number, StoredEntry>();
  /** The last removal that nobody answered for: whoever asks again finds the letter gone by it. */
  #unanswered: LetterDone | undefined;
  /** By member: one thing at a time is done to its letters. */
  readonly #turns = new OneAtATime<LifecycleKey | undefined>();
  /** Under way: whether each is of an entry. */
  readonly #disposals = new Set<(entry: StoredEntry) => boolean>();

  constructor(parts: BookParts) {
    this.#p = parts;
    this.#stream = parts.names.streams.dead;
  }

  /** While this holds nobody can say up to where the member's store is known. */
  isWriting(member: LifecycleKey): boolean {
    return [...this.#writing.values()].some((e) => e.entry.member === member);
  }

  /** How many there are, and since when; `undefined`: the broker did not say. */
  look(): Promise<LettersKept | undefined> {
    return lookAtDeadLetters(this.#p.api, this.#p.names);
  }

  /** Those who have some, by the leader. */
  async members(): Promise<Outcome<ReadonlySet<LifecycleKey>>> {
    const head = `${this.#p.names.prefix}.dead.`;
    const info = await this.#p.api.streamInfo(this.#stream, { subjectsFilter: `${head}*.*.*` });
    if (info.kind === 'refused' && info.reason === 'not-found') return done(new Set());
    if (info.kind !== 'done') return info;
    const subjects = Object.keys(info.value.state.subjects ?? {});
    return done(new Set(subjects.map((subject) => subject.slice(head.length))));
  }

  /** In the order of their deaths, behind `after`. `next`: there may be more behind it. */
  async list(
    filter: LetterFilter,
    after: number,
    max: number,
  ): Promise<Outcome<{ readonly letters: DeadLetterFacts[]; readonly next?: number }>> {
    const letters: DeadLetterFacts[] = [];
    const prefix = `${this.#p.names.prefix}.dead.`;
    const only = filter.members?.length === 1 ? filter.members[0] : undefined;
    let at = after;
    for (let page = 0; page < PAGES_MAX; page++) {
      const subject = only === undefined ? `${prefix}>` : prefix + only;
      const place = { stream: this.#stream, subject, seq: at + 1 };
      const read = await readPage(this.#p.api, place, PAGE);
      if (read.kind !== 'done') return read;
      for (const m of read.value.messages) {
        if (letters.length >= max) return done({ letters, next: at });
        at = m.seq;
        const letter = this.#letterOf(m);
        if (letter !== undefined && isMeant(letter, filter)) letters.push(letter.facts);
      }
      if (read.value.complete) return done({ letters });
    }
    return done({ letters, next: at });
  }

  async find(id: number): Promise<Outcome<Letter | undefined>> {
    const o = await provedAtSeq(this.#p.api, this.#stream, id);
    if (o.kind !== 'done') return o;
    return done(o.value === undefined ? undefined : this.#letterOf(o.value));
  }

  drop(id: number): Promise<Outcome<LetterDone>> {
    return this.#withLetter(id, async () => {
      // That write cannot be called back. To finish it could repeat a post that was confirmed since.
      const doubt = this.#writing.has(id) && { detail: 'an earlier retry may have put it back' };
      const dropped = { id, result: 'dropped', ...doubt } as const;
      const gone = await this.#remove(dropped);
      if (gone.kind !== 'done') return gone;
      return done(gone.value ? dropped : { id, result: 'not-found' });
    });
  }

  /**
   * Back into the member's store with a clean record, then out of the dead letters: a crash in
   * between leaves it in both, and the next try only takes the letter away.
   */
  retry(id: number, met: StoresMet): Promise<Outcome<LetterDone>> {
    return this.#withLetter(id, async ({ entry }) =>
      entry === undefined
        ? done({ id, result: 'no-entry', detail: 'a post that nobody could get a copy of' })
        : this.#retry(id, entry, met),
    );
  }

  /**
   * The reader's disposal, so that no retry undoes it. Of a mention no membership says afterwards that
   * it was left: its letter goes too, and is counted (ADR 41). Of the retired all go (ADR 59).
   */
  async dispose(d: Disposing): Promise<Outcome<number>> {
    const isLeft = isMeantBy(d);
    this.#disposals.add(isLeft);
    try {
      await this.#turns.idle(d.member);
      const unanswered = [...this.#writing].filter(([, entry]) => isLeft(entry));
      let early = 0;
      for (const [id, entry] of unanswered) {
        if ((await this.#settle(entry, id, true)).kind === 'done') continue;
        // It may wait for room that only this disposal makes, or would lie beside the entry of another letter.
        const made = await this.#p.reader.dispose(d);
        if (made.kind !== 'done') return made;
        early += made.value;
        const settled = await this.#settle(entry, id);
        if (settled.kind === 'done') continue;
        if (settled.kind !== 'refused' || settled.reason !== 'store-full') return settled;
        // There may be room again when the first write arrives. Of the retired nobody releases that,
        // and every later change of rights would wait with this one.
        if (d.reason !== 'retired') return unknown(causeOf(settled));
      }
      const entries = await this.#p.reader.dispose(d);
      if (entries.kind !== 'done') return entries;
      for (const [id] of unanswered) this.#writing.delete(id);
      const letters = await this.#turns.run(d.member, () => this.#dropWith(d));
      return letters.kind === 'done' ? done(early + entries.value + letters.value) : letters;
    } finally {
      this.#disposals.delete(isLeft);
    }
  }

  /**
   * A write that nobody answered for could still arrive; once it is repeated it is a duplicate. But the broker
   * forgets ids, so one that has arrived is not repeated. The reader is not told, for it would hand it over.
   */
  async #settle(entry: StoredEntry, id: number, onlyAlone = false): Promise<Outcome<void>> {
    const { api, names, reader } = this.#p;
    const storeSeqs: number[] = [];
    const read = await reader.explain(entry.entry.member, (e) => {
      if (e.entryId === entry.entryId) storeSeqs.push(e.storeSeq);
      return false; // an entry can have two letters, and lie there for each
    });
    if (read.kind !== 'done') return read;
    const own = putBackId(entry, id);
    let isAlone = true;
    for (const storeSeq of storeSeqs) {
      // A replica that lags shows the one that died.
      const there = await api.atSeq(names.streams.inbox, storeSeq);
      if (there.kind !== 'done') return there;
      if (there.value?.header(HEADER.entry) !== entry.entryId) continue;
      // Without an id: written after the one with the id had arrived.
      if ((there.value.header(HEADER.msgId) ?? own) === own) return done(undefined);
      isAlone = false;
    }
    if (onlyAlone && !isAlone) return unknown('another entry has its id');
    const o = await this.#write(entry, id);
    if (o.kind === 'done' && !o.value.duplicate)
      this.#p.onPutBack({ ...entry, storeSeq: o.value.seq });
    if (o.kind === 'refused' && o.reason === 'store-full') return o;
    return o.kind === 'unknown' ? o : done(undefined);
  }

  /** Until the leader says that no letter follows; the room of a member's letters bounds it. */
  async #dropWith(d: Disposing): Promise<Outcome<number>> {
    const { api, names } = this.#p;
    const place = { stream: this.#stream, subject: `${names.prefix}.dead.${d.member}` };
    const isLeft = isMeantBy(d);
    for (let seq = 1, count = 0; ;) {
      const next = await provedNextOf(api, place.stream, place.subject, seq);
      if (next.kind === 'refused' && next.reason === 'not-found') return done(count); // no stream
      if (next.kind !== 'done') return next;
      if (next.value === undefined) return done(count);
      const rest = await readPage(api, { ...place, seq: next.value.seq + 1 }, PAGE);
      if (rest.kind !== 'done') return rest;
      const page = [next.value, ...rest.value.messages];
      const left = page
        .flatMap((m) => letterOf(names.prefix, m)?.entry ?? [])
        .filter((e) => isLeft(e) && (e.kind === 'mention' || d.reason === 'retired'));
      if (!this.#p.mayWrite()) return IN_DOUBT;
      const answers = await Promise.all(left.map((e) => api.deleteSeq(place.stream, e.storeSeq)));
      const failed = answers.find((o) => o.kind !== 'done');
      if (failed !== undefined) return failed;
      count += left.length;
      seq = rest.value.nextSeq;
    }
  }

  /** Acts on the letter as it is when the turn of its member has come. */
  async #withLetter(
    id: number,
    act: (letter: Letter) => Promise<Outcome<LetterDone>>,
  ): Promise<Outcome<LetterDone>> {
    const ifMine = async (then: typeof act): Promise<Outcome<LetterDone>> => {
      const found = await this.find(id);
      if (found.kind !== 'done') return found;
      const unanswered = this.#unanswered?.id === id ? this.#unanswered : undefined;
      if (unanswered !== undefined) this.#unanswered = undefined;
      if (this.#isMine(found.value)) return then(found.value);
      return done(unanswered ?? { id, result: 'not-found' });
    };
    return ifMine(({ entry }) => this.#turns.run(entry?.entry.member, () => ifMine(act)));
  }

  async #retry(id: number, entry: StoredEntry, met: StoresMet): Promise<Outcome<LetterDone>> {
    const verdict = this.#p.reader.judge(entry);
    if (verdict === undefined) return unknown('the reader does not serve');
    if (verdict.kind === 'refuse' && verdict.effect === 'dispose')
      return done({ id, result: 'owed-no-more', detail: verdict.reason });
    if ([...this.#disposals].some((isLeft) => isLeft(entry)))
      return done({ id, result: 'leaving' });
    const { member, generation, incarnation, seq } = entry.entry;
    if (entry.kind === 'durable') {
      // The row of a membership that has ended goes some time; its entry would be withheld for ever.
      const { state } = this.#p.registry.generationState(member, entry.channel, generation);
      if (state === 'cannot-tell') return unknown('the memberships are not proved current');
      if (state === 'absent') return done({ id, result: 'owed-no-more', detail: 'no-membership' });
    }
    const ids = await this.#idsOf(member, met);
    if (ids.kind !== 'done') return ids;
    const there = ids.value.has(entry.entryId)
      ? await this.#p.reader.explain(member, (e) => e.entryId === entry.entryId)
      : done(undefined);
    if (there.kind !== 'done') return there;
    if (there.value?.state.kind === 'dead-lettered') return done({ id, result: 'leaving' });
    if (there.value === undefined) {
      // It could not be confirmed, and would take the room of posts that may be read (ADR 134). A write in doubt is finished.
      if (verdict.kind === 'refuse' && !this.#writing.has(id))
        return done({ id, result: 'withheld', detail: verdict.reason });
      // After a power cut. Its entry could not leave the store, and another post may be given its id.
      const cursor = this.#p.cursor();
      if (cursor === undefined || (cursor.incarnation === incarnation && cursor.seq < seq))
        return done({ id, result: 'leaving', detail: 'fan-out has not come to its place' });
      const stored = await this.#putBack(entry, id);
      if (stored.kind === 'refused' && stored.reason === 'too-large')
        return done({ id, result: 'no-entry', detail: 'too large for the member store' });
      if (stored.kind !== 'done') return stored;
      ids.value.add(entry.entryId);
    } else {
      const { api, names } = this.#p;
      const stored = await api.atSeq(names.streams.inbox, there.value.facts.storeSeq);
      if (stored.kind !== 'done') return stored;
      if (stored.value === undefined || Buffer.compare(stored.value.body, entry.body) !== 0)
        return done({ id, result: 'leaving', detail: 'another entry has its id until confirmed' });
      // By an earlier try, perhaps, that nobody answered for: then the reader was not told.
      this.#noteStored({ ...entry, ...there.value.facts }, id);
    }
    const gone = await this.#removeLetterOf(entry, id);
    return gone.kind === 'done' ? done({ id, result: 'retried' }) : gone;
  }

  /** Reads are repeated across a reconnect, and behind a power cut its place may be another letter's. */
  async #removeLetterOf(entry: StoredEntry, id: number): Promise<Outcome<unknown>> {
    const found = await this.find(id);
    if (found.kind !== 'done') return found;
    const there = found.value?.entry;
    const isIt = there?.entryId === entry.entryId && there.storedAt === entry.storedAt;
    return isIt ? this.#remove({ id, result: 'retried' }) : done(undefined);
  }

  async #remove(as: LetterDone): Promise<Outcome<boolean>> {
    const gone = await this.#p.api.deleteSeq(this.#stream, as.id);
    if (gone.kind === 'unknown') this.#unanswered = as;
    return gone;
  }

  async #idsOf(member: LifecycleKey, met: StoresMet): Promise<Outcome<Set<string>>> {
    const known = met.get(member);
    if (known !== undefined) return done(known);
    const ids = new Set<string>();
    const read = await this.#p.reader.explain(member, (e) => {
      ids.add(e.entryId);
      return false; // all of them are looked at
    });
    if (read.kind !== 'done') return read;
    met.set(member, ids);
    return done(ids);
  }

  /** Those of other shards' members are for their daemons; what is nobody's is shard 0's. */
  #isMine(letter: Letter | undefined): letter is Letter {
    const { shard } = this.#p;
    const member = letter?.entry?.entry.member;
    return (
      letter !== undefined && (member === undefined ? shard.index === 0 : shard.serves(member))
    );
  }

  async #putBack(entry: StoredEntry, id: number): Promise<Outcome<void>> {
    const { api, names } = this.#p;
    const isFirst = !this.#writing.has(id);
    this.#writing.set(id, entry);
    let o = await this.#write(entry, id);
    if (o.kind === 'done' && o.value.duplicate) {
      // By an earlier try; what that stored may have left the store since.
      const there = await api.atSeq(names.streams.inbox, o.value.seq);
      if (there.kind !== 'done') return there;
      if (there.value?.header(HEADER.entry) !== entry.entryId) o = await this.#write(entry);
    }
    if (o.kind === 'refused' && isFirst) this.#writing.delete(id);
    // While nobody knows whether it is stored nothing is purged around it.
    if (o.kind !== 'done') return o;
    // Not before its letter: by a clock that is behind, it could pass for one of before a leave.
    const storedAt = Math.max(Date.now(), entry.storedAt);
    this.#noteStored({ ...entry, storeSeq: o.value.seq, storedAt }, id);
    return done(undefined);
  }

  /** With the `id` of its letter it is stored once, however often that is asked for. */
  #write(entry: StoredEntry, id?: number): Promise<PublishAnswer> {
    const { publisher, names, shard, fenceSeq } = this.#p;
    const headers: HeaderList = [
      ...(id === undefined ? [] : ([[HEADER.msgId, putBackId(entry, id)]] as const)),
      [HEADER.frame, String(FRAME_VERSION)],
      ...entryHeaders(entry),
      [HEADER.expectSubjectSeq, String(fenceSeq)],
      [HEADER.expectSubject, inboxFenceSubject(names.prefix, shard.index)],
    ];
    return publisher.publish(`${names.prefix}.dinbox.${entry.entry.member}`, entry.body, headers);
  }

  /** No try for that letter is in doubt any more. */
  #noteStored(stored: StoredEntry, id: number): void {
    if (this.#writing.has(id)) this.#p.onPutBack(stored);
    this.#p.reader.noteStored(stored);
    this.#writing.delete(id);
  }

  #letterOf(m: StoredMessage): Letter | undefined {
    const { prefix } = this.#p.names;
    const entry = letterOf(prefix, m)?.entry;
    if (entry === undefined && m.subject !== deadPostSubject(prefix)) return undefined;
    const lifecycle = entry && parseLifecycle(entry.entry.member);
    const detail = m.header(HEADER.detail);
    const firstAt = Date.parse(m.header(HEADER.firstAt) ?? '');
    const facts: DeadLetterFacts = {
      id: m.seq,
      kind: entry === undefined ? 'post' : 'entry',
      reason: m.header(HEADER.reason) ?? 'unknown',
      attempts: countOf(m.header(HEADER.attempts)),
      seq: entry?.entry.seq ?? countOf(m.header(HEADER.seq)),
      at: Date.parse(m.time),
      bytes: m.body.length,
      ...(lifecycle === undefined ? {} : { member: principalId(lifecycle), uid: lifecycle.uid }),
      ...(entry === undefined
        ? {}
        : { channel: entry.channel, entry: entry.entryId, from: entry.from }),
      ...(detail === undefined || detail === '' ? {} : { detail: detail.slice(0, 512) }),
      ...(Number.isNaN(firstAt) ? {} : { firstAt }),
    };
    return { facts, body: m.body, entry };
  }
}

const countOf = (header: string | undefined): number => {
  const n = Number(header);
  return Number.isSafeInteger(n) && n >= 0 ? n : 0;
};

function isMeant({ facts, entry }: Letter, { members, reason }: LetterFilter): boolean {
  if (reason !== undefined && facts.reason !== reason) return false;
  return members === undefined || (entry !== undefined && members.includes(entry.entry.member));
}

const putBackId = (entry: StoredEntry, id: number): string => `${entry.entryId}~dead${id}`;
