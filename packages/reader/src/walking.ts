import { done, type LifecycleKey, type Outcome, unknown } from '@plane3/protocol';
import { hasNoPlace } from './attempts.ts';
import { holdsMax } from './backlog.ts';
import { add } from './counters.ts';
import { answerOf, pause, repeatDelayMs, type Term, untilAnswered } from './desk.ts';
import type { Layouts } from './layouts.ts';
import type { Leaver } from './leaving.ts';
import type { EntryFacts, PageMax, StoredEntry } from './model.ts';
import type { StorePage, StoreRefusal, StoreSpan } from './ports.ts';
import type { Disposal, Verdict } from './release-policy.ts';
import { factsOf, isFull } from './window.ts';

/** Pages of one walk; above it a store is no store of one member. */
const PAGES_MAX = 100_000;
/** Removals of one disposal that are open together. */
const REMOVALS_OPEN = 32;

/**
 * What `look` makes of a page without the entries that left the store while it was under way.
 * Nothing is known of those any more, so they would look as if they waited.
 */
function lookAtPage<T>(
  term: Term,
  member: LifecycleKey,
  fromSeq: number,
  max: PageMax,
  look: (page: StorePage) => T,
): Promise<Outcome<T, StoreRefusal>> {
  return term.leaver.watching(member, async (leftSeqs) => {
    const o = await term.ports.store.read(member, fromSeq, max);
    if (term.ended) return unknown('the term has ended');
    if (o.kind !== 'done') return o;
    const entries = o.value.entries.filter((e) => !leftSeqs.has(e.storeSeq));
    return done(look({ ...o.value, entries }));
  });
}

/** Entries without their content, each with the size of its body and its state. */
export interface EntryList extends Pick<StorePage, 'nextSeq' | 'complete'> {
  readonly entries: readonly (EntryFacts & {
    readonly bytes: number;
    readonly state: EntryState;
  })[];
}

export const listEntries = (
  term: Term,
  member: LifecycleKey,
  fromSeq: number,
  max: PageMax,
): Promise<Outcome<EntryList, StoreRefusal>> =>
  lookAtPage(term, member, fromSeq, max, ({ entries, nextSeq, complete }) => ({
    entries: entries.map((e) => ({ ...factsOf(e), bytes: e.body.length, state: stateOf(term, e) })),
    nextSeq,
    complete,
  }));

interface WalkOptions {
  readonly onPage?: () => Promise<void>;
  readonly fromSeq?: number;
  /** Of the first page; each next one has twice as many, up to a whole page. */
  readonly firstEntries?: number;
}

/** Visits every entry of a member in store order, page by page: memory holds one page. */
export async function walk(
  term: Term,
  member: LifecycleKey,
  visit: (entry: StoredEntry) => 'go-on' | 'stop',
  { onPage, fromSeq = 1, firstEntries = term.settings.pageEntries }: WalkOptions = {},
): Promise<Outcome<void, StoreRefusal>> {
  const { pageEntries, pageBytes } = term.settings;
  let from = fromSeq;
  for (let page = 0; page < PAGES_MAX; page++) {
    const max = { entries: Math.min(pageEntries, firstEntries * 2 ** page), bytes: pageBytes };
    const o = await answerOf(term, () =>
      lookAtPage(term, member, from, max, ({ entries, complete, nextSeq }) => ({
        isStopped: entries.some((e) => visit(e) === 'stop'),
        complete,
        nextSeq,
      })),
    );
    if (o.kind !== 'done') return o;
    if (o.value.isStopped) return done(undefined);
    await onPage?.();
    if (o.value.complete) return done(undefined);
    from = o.value.nextSeq;
  }
  return unknown('the store of one member does not end');
}

