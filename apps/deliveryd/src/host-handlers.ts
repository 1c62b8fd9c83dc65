import { CAUSE_KIND, type DeliveryHandlers, type HandlerResult } from '@plane3/endpoint';
import type { Target, Verdict } from '@plane3/observer-check';
import { type NotDone, parseLifecycle, parsePrincipal } from '@plane3/protocol';
import { storeProof } from './fingerprint.ts';
import { no, yes } from './handler-results.ts';
import type { Logger } from './log.ts';
import { MESH_CREDENTIALS, type Mesh } from './mesh.ts';
import type { Observation, ObservationRefusal } from './observation.ts';
import type { StandingLinks } from './standing-links.ts';

export interface HostParts {
  readonly mesh: Mesh;
  readonly standing: StandingLinks;
  readonly observation: Observation;
  /** False while a term is being built: a connection is not to be changed under it (I55). */
  readonly isReady: () => boolean;
  readonly log: Logger;
}

const targetOf = (text: string): Target | undefined => parseLifecycle(text) ?? parsePrincipal(text);
const NO_PRINCIPAL = 'not a principal <owner>.<actor>, nor a lifecycle of one';

function notDone(o: NotDone<ObservationRefusal>): HandlerResult<never> {
  if (o.kind === 'unknown') return no('unavailable', o.cause, 'unknown');
  return {
    ok: false,
    code: 'failed-precondition',
    message: `${o.reason}: ${o.detail}`,
    details: [{ kind: CAUSE_KIND, code: o.reason }],
    outcome: 'not-executed',
  };
}

const told = (v: Verdict) => ({
  verdict: v.kind,
  ...(v.kind === 'unknown' ? { reason: v.reason.slice(0, 1_024) } : {}),
});

/** The commands of host programs (wire contract section 6): the same through every term. */
export function hostHandlers(p: HostParts): DeliveryHandlers {
  return {
    'principal-liveness': async (_, { principal }) => {
      const target = targetOf(principal);
      if (target === undefined) return no('bad-request', NO_PRINCIPAL);
      const answer = await p.observation.liveness(target);
      if (answer.kind !== 'done') return notDone(answer);
      const connections = answer.value.kind === 'live' ? answer.value.connections.length : 0;
      return yes({ principal, ...told(answer.value), connections, asOf: Date.now() });
    },
    'evict-principal': async (_, { principal, revoked = [] }) => {
      const target = targetOf(principal);
      if (target === undefined) return no('bad-request', NO_PRINCIPAL);
      const answer = await p.observation.evict(target, revoked);
      if (answer.kind !== 'done') return notDone(answer);
      const { verdict, ...facts } = answer.value;
      p.log.info(
        {
          event: 'principal.evicted',
          component: 'observer',
          principal,
          ...told(verdict),
          ...facts,
        },
        facts.revoked ? 'kept out' : 'not kept out',
      );
      return yes({ principal, ...told(verdict), ...facts, asOf: Date.now() });
    },
    'reload-creds': async () => {
      if (!p.isReady()) return no('failed-precondition', 'starting, nothing adopted');
      return yes({ credentials: await p.standing.reload() });
    },
    'store-identity': async (_, { challenge, proof, where }) => {
      const files = MESH_CREDENTIALS.map((name) => p.mesh[name]());
      const same = proof === storeProof({ role: 'renewer', challenge, files });
      const own = MESH_CREDENTIALS.map((name) => p.mesh.where(name)).join(', ');
      if (!same)
        p.log.error(
          { event: 'store.differs', component: 'credentials', reads: own, renewer: where },
          'the renewer writes another store than this daemon reads',
        );
      const answer = storeProof({ role: 'daemon', challenge, files });
      return yes({ proof: answer, where: own, same });
    },
  };
}
