import { type JetStreamApi, readPage, type StoredMessage } from '@plane3/link';
import {
  done,
  type EntryRef,
  HEADER,
  type LifecycleKey,
  type Outcome,
  parseEntryId,
  type SpaceNames,
  unknown,
} from '@plane3/protocol';
import type { StoreRefusal } from '../ports.ts';
import { inOurWords } from './refusals.ts';

/** What the dead letters of one member may take: as much as its entries. */
const LETTERS_MAX = 10_000;
const BYTES_MAX = 64 * 1024 * 1024;
/** Letters of one member looked through at a time. */
const PAGE = { entries: 64, bytes: 1 << 20 };

interface Taken {
  letters: number;
  bytes: number;
  /** Of which posts there was a letter, or may be one since. */
  readonly posts: Set<number>;
}

/**
 * How much room the dead letters of each member take, and of which posts they are. Without a bound one
 * that refuses everything fills the vault, in which the lease is renewed.
 */
export class LetterRoom {
  readonly #api: JetStreamApi;
  readonly #names: SpaceNames;
  /** Of those who were to get one in this process. */
  readonly #taken = new Map<LifecycleKey, Taken>();
  readonly #asking = new Map<LifecycleKey, Promise<Outcome<boolean, StoreRefusal>>>();

  constructor(api: JetStreamApi, names: SpaceNames) {
    this.#api = api;
    this.#names = names;
  }

  /** Whether the member may get another one. Many may ask at once; its letters are read once. */
  has(member: LifecycleKey): Promise<Outcome<boolean, StoreRefusal>> {
    const known = this.#taken.get(member);
    if (known !== undefined && !isFull(known)) return Promise.resolve(done(true));
    const asking =
      this.#asking.get(member) ??
      this.#measure(member, known).finally(() => this.#asking.delete(member));
    this.#asking.set(member, asking);
    return asking;
  }

  async #measure(
    member: LifecycleKey,
    known: Taken | undefined,
  ): Promise<Outcome<boolean, StoreRefusal>> {
    // Only an operator makes room. While there are as many as before, none were taken away.
    const subject = `${this.#names.prefix}.dead.${member}`;
    const info = await this.#api.streamInfo(this.#names.streams.dead, { subjectsFilter: subject });
    if (info.kind !== 'done') return inOurWords(info);
    const letters = info.value.state.subjects?.[subject] ?? 0;
    if (known !== undefined && letters >= known.letters) return done(false);
    const taken: Taken = { letters: 0, bytes: 0, posts: known?.posts ?? new Set() };
    const read = await this.look(member, (letter) => {
      taken.letters++;
      taken.bytes += letter.body.length;
      taken.posts.add(parseEntryId(letter.header(HEADER.entry) ?? '')?.seq ?? 0);
      return false;
    });
    if (read.kind !== 'done') return read;
    if (taken.letters < letters) return unknown('a replica lags, or some were just taken away');
    this.#taken.set(member, taken);
    return done(!isFull(taken));
  }

  /** Whether there may be a letter of that post; to be asked once its member's room is known. */
  mayHave({ member, seq }: EntryRef): boolean {
    return this.#taken.get(member)?.posts.has(seq) !== false;
  }

  /** From now on there may be one. */
  tries({ member, seq }: EntryRef): void {
    this.#taken.get(member)?.posts.add(seq);
  }

  took(member: LifecycleKey, bytes: number): void {
    const taken = this.#taken.get(member);
    if (taken === undefined) return;
    taken.letters++;
    taken.bytes += bytes;
  }

  forget(member: LifecycleKey): void {
    this.#taken.delete(member);
  }

  /** Whether one of the member's letters fits. */
  async look(
    member: LifecycleKey,
    fits: (letter: StoredMessage) => boolean,
  ): Promise<Outcome<boolean, StoreRefusal>> {
    const { prefix, streams } = this.#names;
    const subject = `${prefix}.dead.${member}`;
    for (let seq = 1; ;) {
      const page = await readPage(this.#api, { stream: streams.dead, subject, seq }, PAGE);
      if (page.kind !== 'done') return inOurWords(page);
      const { messages, nextSeq, complete } = page.value;
      if (messages.some(fits)) return done(true);
      if (complete) return done(false);
      seq = nextSeq;
    }
  }
}

const isFull = ({ letters, bytes }: Taken): boolean => letters >= LETTERS_MAX || bytes >= BYTES_MAX;