/** As {@link walk}, over a span in which so many entries are expected. */
export const walkSpan = (
  term: Term,
  member: LifecycleKey,
  { first, last }: StoreSpan,
  expected: number,
  visit: (entry: StoredEntry) => 'go-on' | 'stop',
): Promise<Outcome<void, StoreRefusal>> =>
  walk(
    term,
    member,
    (e) => (e.storeSeq > last || visit(e) === 'stop' || e.storeSeq === last ? 'stop' : 'go-on'),
    { fromSeq: first, firstEntries: Math.max(1, expected) },
  );

/** Of one at least. Not by `Math.min(…)`: a mark may name more entries than a call takes arguments. */
export const spanOf = (storeSeqs: readonly number[]): StoreSpan => ({
  first: storeSeqs.reduce((a, b) => Math.min(a, b)),
  last: storeSeqs.reduce((a, b) => Math.max(a, b)),
});

/**
 * The entries with these ids. One that is gone must not have all read that waits beside it: a start waits for this (ADR 138).
 * @param span where they lay; unknown for what an older daemon has written
 */
export async function findEntries(
  term: Term,
  member: LifecycleKey,
  entryIds: ReadonlySet<string>,
  span: StoreSpan = { first: 1, last: Number.POSITIVE_INFINITY },
): Promise<Outcome<ReadonlyMap<string, EntryFacts>, StoreRefusal>> {
  const found = new Map<string, EntryFacts>();
  const o = await walkSpan(term, member, span, entryIds.size, (e) => {
    if (entryIds.has(e.entryId)) found.set(e.entryId, factsOf(e));
    return found.size === entryIds.size ? 'stop' : 'go-on';
  });
  return o.kind === 'done' ? done(found) : o;
}

/** What a member is owed, by one definition wherever it is shown. */
export interface PendingCounts {
  /** Owed, unconfirmed and not withheld; those handed over included. */
  readonly pending: number;
  readonly handedOver: number;
  /** Pending ones about which nobody can tell now, by why. */
  readonly deferred: Readonly<Record<string, number>>;
  /** The most that one of them failed by itself. */
  readonly attempts: number;
  /** Stored and invisible, by reason. */
  readonly withheld: Readonly<Record<string, number>>;
  /** Owed no more and not removed yet, by reason. */
  readonly disposing: Readonly<Record<string, number>>;
  /** Age of the oldest pending one; `undefined` without any. */
  readonly oldestAgeMs: number | undefined;
}

export async function countPending(
  term: Term,
  member: LifecycleKey,
): Promise<Outcome<PendingCounts, StoreRefusal>> {
  const counts = { pending: 0, handedOver: 0 };
  const deferred: Record<string, number> = {};
  const withheld: Record<string, number> = {};
  const disposing: Record<string, number> = {};
  let oldestAt: number | undefined;
  let attempts = 0;
  const walked = await walk(term, member, (e) => {
    const state = stateOf(term, e);
    if (state.kind === 'withheld') add(withheld, state.reason);
    else if (state.kind === 'disposing') add(disposing, state.reason);
    else if (state.kind === 'dead-lettered') add(disposing, 'dead-letter');
    else if (state.kind !== 'confirmed') {
      counts.pending++;
      if (state.kind === 'handed-over') counts.handedOver++;
      if (state.kind === 'deferred') {
        add(deferred, state.reason);
        attempts = Math.max(attempts, state.attempts ?? 0);
      }
      oldestAt = Math.min(oldestAt ?? e.storedAt, e.storedAt);
    }
    return 'go-on';
  });
  if (walked.kind !== 'done') return walked;
  const oldestAgeMs =
    oldestAt === undefined ? undefined : Math.max(0, term.ports.clock.wallMs() - oldestAt);
  return done({ ...counts, deferred, withheld, disposing, attempts, oldestAgeMs });
}

export type EntryState =
  | { readonly kind: 'confirmed' }
  /** Without a reason its turn comes at once. */
  | { readonly kind: 'pending'; readonly reason?: 'recipient-away' | 'recipient-full' }
  | { readonly kind: 'handed-over'; readonly handOver: number }
  | { readonly kind: 'withheld' | 'disposing'; readonly reason: string }
  /** It failed too often by itself and leaves the store. */
  | { readonly kind: 'dead-lettered'; readonly reason: string; readonly attempts: number }
  /** `attempts`: it failed so often by itself and is tried again later. */
  | { readonly kind: 'deferred'; readonly reason: string; readonly attempts?: number };

