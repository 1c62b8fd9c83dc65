import { setTimeout as sleep } from 'node:timers/promises';
import { BucketView } from '@plane3/link';
import { parseLifecycle, parseRecord, presenceSchema } from '@plane3/protocol';
import type { PresenceSeen } from '@plane3/reader/nats';
import type { EngineParts } from './engine.ts';

const AGAIN_MS = 1_000;

export const presenceOf = ({ connections, names }: EngineParts): BucketView<PresenceSeen> =>
  new BucketView(connections.space, names.buckets.presence, { parse: readPresence });

/** Only what is needed, and bounded: an agent's record of 1 MB can take 20 MB once it is parsed. */
export function readPresence(bytes: Uint8Array, key: string): PresenceSeen | undefined {
  const record = parseRecord(presenceSchema, bytes);
  if (record?.card.id !== key) return undefined;
  const { status, lifecycleUid, handOver } = record;
  if (parseLifecycle(`${key}.${lifecycleUid}`) === undefined) return undefined;
  return {
    card: { id: key },
    status,
    lifecycleUid,
    handOver: handOver === 'direct' ? handOver : undefined,
  };
}

/** It says when something is handed over, never whether: no start waits for it or fails with it. */
export async function followPresence(
  view: BucketView<PresenceSeen>,
  isStopped: () => boolean,
): Promise<void> {
  while (!isStopped() && (await view.start()).kind !== 'done')
    await sleep(AGAIN_MS, undefined, { ref: false });
}
