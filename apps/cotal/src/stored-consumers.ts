// Consumers as the folders that an own broker keeps of them: what agents leave there outlasts its end (ADR 84).
import { rmSync } from 'node:fs';
import path from 'node:path';
import { bucketStream } from '@plane3/protocol';
import type { Trust } from '@plane3/space';
import type { Context } from './context.ts';
import { streamFolder } from './store-files.ts';

const CONSUMERS = 'obs';

/** Has a folder for each. `account`: its public key. */
export const consumersFolder = (store: string, account: string, stream: string): string =>
  path.join(streamFolder(store, account, stream), CONSUMERS);

export const isConsumersFolder = (folder: Buffer): boolean =>
  path.basename(folder.toString()) === CONSUMERS;

/**
 * Before the broker starts. An agent that knows the vault's key can make a consumer of its bucket of channels,
 * which would wake then and write over any row. Those of the agents' own buckets can call the API until it
 * answers nobody (ADR 104). Our own followers are in memory.
 */
export function removePlanted({ paths, names }: Context, trust: Trust): void {
  const { channels, presence } = names.buckets;
  for (const [account, bucket] of [
    ['vault', channels],
    ['space', channels],
    ['space', presence],
  ] as const) {
    const folder = consumersFolder(
      paths.jetStreamFolder,
      trust.accountKey(account),
      bucketStream(bucket),
    );
    rmSync(folder, { recursive: true, force: true });
  }
}
