import type { DeadLetterFacts, Explained } from '@plane3/endpoint';
import type { GapLedger } from '@plane3/fan-out';
import { copiedLivesOf, incarnationOf, type JetStreamApi, type StoredMessage } from '@plane3/link';
import {
  done,
  judgePost,
  type Lifecycle,
  type LifecycleKey,
  lifecycleKey,
  mentionedNames,
  type Outcome,
  type PostVerdict,
  parseEntryId,
  principalId,
  type SpaceNames,
} from '@plane3/protocol';
import type { Explanation, Reader } from '@plane3/reader';
import type { Registry } from '@plane3/registry';
import type { ChannelClasses } from './channel-classes.ts';
import type { DeadLetterBook } from './dead-letters.ts';
import type { RightsDirectory } from './rights.ts';

type Why = Pick<Explained, 'state'> & Partial<Explained>;
type Post = Extract<PostVerdict, { kind: 'post' }>;

interface Place {
  readonly channel: string;
  readonly seq: number;
  /** The life of the channel stream in which it was decided. */
  readonly incarnation: string;
}

/** Letters of one member that are looked through at a time. */
const LETTERS_MAX = 5_000;

export interface ExplainerParts {
  /** Of the space account. */
  readonly chat: JetStreamApi;
  readonly names: SpaceNames;
  readonly shardIndex: number;
  readonly reader: Reader;
  readonly registry: Registry;
  readonly gaps: GapLedger;
  readonly rights: RightsDirectory;
  readonly classes: ChannelClasses;
  readonly letters: DeadLetterBook;
  readonly decided: () => { readonly seq: number } | undefined;
}

const why = (state: string, detail: string): Why => ({ state, detail });
const noMember = (now: string): Why =>
  why('not-a-member', `${now}; it may have been one before: ended memberships are forgotten`);
const RETIRED = why('not-a-member', 'it is retired: whatever still waited for it is disposed of');

/**
 * Why a post is, was not or will not be released to a member. What is stored for it is judged by the
 * release rule itself; of what is not, the post and the membership tell why.
 */
export class Explainer {
  readonly #p: ExplainerParts;

  constructor(parts: ExplainerParts) {
    this.#p = parts;
  }

  async explain(lifecycle: Lifecycle, channel: string, seq: number): Promise<Outcome<Explained>> {
    const member = lifecycleKey(lifecycle);
    let told = await this.#why(member, lifecycle, channel, seq);
    // Found nowhere: it may have come into the store just behind the look there.
    if (told.kind === 'done' && told.value.state === 'gone')
      told = await this.#why(member, lifecycle, channel, seq);
    if (told.kind !== 'done') return told;
    const { uid } = lifecycle;
    const asOf = Date.now();
    return done({ member: principalId(lifecycle), uid, channel, seq, ...told.value, asOf });
  }

