import {
  CongestionWindow,
  causeOf,
  copyMessageId,
  type EntryRef,
  type LifecycleKey,
  MENTION_GENERATION,
  type NotDone,
  unknown,
} from '@plane3/protocol';
import type { FanOutEvent, FanOutPorts, FanOutSettings, StoredCopy } from './api.ts';
import { Arrivals } from './arrivals.ts';
import { type HeaderLines, postHeaders } from './copy.ts';
import { CrashWatch } from './crashes.ts';
import { type DecideContext, decide, resolvesMentions } from './decide.ts';
import { judge } from './judge.ts';
import { Listeners } from './listeners.ts';
import { Measuring } from './measuring.ts';
import { type MentionBudget, mentionBudget } from './mention-budget.ts';
import { MentionReserve, RESERVE_UNTIL_PART } from './mention-reserve.ts';
import type { Copy, Decision, Event, FanOutCursor, PostInWork, Reason } from './model.ts';
import type { Owed, Post, SoundPost, Verdict } from './plan.ts';
import type { PostRun, ReadRefusal } from './ports.ts';
import { type Found, readForRecovery, sourceTrouble } from './recovery-reads.ts';
import { Rests } from './rests.ts';
import {
  type Admission,
  MENTION_PART,
  STORE_LIMITS,
  StoreLevels,
  WITHHELD_PART,
} from './store-levels.ts';

/** One start: answers to an earlier one are not this one's. */
export interface Term {
  readonly writer: string;
  readonly dispatch: (event: Event) => void;
  /** The last recovery found this copy, and counted it in the member's level. */
  readonly isFound: (owed: Owed, seq: number) => boolean;
  over: boolean;
}

const DIRECTORY_POLL_MS = 50;
const ASCRIBED_TRIES_MAX = 3;

/** Does on the ports what the machine decided and feeds the answers back as events. */
export class Performer {
  readonly stored = new Listeners<StoredCopy>();
  readonly found = new Listeners<Found>();
  readonly cursors = new Listeners<FanOutCursor>();
  readonly events = new Listeners<FanOutEvent>();
  private readonly ports: FanOutPorts;
  private readonly settings: FanOutSettings;
  readonly levels: StoreLevels;
  readonly reserve: MentionReserve;
  readonly congestion: CongestionWindow;
  readonly crashes: CrashWatch;
  /** Of copies that were put and are not answered. */
  private openBytes = 0;
  private readonly budget: MentionBudget;
  private run: PostRun | undefined;
  /** Raised by every open and close: a run that opens too late is closed at once. */
  private runNumber = 0;
  private directoryAsked = false;
  private arrivals = new Arrivals();
  private readonly measuring: Measuring;
  private readonly rests: Rests;
  /** How often nobody said in a row on which channels posts were lost. */
  private unascribed = 0;
  private headersOf: { readonly work: PostInWork; readonly headers: HeaderLines } | undefined;

  constructor(ports: FanOutPorts, settings: FanOutSettings, bytesOpenMax: number) {
    this.congestion = new CongestionWindow(bytesOpenMax, () => ports.clock.monotonicMs());
    this.ports = ports;
    this.settings = settings;
    this.budget = mentionBudget(settings.mentionCopiesMax);
    this.levels = new StoreLevels({ ...STORE_LIMITS, ...settings.storeLimits }, ports.confirmedOf);
    this.reserve = new MentionReserve(this.levels.limits);
    this.measuring = new Measuring(ports, this.levels);
    this.rests = new Rests(ports);
    this.crashes = new CrashWatch(ports);
  }

