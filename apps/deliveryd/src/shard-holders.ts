import { Bucket, type Link } from '@plane3/link';
import {
  leaseKey,
  leaseRowSchema,
  parseRecord,
  SharedReads,
  type SpaceNames,
} from '@plane3/protocol';

/**
 * Asks for the incarnations of the daemons that hold the leases of a space's shards, in their order; `null`: nobody
 * does, or nobody can say. However many ask, each lease is read once at a time.
 */
export function holdersOf(
  vault: Link,
  names: SpaceNames,
  count: number,
): () => Promise<(string | null)[]> {
  const rows = new Bucket(vault, undefined, names.buckets.lease);
  const holder = async (shard: number): Promise<string | null> => {
    const row = await rows.get(leaseKey(shard));
    const bytes = row.kind === 'done' ? row.value?.value : undefined;
    return (bytes && parseRecord(leaseRowSchema, bytes)?.incarnation) ?? null;
  };
  const reads = new SharedReads(holder, count);
  return () => Promise.all(Array.from({ length: count }, (_, shard) => reads.ask(shard)));
}
