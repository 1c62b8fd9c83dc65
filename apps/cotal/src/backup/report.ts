import type { BackupSet, StreamCopy } from '@plane3/space';
import type { Context } from '../context.ts';
import { ago, NOTHING_DONE } from '../output.ts';

export interface Restored {
  readonly name: string;
  readonly messages: number;
  readonly last_seq: number;
  readonly result: 'restored' | 'kept' | 'would-restore';
}

/** Says what a restore has done, and answers its exit code. */
export function report(
  ctx: Context,
  set: BackupSet,
  { dryRun, wasCutOff }: { readonly dryRun?: boolean; readonly wasCutOff?: boolean },
  streams: readonly Restored[],
  withKeys = false,
): number {
  const value = { taken_at: new Date(set.takenAt).toISOString(), streams };
  const changed = streams.filter((s) => s.result !== 'kept');
  const names = [...(withKeys ? ['the keys'] : []), ...changed.map((s) => s.name)];
  // One that was to go back may have been cut off before it deleted anything.
  const nothing = wasCutOff ? 'nothing is left of the restore that was cut off' : 'nothing to do';
  const what = changed.length === streams.length ? 'everything' : names.join(', ');
  const when = `${value.taken_at}, ${ago(Date.now() - set.takenAt)} old`;
  ctx.out.data(value, () =>
    ctx.out.runnable(
      names.length === 0
        ? `${nothing}: the mesh has all of it, as new or newer. To go back all the same: cotal restore DIR --older`
        : `${dryRun ? 'would bring back' : 'brought back'} ${what} as of ${when}` +
            (dryRun ? '' : '\neach was read back; now: cotal up'),
    ),
  );
  return names.length === 0 && !wasCutOff ? NOTHING_DONE : 0;
}

export const told = (s: StreamCopy, result: Restored['result']): Restored => ({
  name: s.name,
  messages: s.head.state.messages,
  last_seq: s.head.state.last_seq,
  result,
});
