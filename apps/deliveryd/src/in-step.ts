import type { FanOut } from '@plane3/fan-out';
import type { Reader } from '@plane3/reader';
import type { EngineParts } from './engine.ts';

/**
 * Copies and removals share one connection, so in each round trip each gets as far as it has open.
 * With more copies than removals what is confirmed piles up, until nothing is handed over from memory
 * any more and all of it has to be read back, at several times the cost (ADR 35). More hand-overs
 * under way only fill the memory; fewer have a hundred direct members read back.
 */
export const READER_IN_STEP = { removalsOpenMax: 1_024, publishesOpenMax: 2_048 } as const;
const COPIES_OPEN_MAX = 512;
/**
 * Members that are there. Of fewer, fan-out's whole window brings each the eight entries that a purge
 * takes; a narrow one would have them leave one by one.
 */
const IN_STEP_FROM = 256;

export function keepInStep(fanOut: FanOut, reader: Reader): void {
  fanOut.onCursor(() =>
    fanOut.limitCopies(reader.membersThere >= IN_STEP_FROM ? COPIES_OPEN_MAX : undefined),
  );
}

/**
 * Not where each write waits for a disk or for other brokers: there many copies share one, and so many
 * removals would not be answered in time. Nor with shards, whose removals meet in one queue of the broker.
 */
export const goesInStep = ({ mesh, connections, shard }: EngineParts): boolean =>
  !mesh.syncsAlways && !connections.vault.isClustered && shard.count === 1;
