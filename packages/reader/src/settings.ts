import { Plane3Error } from '@plane3/protocol';
import type { Limits } from './model.ts';

/** Everything the reader waits for or holds is bounded here. Durations in ms. */
export interface ReaderSettings {
  readonly windowEntries: number;
  readonly windowBytes: number;
  /** Must be the durables' own ack wait. */
  readonly ackWaitMs: number;
  readonly detachGraceMs: number;
  readonly leaveBoundary: 'hard' | 'cursor';
  /** Tick of everything that is only re-checked. */
  readonly sweepMs: number;
  readonly retryFirstMs: number;
  readonly retryCeilingMs: number;
  /** An entry that failed so often by itself becomes a dead letter. */
  readonly attemptsMax: number;
  /** What it waits after its first failure; twice as long after each further one, up to the ceiling. */
  readonly refusedFirstMs: number;
  readonly refusedCeilingMs: number;
  /**
   * Beyond the windows, of all members together: so many are read ahead, and so many wait to leave the
   * store. The more members are there, the less each has of it, down to what it is handed in one turn.
   * A thousand that come back at once must not fill the memory.
   */
  readonly sharedEntriesMax: number;
  /** With so many bytes of bodies in all queues together, each takes only an equal share of them. */
  readonly sharedBytesMax: number;
  /** A page of the store at most. */
  readonly pageEntries: number;
  readonly pageBytes: number;
  /** Open publishes, reads and removals of all members together. */
  readonly publishesOpenMax: number;
  readonly readsOpenMax: number;
  readonly removalsOpenMax: number;
  /** So many entries of a member that leave together are removed by one purge. */
  readonly purgeFrom: number;
  /**
   * Whether one purge may take the spent copies of all members. Only for a reader that has the hand-over
   * stream to itself: it would take those of another shard, too.
   */
  readonly purgesCopies: boolean;
  /** How long those that leave wait for others of their member. */
  readonly collectMs: number;
  /** Hand-overs of one member before the next one's turn. */
  readonly turnEntries: number;
  /** How long a retraction may take before the answer is `unknown`. It is then gone on with. */
  readonly retractWaitMs: number;
  /** How long a disposal waits for the fan-out cursor. */
  readonly disposeWaitMs: number;
  /** Copies taken back are remembered for late acks, this long and at most that many. */
  readonly lateAckMs: number;
  readonly lateAcksMax: number;
  /** Shutdown: past it copies stay for the next daemon to adopt. */
  readonly stopMs: number;
}

const READER_DEFAULTS: ReaderSettings = {
  windowEntries: 64,
  windowBytes: 1 << 20,
  ackWaitMs: 60_000,
  detachGraceMs: 60_000,
  leaveBoundary: 'hard',
  sweepMs: 1_000,
  retryFirstMs: 500,
  retryCeilingMs: 30_000,
  attemptsMax: 10,
  refusedFirstMs: 1_000,
  refusedCeilingMs: 60_000,
  sharedEntriesMax: 16_384,
  sharedBytesMax: 16 << 20,
  pageEntries: 128,
  pageBytes: 1 << 20,
  publishesOpenMax: 4_096,
  readsOpenMax: 16,
  removalsOpenMax: 256,
  purgeFrom: 8,
  purgesCopies: false,
  collectMs: 20,
  turnEntries: 16,
  retractWaitMs: 10_000,
  disposeWaitMs: 5_000,
  lateAckMs: 86_400_000,
  lateAcksMax: 65_536,
  stopMs: 900,
};

/**
 * For a broker that syncs each write to disk: there a purge costs as much as the removal of one
 * entry, and either six times what it does elsewhere.
 */
export const READER_ON_SYNCING_BROKER = {
  purgeFrom: 2,
  collectMs: 250,
} as const satisfies Partial<ReaderSettings>;

/** `ackWaitMs` alone moves what is defined by it. */
export function settingsOf(given: Partial<ReaderSettings> = {}): ReaderSettings {
  const ackWaitMs = given.ackWaitMs ?? READER_DEFAULTS.ackWaitMs;
  const s: ReaderSettings = {
    ...READER_DEFAULTS,
    detachGraceMs: ackWaitMs,
    ...given,
  };
  for (const [name, value] of Object.entries(s))
    if (typeof value === 'number' && !(Number.isSafeInteger(value) && value > 0))
      throw new Plane3Error('settings-invalid', { detail: `${name} must be a positive integer` });
  return s;
}

/** In windows, for a member that is alone. */
const QUEUE_WINDOWS = 2;
/** What waits to leave the store takes room too. */
const LEAVING_WINDOWS = 3;
/** The row of a member's failures stays below half a MiB with so many. */
const REFUSED_MAX = 1_024;

/** A copy is renewed so many sweeps before its end: one may come late. */
const SWEEPS_AHEAD = 2;

const shareOf = (s: ReaderSettings, members: number, windows: number): number => {
  const share = Math.floor(s.sharedEntriesMax / Math.max(1, members));
  return Math.min(windows * s.windowEntries, Math.max(s.turnEntries, share));
};

const heldMaxOf = (s: ReaderSettings, members: number): number =>
  s.windowEntries + shareOf(s, members, LEAVING_WINDOWS);

/** @param members that are there */
export const limitsOf = (s: ReaderSettings, members = 1): Limits => ({
  windowEntries: s.windowEntries,
  windowBytes: s.windowBytes,
  queueEntries: shareOf(s, members, QUEUE_WINDOWS),
  queueBytes: s.windowBytes,
  heldMax: heldMaxOf(s, members),
  takenBackMax: heldMaxOf(s, members),
  ackWaitMs: s.ackWaitMs,
  detachGraceMs: s.detachGraceMs,
  // Before the stream lets it go: younger copies would be given out ahead of its renewal.
  copyAgeMs: copyTtlMs(s) - Math.min(SWEEPS_AHEAD * s.sweepMs, s.ackWaitMs / 2),
  retryFirstMs: s.retryFirstMs,
  retryCeilingMs: s.retryCeilingMs,
  attemptsMax: s.attemptsMax,
  refusedFirstMs: s.refusedFirstMs,
  refusedCeilingMs: s.refusedCeilingMs,
  refusedMax: REFUSED_MAX,
});

/** What one attachment gets of what it asked for. No broker redelivers a direct copy before it is old. */
export const limitsFor = (
  s: ReaderSettings,
  mode: 'direct' | 'dlv',
  asked: { readonly window?: number; readonly bytes?: number },
  members: number,
): Limits => {
  const windowEntries = Math.min(s.windowEntries, asked.window ?? s.windowEntries);
  const windowBytes = Math.min(s.windowBytes, asked.bytes ?? s.windowBytes);
  const limits = {
    ...limitsOf({ ...s, windowEntries, windowBytes }, members),
    takenBackMax: heldMaxOf(s, members),
  };
  return mode === 'direct' ? { ...limits, copyAgeMs: s.ackWaitMs } : limits;
};

/** Copies expire by themselves after two ack waits, where the broker knows message TTLs. */
export const copyTtlMs = (s: Pick<ReaderSettings, 'ackWaitMs'>): number => 2 * s.ackWaitMs;
