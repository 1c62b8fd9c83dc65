import { rmSync } from 'node:fs';
import path from 'node:path';
import { Plane3Error } from '@plane3/protocol';
import {
  type MeshRecord,
  readMeshRecord,
  serversOf,
  type Trust,
  writeSecretFile,
} from '@plane3/space';
import { type AdminLinks, Agents } from '@plane3/space/nats';
import { hasOlderKeys } from './backup/cut-off.ts';
import { revokeReplacedKeys, storedAccounts } from './backup/keys.ts';
import { ensureBroker } from './broker-step.ts';
import { type Context, meshOf, withAdmin } from './context.ts';
import { wasStored } from './made-before.ts';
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
  const areKept = isThere(ctx.paths.revokedFolder) || trust.hasToldBroker('space');
  if (!areKept && (storedAccounts(ctx).length > 0 || wasStored(ctx.paths)))
    writeSecretFile(markOf(ctx), '');
  if (!isThere(markOf(ctx))) return false;
  ctx.out.warn(
    `revocations may be lost: a start has found neither ${ctx.paths.revokedFolder} nor a whole token in the resolver of the broker, and noted that in ${markOf(ctx)}`,
  );
  return true;
}

/**
 * Revokes what the rights tell of, at a hidden broker; the next one starts with that. Answers the record, which has a port by then.
 * @param mayLackRights they are being brought back, or given up: the mark stays until there are some
 */
export async function revokeAnew(
  ctx: Context,
  wanted: MeshRecord,
  trust: Trust,
  mayLackRights: boolean,
): Promise<MeshRecord> {
  // Another address is recorded by the start that proves it.
  const before = readMeshRecord(ctx.root, ctx.space);
  const broker = await ensureBroker(ctx, before ?? wanted, trust, { isHidden: true });
  const hidden = { ...meshOf(ctx), servers: serversOf(broker.record) };
  let hasRights: boolean;
  try {
    hasRights = await withAdmin(hidden, revokeByRights);
  } finally {
    if (broker.started) await stopOwnBroker(ctx);
  }
  if (hasRights) {
    ctx.out.warn(
      'all keys of retired agents are revoked again, and of the others all but the last; not what an eviction had revoked, nor a replaced key that its row has forgotten. A backup has those of its time: cotal restore DIR',
    );
    rmSync(markOf(ctx));
  } else if (!mayLackRights)
    throw new Plane3Error('stream-missing', {
      detail: `the broker has no rights that could tell who was revoked; see ${ctx.paths.brokerLog}`,
      help: 'bring back the last backup: cotal restore DIR; or let in every key that was ever given out: cotal up --accept-recreated',
    });
  return before === undefined ? (readMeshRecord(ctx.root, ctx.space) ?? wanted) : wanted;
}

/** Once rights are made anew: they will never tell of the keys of before. */
export function giveUpLostRevocations(ctx: Context): void {
  if (!isThere(markOf(ctx))) return;
  ctx.out.warn('revocations and rights are given up: every key that was ever given out is let in');
  rmSync(markOf(ctx));
}

/** `false`: the broker has no rights. */
async function revokeByRights(links: AdminLinks): Promise<boolean> {
  const listed = await onceReady(await links.get('operator-vault'), () => new Agents(links).list());
  if (listed.kind === 'refused' && listed.reason === 'not-found') return false;
  revokeReplacedKeys(links, proved(listed));
  return true;
}
