import { setTimeout as sleep } from 'node:timers/promises';
import { type ApiRefusal, JetStreamApi, type Link } from '@plane3/link';
import {
  atLeast,
  done,
  HISTORY_DURABLE_PREFIX,
  type Outcome,
  refused,
  unknown,
} from '@plane3/protocol';
import * as z from 'zod';
import { noPostFilter } from '../grants/operator.ts';
import { isHeard } from './followers.ts';
import type { AdminLinks } from './links.ts';

/**
 * An agent can make its read of history as brokers make the consumer of a mirror (`direct`). No list shows such a one,
 * it may bear any suffix, and a cluster does not know it. Only `$SYS` is told of it (ADR 78, 88).
 */

const ANSWERS_WITHIN_MS = 5_000;
/** Each takes a question of its own, and an agent can make any number. */
const ENDING_MS_MAX = 20_000;
/** The broker that holds one learns of its end after the one that answers. */
const LOOK_AGAIN_MS = 100;
/** A stand-in of an act that was cut off ends by itself. */
const STAND_IN_IDLE_NANOS = 30e9;
/** Before it an agent can lock a consumer of a cluster so that our question stops `$SYS`, and every revocation with it. */
export const CLUSTER_ASKED_FROM = '2.15.1';

export interface HiddenRead {
  readonly name: string;
  /** That holds it, and forgets it when it is started again. */
  readonly broker: string;
}

const named = z.array(z.object({ name: z.string() })).default([]);
const peerSchema = z.object({ name: z.string(), active: z.number(), current: z.boolean() });
const streamSchema = z.object({
  name: z.string(),
  cluster: z
    .object({ leader: z.string().optional(), replicas: z.array(peerSchema).default([]) })
    .optional(),
  consumer_detail: named,
  direct_consumer_detail: named,
});
const answerSchema = z.object({
  server: z.object({ name: z.string() }),
  /** `null`: a broker of the cluster that keeps no streams. */
  data: z.object({ stream_detail: z.array(streamSchema).default([]) }).nullish(),
});
type StreamDetail = z.infer<typeof streamSchema>;

/** Of each broker that holds some, one at least. */
export async function hiddenReads(links: AdminLinks): Promise<Outcome<HiddenRead[], ApiRefusal>> {
  const where = await whereToAsk(links);
  if (where.kind !== 'done') return where;
  const all = where.value === 'nowhere' ? done([]) : await unlisted(links, where.value);
  return all.kind === 'done' ? done(all.value.filter(isOfAgent)) : all;
}

/**
 * Ends them all, whoever's they are: no honest client makes any, and on 2.14.0 one hides the next. Answers how many.
 * `rejected`: the time is over and one is left, which a new start of its broker ends.
 */
export async function endHiddenReads(links: AdminLinks): Promise<Outcome<number, ApiRefusal>> {
  const where = await whereToAsk(links);
  if (where.kind !== 'done') return where;
  if (where.value === 'nowhere') return done(0);
  const untilMs = performance.now() + ENDING_MS_MAX;
  const tried = new Set<string>();
  // Also where the stream has one replica.
  const { isClustered, serverVersion } = await links.get('claims-pusher');
  const takesStandIns = isClustered && atLeast(serverVersion, CLUSTER_ASKED_FROM);
  for (;;) {
    const found = await unlisted(links, where.value);
    if (found.kind !== 'done') return found;
    const open = where.value === 'cluster' ? found.value.filter(isOfAgent) : found.value;
    if (open.length === 0 || performance.now() >= untilMs) {
      const stays = open.find(isOfAgent);
      return stays === undefined ? done(tried.size) : refused('rejected', cannotEnd(stays));
    }
    if (open.every(({ name }) => tried.has(name))) await sleep(LOOK_AGAIN_MS);
    const api = new JetStreamApi(await links.get('deprovisioner'));
    for (const read of open) {
      if (performance.now() >= untilMs) break;
      // No answer proves no outage: an agent can keep its own from having a leader. The next look tells.
      const ended = await api.consumerDelete(links.names.streams.chat, read.name);
      if (takesStandIns && isOfAgent(read) && ended.kind === 'done' && !ended.value)
        await endByStandIn(links, api, read.name);
      tried.add(read.name);
    }
  }
}

/**
 * A cluster deletes only what it has assigned, and then each broker ends whatever it holds under that name.
 * The assignment stands also where the holder refuses it, so what the creation answers tells nothing.
 */