/** The state of an entry that is in the store: what the machine holds, else the rule's answer. */
export function stateOf(term: Term, e: EntryFacts): EntryState {
  const desk = term.desks.get(e.entry.member);
  const held = desk?.state.held.get(e.storeSeq);
  const charge = term.charges.get(e);
  // A member that is away has no machine, and that does not know of a confirm which came too late for a letter.
  const cause =
    term.leaver.causeOf(e.storeSeq) ?? (held?.state === 'leaving' ? held.cause : undefined);
  if (cause === 'confirmed') return { kind: 'confirmed' };
  if (cause !== undefined && cause !== 'dead-letter') return { kind: 'disposing', reason: cause };
  if (charge?.condemned === true || cause === 'dead-letter')
    return {
      kind: 'dead-lettered',
      reason: charge?.reason ?? 'refused',
      attempts: charge?.attempts ?? 0,
    };
  if (held !== undefined) return { kind: 'handed-over', handOver: held.handOver };
  const state = stateByRule(term.judge(e));
  if (state.kind !== 'pending') return state;
  if (charge !== undefined)
    return { kind: 'deferred', reason: charge.reason, attempts: charge.attempts };
  if (desk?.state.attachment !== 'attached') return { kind: 'pending', reason: 'recipient-away' };
  if (hasNoPlace(desk.state)) return { kind: 'deferred', reason: 'behind-refusals' };
  if (isFull(desk.state)) return { kind: 'pending', reason: 'recipient-full' };
  return holdsMax(desk.state) ? { kind: 'deferred', reason: 'behind-removals' } : state;
}

function stateByRule(v: Verdict): EntryState {
  if (v.kind === 'allow') return { kind: 'pending' };
  if (v.kind === 'cannot-tell') return { kind: 'deferred', reason: v.why };
  return { kind: v.effect === 'withhold' ? 'withheld' : 'disposing', reason: v.reason };
}

export interface Disposing {
  readonly member: LifecycleKey;
  /** Unset: every channel. */
  readonly channel?: string;
  /** With the earlier ones, of which a row may not name all. Unset: every generation. */
  readonly generation?: number;
  /**
   * Mention copies of posts up to this one, and of other channel streams, are meant too, and no others: within the
   * interval of a membership such a copy stands for the membership's own.
   */
  readonly mentionsThrough?: { readonly incarnation: string; readonly seq: number };
  readonly reason: Disposal;
}

/** Whether the disposal is of that entry. */
export const isMeant =
  (d: Disposing) =>
  (e: EntryFacts): boolean =>
    e.entry.member === d.member &&
    (d.channel === undefined || d.channel === e.channel) &&
    (d.generation === undefined ||
      (e.kind === 'mention' ? isMentionMeant(e, d) : e.entry.generation <= d.generation));

const isMentionMeant = (
  { entry }: EntryFacts,
  { generation, mentionsThrough: last }: Disposing,
): boolean =>
  last === undefined
    ? generation === entry.generation
    : entry.incarnation !== last.incarnation || entry.seq <= last.seq;

/**
 * Takes the meant entries out of the store and answers how many, once all are out. One that may not
 * leave yet is waited for. Past that time this daemon releases it no more, but the next one knows
 * nothing of that: so whoever asked has to ask again. Not so of the retired: their rights row says
 * it to every daemon, and what keeps their entries may be the membership that ends only after this.
 */