  perform(d: Decision, term: Term): void {
    switch (d.kind) {
      case 'publish':
        this.publish(d.copy, term);
        break;
      case 'announce':
        this.announce(d.copy, d.storeSeq);
        break;
      case 'decide':
        if (this.rests.isDue) void this.rests.take().then(this.askingAgain(term));
        else this.rests.work(() => this.decide(d.post, term));
        break;
      case 'ask':
        this.run?.ask(d.count);
        break;
      case 'write-cursor':
        void this.writeCursor(d.cursor, term);
        break;
      case 'cursor-stored':
        this.run?.passed(d.cursor.seq);
        this.cursors.tell(d.cursor);
        break;
      case 'verify':
        void this.verify(d.copy, d.storeSeq, term);
        break;
      case 'bury':
        this.bury(d.work, d.verdict, term);
        break;
      case 'recheck':
        term.dispatch({ kind: 'rechecked', copy: d.copy, owed: this.isStillOwed(d.copy) });
        break;
      case 'recover': {
        const isOver = () => term.over;
        const onFound = (found: Found) => this.found.tell(found);
        void readForRecovery(this.ports, this.levels, isOver, onFound).then(answerTo(term));
        break;
      }
      case 'note-hole':
        void this.noteHole(d, term);
        break;
      case 'note-losses': {
        const { work, losses } = d;
        this.ports.losses.note(losses, (answer) =>
          answerTo(term)({ kind: 'losses-noted', work, answer }),
        );
        break;
      }
      case 'open-source':
        void this.openSource(d.fromSeq, term);
        break;
      case 'close-source':
        this.close();
        break;
      case 'retry-after':
        this.ports.timers.after(d.afterMs, () => answerTo(term)({ kind: 'retry' }));
        break;
      default:
        this.events.tell(d);
    }
  }

  close(): void {
    this.runNumber++;
    this.run?.close();
    this.run = undefined;
  }

  /** Reading the stores of all who were away takes minutes, and the next engine begins it too. */
  end(): void {
    this.close();
    this.measuring.end();
  }

  private publish(copy: Copy, term: Term): void {
    const body = copy.work.plan.sound?.frame as Uint8Array;
    const shared = this.sharedHeaders(copy.work);
    const messageId = copyMessageId(copy.entry, copy.attempt);
    this.openBytes += body.length;
    const onPassed = this.congestion.time(body.length, this.openBytes);
    this.ports.store.put({ member: copy.member, shared, messageId, body }, (answer) => {
      this.openBytes -= body.length;
      if (answer.kind === 'stored') onPassed?.();
      if (!term.over) term.dispatch({ kind: 'answered', copy, answer });
    });
  }

  /** Posts are issued one after the other, so the last one's headers are nearly always the right. */
  private sharedHeaders(work: PostInWork): HeaderLines {
    if (this.headersOf?.work !== work) {
      const { sound, signature } = work.plan;
      this.headersOf = { work, headers: postHeaders(sound as SoundPost, signature) };
    }
    return this.headersOf.headers;
  }

  private decide(post: Post, term: Term): void {
    const { directory, sign } = this.ports;
    if (!directory.isCurrent()) {
      this.waitForDirectory(term);
      return;
    }
    const { crashes } = this;
    if (!crashes.mayJudge(post)) {
      crashes.trial(post, this.askingAgain(term));
      return;
    }
    const judged = judge(this.settings.prefix, crashes.trials.marked(post));
    const mayBeAhead = directory.refreshRights && this.arrivals.mayBeAheadOfRights(post.seq);
    if (mayBeAhead && resolvesMentions(judged, directory)) {
      void this.refreshRights(term);
      return;
    }
    const nowMs = this.ports.clock.monotonicMs();
    const context: DecideContext = {
      prefix: this.settings.prefix,
      directory,
      budget: this.budget,
      hasRoom: (owed, { seq, channel, from, frame }) =>
        term.isFound(owed, seq) ||
        (owed.kind === 'mention'
          ? this.hasMentionRoom(owed.member, from, seq, frame.length, nowMs)
          : this.hasRoom(owed.member, channel, frame.length, nowMs)),
      ...(sign === undefined ? {} : { sign }),
    };
    term.dispatch({ kind: 'decided', plan: decide(post, context, judged) });
    crashes.survived(post);
  }

  /** What has the machine ask for the same decision again, if this run still goes on by then. */
  private askingAgain(term: Term): () => void {
    const { runNumber } = this;
    return () => {
      if (runNumber === this.runNumber && !term.over)
        term.dispatch({ kind: 'directory', current: true });
    };
  }

