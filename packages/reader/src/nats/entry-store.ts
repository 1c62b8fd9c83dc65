import { type JetStreamApi, readPage, type StoredMessage, type StreamPage } from '@plane3/link';
import {
  done,
  entryId,
  HEADER,
  inboxSubject,
  isChannel,
  type LifecycleKey,
  lifecycleKey,
  MENTION_GENERATION,
  type Outcome,
  parseEntryId,
  parseLifecycle,
  parseMemberSubject,
  parsePrincipal,
  refused,
  type SpaceNames,
  storedEntryId,
} from '@plane3/protocol';
import type { PageMax, StoredEntry } from '../model.ts';
import type { EntryStore, SharedPage, StorePage, StoreRefusal } from '../ports.ts';
import { type MemberIn, membersIn } from './members-in.ts';
import { ownBytes, ownText, sharedText } from './own-memory.ts';
import { inOurWords } from './refusals.ts';

/**
 * Of a filter that names the members' subjects the broker looks for the next message of each of them
 * at every message.
 */
const EVERYTHING = '>';

/** The member store on the broker: batched reads of one member's subject, no consumer. */
export class NatsEntryStore implements EntryStore {
  readonly #api: JetStreamApi;
  readonly #names: SpaceNames;
  readonly #memberAt: MemberIn;

  /** `api` is bound to the vault account's connection. */
  constructor(o: { readonly api: JetStreamApi; readonly names: SpaceNames }) {
    this.#api = o.api;
    this.#names = o.names;
    this.#memberAt = membersIn((subject) => parseMemberSubject(o.names.prefix, 'dinbox', subject));
  }

  async read(
    member: LifecycleKey,
    fromSeq: number,
    max: PageMax,
  ): Promise<Outcome<StorePage, StoreRefusal>> {
    const lifecycle = parseLifecycle(member);
    if (lifecycle === undefined) return refused('rejected', 'not a lifecycle');
    const page = await this.#page(inboxSubject(this.#names.prefix, lifecycle), fromSeq, max);
    if (page.kind !== 'done') return page;
    const { messages, nextSeq, complete } = page.value;
    const entries = messages.map((m) => entryOf(m, member)).filter((e) => e !== undefined);
    return done({ entries, nextSeq, complete, foreign: messages.length - entries.length });
  }

  async readShared(fromSeq: number, max: PageMax): Promise<Outcome<SharedPage, StoreRefusal>> {
    const page = await this.#page(EVERYTHING, fromSeq, max);
    if (page.kind !== 'done') return page;
    const members = new Map<LifecycleKey, { entries: StoredEntry[]; foreign: number }>();
    let body: Uint8Array | undefined;
    for (const m of page.value.messages) {
      const member = this.#memberAt(m.subject);
      if (member === undefined) continue; // a fence or a cursor
      let mine = members.get(member);
      if (mine === undefined) {
        mine = { entries: [], foreign: 0 };
        members.set(member, mine);
      }
      // Copies of a post lie side by side.
      if (body === undefined || Buffer.compare(body, m.body) !== 0) body = ownBytes(m.body);
      const entry = entryOf(m, member, body);
      if (entry === undefined) mine.foreign++;
      else mine.entries.push(entry);
    }
    const { nextSeq, complete } = page.value;
    return done({ members, nextSeq, complete });
  }

  async #page(
    subject: string,
    fromSeq: number,
    max: PageMax,
  ): Promise<Outcome<StreamPage, StoreRefusal>> {
    const from = { stream: this.#names.streams.inbox, subject, seq: fromSeq };
    return inOurWords(await readPage(this.#api, from, max));
  }

  remove(storeSeq: number): Promise<Outcome<boolean, StoreRefusal>> {
    return this.#api.deleteSeq(this.#names.streams.inbox, storeSeq).then(inOurWords);
  }

  async removeBelow(
    member: LifecycleKey,
    belowSeq: number,
  ): Promise<Outcome<number, StoreRefusal>> {
    const lifecycle = parseLifecycle(member);
    if (lifecycle === undefined) return refused('rejected', 'not a lifecycle');
    const { prefix, streams } = this.#names;
    const subject = inboxSubject(prefix, lifecycle);
    return inOurWords(await this.#api.purge(streams.inbox, { subject, upToSeq: belowSeq }));
  }

  async members(): Promise<Outcome<ReadonlyMap<LifecycleKey, number>, StoreRefusal>> {
    const { prefix, streams } = this.#names;
    const subjectsFilter = `${prefix}.dinbox.*.*.*`;
    const o = await this.#api.streamInfo(streams.inbox, { subjectsFilter });
    if (o.kind !== 'done') return inOurWords(o);
    const counts = new Map<LifecycleKey, number>();
    for (const [subject, count] of Object.entries(o.value.state.subjects ?? {})) {
      const l = parseMemberSubject(prefix, 'dinbox', subject);
      if (l !== undefined) counts.set(lifecycleKey(l), count);
    }
    return done(counts);
  }

  async count(member: LifecycleKey): Promise<Outcome<number, StoreRefusal>> {
    const { prefix, streams } = this.#names;
    const subject = `${prefix}.dinbox.${member}`;
    const o = await this.#api.streamInfo(streams.inbox, { subjectsFilter: subject });
    return o.kind === 'done' ? done(o.value.state.subjects?.[subject] ?? 0) : inOurWords(o);
  }
}

/** `undefined` for what is no entry of this very member. */
export function entryOf(
  m: StoredMessage,
  member: LifecycleKey,
  body = ownBytes(m.body),
): StoredEntry | undefined {
  const id = storedEntryId((name) => m.header(name));
  const entry = id === undefined ? undefined : parseEntryId(id);
  const channel = m.header(HEADER.channel);
  const from = m.header(HEADER.from);
  if (id === undefined || entry?.member !== member) return undefined;
  if (channel === undefined || !isChannel(channel)) return undefined;
  if (from === undefined || parsePrincipal(from) === undefined) return undefined;
  const { incarnation, seq, generation } = entry;
  const signature = m.header(HEADER.keptSignature);
  return {
    entry: { member, incarnation: sharedText(incarnation), seq, generation },
    entryId: entryId(entry), // the same text, which does not keep the header block
    storeSeq: m.seq,
    channel: sharedText(channel),
    kind: generation === MENTION_GENERATION ? 'mention' : 'durable',
    from: sharedText(from),
    body,
    bodyBytes: body.length,
    storedAt: Date.parse(m.time),
    signature: signature === undefined ? undefined : ownText(signature),
  };
}
