import { setTimeout as sleep } from 'node:timers/promises';
import {
  type ApiRefusal,
  type ConsumerInfo,
  isByLeader,
  JetStreamApi,
  type NamedConsumerConfig,
} from '@plane3/link';
import {
  directDurable,
  directDurableConfig,
  done,
  handOverDurable,
  historyDurable,
  type Lifecycle,
  type Outcome,
  roleDurable,
  roleDurableConfig,
  type SpaceNames,
  unknown,
} from '@plane3/protocol';
import { takeBack } from './agent-durables.ts';
import { endHiddenReads } from './hidden-reads.ts';
import type { AdminLinks } from './links.ts';

/** The broker works on several calls at once, so a later one overtakes. The largest that an agent can send took 90 ms. */
const CALLS_LAND_WITHIN_MS = 300;

/**
 * Ends what the keys of these members have begun, and what goes on without them: a read of history is judged when it is
 * made and never again, and a pull may wait for ever in another's inbox. Only after the keys are revoked (ADR 78).
 */
export async function endReads(
  links: AdminLinks,
  members: readonly Lifecycle[],
): Promise<Outcome<void, ApiRefusal>> {
  const api = new JetStreamApi(await links.get('deprovisioner'));
  // Once the first is answered the broker has begun all that those keys asked for.
  for (const waitMs of members.length === 0 ? [] : [0, CALLS_LAND_WITHIN_MS]) {
    await sleep(waitMs);
    for (const member of members) {
      const history = await api.consumerDelete(links.names.streams.chat, historyDurable(member));
      if (history.kind !== 'done') return history;
    }
  }
  for (const member of members)
    for (const { stream, name } of pulledDurables(links.names, member)) {
      const found = await withWaitingPulls(api, stream, name);
      if (found.kind !== 'done') return found;
      if (found.value === undefined) continue;
      const ended = await endByRemoval(links, member, found.value);
      if (ended.kind !== 'done') return ended;
    }
  const hidden = await endHiddenReads(links);
  return hidden.kind === 'done' ? done(undefined) : hidden;
}

/**
 * Ends all pulls that wait at the durable of a role, for nobody can tell whose one is. Whoever waits is told
 * `409 Consumer Deleted`, and tasks that are not confirmed come again; the stream keeps them meanwhile (ADR 79).
 */
export async function endTaskPulls(
  links: AdminLinks,
  role: string,
): Promise<Outcome<unknown, ApiRefusal>> {
  const { task } = links.names.streams;
  const config = roleDurableConfig(links.names, role);
  const maker = new JetStreamApi(await links.get('provisioner'));
  const remover = new JetStreamApi(await links.get('deprovisioner'));
  const found = await leadersInfo(maker, task, config.durable_name);
  if (found.kind === 'done' && found.value.num_waiting === 0) return found;
  // One that is missing may be of an act that was cut off just below.
  if (found.kind === 'unknown' || (found.kind === 'refused' && found.reason !== 'not-found'))
    return found;
  const gone = await remover.consumerDelete(task, config.durable_name);
  return gone.kind === 'done' ? maker.durableCreate(task, config as NamedConsumerConfig) : gone;
}

/** How many wait at the durable of a role, by its leader. */
export async function countTaskPulls(
  links: AdminLinks,
  role: string,
): Promise<Outcome<number, ApiRefusal>> {
  const api = new JetStreamApi(await links.get('provisioner'));
  const found = await leadersInfo(api, links.names.streams.task, roleDurable(role));
  if (found.kind === 'refused' && found.reason === 'not-found') return done(0);
  return found.kind === 'done' ? done(found.value.num_waiting) : found;
}

/** Pulls wait at the leader. A broker that has yet to make its replica answers too, with all zeros (ADR 113). */
async function leadersInfo(
  api: JetStreamApi,
  stream: string,
  name: string,
): Promise<Outcome<ConsumerInfo, ApiRefusal>> {
  const found = await api.consumerInfo(stream, name);
  if (found.kind !== 'done' || !api.isClustered || isByLeader(found.value)) return found;
  // A single broker may name a cluster, and names no leader either.
  const info = await api.streamInfo(stream);
  const isSingle = info.kind === 'done' && info.value.config.num_replicas === 1;
  return isSingle ? found : unknown(`the leader of ${name} has not answered`);
}

/** One whose inbox went with its connection does not count. Only the end of the durable ends the others. */
export async function withWaitingPulls(api: JetStreamApi, stream: string, name: string) {
  const found = await leadersInfo(api, stream, name);
  if (found.kind === 'refused' && found.reason === 'not-found') return done(undefined);
  return found.kind === 'done' && found.value.num_waiting === 0 ? done(undefined) : found;
}

/** Those at which only the member's keys may pull. */
export const pulledDurables = ({ streams }: SpaceNames, member: Lifecycle) => [
  { stream: streams.dlv, name: handOverDurable(member) },
  { stream: streams.dm, name: directDurable(member) },
];

/**
 * Ends the pulls at one of those. That for hand-overs the daemon, or the next credential, makes again. That for direct
 * messages is made again behind what was confirmed, as `onRemoving` is told beforehand; cut off in between, the next
 * credential makes it from the lifecycle's begin.
 */
export async function endByRemoval(
  links: AdminLinks,
  member: Lifecycle,
  { stream_name: stream, name, config, ack_floor: floor }: ConsumerInfo,
  onRemoving?: (again: NamedConsumerConfig) => void,
): Promise<Outcome<unknown, ApiRefusal>> {
  const api = new JetStreamApi(await links.get('deprovisioner'));
  if (stream === links.names.streams.dlv) {
    const purged = await takeBack(links, member, 'deprovisioner');
    return purged.kind === 'done' ? api.consumerDelete(stream, name) : purged;
  }
  const frontier = Math.max((config.opt_start_seq ?? 1) - 1, floor.stream_seq);
  const maker = new JetStreamApi(await links.get('provisioner'));
  const again = directDurableConfig(links.names, member, frontier) as NamedConsumerConfig;
  onRemoving?.(again);
  const gone = await api.consumerDelete(stream, name);
  return gone.kind === 'done' ? maker.durableCreate(stream, again) : gone;
}
