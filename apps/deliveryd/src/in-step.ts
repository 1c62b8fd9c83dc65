import type { EngineParts } from './engine.ts';

/**
 * Copies and removals share one connection, so in each round trip each gets as far as it has open.
 * With more copies than removals what is confirmed piles up, until nothing is handed over from memory
 * any more and all of it has to be read back, at several times the cost (ADR 35).
 */
export const IN_STEP = {
  fanOut: { copiesOpenMax: 512 },
  reader: { removalsOpenMax: 1_024 },
} as const;

/**
 * Not where each write waits for a disk or for other brokers: there many copies share one, and so many
 * removals would not be answered in time. Nor with shards, whose removals meet in one queue of the broker.
 */
export function inStepOf({ mesh, connections, shard }: EngineParts): typeof IN_STEP | undefined {
  const isCluster = connections.vault.nc.info?.cluster !== undefined;
  return mesh.syncsAlways || isCluster || shard.count > 1 ? undefined : IN_STEP;
}
