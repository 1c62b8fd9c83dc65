import type {
  HeaderList,
  JetStreamApi,
  PublishAnswer,
  Publisher,
  StoredMessage,
} from '@plane3/link';
import {
  deadFenceSubject,
  done,
  HEADER,
  headerText,
  type LifecycleKey,
  lifecycleKey,
  type Outcome,
  parseMemberSubject,
  refused,
  type SpaceNames,
  unknown,
} from '@plane3/protocol';
import type { StoredEntry } from '../model.ts';
import type { DeadLetter, DeadLetters, StoreRefusal } from '../ports.ts';
import { isStoredSince } from '../stored-since.ts';
import { entryOf } from './entry-store.ts';
import { LetterRoom } from './letter-room.ts';
import { inOurWords, notWritten } from './refusals.ts';

const DETAIL_BYTES_MAX = 160;
/** Fences written by one open at most: each time another daemon wrote one in between. */
const FENCE_TRIES_MAX = 3;

type Answer = Outcome<void, 'fence-lost' | StoreRefusal>;

export interface NatsDeadLettersOptions {
  /** Both of the vault account. */
  readonly api: JetStreamApi;
  readonly publisher: Publisher;
  readonly names: SpaceNames;
  readonly shard?: number;
  /** By the leader, at a moment after the call: whether this process still holds the lease's fence. */
  readonly holdsFence: () => Promise<Outcome<void>>;
}

/**
 * Dead letters of members on `P.dead.<o>.<a>.<uid>` (wire contract section 4), under a fence of their
 * own. It is written first, and only then is it asked who holds the lease: whoever takes that over
 * later writes a later fence.
 */
export class NatsDeadLetters implements DeadLetters {
  readonly #o: NatsDeadLettersOptions;
  readonly #stream: string;
  readonly #fenceSubject: string;
  readonly #room: LetterRoom;
  #fence = '0';
  #opening: Promise<Answer> | undefined;

  constructor(o: NatsDeadLettersOptions) {
    this.#o = o;
    this.#stream = o.names.streams.dead;
    this.#fenceSubject = deadFenceSubject(o.names.prefix, o.shard ?? 0);
    this.#room = new LetterRoom(o.api, o.names);
  }

