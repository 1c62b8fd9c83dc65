// A lost end may show in the memberships of one shard alone, whose daemon nobody with the right to repair has started (ADR 97).
import { Bucket, incarnationOf, JetStreamApi, type Link } from '@plane3/link';
import { done, type Outcome, parseRecord, type SpaceNames, spaceNames } from '@plane3/protocol';
import * as z from 'zod';
import type { EngineParts } from './engine.ts';

/** Of the state bucket, one for all shards. It is never removed: a repair ends the incarnation that it names. */
const KEY = 'end-lost';
const rowSchema = z.looseObject({ v: z.literal(1), incarnation: z.string() });

/** Of a shard that refuses with `end-lost`. Where it is not stored, its next start asks again. */
export async function askForRepair(p: EngineParts, incarnation: string | undefined): Promise<void> {
  if (p.shard.count === 1 || incarnation === undefined) return;
  const { vault, vaultWrites } = p.connections;
  const state = new Bucket(vault, vaultWrites, spaceNames(p.names.space).buckets.state);
  await state.put(KEY, Buffer.from(JSON.stringify({ v: 1, incarnation })));
}

/**
 * Whether a daemon of a space of several shards has refused with `end-lost`, and no `goOnBehindLostEnd` has followed.
 * Throws only what `links.get` throws.
 */
export async function isRepairWanted(links: {
  readonly names: SpaceNames;
  get(profile: 'operator-vault' | 'provisioner'): Promise<Link>;
}): Promise<Outcome<boolean>> {
  const { buckets, streams } = links.names;
  const row = await new Bucket(await links.get('operator-vault'), undefined, buckets.state).get(
    KEY,
  );
  if (row.kind !== 'done') return row;
  const asked = row.value && parseRecord(rowSchema, row.value.value);
  if (asked === undefined) return done(false);
  const info = await new JetStreamApi(await links.get('provisioner')).streamInfo(streams.chat);
  return info.kind === 'done' ? done(incarnationOf(info.value) === asked.incarnation) : info;
}
