import type { EntryFacts } from './model.ts';

/** Less than a broker takes to start. Clocks of a cluster that differ by more cost a hand-over, no entry. */
const CLOCKS_APART_MS = 100;

/**
 * Then a copy, a mark, a failure or a letter of that time is of another entry with its id, which a power cut has taken: perhaps of a lost
 * post that had the same sequence (ADR 91).
 */
export const isStoredSince = (
  entry: Pick<EntryFacts, 'storedAt'>,
  atMs: number | undefined,
): boolean => atMs !== undefined && entry.storedAt > atMs + CLOCKS_APART_MS;
