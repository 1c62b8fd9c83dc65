import {
  bucketStream,
  HEADER,
  handOverDurable,
  type LifecycleKey,
  parseEntryId,
  parseMemberSubject,
  type SpaceNames,
  storedEntryId,
} from '@plane3/protocol';
import type { ApiError } from '../broker/errors.ts';
import type { Stored } from '../broker/shelf.ts';
import type { Message } from '../broker/wire.ts';
import type { Process } from '../host/process.ts';
import { CopyLedger } from './copy-ledger.ts';
import type { DirectLedger } from './direct-ledger.ts';
import { EntryLedger } from './entry-ledger.ts';
import { fenceMet, isFenced, isInRun } from './fences.ts';
import { IntervalLedger, type Membership } from './interval-ledger.ts';
import { LeaseLedger } from './lease-ledger.ts';
import type { LossLedger, Told } from './loss-ledger.ts';
import { MentionLedger } from './mention-ledger.ts';
import { OrderLedger } from './order-ledger.ts';
import { isMentioned, type Post, postOf } from './post.ts';
import { pair, RightsLedger } from './rights-ledger.ts';
import { SpellLedger } from './spell-ledger.ts';
import { DURABLE, LIVE } from './stage.ts';
import { TextLedger } from './text-ledger.ts';
import { TimerLedger } from './timer-ledger.ts';
import { broken, type Violation } from './violation.ts';
import { type Wish, WordLedger } from './word-ledger.ts';

/** What an operator pauses: a member, or one channel of it. */
export interface Hold {
  readonly member: LifecycleKey;
  readonly channel?: string;
}

export interface LedgerOptions {
  readonly names: SpaceNames;
  /** That account. The other has a display copy of the lease, under the same names. */
  readonly vault: string;
  /** Unconfirmed copies of a member at most. */
  readonly windowEntries: number;
  readonly losses: LossLedger;
  readonly direct: DirectLedger;
  readonly onViolation: (v: Violation) => void;
}

export const idOf = (m: Stored): string => storedEntryId((name) => m.named.get(name)) ?? '';

/**
 * The auditor. It learns from outside what was promised to whom and what became of it, and holds the
 * laws at each step: what they forbid is a violation in the moment in which it happens.
 */
export class Ledger {
  readonly posts = new Map<number, Post>();
  readonly sometimes = new Map<string, number>();
  readonly timers: TimerLedger;
  readonly direct: DirectLedger;
  readonly entries = new EntryLedger();
  readonly copies: CopyLedger;
  readonly losses: LossLedger;
  readonly leases = new LeaseLedger();
  readonly rights = new RightsLedger();
  readonly mentions = new MentionLedger();
  /** There was a fault, a refusal, or a release by an operator. Order and exact counts are promised until then. */
  isDisturbed = false;
  /** By a blackout, or a repair as for one: no law that knows a post by its sequence holds any more. */
  areSequencesReused = false;
  readonly #order = new OrderLedger();
  readonly #names: SpaceNames;
  readonly #vault: string;
  readonly #onViolation: (v: Violation) => void;
  readonly #words = new WordLedger();
  readonly #intervals = new IntervalLedger();
  readonly #retiring = new Set<LifecycleKey>();
  readonly #retired = new Set<LifecycleKey>();
  #paused: Hold | undefined;
  #frontier = 0;
  readonly #acked = new Set<string>();
  readonly #texts = new TextLedger();
  readonly #surfaced = new Map<LifecycleKey, Set<number>>();
  readonly #spells = new SpellLedger();

  constructor(o: LedgerOptions) {
    this.#names = o.names;
    this.#vault = o.vault;
    this.copies = new CopyLedger({
      // A new daemon takes copies that seem older than their entries for another's, and removes them beside its own (seed 101002441).
      windowEntries: () => o.windowEntries * (this.entries.wasClockSetBack ? 2 : 1),
      isAcked: (id) => this.isAcked(id),
    });
    this.losses = o.losses;
    this.direct = o.direct;
    this.#onViolation = o.onViolation;
    this.timers = new TimerLedger(o.names.prefix);
  }

