import {
  causeOf,
  done,
  type LifecycleKey,
  OneAtATime,
  type Outcome,
  unknown,
} from '@plane3/protocol';
import {
  allResolved,
  answerOf,
  type Desk,
  eachOf,
  eachUntilFailure,
  MEMBERS_AT_ONCE,
  orWithoutStream,
  pause,
  repeatDelayMs,
  type Term,
  untilAnswered,
} from './desk.ts';
import { isDirectCopy } from './direct/tokens.ts';
import type { Leaver } from './leaving.ts';
import type { StoredCopy, StoreRefusal } from './ports.ts';

/** After so many removals nothing more may be found: else somebody goes on putting it there. */
const REMOVALS_MAX = 3;
/** So many go at once, that a try which runs out of time has taken some away. */
const FOUND_MAX = 256;
/** Of so many the last is read: if it is no copy they are purged. Under a flood each read is slow, and a first attach waits for all. */
const SAMPLE = 16;
/** Places where one member's are looked for together: rights of a thousand may change at once. */
const GAPS_AT_ONCE = 4;
/** For the durables that went with the broker to be made. No longer: of a cluster only our broker is heard to return. */
const SURVEY_HOLDS_MS = 10_000;

/** What one list of all copies has shown. It spares a read for each copy that is known. */
interface Survey {
  readonly untilMs: number;
  /** Members that may have strays; the others have none. */
  readonly suspects: Set<LifecycleKey>;
}

interface Search {
  /** Nothing is looked for from there on. */
  readonly endSeq: number | undefined;
  readonly mayPurge: boolean;
  readonly deadlineMs: number;
}

/**
 * Copies that lie within a member's reach although the reader does not know of them: a broker that
 * lost power or was killed has forgotten that they were removed, or an older store was put back. Their entries
 * are in the store or owed no more, so that none is missed.
 */
export class Strays {
  readonly #term: Term;
  readonly #leaver: Leaver;
  /** How often the connection came back. */
  #returns = 0;
  /** Never one from before the last of them. */
  #survey: Survey | undefined;
  readonly #clearing = new OneAtATime<LifecycleKey>();

  /** Copies that were known may have gone with the strays. */
  onPurged: (desk: Desk) => void = () => {};
  readonly #purged = new WeakSet<Desk>();

  constructor(term: Term, leaver: Leaver) {
    this.#term = term;
    this.#leaver = leaver;
  }

  /** A broker that is back may have brought some: they go soon, whether somebody asks or not. */
  open(): () => void {
    return this.#term.ports.handOver.onReturn(() => void this.#lookAtAll());
  }

  /**
   * As `takeAway`, and the broker that the member pulls from has followed. Not to be left out before
   * anybody is told that something cannot be read any more: what happened to the broker may be noticed
   * later than that is asked for.
   */
  async takeOutOfReach(member: LifecycleKey): Promise<Outcome<number, never>> {
    const gone = await this.takeAway(member);
    if (gone.kind !== 'done') return gone;
    const term = this.#term;
    const followed = await answerOf(term, () => term.ports.handOver.followed(member));
    return followed.kind === 'done'
      ? gone
      : unknown(`a replica may still have some: ${causeOf(followed)}`);
  }

  /** Before a durable is made. A member for which nothing unknown lies there is not held up. */
  async areGone(member: LifecycleKey): Promise<boolean> {
    const first = await this.#term.ports.handOver.nextCopy(member, 1);
    return (first.kind === 'done' && first.value === undefined) || this.#clear(member);
  }