  /** Afterwards the machine asks again, too. */
  private async refreshRights(term: Term): Promise<void> {
    const { runNumber, arrivals, ports } = this;
    const isRefreshed = await arrivals.refreshBy(() => ports.directory.refreshRights?.());
    if (runNumber !== this.runNumber || term.over) return;
    if (isRefreshed) term.dispatch({ kind: 'directory', current: true });
    else this.waitForDirectory(term);
  }

  private waitForDirectory(term: Term): void {
    term.dispatch({ kind: 'directory', current: false });
    this.askDirectory(term);
  }

  /** Whether a durable copy may be written. */
  hasRoom(
    member: LifecycleKey,
    channel: string,
    bytes: number,
    nowMs = this.ports.clock.monotonicMs(),
  ): boolean {
    return this.heed(
      member,
      this.levels.admit(member, bytes, nowMs, this.partFor(member, channel)),
    );
  }

  private hasMentionRoom(
    member: LifecycleKey,
    from: string,
    seq: number,
    bytes: number,
    nowMs: number,
  ): boolean {
    const { levels, reserve } = this;
    if (!levels.takes(member, MENTION_PART)) reserve.forget(member);
    if (this.heed(member, levels.admitMention(member, bytes, nowMs))) return true;
    const admit = () => this.heed(member, levels.admit(member, bytes, nowMs, RESERVE_UNTIL_PART));
    return reserve.take(member, from, seq, bytes, admit);
  }

  /** Whether the copy may be written; the level is measured beside it when it has to be. */
  private heed(member: LifecycleKey, admission: Admission): boolean {
    if (admission === 'measure' || admission === 'no-measure') this.measuring.ask(member);
    return admission === 'yes' || admission === 'measure';
  }

  /** Where one entry went unseen others may have: a member near a limit is counted at once. */
  roomFound(member: LifecycleKey, bytes: number): void {
    this.levels.roomFound(member, bytes);
    if (this.levels.takes(member, WITHHELD_PART)) this.measuring.ask(member);
  }

  /** Of the limits, for a durable copy. The right is looked at only where it matters: this is asked for every one. */
  private partFor(member: LifecycleKey, channel: string): number {
    const isWithheld =
      this.levels.takes(member, WITHHELD_PART) && !this.ports.directory.mayRead(member, channel);
    return isWithheld ? WITHHELD_PART : 1;
  }

  /** Whom the lost posts concern; where that cannot be told, everybody. */
  private async noteHole(
    hole: Extract<Decision, { kind: 'note-hole' }>,
    term: Term,
  ): Promise<void> {
    const { from, to, incarnation } = hole;
    const { source, losses, directory } = this.ports;
    const suspects = await source.suspects(from, to);
    this.unascribed = suspects.kind === 'unknown' ? this.unascribed + 1 : 0;
    // With millions of subjects the broker never says it in time, and nobody would get anything.
    if (suspects.kind === 'unknown' && this.unascribed < ASCRIBED_TRIES_MAX) {
      answerTo(term)({ kind: 'hole-noted', answer: suspects });
      return;
    }
    const known = suspects.kind === 'done' && suspects.value.complete;
    // Nobody is owed the posts of a channel that was live. In doubt it was durable.
    const wasOwed = (c: string): boolean => !directory.isCurrent() || !directory.wasLive(c, hole);
    const channels = known ? suspects.value.channels.filter(wasOwed) : [undefined];
    const range = { incarnation, member: undefined, from, to, reason: 'evicted' } as const;
    losses.note(
      channels.map((channel) => ({ ...range, channel })),
      (answer) => answerTo(term)({ kind: 'hole-noted', answer }),
    );
  }

  private askDirectory(term: Term): void {
    if (this.directoryAsked) return;
    this.directoryAsked = true;
    this.ports.timers.after(this.settings.directoryPollMs ?? DIRECTORY_POLL_MS, () => {
      this.directoryAsked = false;
      if (term.over) return;
      if (this.ports.directory.isCurrent()) term.dispatch({ kind: 'directory', current: true });
      else this.askDirectory(term);
    });
  }

