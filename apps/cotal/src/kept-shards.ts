import { existsSync, readFileSync, rmSync } from 'node:fs';
import { writeSecretFile } from '@plane3/space';
import type { Context } from './context.ts';

/** The first daemon fixes the number of shards for good, so what a first `up` was told is kept until a start is through. */
export async function keepingShards<T>(
  { paths, out }: Context,
  { said, isNew }: { readonly said: number | undefined; readonly isNew: boolean },
  start: (shards: number | undefined) => Promise<T>,
): Promise<T> {
  const file = `${paths.meshRecord}.shards`;
  const kept = existsSync(file) ? Number(readFileSync(file, 'utf8')) : undefined;
  if (said !== undefined && (isNew || kept !== undefined)) writeSecretFile(file, `${said}\n`);
  if (said === undefined && kept !== undefined)
    out.note(`--shards ${kept}, as a start that did not finish was told (${file})`);
  const started = await start(said ?? kept);
  rmSync(file, { force: true });
  return started;
}
