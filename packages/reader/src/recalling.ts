import { done, type LifecycleKey, type Outcome, unknown } from '@plane3/protocol';
import { add } from './counters.ts';
import {
  allResolved,
  type Desk,
  orWithoutStream,
  readCopyOf,
  type Term,
  untilAnswered,
} from './desk.ts';
import { isDirectCopy } from './direct/tokens.ts';
import type { LateAcks } from './late-acks.ts';
import type { EntryFacts, HandedOver } from './model.ts';
import type { Strays } from './strays.ts';

const ALL_PULLED = Number.POSITIVE_INFINITY;

export type TakenBackCause =
  | 'not-allowed'
  | 'expired'
  | 'detached'
  | 'mode-changed'
  /** Sent by a connection that was lost: nobody knows what became of it. */
  | 'unheard'
  /** The broker has it no more, and its sequence may be another copy's. */
  | 'lost'
  /** It would have overtaken a lost one. */
  | 'behind-lost'
  | 'asked'
  | 'stopped';

/** `times`: when each of the removed copies was stored, by its sequence. */
type HearOfRemoved = (desk: Desk, times: ReadonlyMap<number, string>) => Promise<void>;

/**
 * Retraction: stop issuing for the member; resolve every outstanding publish; take the copies
 * away; only then answer. What the member had pulled before may still be confirmed, so the copies
 * are remembered for a while. Each goes by its own number: a daemon that was cut off takes away
 * nothing of its successor's.
 */
export class Recaller {
  readonly #term: Term;
  readonly #late: LateAcks;
  readonly #strays: Strays;
  readonly #hearOfRemoved: HearOfRemoved;

  constructor(term: Term, late: LateAcks, strays: Strays, hearOfRemoved: HearOfRemoved) {
    this.#hearOfRemoved = hearOfRemoved;
    this.#term = term;
    this.#late = late;
    this.#strays = strays;
  }

