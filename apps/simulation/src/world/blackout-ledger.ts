import {
  bucketStream,
  bucketSubject,
  HEADER,
  type LifecycleKey,
  lifecycleKey,
  parseMemberSubject,
  type SpaceNames,
} from '@plane3/protocol';
import type { Stored } from '../broker/shelf.ts';
import { Ledger, type LedgerOptions } from './ledger.ts';
import { isMentioned, type Post, postOf, textOf } from './post.ts';
import { pair } from './rights-ledger.ts';
import { SpellLedger } from './spell-ledger.ts';
import { LIVE } from './stage.ts';
import { broken, type Violation } from './violation.ts';

/** A stream as a power cut leaves it. */
export interface Left {
  readonly messages: readonly Stored[];
  readonly last: number;
}

/** A post, with its place among all that were ever made. */
interface Made extends Post {
  readonly n: number;
  /** Once the channel stream has lost it: whose entries of it the member store has kept. */
  keptFor?: Set<LifecycleKey>;
  isEvicted?: true;
}

/** A row of a bucket, and how many posts had been made before it. */
interface Row {
  readonly seq: number;
  readonly subject: string;
  readonly behind: number;
}

/**
 * The auditor of a run in which all streams lose their ends. Sequences are given out again then, so from the first
 * blackout on it knows a post by its text alone, and holds fewer laws: what is owed arrives, and nothing that was
 * posted behind a leave or without a right. A join or leave binds as long as the broker has kept its row.
 */
export class BlackoutLedger extends Ledger {
  readonly #names: SpaceNames;
  readonly #onViolation: (v: Violation) => void;
  /** By text. */
  readonly #made = new Map<string, Made>();
  /** By stream: of memberships, channels, rights and the daemons' state. */
  readonly #rows = new Map<string, Row[]>();
  /** By member and channel: behind which post its join, or its leave, was answered. */
  readonly #joinedBehind = new Map<string, number>();
  readonly #leftBehind = new Map<string, number>();
  /** By member and channel: the row that took the right, and behind which post that was said to be in force. */
  readonly #away = new Map<string, { readonly revision: number; behind?: number }>();
  /** By member and channel: from its last leave to its next join. */
  readonly #wasOut = new Map<string, { readonly after: number; readonly upTo: number }>();
  readonly #spells = new SpellLedger();
  readonly #lostTheirRows = new Set<LifecycleKey>();
  /** `<member> <text>`: surfaced or refused. */
  readonly #settled = new Set<string>();

  constructor(o: LedgerOptions) {
    super(o);
    this.#names = o.names;
    this.#onViolation = o.onViolation;
    const { members, channels, acl, state } = o.names.buckets;
    for (const bucket of [members, channels, acl, state]) this.#rows.set(bucketStream(bucket), []);
  }

  override joining(member: LifecycleKey, channel: string, lies = false): void {
    super.joining(member, channel);
    const key = pair(member, channel);
    const after = this.#leftBehind.get(key);
    this.#leftBehind.delete(key);
    if (after !== undefined && !lies) this.#wasOut.set(key, { after, upTo: this.#made.size });
  }

