import {
  done,
  type LifecycleKey,
  type OneAtATime,
  type Outcome,
  SeqSet,
  unknown,
} from '@plane3/protocol';
import type { Counters } from './counters.ts';
import type { EntryFacts, Event, Judge, LeaveCause, MemberState } from './model.ts';
import type { Charge, ReaderPorts, StoredCopy, StoreRefusal } from './ports.ts';
import type { ReaderSettings } from './settings.ts';

/** One attached or lingering member: its machine and what the runtime keeps beside it. */
export interface Desk {
  readonly member: LifecycleKey;
  readonly state: MemberState;
  /** Says at which sweeps its copies are judged anew. */
  readonly part: number;
  /** Retractions of one member run one after the other; the answer of the last one. */
  recalls: Promise<Outcome<number, never>>;
  /** A retraction did not come through: the sweep asks again. */
  recallOwed: boolean;
  /** Of those who wait for it to be in some state: called after each event of its machine. */
  readonly looks: Set<() => void>;
  /** Copies of entries that are on their way out of the store. */
  readonly leavingCopies: SeqSet;
  /** Copies without an entry any more, until their removal is answered. */
  readonly spentCopies: SeqSet;
  /** Its store holds messages that are no entries: they stay, so nothing is purged around them. */
  hasForeign: boolean;
  /** Of the last page that had entries; infinite before. */
  meanBodyBytes: number;
  /** Until when its last direct attachment holds; pulls of its durable do not count before. */
  directUntilMs: number;
  /** Presence that names no way may be that of the program which attached directly. */
  isRenewedUnsaid: boolean;
  /** By channel: entries that were judged left and removed before the disposal came to them, which counts them. */
  disposedAhead?: Map<string, number>;
  /** When its machine is told the time out of turn, and how that is called off. */
  wakeAtMs: number | undefined;
  cancelWake: () => void;
}

export const newDesk = (state: MemberState, part: number): Desk => ({
  member: state.member,
  state,
  part,
  recalls: Promise.resolve(done(0)),
  recallOwed: false,
  looks: new Set(),
  leavingCopies: new SeqSet(),
  spentCopies: new SeqSet(),
  hasForeign: false,
  meanBodyBytes: Number.POSITIVE_INFINITY,
  directUntilMs: 0,
  isRenewedUnsaid: false,
  wakeAtMs: undefined,
  cancelWake: () => {},
});

export type ReaderEvent =
  | { readonly kind: 'fence-lost'; readonly detail: string }
  /** The hand-over stream is another one: copies in it are gone, entries are not. */
  | { readonly kind: 'hand-over-recreated'; readonly detail: string }
  /** Entries of a member that became dead letters within a moment, by reason. */
  | {
      readonly kind: 'dead-letters';
      readonly member: LifecycleKey;
      readonly reasons: Readonly<Record<string, number>>;
    }
  /** As many as it may have: what it refuses from now on stays in its store. */
  | { readonly kind: 'dead-letters-full'; readonly member: LifecycleKey }
  /** Durables of members that were missing or had other settings: `<setting> <old>, wanted <new>`. */
  | {
      readonly kind: 'durables-corrected';
      readonly made: number;
      readonly repaired: number;
      /** Left as they are: the sweep tries again, and tells of the same refusal no more. */
      readonly failed: number;
      readonly differences: readonly string[];
    }
  | { readonly kind: 'retraction-late'; readonly member: LifecycleKey; readonly cause: string };

/** What entries' own failures cost them so far. */
interface KnownCharges {
  get(facts: EntryFacts): Charge | undefined;
  /** That copy ended by its member's refusal: it is charged already. */
  isRefused(copy: { member: LifecycleKey; entryId: string; copySeq: number }): boolean;
}

/** Entries on their way out of the store. */
interface KnownDepartures {
  /** `undefined`: it stays, or it is gone and forgotten. */
  causeOf(storeSeq: number): LeaveCause | undefined;
  /** While `run` goes on, `leftSeqs` gathers what of the member leaves the store. */
  watching<T>(member: LifecycleKey, run: (leftSeqs: ReadonlySet<number>) => Promise<T>): Promise<T>;
}

/** What the parts of one term of the reader share. A term ends once and never begins again. */
export interface Term {
  readonly ports: ReaderPorts;
  readonly settings: ReaderSettings;
  readonly counters: Counters;
  readonly incarnation: string;
  readonly desks: Map<LifecycleKey, Desk>;
  readonly charges: KnownCharges;
  readonly leaver: KnownDepartures;
  readonly issuer: { readonly openFromSeq: number; readonly takesTurn: boolean };
  readonly modes: { modeOf(member: LifecycleKey): 'dlv' | 'direct' };
  readonly keeper: { readonly counted: number };
  /** Who leaves many channels at once has its whole store read for each: never side by side. */
  readonly disposals: OneAtATime<LifecycleKey>;
  readonly judge: Judge;
  /** Nothing may be written or answered any more. */
  readonly ended: boolean;
  /** What an earlier daemon left is adopted, and members are being served. */
  readonly ready: boolean;
  nowMs(): number;
  tell(desk: Desk, event: Event): void;
  emit(event: ReaderEvent): void;
  endAtOnce(event: ReaderEvent): void;
}

