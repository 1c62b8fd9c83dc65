import { setTimeout as sleep } from 'node:timers/promises';
import { Bucket, JetStreamApi, type Link } from '@plane3/link';
import {
  done,
  inboxCursorFilter,
  type Outcome,
  Plane3Error,
  parseRecord,
  refused,
  type SpaceNames,
} from '@plane3/protocol';
import * as z from 'zod';
import type { Connections } from './connections.ts';
import { must } from './must.ts';
import type { Settings } from './settings.ts';
import { SHARDS_MAX } from './shard.ts';

/** Key of the state bucket. */
const KEY = 'shards';
/** Two daemons that start a new space at a time; the second finds what the first wrote. */
const ATTEMPTS_MAX = 3;
const ELECTION_PAUSE_MS = 1_000;

const recordSchema = z.looseObject({
  v: z.literal(1),
  count: z.number().int().min(1).max(SHARDS_MAX),
});

/** `undefined`: no daemon has served the space yet, or none that wrote it down. */
export async function readShardCount(state: Bucket): Promise<Outcome<number | undefined>> {
  const found = await state.get(KEY);
  if (found.kind !== 'done' || found.value === undefined) return found as Outcome<undefined>;
  const count = parseRecord(recordSchema, found.value.value)?.count;
  return count === undefined ? refused('rejected', `${KEY} in the state bucket`) : done(count);
}

/**
 * How many shards the space has: the first daemon that ever serves it decides, for good. With
 * another count the same member would be served twice. `shards` unset: what the space says, else 1.
 */
export async function shardCount(
  c: Pick<Connections, 'vault' | 'vaultWrites'>,
  names: SpaceNames,
  { shards: wanted, shard = [], standby }: Pick<Settings, 'shards' | 'shard' | 'standby'>,
): Promise<number> {
  const named = [...shard, ...standby];
  const bucket = new Bucket(c.vault, c.vaultWrites, names.buckets.state);
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const count = must('shards', await readShardCount(bucket));
    if (count !== undefined) return having(named, asWanted(count, wanted));
    const first = having(named, countFrom(await servedShards(c.vault, names), wanted));
    const record = new TextEncoder().encode(JSON.stringify({ v: 1, count: first }));
    const written = await bucket.put(KEY, record, 0);
    if (written.kind === 'done') return first;
    if (written.kind === 'unknown') await sleep(ELECTION_PAUSE_MS);
    else if (written.reason !== 'wrong-sequence') must('shards', written);
  }
  throw new Plane3Error('broker-unreachable', { detail: 'the number of shards cannot be read' });
}

/** @throws Plane3Error `settings-invalid` for a shard that the space has not */
function having(named: readonly number[], count: number): number {
  const none = named.find((i) => i >= count);
  if (none === undefined) return count;
  throw new Plane3Error('settings-invalid', {
    detail: `shard ${none}: the space has ${count}, numbered from 0`,
  });
}

/** The shards that were served already each have a cursor; answers the highest number and one. */
async function servedShards(vault: Link, names: SpaceNames): Promise<number> {
  const subjectsFilter = inboxCursorFilter(names.prefix);
  const { inbox } = names.streams;
  const info = must('cursors', await new JetStreamApi(vault).streamInfo(inbox, { subjectsFilter }));
  const served = Object.keys(info.state.subjects ?? {}).map((s) => Number(s.split('.').at(-1)));
  return Math.max(0, ...served.map((shard) => shard + 1));
}

/** Nothing says how many there are: with fewer than there were, members would lose posts in silence. */
function countFrom(served: number, wanted: number | undefined): number {
  if (served === 0) return wanted ?? 1;
  // Served before this was written down: by one daemon, as one shard.
  if (served === 1) return asWanted(1, wanted);
  if (wanted !== undefined && wanted >= served) return wanted;
  throw new Plane3Error('settings-invalid', {
    detail: `the record of how many shards the space has is lost; it had ${served} or more`,
    help: 'say how many it had: cotal up --shards N',
  });
}

/** @throws Plane3Error `settings-invalid` where the space has another number than the wanted one */
export function asWanted(count: number, wanted: number | undefined): number {
  if (wanted === undefined || wanted === count) return count;
  throw new Plane3Error('settings-invalid', {
    detail: `--shards ${wanted}: the space has ${count}, which its first daemon fixed`,
    help: 'leave --shards away',
  });
}