  override joined(...told: Parameters<Ledger['joined']>): void {
    super.joined(...told);
    const key = pair(told[0], told[1]);
    if (!this.#joinedBehind.has(key)) this.#joinedBehind.set(key, this.#made.size);
  }

  override leaving(member: LifecycleKey, channel: string): void {
    super.leaving(member, channel);
    this.#joinedBehind.delete(pair(member, channel));
  }

  override left(member: LifecycleKey, channel: string, nextGeneration: number): void {
    super.left(member, channel, nextGeneration);
    const key = pair(member, channel);
    if (!this.#leftBehind.has(key)) this.#leftBehind.set(key, this.#made.size);
  }

  override spellBegan(channel: string, brokerMs: number): void {
    super.spellBegan(channel, brokerMs);
    this.#spells.began(channel, this.#made.size);
  }

  override spellEnded(channel: string): void {
    super.spellEnded(channel);
    this.#spells.ended(channel, this.#made.size);
  }

  override shown(member: LifecycleKey, text: string, by: 'daemon' | 'broker'): void {
    this.#settled.add(`${member} ${text}`);
    const post = this.#made.get(text);
    if (post === undefined) return;
    const key = pair(member, post.channel);
    const isBehind = (n: number | undefined): boolean => n !== undefined && post.n > n;
    const breaks = (law: string): void =>
      this.#onViolation(broken(law, `"${text}" surfaced for ${member}`));
    if (isBehind(this.#leftBehind.get(key))) breaks('nothing after a leave');
    // No credential is narrowed here, so live copies go on.
    if (by === 'broker') return;
    const out = this.#wasOut.get(key);
    if (isBehind(out?.after) && !isBehind(out?.upTo)) breaks('nothing from before a join');
    if (isBehind(this.#away.get(key)?.behind)) breaks('nothing without a right');
  }

  override narrowing(member: LifecycleKey, channel: string, nowMs: number): void {
    super.narrowing(member, channel, nowMs);
    const revision = this.#rows.get(bucketStream(this.#names.buckets.acl))?.at(-1)?.seq ?? 0;
    this.#away.set(pair(member, channel), { revision });
  }

  override narrowed(member: LifecycleKey, channel: string): void {
    super.narrowed(member, channel);
    const away = this.#away.get(pair(member, channel));
    if (away !== undefined) away.behind = this.#made.size;
  }

  override widened(member: LifecycleKey, channel: string, nowMs: number): void {
    super.widened(member, channel, nowMs);
    this.#away.delete(pair(member, channel));
  }

  override stored(stream: string, m: Stored, account: string): void {
    super.stored(stream, m, account);
    const { streams, prefix } = this.#names;
    const behind = this.#made.size;
    // The other account has display copies under the same names.
    if (this.isVault(account))
      this.#rows.get(stream)?.push({ seq: m.seq, subject: m.subject, behind });
    const post = stream === streams.chat ? postOf(prefix, m) : undefined;
    for (const text of post?.texts ?? [])
      this.#made.set(text, { ...(post as Post), n: behind + 1 });
    const owner = stream === streams.dead && parseMemberSubject(prefix, 'dead', m.subject);
    if (!owner) return;
    const slot = `${lifecycleKey(owner)} ${textOf(m.body)}`;
    // Kills come at random, so one entry may be in hand at each of them.
    if (m.named.get(HEADER.reason) === 'crashed') this.#settled.add(slot);
    if (!this.#settled.has(slot))
      this.#onViolation(broken('only its own failures are charged', `${slot} is a dead letter`));
  }

  /** Whether that is told is not judged here: a blackout may take the notice, or all that shows a lost end. */
  override removed(stream: string, m: Stored): void {
    super.removed(stream, m);
    const post = stream === this.#names.streams.chat ? this.#made.get(textOf(m.body)) : undefined;
    if (post !== undefined) post.isEvicted = true;
  }

  /** Before the streams become what is `left` of them; `lostPosts` are those that the channel stream loses. */
  blackout(left: (stream: string) => Left, lostPosts: readonly Stored[]): void {
    const { streams, buckets, prefix } = this.#names;
    this.areSequencesReused = true;
    for (const m of lostPosts) {
      const post = this.#made.get(textOf(m.body));
      if (post !== undefined) post.keptFor = new Set();
    }
    for (const post of this.#made.values()) post.keptFor?.clear();
    for (const m of left(streams.inbox).messages) {
      const member = parseMemberSubject(prefix, 'dinbox', m.subject);
      if (member !== undefined) this.#made.get(textOf(m.body))?.keptFor?.add(lifecycleKey(member));
    }
    for (const { key } of this.#lostRows(buckets.members, left)) {
      const [channel = '', member = ''] = key.split('/');
      this.#lostTheirRows.add(member);
      this.#wasOut.delete(pair(member, channel));
      this.#joinedBehind.delete(pair(member, channel));
      this.#leftBehind.delete(pair(member, channel));
    }
    for (const { key: channel, behind } of this.#lostRows(buckets.channels, left)) {
      const subject = bucketSubject(buckets.channels, channel);
      const rows = left(bucketStream(buckets.channels)).messages;
      const row = rows.findLast((m) => m.subject === subject);
      this.#spells.began(channel, behind);
      // A daemon that has seen the live channel as durable goes by that until it has seen otherwise (ADR 42).
      if (channel !== LIVE && row?.body.includes('"live"') !== true)
        this.#spells.ended(channel, this.#made.size);
    }
    // So it does by its own note of an earlier spell, if the one of its end is lost.
    for (const { key, behind } of this.#lostRows(buckets.state, left))
      if (key.endsWith(`class.${LIVE}`)) this.#spells.began(LIVE, behind);
    this.#rightsWentBack(left);
  }

  /** A right that was taken away stays away if the broker has kept its row, or each witness's note of it (ADR 48). */
  #rightsWentBack(left: (stream: string) => Left): void {
    const { acl, state } = this.#names.buckets;
    for (const { key } of this.#lostRows(acl, left)) this.mentions.owedTo.delete(key);
    const noted = left(bucketStream(state))
      .messages.filter((m) => m.subject.endsWith('.seen'))
      .map((m) => (JSON.parse(m.body.toString()) as { revision: number }).revision);
    const kept = left(bucketStream(acl)).messages.at(-1)?.seq ?? 0;
    const known = Math.max(kept, noted.length === 0 ? 0 : Math.min(...noted));
    for (const [key, { revision }] of this.#away) if (revision > known) this.#away.delete(key);
  }

  #lostRows(bucket: string, left: (stream: string) => Left): { key: string; behind: number }[] {
    const stream = bucketStream(bucket);
    const rows = this.#rows.get(stream) ?? [];
    const last = left(stream).messages.at(-1)?.seq ?? 0;
    const lost = rows.splice(rows.filter((row) => row.seq <= last).length);
    const head = bucketSubject(bucket, '').length;
    return lost.map(({ subject, behind }) => ({ key: subject.slice(head), behind }));
  }

  /** Entries of a membership that nobody knows any more are withheld until they expire. */
  override mayKeepEntries(member: LifecycleKey): boolean {
    return this.#lostTheirRows.has(member);
  }

  override missing(): string[] {
    if (!this.areSequencesReused) return super.missing();
    const owed: [LifecycleKey, (post: Made) => boolean][] = [];
    for (const member of this.mentions.owedTo) owed.push([member, (p) => isMentioned(member, p)]);
    for (const [key, behind] of this.#joinedBehind) {
      const [member = '', channel = ''] = key.split(' ');
      owed.push([member, (p) => p.channel === channel && p.n > behind]);
    }
    return owed
      .filter(([member]) => !this.isRetiring(member))
      .flatMap(([member, isOwed]) =>
        [...this.#made]
          .filter(([, post]) => isOwed(post) && !member.startsWith(`${post.from}.`))
          .filter(([, post]) => !this.#spells.has(post.channel, post.n))
          .filter(([, post]) => post.keptFor?.has(member) !== false && post.isEvicted !== true)
          .filter(([text]) => !this.#settled.has(`${member} ${text}`))
          .map(([text, { seq, channel }]) => `"${text}" at ${seq} on ${channel} for ${member}`),
      );
  }
}
