import type { StreamSpec } from '@plane3/space';
import { type AdminLinks, requireWhole, verifyStreams } from '@plane3/space/nats';
import { proved } from '../proved.ts';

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