  async #why(
    member: LifecycleKey,
    lifecycle: Lifecycle,
    channel: string,
    seq: number,
  ): Promise<Outcome<Why>> {
    const info = await this.#p.chat.streamInfo(this.#p.names.streams.chat);
    if (info.kind !== 'done') return info;
    // Of a stream that lost its end the posts before that keep their sequences, and are of its earlier life.
    let incarnation = incarnationOf(info.value);
    for (const life of copiedLivesOf(info.value, this.#p.shardIndex)) {
      if (seq > life.lastSeq) break;
      incarnation = life.incarnation;
    }
    const stored = await this.#p.reader.explain(
      member,
      (e) => e.entry.seq === seq && e.channel === channel && e.entry.incarnation === incarnation,
    );
    if (stored.kind !== 'done') return stored;
    if (stored.value !== undefined) return done(ofStored(stored.value));
    const letter = await this.#letterOf(member, (l) => {
      const of = l.entry === undefined ? undefined : parseEntryId(l.entry);
      return l.seq === seq && l.channel === channel && of?.incarnation === incarnation;
    });
    if (letter.kind !== 'done') return letter;
    if (letter.value !== undefined) {
      const { reason, attempts, entry, id } = letter.value;
      const detail = letter.value.detail ?? 'it failed too often by itself';
      return done({
        ...why('dead-lettered', detail),
        reason,
        attempts,
        letter: id,
        ...(entry === undefined ? {} : { entry }),
      });
    }
    const post = await this.#p.chat.atSeq(this.#p.names.streams.chat, seq);
    return post.kind === 'done'
      ? done(this.#ofPost(lifecycle, { channel, seq, incarnation }, post.value))
      : post;
  }

  async #letterOf(
    member: LifecycleKey,
    isIt: (letter: DeadLetterFacts) => boolean,
  ): Promise<Outcome<DeadLetterFacts | undefined>> {
    for (let after: number | undefined = 0; after !== undefined;) {
      const page: Awaited<ReturnType<DeadLetterBook['list']>> = await this.#p.letters.list(
        { members: [member] },
        after,
        LETTERS_MAX,
      );
      if (page.kind !== 'done') return page;
      const found = page.value.letters.find(isIt);
      if (found !== undefined) return done(found);
      after = page.value.next;
    }
    return done(undefined);
  }

  #ofPost(lifecycle: Lifecycle, place: Place, stored: StoredMessage | undefined): Why {
    const { channel, seq } = place;
    const decided = this.#p.decided()?.seq ?? 0;
    if (stored === undefined)
      return seq > decided
        ? why('no-post', 'nothing was posted there yet')
        : unkept(this.#isRetired(lifecycle) ? RETIRED : this.#ofMembership(lifecycle, place));
    const post = judgePost(this.#p.names.prefix, stored.subject, stored.body, stored.headerNames());
    if (post.kind !== 'post')
      return { ...why('not-a-post', post.detail.slice(0, 512)), reason: post.anomaly };
    if (post.channel !== channel) return why('no-post', `that one is on ${post.channel}`);
    if (seq > decided) return why('not-decided', 'the fan-out has not come to it yet');
    if (principalId(post.from) === principalId(lifecycle))
      return why('own-post', 'nobody gets a copy of what it posted itself');
    const at = { seq, storedAtMs: Date.parse(stored.time) };
    const met = this.#p.classes.classOf(channel, at);
    const row = this.#p.registry.membershipOf(lifecycleKey(lifecycle), channel);
    if (this.#isRetired(lifecycle)) return RETIRED;
    return met === 'live' || (met === 'either' && row === undefined)
      ? this.#ofMention(lifecycle, post, place)
      : this.#ofMembership(lifecycle, place);
  }

  /** Its memberships and its name are forgotten then. */
  #isRetired(lifecycle: Lifecycle): boolean {
    return this.#p.rights.rowOf(lifecycleKey(lifecycle))?.retiredAt !== undefined;
  }

  #ofMention(lifecycle: Lifecycle, post: Post, place: Place): Why {
    const member = lifecycleKey(lifecycle);
    const named = mentionedNames(post.message).map((name) => this.#p.rights.resolveMention(name));
    const isNamed = named.some((who) => typeof who !== 'string' && lifecycleKey(who) === member);
    if (!isNamed && named.includes('ambiguous'))
      return why('live-only', 'the channel was live, and a name that several bear mentions nobody');
    if (!isNamed) return why('live-only', 'the channel was live and the post does not name it');
    return this.#p.rights.mayRead(member, post.channel)
      ? this.#ofOwed(
          lifecycle,
          place,
          'the member confirmed its copy, left the channel or could not read it then, or an operator dropped its dead letter, or the sender named too many within a minute',
        )
      : why(
          'live-only',
          'the post names it, but it may not read the channel now; if it could then, it may have had a copy',
        );
  }

  /** On a durable channel the intervals of its membership say it. */
  #ofMembership(lifecycle: Lifecycle, { channel, seq, incarnation }: Place): Why {
    const member = lifecycleKey(lifecycle);
    const row = this.#p.registry.membershipOf(member, channel);
    if (row === undefined) return noMember('it is no durable member of the channel');
    const isCurrent = row.state === 'active' || row.state === 'joining';
    const { joinCursor } = row.past.find((i) => i.incarnation === incarnation) ?? row;
    if (isCurrent && seq > joinCursor)
      return this.#ofOwed(
        lifecycle,
        { channel, seq, incarnation },
        'the member confirmed it, or an operator dropped its dead letter',
      );
    const past = [...row.past, row].find(
      (i) => i.joinCursor < seq && i.leaveCursor !== undefined && seq <= i.leaveCursor,
    );
    if (past !== undefined) return why('left', 'posted during a membership that has ended');
    if (isCurrent) return noMember(`it is a durable member from ${joinCursor} on`);
    const until = row.leaveCursor ?? 'its leave';
    return why('not-a-member', `it was last a durable member from ${row.joinCursor} to ${until}`);
  }

  /** Owed and not there. Of a gap that the member has acknowledged the ledger tells no more. */
  #ofOwed(lifecycle: Lifecycle, at: Place, ways: string): Why {
    const { gaps, registry } = this.#p;
    const member = lifecycleKey(lifecycle);
    const concerned = [...registry.earlierOf(lifecycle), ...registry.membershipsOf(lifecycle)];
    const gap = gaps.lossOf(
      member,
      concerned.filter((m) => m.incarnation === at.incarnation),
      at,
    );
    if (gap !== undefined) {
      const detail =
        gap.from === gap.to
          ? 'it was not stored for the member, which is told so'
          : `the member is told of lost posts from ${gap.from} to ${gap.to}: it is one of them, or ${ways}`;
      return { ...why('lost', detail), reason: gap.reason };
    }
    const lost = ', or it was never stored and the member has acknowledged the gap';
    return why('gone', gaps.hasRowOf(member) ? ways + lost : ways);
  }
}

const unkept = (told: Why): Why => ({
  ...told,
  detail: `the post is not kept any more; if it was one of this channel: ${told.detail}`,
});

function ofStored({ facts, state, verdict }: Explanation): Why {
  const { entryId: entry, storedAt } = facts;
  const rule =
    verdict.kind === 'allow'
      ? 'the release rule allows it now'
      : verdict.kind === 'refuse'
        ? `the release rule refuses it: ${verdict.reason}`
        : `nobody can tell now: ${verdict.why}`;
  return {
    ...why(state.kind, rule),
    entry,
    storedAt,
    ...('reason' in state ? { reason: state.reason } : {}),
    ...('attempts' in state && state.attempts !== undefined ? { attempts: state.attempts } : {}),
    ...('handOver' in state ? { handOver: state.handOver } : {}),
  };
}
