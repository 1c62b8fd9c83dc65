import { existsSync, rmSync } from 'node:fs';
import { Plane3Error } from '@plane3/protocol';
import { type SpacePaths, type StreamSpec, writeSecretFile } from '@plane3/space';
import { type AdminLinks, requireWhole, verifyStreams } from '@plane3/space/nats';
import { proved } from '../proved.ts';

/** For as long as no stream can say so: keys without streams look like a mesh that is yet to begin. */
export const markRoot = (paths: SpacePaths): void => writeSecretFile(paths.restoreMark, '');

export const unmarkRoot = (paths: SpacePaths): void => rmSync(paths.restoreMark, { force: true });

export const isRootMarked = (paths: SpacePaths): boolean => existsSync(paths.restoreMark);

export function requireRootFinished(paths: SpacePaths): void {
  if (!isRootMarked(paths)) return;
  throw new Plane3Error('failed-precondition', {
    detail: `a restore into ${paths.root} was cut off`,
    help: 'finish it: cotal restore DIR',
  });
}

/**
 * Before anything is made: a new channel stream would acknowledge posts that the rest of the restore
 * destroys. Only streams of the vault bear the mark.
 */
export async function requireStreamsFinished(
  links: AdminLinks,
  specs: readonly StreamSpec[],
): Promise<void> {
  const ofVault = specs.filter((s) => s.account === 'vault');
  const reports = proved(await verifyStreams(await links.get('provisioner-vault'), ofVault));
  requireWhole(reports.filter((r) => r.kind === 'unfinished'));
}
