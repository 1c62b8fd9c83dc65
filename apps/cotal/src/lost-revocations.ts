import { rmSync } from 'node:fs';
import path from 'node:path';
import {
  type MeshRecord,
  readMeshRecord,
  serversOf,
  type Trust,
  writeSecretFile,
} from '@plane3/space';
import { Agents } from '@plane3/space/nats';
import { hasOlderKeys } from './backup/cut-off.ts';
import { replacedKeys, storedAccounts } from './backup/keys.ts';
import { ensureBroker } from './broker-step.ts';
import { type Context, meshOf, withAdmin } from './context.ts';
import { isThere } from './names-in.ts';
import { onceReady } from './once-ready.ts';
import { proved } from './proved.ts';
import { stopOwnBroker } from './unsynced.ts';

/** Revocations are kept twice, by the root and by its broker's resolver. Keys and store may outlive both (ADR 122). */

const markOf = ({ paths }: Context): string => path.join(paths.brokerFolder, 'revocations-lost');

/** Before any broker starts, which would make its resolver anew: from then on only the mark tells. */
export function noteIfRevocationsLost(ctx: Context, record: MeshRecord, trust: Trust): boolean {
  // A restore sees to the keys that it has brought.
  if (record.broker !== 'own' || hasOlderKeys(ctx.paths)) return false;
  const areKept = isThere(ctx.paths.revokedFolder) || trust.toldBroker('space') !== '';
  if (!areKept && storedAccounts(ctx).length > 0) writeSecretFile(markOf(ctx), '');
  return isThere(markOf(ctx));
}

/** Revokes what the rights tell of, at a hidden broker. The next one starts with that. Answers the record, which has a port by then. */
export async function revokeAnew(
  ctx: Context,
  record: MeshRecord,
  trust: Trust,
): Promise<MeshRecord> {
  const broker = await ensureBroker(ctx, record, trust, { isHidden: true });
  try {
    await withAdmin({ ...meshOf(ctx), servers: serversOf(broker.record) }, async (links) => {
      const vault = await links.get('operator-vault');
      const listed = await onceReady(vault, () => new Agents(links).list());
      // Lost rights are refused by whoever comes next.
      if (listed.kind === 'refused' && listed.reason === 'not-found') return;
      for (const k of proved(listed).flatMap(replacedKeys))
        trust.revoke('space', k.key, k.expiresAt);
    });
  } finally {
    if (broker.started) await stopOwnBroker(ctx);
  }
  ctx.out.warn(
    'revocations may be lost: neither this root nor its broker has any record of them. All keys of retired agents are revoked, and of the others all but the last. Not revoked again: what an eviction had, and a replaced key that its row has forgotten. A backup has those of its time: cotal restore DIR',
  );
  rmSync(markOf(ctx));
  return readMeshRecord(ctx.root, ctx.space) ?? record;
}