export async function disposeOf(
  term: Term,
  leaver: Leaver,
  layouts: Layouts,
  d: Disposing,
): Promise<Outcome<number, StoreRefusal>> {
  const meant = isMeant(d);
  const mayLeave = (f: EntryFacts): boolean => term.ports.progress.mayLeaveStore(f);
  const deadlineMs = term.nowMs() + term.settings.disposeWaitMs;
  const early: EntryFacts[] = [];
  const isKnownToAll = d.reason === 'retired';
  let count = 0;
  let page: EntryFacts[] = [];
  let failed: Outcome<never, StoreRefusal> | undefined;
  const flush = async (): Promise<void> => {
    const now = page;
    page = [];
    for (let i = 0; i < now.length && failed === undefined; i += REMOVALS_OPEN) {
      const some = now.slice(i, i + REMOVALS_OPEN);
      const answers = await Promise.all(some.map((f) => removeOne(term, leaver, f, d.reason)));
      for (const o of answers) {
        if (o.kind === 'done') count += o.value ? 1 : 0;
        else failed = o;
      }
    }
  };
  const walked = await term.disposals.run(d.member, async () => {
    const layout = await layouts.take(d.member);
    const visit = (e: StoredEntry): 'go-on' | 'stop' => {
      if (meant(e) && mayLeave(e)) page.push(factsOf(e));
      else {
        if (meant(e)) early.push(factsOf(e));
        layout.note(e);
      }
      return failed === undefined ? 'go-on' : 'stop';
    };
    const fromSeq = d.channel === undefined ? 1 : layout.begin(d.channel);
    const o = await walk(term, d.member, visit, { onPage: flush, fromSeq });
    if (o.kind === 'done' && failed === undefined) layouts.keep(d.member, layout);
    return o;
  });
  await flush();
  if (failed !== undefined) return failed;
  if (walked.kind !== 'done') return walked;
  await until(term, deadlineMs, () => isKnownToAll || early.every(mayLeave));
  for (const facts of early)
    if (mayLeave(facts)) page.push(facts);
    else if (leaver.leave({ facts, cause: d.reason, copySeq: undefined }) && isKnownToAll) count++;
  const isAll = isKnownToAll || page.length === early.length;
  await flush();
  if (failed !== undefined) return failed;
  if (!isAll) return unknown('fan-out has not passed all of them yet');
  // Who asked may look at the dead letters next: none of these may be added behind that.
  const isBuried = await until(term, deadlineMs, () => !leaver.isBurying(meant));
  if (!isBuried && !isKnownToAll) return unknown('one of them is just becoming a dead letter');
  return done(count + leaver.takeDisposedAhead(d.member, d.channel));
}

/** Whether it came to hold in time. */
async function until(term: Term, deadlineMs: number, holds: () => boolean): Promise<boolean> {
  for (let n = 0; !holds(); n++) {
    if (term.ended || term.nowMs() >= deadlineMs) return false;
    await pause(term, repeatDelayMs(Math.min(n, 2)));
  }
  return true;
}

/** Whether it counts as disposed of. */
async function removeOne(
  term: Term,
  leaver: Leaver,
  facts: EntryFacts,
  reason: Disposal,
): Promise<Outcome<boolean, StoreRefusal>> {
  const deadlineMs = term.nowMs() + term.settings.disposeWaitMs;
  let wasUnanswered = false;
  const remove = async () => {
    const tried = await term.ports.store.remove(facts.storeSeq);
    wasUnanswered ||= tried.kind === 'unknown';
    return tried;
  };
  return leaver.watching(facts.entry.member, async (leftSeqs) => {
    const o = await untilAnswered(term, deadlineMs, remove);
    if (term.ended) return o;
    // If it is not there, and nobody else has taken it, the unanswered try has.
    const mayBeTaken = wasUnanswered && !leftSeqs.has(facts.storeSeq);
    if (o.kind === 'done') return done(leaver.takenOut(facts, reason, o.value || mayBeTaken));
    // No later walk would find it then, to give back its room and forget its failures.
    if (mayBeTaken) leaver.leave({ facts, cause: reason, copySeq: undefined, unanswered: true });
    return o;
  });
}
