import type { Logger } from '@plane3/deliveryd';
import { pause } from '@plane3/link';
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
  holdsOldBars,
  LatePulls,
  type LatePullsLook,
  missedRevocations,
  unheardBrokers,
} from '@plane3/space/nats';
import { type MeshContext, withAdmin } from './context.ts';
import { KeysLetIn } from './keys-let-in.ts';
import { onceReady } from './once-ready.ts';
import { otherRootRefusal } from './other-root.ts';
import { proved } from './proved.ts';
import { ReadsDue } from './reads-due.ts';

/** What `up` and the manager do so that a revoked key stays out, and what it has begun ends (ADR 75, 76, 154). */

/** For so long a revoked key can be used at a broker that has forgotten it. */
const REVOCATIONS_LOOK_MS = 5_000;
/** A broker that is back takes about a second to learn of the revocations, and a look may come sooner. */
const PULLS_LOOKS = 2;
const SOME_BROKER = '';

export const hasRevoked = (trust: Trust): boolean =>
  Object.keys(trust.revocations('space')).length > 0;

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
    const keys = await tellMissed(links);
    const missed = keys.length;
    if (missed === 0) return;
    out.warn(
      record.broker === 'own'
        ? `the broker had not been told of ${missed} revoked keys, and refuses them now; repeat the command that was cut off`
        : `the broker had forgotten ${missed} revoked keys, and refuses them again; keep the folder of its resolver`,
    );
    const pulls = new LatePulls(1);
    pulls.add(keys);
    const failed = failureOf(await pulls.look(links));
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
      const known = Object.keys(trust.revocations('space')); // first: another command may revoke in between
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
async function missedKeys(links: AdminLinks): Promise<string[]> {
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

/** What a look for late pulls has left undone, in words. Without the rights there are no durables either. */
function failureOf(look: Outcome<LatePullsLook>): string | undefined {
  const failed = look.kind === 'done' ? look.value.failed : look;
  if (failed === undefined || (look.kind === 'refused' && look.reason === 'not-found'))
    return undefined;
  const agent = (look.kind === 'done' && look.value.failed?.member.actor) || 'NAME';
  return `a pull that a revoked key has left may go on (${causeOf(failed)}); to end it: cotal agent set ${agent}`;
}

/** The manager's part, until it stops: nobody runs `up` when a broker elsewhere starts again, or a read is begun late. */
export async function keepRevoked(
  mesh: MeshContext,
  log: Logger,
  stop: AbortSignal,
): Promise<void> {
  const isOwn = mesh.record.broker === 'own';
  const due = new ReadsDue();
  const letIn = new KeysLetIn();
  const pulls = new LatePulls(PULLS_LOOKS);
  let arePullsFailing = false;
  let isPushFailing = false;
  /** The last look has proved that the broker refuses all. */
  let isTold = false;
  const revokeAgain = async (links: AdminLinks): Promise<boolean> => {
    const keys = await missedKeys(links);
    if (keys.length === 0) {
      isPushFailing = false;
      return true;
    }
    const pushed = await links.push('space').catch((e: Error) => unknown(e.message));
    const told = { component: 'manager', keys: keys.length };
    if (pushed.kind === 'done') {
      due.hurry();
      letIn.add(keys);
      log.warn({ event: 'manager.revoked-again', ...told }, 'revoked again');
    } else if (!isPushFailing)
      log.error(
        { event: 'manager.not-revoked', ...told, reason: causeOf(pushed) },
        'revoked keys may get in',
      );
    isPushFailing = pushed.kind !== 'done';
    return !isPushFailing;
  };
  const endReads = async (links: AdminLinks): Promise<void> => {
    const reads = await endForbiddenReads(links);
    if (reads.kind !== 'unknown' || isOwn) due.looked(performance.now(), reads);
    if (reads.kind === 'refused')
      log.error({ event: 'manager.read-stays', component: 'manager' }, reads.detail);
    else if (reads.kind === 'done' && reads.value > 0)
      log.warn(
        { event: 'manager.reads-ended', component: 'manager', reads: reads.value },
        'ended reads',
      );
    const old = await holdsOldBars(await links.get('claims-pusher'), links.trust);
    if (old.kind === 'done' && old.value) await links.push('space'); // or at the next look
  };
  const endPulls = async (links: AdminLinks): Promise<void> => {
    const looked = await pulls.look(links);
    const durables = looked.kind === 'done' ? looked.value.ended : 0;
    if (durables > 0)
      log.warn({ event: 'manager.pulls-ended', component: 'manager', durables }, 'ended pulls');
    const failed = failureOf(looked);
    if (failed !== undefined && !arePullsFailing)
      log.warn({ event: 'manager.pull-stays', component: 'manager' }, failed);
    arePullsFailing = failed !== undefined;
  };
  const look = async (links: AdminLinks): Promise<void> => {
    // An own broker forgets none, but a command may be killed before its push. Reads are ended also where this fails.
    isTold = await (isOwn ? revokeAgain(links).catch(() => false) : revokeAgain(links));
    if (due.awaitsBroker || due.isDue(performance.now())) {
      const unheard = await unheardBrokers(links);
      // No answer comes while the one that has gone is replaced as leader.
      const away = unheard.kind === 'done' ? unheard.value : [SOME_BROKER];
      due.away(away);
      letIn.away(away, Object.keys(links.trust.revocations('space')));
    }
    if (due.isDue(performance.now())) await endReads(links);
    pulls.add(letIn.take());
    if (pulls.isDue) await endPulls(links);
  };
  // While ours is dead the broker of a copy may have its address: each would take on the other's revocations (ADR 81).
  const isOurs = async () =>
    (await otherRootRefusal(mesh.root, mesh.space, 'manager')) === undefined;
  let told: string | undefined;
  for (; !stop.aborted; await pause(REVOCATIONS_LOOK_MS, stop))
    try {
      const trust = new TrustStore(mesh.root).open(mesh.space);
      const revoked = Object.keys(trust.revocations('space'));
      const isDue = !isTold || due.isDue(performance.now()) || letIn.isAny || pulls.isDue;
      if (revoked.length > 0 && (!isOwn || (isDue && (await isOurs()))))
        await withAdmin(mesh, look, trust);
      // For the next look, when its command is through.
      due.revoked(revoked);
      letIn.revoked(revoked);
      told = undefined;
    } catch (e) {
      // That the broker is away the renewal tells, and `cotal doctor` what it still lets in.
      if (!isPlane3Error(e) || e.code !== 'credential-unreadable' || e.message === told) continue;
      told = e.message;
      log.error(
        { event: 'manager.revocations-unread', component: 'manager', reason: told },
        e.help,
      );
    }
}