  /** One at a time: of several fences only the last one counts. */
  open(): Promise<Answer> {
    this.#opening ??= this.#raiseFence().finally(() => {
      this.#opening = undefined;
    });
    return this.#opening;
  }

  async #raiseFence(): Promise<Answer> {
    const before = await this.#o.api.lastOf(this.#stream, this.#fenceSubject);
    if (before.kind !== 'done') return inOurWords(before);
    const written = await this.#o.publisher.publish(this.#fenceSubject, new Uint8Array(0), []);
    if (written.kind !== 'done') return answerOf(written);
    const held = await this.#o.holdsFence();
    if (held.kind !== 'done')
      return held.kind === 'unknown' ? held : refused('fence-lost', held.detail);
    this.#fence = String(written.value.seq); // not before: nothing of a former holder gets past it
    if (before.value !== undefined) void this.#o.api.deleteSeq(this.#stream, before.value.seq);
    return done(undefined);
  }

  async bury(letter: DeadLetter, again: boolean): ReturnType<DeadLetters['bury']> {
    const { body, entry } = letter.entry;
    const room = await this.#room.has(entry.member);
    if (room.kind !== 'done') return room;
    // An earlier daemon may have condemned many that have none: those cost no look through all letters.
    if (again && this.#room.mayHave(entry)) {
      const found = await this.#find(letter);
      if (found.kind !== 'done' || found.value)
        return found.kind === 'done' ? done(undefined) : found;
    }
    if (!room.value) return refused('no-room', entry.member);
    this.#room.tries(entry);
    for (let n = 0; n < FENCE_TRIES_MAX; n++) {
      const o = await this.#publish(letter);
      if (o.kind === 'done') this.#room.took(entry.member, body.length);
      if (o.kind !== 'refused' || o.reason !== 'fence-lost') return o;
      const mine = await this.open();
      if (mine.kind !== 'done') return mine;
    }
    return unknown('the fence of the dead letters is written by somebody else too');
  }

  forget(member: LifecycleKey): void {
    this.#room.forget(member);
  }

  async #publish(letter: DeadLetter): Promise<Answer> {
    const { entry, charge } = letter;
    const subject = `${this.#o.names.prefix}.dead.${entry.entry.member}`;
    const fence: HeaderList = [
      [HEADER.expectSubjectSeq, this.#fence],
      [HEADER.expectSubject, this.#fenceSubject],
    ];
    const needed: HeaderList = [
      [HEADER.msgId, messageIdOf(letter)],
      ...entryHeaders(entry),
      [HEADER.reason, charge.reason],
      [HEADER.attempts, String(charge.attempts)],
      ...fence,
    ];
    const more: HeaderList = [
      [HEADER.detail, headerText(charge.detail, DETAIL_BYTES_MAX)],
      [HEADER.firstAt, new Date(charge.firstAt).toISOString()],
      [HEADER.lastAt, new Date(charge.lastAt).toISOString()],
    ];
    const { publisher } = this.#o;
    let o = await publisher.publish(subject, entry.body, [...needed, ...more]);
    // Without what only people read, and at last as it stands in the member store: there it fitted.
    for (const fewer of [needed, [...leastHeaders(entry), ...fence]])
      if (o.kind === 'refused' && o.reason === 'too-large')
        o = await publisher.publish(subject, entry.body, fewer);
    if (o.kind !== 'done' || !o.value.duplicate) return answerOf(o);
    const found = await this.#find(letter);
    if (found.kind !== 'done') return found;
    if (found.value) return done(undefined);
    return answerOf(await publisher.publish(subject, entry.body, needed.slice(1)));
  }

  /** Whether it is stored. One of an earlier verdict, which an operator is retrying, may go at any time. */
  async #find(letter: DeadLetter): Promise<Outcome<boolean, StoreRefusal>> {
    const { api, names } = this.#o;
    const { entry, entryId } = letter.entry;
    const { member } = entry;
    const id = messageIdOf(letter);
    const isIt = (m: StoredMessage) =>
      m.header(HEADER.entry) === entryId &&
      (m.header(HEADER.msgId) ?? id) === id &&
      !isStoredSince(letter.entry, Date.parse(m.time));
    const found = await this.#room.look(member, isIt);
    if (found.kind !== 'done' || found.value) return found;
    // A direct read may be answered by a replica that lags.
    const last = await api.lastOf(this.#stream, `${names.prefix}.dead.${member}`);
    if (last.kind !== 'done') return inOurWords(last);
    return done(last.value !== undefined && isIt(last.value));
  }
}

/**
 * Another one each time that it dies: what an operator retried has another place in the store, whatever is
 * still written down of its earlier failures, and may fail again within the window.
 */
const messageIdOf = ({ entry }: DeadLetter): string => `${entry.entryId}.${entry.storeSeq}`;

/** Enough to make it an entry again, and no more than its copy in the member store bears. */
const leastHeaders = (e: StoredEntry): HeaderList => [
  [HEADER.entry, e.entryId],
  [HEADER.channel, e.channel],
  [HEADER.from, e.from],
];

/** What an entry bears wherever it is stored by us, for whoever reads it there. */
export const entryHeaders = (e: StoredEntry): HeaderList => [
  [HEADER.entry, e.entryId],
  [HEADER.seq, String(e.entry.seq)],
  [HEADER.incarnation, e.entry.incarnation],
  [HEADER.generation, String(e.entry.generation)],
  [HEADER.channel, e.channel],
  [HEADER.kind, e.kind],
  [HEADER.from, e.from],
  ...(e.signature === undefined ? [] : ([[HEADER.keptSignature, e.signature]] as const)),
];

/** A dead letter of a member, read back. `storeSeq` and `storedAt` are those of the letter. */
export interface FoundLetter {
  readonly member: LifecycleKey;
  readonly entry: StoredEntry;
}

/** `undefined` for what is no dead letter of a member. */
export function letterOf(prefix: string, m: StoredMessage): FoundLetter | undefined {
  const lifecycle = parseMemberSubject(prefix, 'dead', m.subject);
  if (lifecycle === undefined) return undefined;
  const member = lifecycleKey(lifecycle);
  const entry = entryOf(m, member);
  return entry && { member, entry };
}

function answerOf(a: PublishAnswer): Answer {
  if (a.kind === 'done') return done(undefined);
  const isFenced = a.kind === 'refused' && a.reason === 'wrong-sequence';
  return isFenced ? refused('fence-lost', a.detail) : notWritten(a);
}