  /** Something that every set of runs has to have met. */
  saw(what: string, count = 1): void {
    this.sometimes.set(what, (this.sometimes.get(what) ?? 0) + count);
  }

  /** It is about to ask for that. Whoever `lies` claims an earlier place, which it may be given. */
  joining(member: LifecycleKey, channel: string, _lies = false): void {
    this.#words.asked(pair(member, channel), 'join');
    this.#intervals.joining(pair(member, channel));
  }
  /** It has surfaced or refused the post with that text. */
  shown(_member: LifecycleKey, _text: string, _by: 'daemon' | 'broker'): void {}

  /** When all is confirmed. */
  mayKeepEntries(_member: LifecycleKey): boolean {
    return false;
  }

  protected isVault(account: string): boolean {
    return account === this.#vault;
  }

  joined(member: LifecycleKey, channel: string, m: Membership, lost?: Omit<Told, 'channel'>): void {
    const key = pair(member, channel);
    if (this.#intervals.knows(key, m.generation)) return;
    if (this.#intervals.lastLeave(key)) this.saw('joined again');
    if (lost !== undefined) this.losses.told(member, { ...lost, channel });
    this.losses.joined(member, channel, this.#frontier);
    this.#order.joined(`${key} ${m.generation}`, this.#frontier);
    this.judge(this.#intervals.joined(key, m, this.#frontier));
  }

  leaving(member: LifecycleKey, channel: string): void {
    const key = pair(member, channel);
    this.#words.asked(key, 'leave');
    this.#intervals.leaving(key, this.#frontier);
  }

  /** It was answered. A join that waited behind it may have drawn its generation before that (seed 101213339). */
  left(member: LifecycleKey, channel: string, generationNow: number): void {
    const key = pair(member, channel);
    const nextGeneration = Math.min(generationNow, this.#words.leftAt(key) ?? generationNow);
    this.#intervals.left(key, { nextGeneration, frontier: this.#frontier });
  }

  /** That was granted, and nothing that it has asked for earlier may undo it. */
  lastWord(member: LifecycleKey, channel: string, wish: Wish): void {
    if (wish === 'join') this.#intervals.stays(pair(member, channel));
    this.#words.granted(pair(member, channel), wish);
  }

  /** The daemon said that the member, or that channel of it, is on hold; `undefined`: nobody is. */
  paused(what: Hold | undefined): void {
    this.#paused = what;
  }

  /**
   * The channel has the other class than usual. Behind a clock that was set back, a live post can bear a later
   * time than that change, and lose its mentions (ADR 42; seed 100815242).
   */
  spellBegan(channel: string, brokerMs: number): void {
    const later = [...this.posts.values()].find((post) => post.storedAtMs > brokerMs);
    this.#spells.began(channel, channel === LIVE && later ? later.seq - 1 : this.#frontier);
  }
  spellEnded(channel: string): void {
    this.#spells.ended(channel, this.#frontier);
  }

  /** A right is being taken away. Without one for the live channel, mentions are passed over. */
  narrowing(member: LifecycleKey, channel: string, nowMs: number): void {
    this.rights.narrowing(member, channel, nowMs);
    if (channel === LIVE) this.mentions.owedTo.delete(member);
  }

  /** The daemons said that it is in force. */
  narrowed(member: LifecycleKey, channel: string): void {
    this.rights.narrowed(member, channel, this.#frontier);
  }
  widened(member: LifecycleKey, channel: string, nowMs: number): void {
    this.rights.widened(member, channel, nowMs);
  }

  retiring(member: LifecycleKey): void {
    this.#retiring.add(member);
  }
  protected isRetiring(member: LifecycleKey): boolean {
    return this.#retiring.has(member);
  }
  get allRetired(): LifecycleKey[] {
    return [...this.#retired];
  }
  retired(member: LifecycleKey): void {
    this.#retired.add(member);
  }

  /**
   * A member has shown it to whoever it works for. Whoever `dropsLeft` promises that nothing of a
   * channel surfaces that it has left, also of what it had received before.
   */
  surfaced(member: LifecycleKey, seq: number, dropsLeft = false): void {
    const channel = this.posts.get(seq)?.channel ?? '';
    if (dropsLeft && seq <= (this.#intervals.lastLeave(pair(member, channel))?.frontier ?? 0))
      this.judge(broken('nothing after a leave', `${seq} on ${channel} surfaced for ${member}`));
    const seen = this.#surfaced.getOrInsertComputed(member, () => new Set());
    if (seen.has(seq)) this.saw('surfaced again');
    seen.add(seq);
  }

  /** A live copy names no sequence; each post has a text of its own. */
  surfacedByText(member: LifecycleKey, text: string): void {
    this.#texts.onceStored(text, (seq) => this.surfaced(member, seq));
  }

  /** A member is about to send a confirmation; it may get lost. */
  acked(member: LifecycleKey, seq: number | undefined): void {
    this.#acked.add(`${seq} ${member}`);
  }
  ackedByText(member: LifecycleKey, text: string): void {
    this.#texts.onceStored(text, (seq) => this.acked(member, seq));
  }

  /** A member is about to say that it will not take the post. */
  refusing(member: LifecycleKey, seq: number): void {
    this.isDisturbed = true;
    this.entries.refusing(member, seq);
    this.copies.refusing(`${this.#names.prefix}.dlv.${member}`, seq);
  }

  stored(stream: string, m: Stored, account: string): void {
    const { streams, buckets, prefix } = this.#names;
    if (stream === streams.chat) this.#posted(m);
    else if (stream === streams.dm) this.direct.stored(m);
    else if (stream === bucketStream(buckets.lease) && this.isVault(account) && m.body.length > 0)
      this.leases.stored(m.subject);
    else if (stream === bucketStream(buckets.members) && this.isVault(account))
      this.judge(this.#words.stored(m, (member) => this.#retiring.has(member)));
    else if (stream === streams.timers) this.#report(this.timers.stored(m));
    else if (stream === streams.inbox && parseMemberSubject(prefix, 'dinbox', m.subject))
      this.judge(this.#entryFault(m));
    else if (stream === streams.dead && parseMemberSubject(prefix, 'dead', m.subject)) {
      const reason = m.named.get(HEADER.reason) ?? '';
      this.saw(`dead letter: ${reason}`);
      this.judge(this.entries.letterStored(idOf(m), m.seq, reason));
    } else if (stream === streams.dlv) this.judge(this.#copyFault(m));
  }

  refused(stream: string, m: Message, error: ApiError): void {
    if (m.subject.includes('.left.')) this.mentions.notesRefused++;
    const met = fenceMet(this.#names, stream, error);
    if (met !== undefined) this.saw(met);
  }

  removed(stream: string, m: Stored): void {
    const { streams, prefix } = this.#names;
    const id = idOf(m);
    if (stream === streams.chat) this.losses.trimmed.add(m.seq);
    if (stream === streams.timers) this.timers.removed(m);
    if (stream === streams.dlv) this.copies.removed(m.subject, id);
    if (stream === streams.inbox && parseMemberSubject(prefix, 'dinbox', m.subject)) {
      this.entries.entryRemoved(id, m.seq);
      this.losses.entryRemoved(id, m.seq);
    } else if (stream === streams.dead && parseMemberSubject(prefix, 'dead', m.subject))
      this.entries.letterRemoved(m.seq);
    else return;
    const channel = m.named.get('Cotal-Channel') ?? '';
    if (this.#isOwed(id, channel) && this.entries.isVanished(id))
      this.judge(broken('no entry vanishes', `${id} on ${channel} was not confirmed`));
  }

  #isOwed(id: string, channel: string): boolean {
    const entry = parseEntryId(id);
    if (entry === undefined || this.isAcked(id) || this.#retiring.has(entry.member)) return false;
    if (channel === LIVE) return this.mentions.owedTo.has(entry.member);
    return this.#intervals.isOwed(pair(entry.member, channel), entry.generation);
  }

  /** Owed, new to its member, and nothing has kept it back since then. */
  isMail(id: string, channel: string, sinceMs: number): boolean {
    const entry = parseEntryId(id);
    if (entry === undefined || !this.#isOwed(id, channel)) return false;
    const { member, seq } = entry;
    if (this.#surfaced.get(member)?.has(seq) || this.entries.wasRefused(member, seq)) return false;
    return this.rights.isFreeSince(member, channel, sinceMs);
  }

  /** A power loss took what a stream had stored last, and brought back what had been removed. */
  wentBack(stream: string, then: { readonly messages: readonly Stored[]; readonly last: number }) {
    const { inbox, dlv, dm, timers } = this.#names.streams;
    if (stream === dm) this.direct.wentBack(then.messages.at(-1)?.seq ?? 0);
    if (stream === timers) this.timers.wentBack(then.messages);
    if (stream === bucketStream(this.#names.buckets.records))
      this.timers.checkpointsWentBack(then.messages);
    if (stream === inbox) {
      const entries = then.messages.map((m): [string, number] => [idOf(m), m.seq]);
      this.entries.wentBack(entries, then.last);
      this.losses.wentBack(entries);
    }
    if (stream !== dlv) return;
    this.copies.clear();
    for (const m of then.messages) this.#copyFault(m);
  }

  /** The broker has forgotten that it was removed. */
  cameBack(stream: string, m: Stored): void {
    const { streams, prefix } = this.#names;
    const id = idOf(m);
    if (stream === streams.inbox && parseMemberSubject(prefix, 'dinbox', m.subject)) {
      this.saw(
        this.mentions.left.has(id) ? 'a mention is back behind a leave' : 'an entry is back',
      );
      // The note of its leave may bear an earlier time than it: a known limit (seed 101001575).
      if (this.entries.wasClockSetBack) this.mentions.left.delete(id);
      this.entries.entryBack(id, m.seq);
      this.losses.entryStored(id, m.seq);
    } else if (stream === streams.dead && parseMemberSubject(prefix, 'dead', m.subject))
      this.entries.letterBack(id, m.seq);
  }

  handedOut(stream: string, consumer: string, m: Stored): void {
    const { streams, prefix } = this.#names;
    if (stream === streams.dm) this.direct.pulled(m);
    if (stream !== streams.dlv || !consumer.startsWith('dlv_')) return;
    const id = m.named.get('Cotal-Entry');
    const owner = parseMemberSubject(prefix, 'dlv', m.subject);
    // What bears none is no copy: somebody had the broker answer there.
    if (id === undefined || owner === undefined) return;
    if (consumer === handOverDurable(owner)) this.released(id);
    else this.judge(broken('nothing of another member', `${id} through ${consumer}`));
  }

  acknowledged(stream: string, m: Stored): void {
    if (stream === this.#names.streams.dm) this.#report(this.direct.acknowledged(m));
  }

  acted(by: Process, subject: string, atMs: number): void {
    this.judge(this.leases.acted(by, subject, atMs));
  }

  /** A daemon sent a copy at that moment, whatever becomes of it. */
  sent(id: string, atMs: number): void {
    const entry = parseEntryId(id);
    const post = this.posts.get(entry?.seq ?? 0);
    if (entry !== undefined && post !== undefined)
      this.judge(this.rights.sent({ ...post, member: entry.member }, atMs));
  }

  /** A copy has come within reach of its member. */
  released(id: string): void {
    this.judge(this.#releaseFault(id));
  }

  #releaseFault(id: string): Violation | undefined {
    const entry = parseEntryId(id);
    const post = this.posts.get(entry?.seq ?? 0);
    if (entry === undefined || post === undefined)
      return broken('nothing is made up', `${id} is no entry of a post`);
    const { member, generation } = entry;
    const key = pair(member, post.channel);
    const what = `${id} on ${post.channel}`;
    if (post.isBad) return broken('bad posts stay hidden', what);
    if (member.startsWith(`${post.from}.`)) return broken('no own posts', what);
    if (this.#retired.has(member)) return broken('nothing after a retirement', what);
    if (this.#paused?.member === member && (this.#paused.channel ?? post.channel) === post.channel)
      return broken('nothing on hold', what);
    const { nextGeneration = 0 } = this.#intervals.lastLeave(key) ?? {};
    if (generation > 0 ? generation < nextGeneration : this.mentions.left.has(id))
      return broken('nothing after a leave', what);
    if (generation === 0 && !isMentioned(member, post))
      return broken('nothing without a mention', what);
    return (
      this.#intervals.released(`${key} ${generation}`, post.seq) ??
      this.rights.released({ ...post, member }) ??
      (this.isDisturbed ? undefined : this.#order.released(`${key} ${generation}`, post.seq))
    );
  }

  /** What is owed and was not surfaced, of all that was promised and never taken back. */
  missing(): string[] {
    const missing: string[] = [];
    const look = (member: LifecycleKey, isOwed: (post: Post) => boolean): void => {
      if (this.#retiring.has(member)) return;
      const seen = this.#surfaced.get(member);
      for (const post of this.posts.values()) {
        if (post.isBad || member.startsWith(`${post.from}.`) || !isOwed(post)) continue;
        if (this.#spells.has(post.channel, post.seq)) continue;
        if (seen?.has(post.seq) || this.entries.isDropped(member, post.seq)) continue;
        const isHalved = post.channel === LIVE || this.rights.wasNarrowed(member, post.channel);
        const why = this.losses.objection(member, post, isHalved ? 1 / 2 : 1);
        if (why !== undefined)
          missing.push(`${post.seq} on ${post.channel} for ${member} (${why})`);
      }
    };
    for (const [key, m] of this.#intervals.owed()) {
      const [member = '', channel = ''] = key.split(' ');
      look(member, (post) => post.channel === channel && post.seq > m.joinCursor);
    }
    // Nobody can be told of a mention that nobody has read (seed 101130124).
    for (const member of this.mentions.owedTo)
      look(member, (post) => isMentioned(member, post) && !this.losses.isUnread(post.seq));
    return missing;
  }

  isAcked(id: string): boolean {
    const entry = parseEntryId(id);
    return entry !== undefined && this.#acked.has(`${entry.seq} ${entry.member}`);
  }

  /** By a law that knows a post by its sequence. */
  judge(v: Violation | undefined): void {
    if (!this.areSequencesReused) this.#report(v);
  }

  #report(v: Violation | undefined): void {
    if (v !== undefined) this.#onViolation(v);
  }

  #posted(m: Stored): void {
    const post = postOf(this.#names.prefix, m);
    for (const text of post.texts) this.#texts.stored(text, m.seq);
    this.posts.set(m.seq, post);
    this.losses.posted(m.seq);
    this.#frontier = m.seq;
  }

  #entryFault(m: Stored): Violation | undefined {
    const headers = m.named;
    const id = idOf(m);
    this.losses.entryStored(id, m.seq);
    const twice = this.entries.entryStored(id, m.seq, this.isAcked(id));
    if (twice !== undefined) return twice;
    if (isInRun(m)) this.saw('copies in a run');
    if (!isFenced(m)) return broken('every copy is written under a fence', id);
    const entry = parseEntryId(id);
    const isDurable = (DURABLE as readonly string[]).includes(headers.get('Cotal-Channel') ?? '');
    if (entry === undefined || entry.generation > 0 !== isDurable)
      return broken('nothing is made up', id);
    if (isDurable) return undefined;
    this.saw('mention copied');
    return this.rights.mentioned({ ...entry, channel: LIVE });
  }

  /** What others had the broker put on a hand-over subject names no entry, and is no copy. */
  #copyFault(m: Stored): Violation | undefined {
    const id = m.named.get(HEADER.entry);
    if (m.named.has(HEADER.batchId)) this.saw('hand-overs in a batch');
    return id === undefined ? undefined : this.copies.stored(m.subject, id, m.seq);
  }
}