  /** As `recall`, for whoever says then that it is gone: also of what this reader knows nothing. */
  async takeBack(
    member: LifecycleKey,
    select: (facts: EntryFacts) => boolean,
    cause: TakenBackCause,
  ): Promise<Outcome<number, never>> {
    const desk = this.#term.desks.get(member);
    const back = desk === undefined ? done(0) : await this.recall(desk, select, cause);
    if (back.kind !== 'done') return back;
    // A detachment ends no right, and comes before each first attach: it waits for no follower.
    const strays = await (cause === 'detached'
      ? this.#strays.takeAway(member)
      : this.#strays.takeOutOfReach(member));
    return strays.kind === 'done' ? back : strays;
  }

  /** How many copies were taken back. `unknown`: some may still lie there, and the sweep goes on. */
  recall(
    desk: Desk,
    select: (facts: EntryFacts) => boolean,
    cause: TakenBackCause,
    waitMs = this.#term.settings.retractWaitMs,
  ): Promise<Outcome<number, never>> {
    return this.#inTurn(desk, () => this.#run(desk, select, cause, waitMs));
  }

  /** Of copies that are proved gone: nothing is removed, and their entries are handed over anew. */
  writeOff(desk: Desk, lost: readonly HandedOver[]): Promise<Outcome<number, never>> {
    const handOvers = new Map(lost.map((h) => [h.facts.storeSeq, h.handOver]));
    // By its turn an entry may have a newer copy.
    const isLost = ({ storeSeq }: EntryFacts): boolean =>
      handOvers.get(storeSeq) === desk.state.held.get(storeSeq)?.handOver;
    return this.recall(desk, isLost, 'lost');
  }

  /**
   * Takes back copies that are old, for new ones. These come to lie behind all others, so where the member
   * has not pulled an old one, all that it has not pulled go with it: it gets them in their order. What it
   * has pulled stays if it is not old, or until the end of its grace: it may be at work on it.
   */
  renew(desk: Desk, storeSeqs: readonly number[]): Promise<Outcome<number, never>> {
    const old = new Set(storeSeqs);
    return this.#inTurn(desk, async () => {
      const { state } = desk;
      const isThere = state.attachment === 'attached';
      const areAllDue = isThere && state.openEntries === old.size;
      const givenThrough = areAllDue ? ALL_PULLED : await this.#givenThrough(desk);
      const isUnpulled = (storeSeq: number): boolean => {
        const h = state.held.get(storeSeq);
        return h?.state === 'handed-over' && h.copySeq > givenThrough;
      };
      const takesOthers = storeSeqs.some(isUnpulled);
      const select = ({ storeSeq }: EntryFacts): boolean =>
        (isThere && old.has(storeSeq)) || (takesOthers && isUnpulled(storeSeq));
      return this.#run(desk, select, 'expired', this.#term.settings.retractWaitMs);
    });
  }

  /** The last copy that the member has pulled. Direct ones count as pulled, and all where nobody can say. */
  async #givenThrough(desk: Desk): Promise<number> {
    if (handedOver(desk).every((h) => isDirectCopy(h.copySeq))) return ALL_PULLED;
    const seen = await this.#term.ports.handOver.floorOf(desk.member);
    return (seen.kind === 'done' ? seen.value?.givenThrough : undefined) ?? ALL_PULLED;
  }

  #inTurn(desk: Desk, run: () => Promise<Outcome<number, never>>): Promise<Outcome<number, never>> {
    // Held at once, not when its turn comes: nothing is issued from the moment it was asked for.
    this.#term.tell(desk, { kind: 'hold' });
    const answer = desk.recalls.then(run).finally(() => {
      this.#term.tell(desk, { kind: 'resume' });
    });
    desk.recalls = answer;
    return answer;
  }

  async #run(
    desk: Desk,
    select: (facts: EntryFacts) => boolean,
    cause: TakenBackCause,
    waitMs: number,
  ): Promise<Outcome<number, never>> {
    const term = this.#term;
    const deadlineMs = term.nowMs() + waitMs;
    const late = (why: string): Outcome<number, never> => {
      desk.recallOwed = true;
      term.emit({ kind: 'retraction-late', member: desk.member, cause: why });
      return unknown(why);
    };
    if (!(await allResolved(term, desk, deadlineMs)))
      return term.ended ? unknown('the term has ended') : late('a publish is unanswered');
    let targets = handedOver(desk).filter((h) => select(h.facts));
    if (targets.length === 0) {
      desk.recallOwed = false;
      return done(0);
    }
    const times = await this.#times(targets, deadlineMs);
    if (term.ended) return unknown('the term has ended'); // a successor may have adopted them
    // An ack that came meanwhile, or waited for just that, counts before its copy is gone.
    for (const { copySeq, storedNs } of targets)
      if (storedNs === undefined && times.has(copySeq))
        term.tell(desk, {
          kind: 'learnt',
          copySeq,
          storedNs: times.get(copySeq),
          nowMs: term.nowMs(),
        });
    targets = targets.filter((h) => desk.state.byCopy.has(h.copySeq));
    const gone = await this.#removeEach(cause === 'lost' ? [] : targets, deadlineMs);
    // The sequence of a lost copy may be another's, which a confirm would remove. A stop has no time.
    if (gone.kind === 'done' && cause !== 'lost' && cause !== 'stopped')
      await this.#hearOfRemoved(desk, times);
    if (term.ended) return unknown('the term has ended');
    const nowMs = term.nowMs();
    const storeSeqs = targets.map((h) => h.facts.storeSeq);
    if (gone.kind !== 'done') {
      if (cause === 'expired') term.tell(desk, { kind: 'aged', storeSeqs, nowMs });
      return late(gone.kind === 'unknown' ? gone.cause : gone.reason);
    }
    for (const { copySeq, facts, handOver } of targets) {
      const storedNs = times.get(copySeq);
      // One that was answered for meanwhile waits for no ack, and its entry may be gone.
      if (storedNs !== undefined && desk.state.byCopy.has(copySeq))
        this.#late.remember(copySeq, { facts, storedNs, handOver }, nowMs);
    }
    const isUnanswered = cause === 'expired' || cause === 'detached';
    term.tell(desk, { kind: isUnanswered ? 'unanswered' : 'taken-back', storeSeqs, nowMs });
    add(term.counters.takenBack, cause, targets.length);
    desk.recallOwed = false;
    return done(targets.length);
  }

  /** Stored times, learnt before the copies go. */
  async #times(targets: readonly HandedOver[], deadlineMs: number): Promise<Map<number, string>> {
    const { handOver } = this.#term.ports;
    const times = new Map<number, string>();
    await Promise.all(
      targets.map(async ({ copySeq, storedNs, facts }) => {
        const known = storedNs ?? handOver.storedNs(copySeq);
        if (known !== undefined) times.set(copySeq, known);
        else {
          const o = await untilAnswered(this.#term, deadlineMs, () =>
            readCopyOf(this.#term, copySeq, facts),
          );
          if (o.kind === 'done' && o.value !== undefined) times.set(copySeq, o.value.storedNs);
        }
      }),
    );
    return times;
  }

  async #removeEach(
    targets: readonly HandedOver[],
    deadlineMs: number,
  ): Promise<Outcome<void, string>> {
    const { handOver } = this.#term.ports;
    const answers = await Promise.all(
      // The youngest first: whoever pulls meanwhile gets the oldest ones, and the rest behind them.
      targets
        .map((h) => h.copySeq)
        .sort((a, b) => b - a)
        .map((copySeq) =>
          untilAnswered(this.#term, deadlineMs, async () =>
            orWithoutStream(await handOver.removeCopy(copySeq), false),
          ),
        ),
    );
    for (const o of answers) if (o.kind !== 'done') return o;
    return done(undefined);
  }
}

export function handedOver(desk: Desk): HandedOver[] {
  const out: HandedOver[] = [];
  for (const h of desk.state.held.values()) if (h.state === 'handed-over') out.push(h);
  return out;
}
