import { bucketStream } from '@plane3/protocol';
import type { World } from './world.ts';

/** Channels of which the copy that agents read says something else than the vault. */
export function wronglyDisplayed(world: World): string[] {
  const rowsOf = (account: 'space' | 'vault'): Map<string, unknown> => {
    const { streams } = world.account(account).jetstream;
    const rows = streams.get(bucketStream(world.names.buckets.channels))?.stream.shelf.all() ?? [];
    return new Map(rows.map((m) => [m.subject, m.body.length === 0 ? undefined : `${m.body}`]));
  };
  const [shown, meant] = [rowsOf('space'), rowsOf('vault')];
  return [...new Set(shown.keys()).union(meant)].filter((s) => shown.get(s) !== meant.get(s));
}