  /** One at a time: after a return its durable and the look at all wait for the same. */
  #clear(member: LifecycleKey): Promise<boolean> {
    return this.#clearing.run(member, async () => {
      const survey = this.#survey;
      const holds = survey !== undefined && this.#term.nowMs() < survey.untilMs;
      if (holds && !survey.suspects.has(member)) return true;
      const isClear = (await this.takeAway(member)).kind === 'done';
      if (isClear) survey?.suspects.delete(member);
      return isClear;
    });
  }

  /** Answers how many there were, after the stream's leader has said that no more are there. */
  async takeAway(member: LifecycleKey): Promise<Outcome<number, never>> {
    const term = this.#term;
    const deadlineMs = term.nowMs() + term.settings.retractWaitMs;
    const desk = term.desks.get(member);
    if (desk === undefined) return this.#takeAway(member, undefined, deadlineMs);
    // A copy whose publish is not answered yet would look like one.
    term.tell(desk, { kind: 'hold' });
    const resolved = await allResolved(term, desk, deadlineMs);
    const answer = resolved
      ? await this.#takeAway(member, desk, deadlineMs)
      : unknown('a publish is unanswered');
    term.tell(desk, { kind: 'resume' });
    if (this.#purged.delete(desk)) this.onPurged(desk);
    return answer;
  }

  async #takeAway(
    member: LifecycleKey,
    desk: Desk | undefined,
    deadlineMs: number,
  ): Promise<Outcome<number, never>> {
    const term = this.#term;
    const { handOver } = term.ports;
    let useless = this.#useless(member, desk);
    // What is stored from then on is no stray of ours, and an agent can have junk stored without end (ADR 140).
    let endSeq: number | undefined;
    let mayPurge = true;
    for (let removals = 0, count = 0; ; removals++) {
      const answers = await Promise.all(
        useless.map((seq) =>
          untilAnswered(term, deadlineMs, async () =>
            orWithoutStream(await handOver.removeCopy(seq), false),
          ),
        ),
      );
      if (answers.some((o) => o.kind !== 'done')) return unknown('a copy could not be removed');
      // Two may have found the same ones.
      if (removals > 0)
        term.counters.straysRemoved += answers.filter((o) => o.kind === 'done' && o.value).length;
      for (const seq of useless) desk?.spentCopies.delete(seq);
      const found = await this.#find(member, this.#known(member, desk), {
        endSeq,
        mayPurge,
        deadlineMs,
      });
      if (term.ended) return unknown('the term has ended');
      // The member came while it was looked for: some may be copies that it was just given.
      if (term.desks.get(member) !== desk) return this.takeAway(member);
      if (found.kind !== 'done') return unknown('nobody says what lies there');
      const { seqs, isJunk } = found.value;
      if (seqs.length === 0) return done(count);
      if (removals === REMOVALS_MAX) return unknown('there are more after each removal');
      if (endSeq === undefined) {
        const end = await handOver.beyondEnd?.();
        if (end?.kind === 'done') endSeq = end.value;
      }
      // Of a daemon that was cut off a successor may have taken over: then they are its copies.
      const mine = await (term.ports.holdsFence?.() ?? done(undefined));
      if (mine.kind !== 'done') return unknown('they may be those of a successor');
      const purged = isJunk ? await this.#purge(member, endSeq) : undefined;
      if (isJunk && purged === undefined) mayPurge = false;
      useless = purged === undefined ? seqs : [];
      count += purged ?? useless.length;
    }
  }

  /**
   * Answers how many; `undefined`: they have to go one by one. Known copies go too: of one that stayed the
   * broker would forget that it was given back (ADR 72).
   */
  async #purge(member: LifecycleKey, endSeq: number | undefined): Promise<number | undefined> {
    const term = this.#term;
    if (endSeq === undefined || term.ended) return undefined;
    const desk = term.desks.get(member);
    if (desk !== undefined) this.#purged.add(desk); // also one that has come meanwhile
    const o = await term.ports.handOver.removeCopiesBelow(endSeq, member);
    if (o.kind !== 'done') return undefined;
    term.counters.straysRemoved += o.value;
    return o.value;
  }

  /** Copies that prove nothing any more and are about to be removed without anybody waiting. */
  #useless(member: LifecycleKey, desk: Desk | undefined): number[] {
    return [...(desk?.spentCopies ?? []), ...this.#leaving(member, false)];
  }

  #known(member: LifecycleKey, desk: Desk | undefined): ReadonlySet<number> {
    const handedOver = [...(desk?.state.byCopy.keys() ?? [])].filter((seq) => !isDirectCopy(seq));
    return new Set([...handedOver, ...this.#leaving(member, true)]);
  }

  /**
   * Copies of entries on their way out of the store. That of a confirmed one proves it until the
   * entry is gone, unless its member may not have it any more.
   */
  #leaving(member: LifecycleKey, proving: boolean): number[] {
    return this.#leaver
      .of(member)
      .filter((d) => (this.#term.judge(d.facts).kind !== 'refuse') === proving)
      .flatMap((d) => (d.copySeq === undefined ? [] : [d.copySeq]));
  }

  /** One read at least for each gap between the known ones: together they leave no place out. */
  async #find(
    member: LifecycleKey,
    known: ReadonlySet<number>,
    { endSeq, mayPurge, deadlineMs }: Search,
  ): Promise<Outcome<{ readonly seqs: number[]; readonly isJunk: boolean }, StoreRefusal>> {
    const term = this.#term;
    const found = new Set<number>();
    let isJunk = false;
    const look = async (after: number): Promise<Outcome<void, StoreRefusal>> => {
      for (let seq = after; !isJunk;) {
        const from = seq + 1;
        const next = await untilAnswered(term, deadlineMs, async () =>
          orWithoutStream(await term.ports.handOver.nextCopy(member, from), undefined),
        );
        if (next.kind !== 'done') return next;
        if (next.value === undefined || known.has(next.value)) return done(undefined);
        if (endSeq !== undefined && next.value >= endSeq) return done(undefined);
        seq = next.value;
        found.add(seq);
        if (found.size >= FOUND_MAX) break; // these first, then it is looked again
        if (mayPurge && found.size === SAMPLE) {
          const read = await term.ports.handOver.readCopy(seq);
          isJunk = read.kind === 'done' && read.value === undefined;
        }
      }
      return done(undefined);
    };
    const looked = await eachUntilFailure(term, [0, ...known], GAPS_AT_ONCE, look);
    return looked.kind === 'done' ? done({ seqs: [...found], isJunk }) : looked;
  }

  async #lookAtAll(): Promise<void> {
    const term = this.#term;
    const returns = ++this.#returns;
    this.#survey = undefined;
    for (let n = 0; !term.ended && returns === this.#returns; n++) {
      const untilMs = term.nowMs() + SURVEY_HOLDS_MS;
      const listed = orWithoutStream(await term.ports.handOver.list(), []);
      if (returns !== this.#returns) return;
      let isClear = listed.kind === 'done';
      const copies = listed.kind === 'done' ? listed.value : [];
      const suspects = new Set(copies.filter((c) => !this.#isAtDesk(c)).map((c) => c.member));
      if (isClear) this.#survey = { untilMs, suspects };
      await eachOf(term, [...suspects], MEMBERS_AT_ONCE, async (member) => {
        if (!(await this.#clear(member))) isClear = false;
      });
      if (isClear) return;
      await pause(term, repeatDelayMs(n));
    }
  }

  /** One that is not may be on its way there: whoever takes it away looks closely. */
  #isAtDesk({ member, copySeq }: StoredCopy): boolean {
    const desk = this.#term.desks.get(member);
    return (
      desk !== undefined &&
      (desk.state.byCopy.has(copySeq) ||
        desk.leavingCopies.has(copySeq) ||
        desk.spentCopies.has(copySeq))
    );
  }
}