  private isStillOwed(copy: Copy): boolean {
    const { directory } = this.ports;
    const post = copy.work.plan.sound;
    if (post === undefined) return false;
    const { channel } = post;
    if (copy.kind === 'mention')
      return (
        directory.mayRead(copy.member, channel) && directory.hasLeft?.(copy.member, post) !== true
      );
    for (const m of directory.membersOf(channel, copy.work.seq)) {
      if (m.member === copy.member) return m.generation === copy.generation;
    }
    return false;
  }

  private async verify(copy: Copy, storeSeq: number, term: Term): Promise<void> {
    const there = await this.ports.store.isCopy(storeSeq, copy.entry);
    const present = there.kind === 'done' ? there.value : undefined;
    const cause = there.kind === 'done' ? '' : causeOf(there);
    answerTo(term)({ kind: 'verified', copy, present, storeSeq, cause });
  }

  private bury(work: PostInWork, { reason, detail }: Verdict, term: Term): void {
    const { post } = work.plan;
    this.ports.dead.bury({ incarnation: work.incarnation, post, reason, detail }, (answer) => {
      answerTo(term)({ kind: 'buried', work, answer });
      if (answer.kind === 'stored')
        this.events.tell({ kind: 'quarantined', seq: work.seq, reason, detail });
    });
  }

  private async writeCursor(cursor: FanOutCursor, term: Term): Promise<void> {
    const answer = await this.ports.store.writeCursor(cursor, {
      writer: term.writer,
      at: this.ports.clock.wallMs(),
      revisions: this.ports.directory.revisions?.() ?? {},
    });
    answerTo(term)({ kind: 'cursor-answered', cursor, answer });
  }

  private async openSource(fromSeq: number, term: Term): Promise<void> {
    const mine = ++this.runNumber;
    const arrivals = new Arrivals();
    this.arrivals = arrivals;
    const valid = () => mine === this.runNumber && !term.over;
    const begun = await this.crashes.begin(term.writer, () => !valid());
    if (!valid()) return;
    if (begun.kind !== 'done') {
      term.dispatch({
        kind: 'failed',
        reason: openFailure(unknown('the note of the last daemon')),
      });
      return;
    }
    const opened = await this.ports.source.open(fromSeq, {
      post: (post) => {
        if (!valid()) return;
        arrivals.came(post.seq);
        term.dispatch({ kind: 'post', post });
      },
      passedOver: (throughSeq) => {
        if (valid()) term.dispatch({ kind: 'passed-over', throughSeq });
      },
      pullEnded: (why) => {
        if (valid()) term.dispatch({ kind: 'pull-ended', why });
      },
      broken: (detail) => {
        const reason: Reason = { trouble: 'source-broken', detail };
        if (valid()) term.dispatch({ kind: 'failed', reason });
      },
    });
    if (opened.kind !== 'done') {
      if (valid()) term.dispatch({ kind: 'failed', reason: openFailure(opened) });
    } else if (valid()) {
      this.run = opened.value;
      term.dispatch({ kind: 'opened' });
    } else opened.value.close();
  }

  private announce(copy: Copy, storeSeq: number): void {
    const { work, member, generation } = copy;
    const { incarnation, seq } = work;
    const sound = work.plan.sound as SoundPost;
    const entry = { member, incarnation, seq, generation };
    this.tellStored(entry, copy.entry, sound, storeSeq, work.plan.signature);
  }

  tellStored(
    entry: EntryRef,
    entryId: string,
    post: SoundPost,
    storeSeq: number,
    signature: string | undefined,
  ): void {
    if (this.stored.none) return;
    const kind = entry.generation === MENTION_GENERATION ? 'mention' : 'durable';
    this.stored.tell({
      entry,
      entryId,
      storeSeq,
      channel: post.channel,
      kind,
      from: post.from,
      body: post.frame,
      bodyBytes: post.frame.length,
      storedAt: Math.max(this.ports.clock.wallMs(), post.storedAtMs),
      signature,
    });
  }
}

const answerTo =
  (term: Term) =>
  (event: Event): void => {
    if (!term.over) term.dispatch(event);
  };

const openFailure = (o: NotDone<ReadRefusal>): Reason => ({
  trouble: sourceTrouble(o),
  detail: causeOf(o),
});
