// A revoked key that a broker lets in for a moment can leave a pull in another's inbox, and that waits for ever (ADR 154).
import { type ApiRefusal, heardOf, JetStreamApi } from '@plane3/link';
import {
  directDurable,
  done,
  handOverDurable,
  type Lifecycle,
  type NotDone,
  type Outcome,
  unknown,
} from '@plane3/protocol';
import { isLiving } from '../lives.ts';
import type { AgentRefusal } from './agent-refusal.ts';
import { Agents } from './agents.ts';
import { endDirectPulls, endHandOverPulls, withWaitingPulls } from './end-reads.ts';
import type { AdminLinks } from './links.ts';

const AGENTS_AT_ONCE = 32;

export interface LatePulls {
  /** Durables whose pulls were ended. */
  readonly ended: number;
  /** Those of the keys for which it has to be repeated, each with why. */
  readonly left: ReadonlyMap<string, NotDone>;
}

/**
 * Ends every pull that waits at the durables of the living agents whose keys these were. Nobody can tell whose a pull
 * is, so those of their new keys end too: only for keys that a broker may have let in behind their revocation.
 */
export async function endLatePulls(
  links: AdminLinks,
  keys: readonly string[],
): Promise<Outcome<LatePulls, AgentRefusal>> {
  const agents = await new Agents(links).list();
  if (agents.kind !== 'done') return agents;
  const asked = new Set(keys);
  const theirs = agents.value
    .filter(isLiving)
    .map(({ lifecycle, row }) => ({ lifecycle, own: row.keys.filter((k) => asked.has(k.key)) }))
    .filter(({ own }) => own.length > 0);
  let ended = 0;
  const left = new Map<string, NotDone>();
  for (let i = 0; i < theirs.length; i += AGENTS_AT_ONCE)
    await Promise.all(
      theirs.slice(i, i + AGENTS_AT_ONCE).map(async ({ lifecycle, own }) => {
        for (const o of await endPulls(links, lifecycle))
          if (o.kind !== 'done') for (const { key } of own) left.set(key, o);
          else if (o.value !== undefined) ended++;
      }),
    );
  return done({ ended, left });
}

/** Of each durable; `undefined`: none waited there. An election keeps what is confirmed, and cannot leave the durable missing. */
async function endPulls(
  links: AdminLinks,
  member: Lifecycle,
): Promise<Outcome<unknown, ApiRefusal>[]> {
  const api = new JetStreamApi(await links.get('deprovisioner'));
  const { dlv, dm } = links.names.streams;
  const durables = [
    { stream: dlv, name: handOverDurable(member), remove: endHandOverPulls },
    { stream: dm, name: directDurable(member), remove: endDirectPulls },
  ];
  return Promise.all(
    durables.map(async ({ stream, name, remove }) => {
      const found = await withWaitingPulls(api, stream, name);
      if (found.kind !== 'done' || found.value === undefined) return found;
      if (!found.value.cluster?.replicas?.length) return remove(links, api, member);
      const mover = new JetStreamApi(await links.get('durable-mover'));
      const info = await mover.streamInfo(stream);
      if (info.kind !== 'done') return info;
      // The broker that is just back may still hold copies that were taken back (ADR 123).
      const { leader, replicas = [] } = info.value.cluster ?? {};
      const level = [leader, ...replicas.filter((p) => p.current && !p.lag).map((p) => p.name)];
      const followers = heardOf(found.value).slice(1);
      const successor = level.find((broker) => followers.includes(broker ?? ''));
      if (successor === undefined) return unknown(`no other broker is fit to lead ${name}`);
      return mover.consumerStepDown(stream, name, successor);
    }),
  );
}
