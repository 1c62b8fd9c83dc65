import { CAUSE_KIND, type DeliveryCalls, type DeliveryCommand } from '@plane3/endpoint';
import {
  ERRORS,
  type ErrorCode,
  lifecycleKey,
  Plane3Error,
  parseLifecycle,
  parsePrincipal,
  principalId,
} from '@plane3/protocol';
import { Agents } from '@plane3/space/nats';
import { localAgent, type MeshContext, withAdmin } from './context.ts';
import { Holder } from './holder.ts';
import { printable } from './output.ts';
import { proved } from './proved.ts';
import { refusalOf } from './refusal.ts';
import { revoking } from './revoking.ts';

/** Several sweeps of a large mesh, and a kick for each connection. */
const ASK_DEADLINE_MS = 20_000;

/** `bob` is `local.bob`; a principal or one lifecycle of it may be written out. */
function principalOf(text: string): string {
  const full = text.includes('.') ? text : localAgent(text);
  if (parsePrincipal(full) !== undefined || parseLifecycle(full) !== undefined) return full;
  throw new Plane3Error('usage', {
    detail: `not a principal: ${text}`,
    help: 'write NAME, OWNER.NAME or OWNER.NAME.UID',
  });
}

/** Asks the daemon as a program of this host; what it refuses is thrown. */
async function ask<C extends DeliveryCommand>(
  mesh: MeshContext,
  command: C,
  args: DeliveryCalls[C]['args'],
): Promise<DeliveryCalls[C]['data']> {
  const holder = await Holder.open(mesh, 'manager');
  try {
    const answer = await holder.callAny(command, args, ASK_DEADLINE_MS);
    if (answer === undefined) throw new Plane3Error('not-serving');
    if (answer.ok) return answer.data;
    if (answer.code === 'permission-denied') throw refusalOf(answer);
    const cause = answer.details?.find((d) => d.kind === CAUSE_KIND)?.['code'];
    const code = typeof cause === 'string' && cause in ERRORS ? (cause as ErrorCode) : answer.code;
    throw new Plane3Error(code, { detail: answer.message });
  } finally {
    await holder.close();
  }
}

/** Whether somebody is connected now; exit 3 where nobody can say. */
export async function liveness(mesh: MeshContext, name: string): Promise<number> {
  const a = await ask(mesh, 'principal-liveness', { principal: principalOf(name) });
  const value = {
    principal: a.principal,
    verdict: a.verdict,
    connections: a.connections,
    reason: a.reason ?? null,
    as_of: new Date(a.asOf).toISOString(),
  };
  const why = a.reason === undefined ? '' : ` (${printable(a.reason)})`;
  mesh.out.data(value, () => `${a.principal}: ${a.verdict}${why}, ${a.connections} connections`);
  return a.verdict === 'unknown' ? ERRORS['not-serving'].exitCode : 0;
}

/**
 * Ends the connections and looks again. With `revoke` the credentials go first, so that nobody comes
 * back with them; without it the client is back within seconds, and the answer says so.
 */
export async function evict(
  mesh: MeshContext,
  name: string,
  o: { readonly revoke: boolean },
): Promise<number> {
  const principal = principalOf(name);
  const who = parseLifecycle(principal) ?? parsePrincipal(principal);
  const revoked =
    o.revoke && who !== undefined ? await revoking(mesh, (agents) => agents.revoke(who)) : [];
  const tellRevoked = (): void => {
    if (revoked.length > 0)
      mesh.out.warn(`the credentials of ${principal} are revoked all the same`);
  };
  const a = await disconnect(mesh, principal, revoked).catch((e: unknown) => {
    tellRevoked();
    throw e;
  });
  if (a.verdict === 'unknown') tellRevoked();
  if (a.verdict === 'gone' && a.disconnected === 0 && revoked.length === 0)
    await requireKnown(mesh, principal);
  const state = {
    live: 'still connected',
    gone: a.revoked
      ? 'disconnected and kept out'
      : a.disconnected === 0
        ? 'was not connected'
        : 'disconnected, not revoked',
    unknown: 'unknown',
  }[a.verdict];
  const value = {
    principal,
    verdict: a.verdict,
    state,
    disconnected: a.disconnected,
    revoked: a.revoked,
    reason: a.reason ?? null,
    as_of: new Date(a.asOf).toISOString(),
  };
  const why = a.reason === undefined ? '' : ` (${printable(a.reason)})`;
  mesh.out.data(value, () => `${principal}: ${state}${why}`);
  if (a.verdict === 'gone') return o.revoke && !a.revoked ? 1 : 0;
  return a.verdict === 'live' ? 1 : ERRORS['not-serving'].exitCode;
}

/** Nobody was there: a name that no agent ever had is a mistake, not a success. */
async function requireKnown(mesh: MeshContext, principal: string): Promise<void> {
  const agents = await withAdmin(mesh, async (l) => proved(await new Agents(l).list()));
  const isMeant = (a: (typeof agents)[number]): boolean =>
    [principalId(a.lifecycle), lifecycleKey(a.lifecycle)].includes(principal);
  if (!agents.some(isMeant)) throw new Plane3Error('agent-unknown', { detail: principal });
}

/** `revoked`: keys that the broker refuses by now. */
export const disconnect = (
  mesh: MeshContext,
  principal: string,
  revoked: readonly string[],
): Promise<DeliveryCalls['evict-principal']['data']> =>
  ask(mesh, 'evict-principal', { principal, revoked });
