import type { EntryFacts } from './model.ts';

/** Less than a broker takes to start. Clocks of a cluster that differ by more cost a hand-over, no entry. */
const CLOCKS_APART_MS = 100;

/**
 * Then a copy, a mark or a letter of that time is of another entry with its id, which a power cut has taken: perhaps of a lost
 * post that had the same sequence (ADR 91).
 */
export const isStoredSince = (
  entry: Pick<EntryFacts, 'storedAt'>,
  atMs: number | undefined,
): boolean => atMs !== undefined && entry.storedAt > atMs + CLOCKS_APART_MS;

/** Less than a machine takes to start. A failure may know its entry's time by the daemon's clock alone. */
const ESTIMATE_OFF_MS = 2_000;

/** Whether the failures are those of an older entry with that id. */
export const isOfOlderEntry = (
  charge: { readonly storedAt?: number | undefined } | undefined,
  entry: Pick<EntryFacts, 'storedAt'>,
): boolean => entry.storedAt > (charge?.storedAt ?? Number.POSITIVE_INFINITY) + ESTIMATE_OFF_MS;
