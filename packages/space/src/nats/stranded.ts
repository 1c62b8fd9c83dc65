// A broker whose disk fails for a stream stops following it, and goes on leading its consumers: they give out
// nothing new, and no election comes (ADR 105).
import { setTimeout as sleep } from 'node:timers/promises';
import {
  CONSUMER_LIST_TIMEOUT_MS,
  followersOf,
  JetStreamApi,
  type Link,
  type StreamInfo,
} from '@plane3/link';
import { streamsWithDurables } from '../grants/operator.ts';
import { streamSpecs } from '../streams.ts';
import { isHeard } from './followers.ts';
import type { AdminLinks } from './links.ts';

/** A follower answers each second. */
const SILENT_AFTER_NS = 5e9;
const MOVES_AT_ONCE = 32;
/** A stream without a leader answers nothing, and somebody waits for a status. */
const LOOK = { timeoutMs: 1_000 };
/** A broker that starts joins one stream after the other. */
const LOOK_AGAIN_MS = 3_000;

export interface Stranded {
  readonly stream: string;
  /** Those that its leader does not hear. */
  readonly brokers: readonly string[];
  /** Replicated consumers that one of them leads. */
  readonly found: number;
  /** Those of them that have stepped down. */
  readonly moved: number;
}

/**
 * Has the leader of a stream lead each durable that a silent replica of it leads. Answers the streams that had any.
 * To be repeated: what gets no answer is passed over, and such a broker can be elected again. Throws what `links.get` throws.
 */
export async function moveStranded(links: AdminLinks): Promise<Stranded[]> {
  const link = await links.get('durable-mover');
  const all = await Promise.all(streamsWithDurables(links.names).map((s) => moveOf(link, s)));
  return all.filter((s) => s !== undefined);
}

async function moveOf(link: Link, stream: string): Promise<Stranded | undefined> {
  const api = new JetStreamApi(link);
  const info = await api.streamInfo(stream);
  if (info.kind !== 'done') return undefined;
  const brokers = silentReplicas(info.value);
  if (brokers.length === 0) return undefined;
  const names: string[] = [];
  const patient = new JetStreamApi(link, { timeoutMs: CONSUMER_LIST_TIMEOUT_MS });
  await patient.consumerList(stream, ({ name, cluster }) => {
    if (cluster?.replicas?.length && brokers.includes(cluster.leader ?? '')) names.push(name);
  });
  // That one has applied whatever was taken back (ADR 52).
  const move = (name: string) => api.consumerStepDown(stream, name, info.value.cluster?.leader);
  let moved = 0;
  for (let i = 0; i < names.length; i += MOVES_AT_ONCE) {
    const answers = await Promise.all(names.slice(i, i + MOVES_AT_ONCE).map(move));
    moved += answers.filter((o) => o.kind === 'done').length;
  }
  return names.length === 0 ? undefined : { stream, brokers, found: names.length, moved };
}

export interface StuckReplica {
  readonly broker: string;
  /** One that it has left. */
  readonly stream: string;
}

/**
 * A broker of a cluster that follows some streams of the space and not another, whatever its health says. One that
 * starts slowly may look so too. Throws only what `links.get` throws.
 */
export async function stuckReplica(links: AdminLinks): Promise<StuckReplica | undefined> {
  if ((await lookForStuck(links)) === undefined) return undefined;
  await sleep(LOOK_AGAIN_MS);
  return lookForStuck(links);
}

async function lookForStuck(links: AdminLinks): Promise<StuckReplica | undefined> {
  const infos = await Promise.all(
    streamSpecs(links.names).map(async ({ account, config }) => {
      const link = await links.provisionerOf(account);
      return new JetStreamApi(link, LOOK).streamInfo(config.name);
    }),
  );
  return stuckAmong(infos.flatMap((o) => (o.kind === 'done' ? [o.value] : [])));
}

export function stuckAmong(streams: readonly StreamInfo[]): StuckReplica | undefined {
  // Not `heardOf`: a new leader counts a dead follower among those.
  const runs = (broker: string) =>
    streams.some(
      (s) =>
        s.cluster?.leader === broker ||
        s.cluster?.replicas?.some((p) => p.name === broker && isHeard(p)),
    );
  return streams
    .flatMap((s) => silentReplicas(s).map((broker) => ({ broker, stream: s.config.name })))
    .find(({ broker }) => runs(broker));
}

/** None where the leader hears no majority: then it is the one that is cut off. One that is known to be down leads nothing. */
export function silentReplicas(info: StreamInfo): string[] {
  const all = followersOf(info);
  const silent = all.filter((f) => f.silentNs > SILENT_AFTER_NS).map((f) => f.name);
  const isUp = (name: string) => info.cluster?.replicas?.some((p) => p.name === name && !p.offline);
  return 2 * silent.length > all.length ? [] : silent.filter(isUp);
}
