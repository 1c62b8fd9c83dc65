import type { Decision } from './model.ts';

/** Counts since this reader was made. Reasons that never came up stand at zero. */
export interface Counters {
  /** Copies stored in the hand-over stream; `redelivered` of them not for the first time. */
  handedOver: number;
  redelivered: number;
  /** Entries that left the store because the member confirmed them. */
  confirmed: number;
  /** Of these, confirmed after their copy had been taken back. */
  pulledBefore: number;
  /** Of these, proved by the kept ack at start. */
  confirmedAtStart: number;
  /** Of these, not heard, as while the connection was away, and told by the kept ack. */
  confirmedUnheard: number;
  /** Entries that left the store because they are owed no more, by reason. */
  readonly disposed: Record<string, number>;
  /** Entries that became dead letters, by reason. */
  readonly deadLetters: Record<string, number>;
  burialsFailed: number;
  /** Copies taken back, by cause. */
  readonly takenBack: Record<string, number>;
  adopted: number;
  /** Copies found at start whose entry had left the store. */
  orphansRemoved: number;
  /** Copies that lay within a member's reach although nobody knew of them. */
  straysRemoved: number;
  /** Spent copies that left the hand-over stream together with others, by a purge. */
  spentPurged: number;
  /** Acks that confirm nothing, by why. */
  readonly acksIgnored: Record<string, number>;
  busy: number;
  refusedByMember: number;
  /** Publishes repeated under the same id because nobody could say what became of them. */
  publishesRepeated: number;
  burnt: number;
  publishesRefused: number;
  readsFailed: number;
  removalsFailed: number;
  /** Messages that a removal of many took although nobody knew of them. Always a defect. */
  removedUnknown: number;
  watchdogRepairs: number;
  readonly durables: Record<'made' | 'repaired', number>;
  /** Attachments of lifecycles without a valid rights row. */
  attachmentsIgnored: number;
  /** Ended connections of members that take direct copies. `kept`: another one listens, or may. */
  readonly disconnects: Record<'detached' | 'kept', number>;
  foreignEntries: number;
}

export const newCounters = (): Counters => ({
  handedOver: 0,
  redelivered: 0,
  confirmed: 0,
  pulledBefore: 0,
  confirmedAtStart: 0,
  confirmedUnheard: 0,
  disposed: { left: 0, retired: 0, 'own-post': 0 },
  deadLetters: { refused: 0, malformed: 0, 'too-large': 0, crashed: 0 },
  burialsFailed: 0,
  takenBack: {
    'not-allowed': 0,
    expired: 0,
    detached: 0,
    'mode-changed': 0,
    unheard: 0,
    lost: 0,
    'behind-lost': 0,
    asked: 0,
    stopped: 0,
  },
  adopted: 0,
  orphansRemoved: 0,
  straysRemoved: 0,
  spentPurged: 0,
  acksIgnored: { foreign: 0, 'unknown-copy': 0, 'another-copy': 0, 'vanished-copy': 0 },
  busy: 0,
  refusedByMember: 0,
  publishesRepeated: 0,
  burnt: 0,
  publishesRefused: 0,
  readsFailed: 0,
  removalsFailed: 0,
  removedUnknown: 0,
  watchdogRepairs: 0,
  durables: { made: 0, repaired: 0 },
  attachmentsIgnored: 0,
  disconnects: { detached: 0, kept: 0 },
  foreignEntries: 0,
});

export const add = (record: Record<string, number>, key: string, n = 1): void => {
  record[key] = (record[key] ?? 0) + n;
};

/** What a member's machine has noticed. */
export function count(counters: Counters, { what }: Extract<Decision, { kind: 'count' }>): void {
  if (what === 'watchdog-repair') counters.watchdogRepairs++;
  else if (what === 'refused-by-member') counters.refusedByMember++;
  else add(counters.acksIgnored, what === 'ack-of-another-copy' ? 'another-copy' : 'vanished-copy');
}
