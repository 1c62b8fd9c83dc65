// Consumers as the folders that an own broker keeps of them: what agents leave there outlasts its end (ADR 84).
import { rmSync } from 'node:fs';
import path from 'node:path';
import { bucketStream } from '@plane3/protocol';
import { streamSpecs, type Trust } from '@plane3/space';
import type { Context } from './context.ts';
import { foldersWithEmpty } from './store-files.ts';

const CONSUMERS = 'obs';
/** What a consumer is, and the checksum of that. */
const DESCRIPTION = ['meta.inf', 'meta.sum'];

/** Has a folder for each. `account`: its public key. */
export const consumersFolder = (store: string, account: string, stream: string): string =>
  path.join(store, 'jetstream', account, 'streams', stream, CONSUMERS);

export const isConsumersFolder = (folder: Buffer): boolean =>
  path.basename(folder.toString()) === CONSUMERS;

/**
 * Before the broker starts. A power cut leaves the description of a young consumer empty. The broker loads no such
 * consumer, and writes no description for the next of that name: that one would be lost at every start (ADR 96).
 */
export function removeTorn({ paths, names }: Context, trust: Trust): void {
  for (const { account, config } of streamSpecs(names)) {
    const folder = consumersFolder(paths.jetStreamFolder, trust.accountKey(account), config.name);
    for (const torn of foldersWithEmpty(folder, DESCRIPTION))
      rmSync(torn, { recursive: true, force: true });
  }
}

/**
 * Before the broker starts. An agent that knows the vault's key can make a consumer of its bucket of channels,
 * which would wake then and write over any row. Our own followers are in memory.
 */
export function removePlanted({ paths, names }: Context, trust: Trust): void {
  const stream = bucketStream(names.buckets.channels);
  const folder = consumersFolder(paths.jetStreamFolder, trust.accountKey('vault'), stream);
  rmSync(folder, { recursive: true, force: true });
}