async function endByStandIn(links: AdminLinks, api: JetStreamApi, name: string): Promise<void> {
  const { names } = links;
  await new JetStreamApi(await links.get('provisioner')).consumerCreate(names.streams.chat, {
    name,
    filter_subject: noPostFilter(names),
    num_replicas: 1,
    inactive_threshold: STAND_IN_IDLE_NANOS,
  });
  await api.consumerDelete(names.streams.chat, name);
}

/**
 * Those with a replica of the channel stream that its leader does not hear: they are not asked.
 * By name, for how many ms; `Infinity` where this leader never has.
 */
export async function unheardBrokers(
  links: AdminLinks,
): Promise<Outcome<Map<string, number>, ApiRefusal>> {
  if (!(await links.get('claims-pusher')).isClustered) return done(new Map());
  const info = await channelStream(links);
  if (info.kind !== 'done') return info;
  const { replicas = [] } = info.value.cluster ?? {};
  const unheard = replicas.filter((p) => !isHeard(p));
  return done(new Map(unheard.map((p) => [p.name, p.active / 1e6 || Infinity])));
}

const channelStream = async (links: AdminLinks) =>
  new JetStreamApi(await links.get('provisioner')).streamInfo(links.names.streams.chat);

/** Where the channel stream lies. `nowhere`: on a cluster that must not be asked. */
type Where = 'one broker' | 'cluster' | 'nowhere';

async function whereToAsk(links: AdminLinks): Promise<Outcome<Where, ApiRefusal>> {
  const link = await links.get('claims-pusher');
  if (!link.isClustered) return done('one broker');
  const info = await channelStream(links);
  if (info.kind !== 'done') return info;
  if (info.value.config.num_replicas === 1) return done('one broker');
  return done(atLeast(link.serverVersion, CLUSTER_ASKED_FROM) ? 'cluster' : 'nowhere');
}

/** A real mirror's is none, and is made again by that mirror. */
const isOfAgent = ({ name }: HiddenRead): boolean => name.startsWith(HISTORY_DURABLE_PREFIX);

const cannotEnd = ({ name, broker }: HiddenRead): string =>
  `the read of history ${name} goes on, whatever its rights: retire that agent, start broker ${broker} again, and repeat this`;

async function unlisted(links: AdminLinks, where: Where): Promise<Outcome<HiddenRead[], never>> {
  const link = await links.get('claims-pusher');
  const subject = `$SYS.REQ.ACCOUNT.${links.trust.accountKey('space')}.JSZ`;
  const held = await holdersOf(link, subject, links.names.streams.chat, where).catch(
    () => undefined,
  );
  if (held === undefined)
    return unknown(
      'not every broker says which reads of history it holds; where that lasts, start them again',
    );
  return done(
    [...held].flatMap(([broker, stream]) => {
      // 2.14.0 puts the listed ones before the one that it tells of. By place: an agent can have its own be both.
      const { consumer_detail: listed, direct_consumer_detail: told } = stream;
      const isBehind =
        told.length === listed.length + 1 && listed.every((c, n) => c.name === told[n]?.name);
      const own = isBehind ? told.slice(-1) : told;
      return own.map(({ name }) => ({ name, broker }));
    }),
  );
}

/** By broker, once the leader has answered and all whom it hears. */
async function holdersOf(
  link: Link,
  subject: string,
  stream: string,
  where: Where,
): Promise<ReadonlyMap<string, StreamDetail> | undefined> {
  const asked = JSON.stringify({ streams: true, consumer: true, direct_consumer: true });
  const held = new Map<string, StreamDetail>();
  let awaited: string[] | undefined;
  for await (const m of await link.nc.requestMany(subject, asked, { maxWait: ANSWERS_WITHIN_MS })) {
    const { server, data } = answerSchema.parse(m.json());
    const detail = data?.stream_detail.find((s) => s.name === stream);
    if (detail === undefined && data && !link.isClustered) return held;
    if (detail === undefined) continue;
    held.set(server.name, detail);
    const { leader, replicas = [] } = detail.cluster ?? {};
    // One that is not heard would not be heard by us either. It may still get posts, and give them out (ADR 88).
    const heard = replicas.filter(isHeard).map((p) => p.name);
    // One that has just started takes itself for the leader, of no replicas; one that wakes, of some that it does not hear.
    const leads = leader === server.name && heard.length > 0 && 2 * heard.length >= replicas.length;
    if (leads || where === 'one broker') awaited = heard;
    if (awaited?.every((name) => held.has(name))) return held;
  }
  return undefined;
}