/** Resolves after `ms`. */
export const pause = (term: Pick<Term, 'ports'>, ms: number): Promise<void> =>
  new Promise((resolve) => {
    term.ports.timers.after(ms, resolve);
  });

/** What `work` answers, or `undefined` when it takes longer by the term's clock. The work itself goes on. */
export function inTime<T>(term: Term, ms: number, work: Promise<T>): Promise<T | undefined> {
  let cancel = (): void => undefined;
  const late = new Promise<undefined>((resolve) => {
    cancel = term.ports.timers.after(ms, () => resolve(undefined));
  });
  return Promise.race([work, late]).finally(cancel);
}

/** First delay and ceiling of calls that are repeated until they are answered. */
const REPEAT_FIRST_MS = 50;
const REPEAT_CEILING_MS = 2_000;
export const repeatDelayMs = (attempt: number): number =>
  Math.min(REPEAT_FIRST_MS * 2 ** Math.min(attempt, 10), REPEAT_CEILING_MS);

/** Repeats a call until it is answered, the time is over or the term has ended. */
export async function untilAnswered<T, R extends string>(
  term: Term,
  deadlineMs: number,
  call: () => Promise<Outcome<T, R>>,
): Promise<Outcome<T, R>> {
  for (let attempt = 0; ; attempt++) {
    const o = await call();
    if (o.kind === 'done' || term.ended) return o;
    const waitMs = repeatDelayMs(attempt);
    if (term.nowMs() + waitMs > deadlineMs) return o;
    await pause(term, waitMs);
    // The next term may have given its sequence to another entry by now.
    if (term.ended) return o;
  }
}

/** {@link untilAnswered}, for `retractWaitMs` from now. */
export const answerOf = <T, R extends string>(
  term: Term,
  call: () => Promise<Outcome<T, R>>,
): Promise<Outcome<T, R>> => untilAnswered(term, term.nowMs() + term.settings.retractWaitMs, call);

/**
 * What `look` finds in the state of the member, as soon as it does; `undefined`: not in time, or the
 * member was forgotten.
 */
export function untilSeen<T>(
  term: Term,
  desk: Desk,
  look: (state: MemberState) => T | undefined,
  deadlineMs: number,
): Promise<T | undefined> {
  return new Promise((resolve) => {
    const end = (seen: T | undefined): void => {
      cancel();
      desk.looks.delete(again);
      resolve(seen);
    };
    const again = (): void => {
      const seen = term.ended ? undefined : look(desk.state);
      if (seen !== undefined || term.ended || term.desks.get(desk.member) !== desk) end(seen);
    };
    const leftMs = Math.max(0, deadlineMs - term.nowMs());
    const cancel = term.ports.timers.after(leftMs, () => end(undefined));
    desk.looks.add(again);
    again();
  });
}

/** Whether every publish of the member was answered before the deadline. */
export const allResolved = async (term: Term, desk: Desk, deadlineMs: number): Promise<boolean> =>
  (await untilSeen(term, desk, (s) => s.issuing === 0 || undefined, deadlineMs)) === true;

/** Where there is no hand-over stream nothing lies in it. */
export const orWithoutStream = <T>(
  o: Outcome<T, StoreRefusal>,
  nothing: T,
): Outcome<T, StoreRefusal> => (o.kind === 'refused' && o.reason === 'missing' ? done(nothing) : o);

/**
 * The copy, if it is this entry's. A broker that lost the end of the stream gives its sequences to
 * other copies, and what is said of those says nothing of this one.
 */
export async function readCopyOf(
  term: Term,
  copySeq: number,
  { entryId }: EntryFacts,
): Promise<Outcome<StoredCopy | undefined, StoreRefusal>> {
  const o = orWithoutStream(await term.ports.handOver.readCopy(copySeq), undefined);
  return o.kind === 'done' && o.value?.entryId !== entryId ? done(undefined) : o;
}

/** Members looked at together at a start, or once the connection is back. */
export const MEMBERS_AT_ONCE = 8;

/** Runs `run` for each item, so many at a time, until the term ends. */
export async function eachOf<T>(
  term: Pick<Term, 'ended'>,
  items: readonly T[],
  atOnce: number,
  run: (item: T) => Promise<void>,
): Promise<void> {
  const waiting = items.values();
  const worker = async (): Promise<void> => {
    for (const item of waiting) {
      if (term.ended) return;
      await run(item);
    }
  };
  await Promise.all(Array.from({ length: Math.min(atOnce, items.length) }, worker));
}

/** As {@link eachOf}, and no further than to the first that is not done, which is the answer. */
export async function eachUntilFailure<T, R extends string>(
  term: Pick<Term, 'ended'>,
  items: readonly T[],
  atOnce: number,
  run: (item: T) => Promise<Outcome<unknown, R>>,
): Promise<Outcome<void, R>> {
  let failed: Outcome<never, R> | undefined;
  await eachOf(term, items, atOnce, async (item) => {
    const o = failed ?? (await run(item));
    if (o.kind !== 'done') failed ??= o;
  });
  return failed ?? (term.ended ? unknown('the term has ended') : done(undefined));
}
