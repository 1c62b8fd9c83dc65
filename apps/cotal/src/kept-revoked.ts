import {
  causeOf,
  isPlane3Error,
  type Outcome,
  Plane3Error,
  type Principal,
  unknown,
} from '@plane3/protocol';
import { type Trust, TrustStore } from '@plane3/space';
import {
  type AdminLinks,
  Agents,
  endForbiddenReads,
  LatePulls,
  type LatePullsLook,
  missedRevocations,
} from '@plane3/space/nats';
import type { MeshContext } from './context.ts';
import { onceReady } from './once-ready.ts';
import { proved } from './proved.ts';

/** What commands do so that a revoked key stays out, and what it has begun ends (ADR 75, 76, 155). */

/** Reads a file for each. */
export const revokedIn = (trust: Trust): string[] => Object.keys(trust.revocations('space'));

export const hasRevoked = (trust: Trust): boolean => revokedIn(trust).length > 0;

/** Why this root does not know whom it has revoked; `undefined`: it does, or has no keys. */
export function unreadRevocations({ root, space }: MeshContext): string | undefined {
  try {
    new TrustStore(root).open(space).revocations('space');
    return undefined;
  } catch (e) {
    if (isPlane3Error(e) && e.code === 'credential-missing') return undefined;
    return `no broker is told of revoked keys (${(e as Error).message}): cotal doctor`;
  }
}

/** Once the streams are there. It keeps no daemon from starting. */
export async function endReadsOfRevoked({ out }: MeshContext, links: AdminLinks): Promise<void> {
  if (!hasRevoked(links.trust)) return;
  const ended = await endForbiddenReads(links).catch((e: unknown) => {
    if (!isPlane3Error(e)) throw e;
    return unknown(e.message);
  });
  if (ended.kind !== 'done')
    out.warn(`a read of history that a revoked key has begun may go on: ${causeOf(ended)}`);
  else if (ended.value > 0) out.warn(`ended ${ended.value} reads of history that no rights cover`);
}

/** An own broker may have missed the push of a command that was killed; one elsewhere must take pushes at all. */
export async function requireRevoked(
  { out, record }: MeshContext,
  links: AdminLinks,
): Promise<void> {
  if (record.broker === 'own' && !hasRevoked(links.trust)) return;
  try {
    const missed = await tellMissed(links);
    const count = missed.length;
    if (count > 0)
      out.warn(
        record.broker === 'own'
          ? `the broker had not been told of ${count} revoked keys, and refuses them now; repeat the command that was cut off`
          : `the broker had forgotten ${count} revoked keys, and refuses them again; keep the folder of its resolver`,
      );
    // Before a daemon hands over again. The keys stay noted, for the manager to see that all brokers refuse them.
    const pulls = new LatePulls(1);
    pulls.add([...missed, ...notedKeys(links.trust, (why) => out.warn(why))]);
    const failed = pulls.isDue ? failureOf(await pulls.look(links)) : undefined;
    if (failed !== undefined) out.warn(failed);
  } catch (e) {
    if (!isPlane3Error(e) || (e.code !== 'credential-refused' && e.code !== 'conflict')) throw e;
    // To deliver nothing would keep no revoked key out.
    out.warn(
      e.code === 'conflict'
        ? `the broker lets revoked keys in, and could not be told: ${e.message}`
        : 'the broker refuses the $SYS key of this root, so it may let revoked keys in: cotal doctor',
    );
  }
}

/** Before a backup, which has what the root has recorded. It keeps none from being made. */
export async function learnRevoked({ out, paths }: MeshContext, links: AdminLinks): Promise<void> {
  const { trust } = links;
  const why = await missedKeys(links).then(
    () => {
      const known = revokedIn(trust); // first: another command may revoke in between
      const recorded = new Set(trust.revokedKeys());
      const areAll = known.every((key) => recorded.has(key));
      return areAll ? undefined : `${paths.revokedFolder} takes no file`;
    },
    (e: Error) => e.message,
  );
  if (why !== undefined)
    out.warn(`the backup may lack revocations that only the broker knows of: ${why}`);
}

/** Before a key is used again: a broker elsewhere may serve other roots too. Its silence keeps no credential from being renewed. */
export async function learnOfOtherRoots(
  mesh: MeshContext,
  links: AdminLinks,
  who: Principal,
): Promise<void> {
  if (mesh.record.broker === 'own') return;
  const known = await new Agents(links).find(who);
  if (known.kind !== 'done' || known.value === undefined) return; // the act tells of either
  await missedKeys(links).catch((e: Error) =>
    mesh.out.warn(
      `if another root has revoked its key, the new credential is refused: ${e.message}`,
    ),
  );
}

/** Answers the revoked keys that the broker had let in. */
export async function tellMissed(links: AdminLinks): Promise<string[]> {
  const missed = await missedKeys(links);
  if (missed.length > 0) proved(await links.push('space'));
  return missed;
}

/** The revoked keys that the broker lets in. Those that only it knows of are recorded. */
export async function missedKeys(links: AdminLinks): Promise<string[]> {
  const link = await links.get('claims-pusher');
  const missed = await onceReady(link, () =>
    missedRevocations(link, links.trust, { learns: true }),
  );
  if (missed.kind === 'unknown')
    throw new Plane3Error('broker-unreachable', {
      detail: `it does not say whom it refuses: ${missed.cause}`,
      help: 'no key can be revoked unless its configuration has: resolver { type: full }',
    });
  return proved(missed);
}

/** Those that a broker may have let in. None where the notes cannot be read: that must stop no revocation and no start. */
export function notedKeys(trust: Trust, onUnread: (why: string) => void): string[] {
  try {
    return trust.letIn.list();
  } catch (e) {
    onUnread(
      `a pull that a revoked key has left may go on (${(e as Error).message}); make that folder readable`,
    );
    return [];
  }
}

/** What a look for late pulls has left undone, in words. Without the rights there are no durables either. */
export function failureOf(look: Outcome<LatePullsLook>): string | undefined {
  const failed = look.kind === 'done' ? look.value.failed : look;
  if (failed === undefined || (look.kind === 'refused' && look.reason === 'not-found'))
    return undefined;
  const member = look.kind === 'done' ? look.value.failed?.member : undefined;
  const where = member === undefined ? '' : ` at a durable of ${member.actor}`;
  return `a pull that a revoked key has left may go on${where} (${causeOf(failed)}); the manager tries until it is ended`;
}
