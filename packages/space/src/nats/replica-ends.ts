// How far each broker of a cluster has a stream. Its leader, and its own health, call one current that lacks gigabytes (ADR 129).
import { incarnationMark } from '@plane3/link';
import { atLeast } from '@plane3/protocol';
import * as z from 'zod';
import { RESTORING } from '../stream-compare.ts';
import { ACCOUNTS } from '../trust.ts';
import { askAll } from './ask-all.ts';
import { CLUSTER_ASKED_FROM } from './hidden-reads.ts';
import type { AdminLinks } from './links.ts';

const QUESTION = JSON.stringify({ streams: true, config: true });

const answerSchema = z.object({
  server: z.object({ name: z.string() }),
  data: z.object({
    stream_detail: z.array(
      z.object({
        name: z.string(),
        config: z.object({
          num_replicas: z.number(),
          metadata: z.record(z.string(), z.string()).optional(),
        }),
        state: z.object({ last_seq: z.number() }),
        cluster: z.object({ leader: z.string().optional() }).optional(),
      }),
    ),
  }),
});

/** One stream at one broker. */
export interface ReplicaEnd {
  readonly account: string;
  readonly stream: string;
  readonly replicas: number;
  readonly broker: string;
  readonly lastSeq: number;
  /** By its own word. */
  readonly isLeader: boolean;
  /** It bears the mark of a restore that is not finished. */
  readonly isRestoring: boolean;
}

/** In a fixed order, by the brokers that answer in time; `undefined` where it is no cluster, or must not be asked. Throws only what `links.get` throws. */
export async function replicaEnds(links: AdminLinks): Promise<ReplicaEnd[] | undefined> {
  const link = await links.get('health-reader');
  if (!link.isClustered || !atLeast(link.serverVersion, CLUSTER_ASKED_FROM)) return undefined;
  const ends: ReplicaEnd[] = [];
  const ask = async (account: (typeof ACCOUNTS)[number]): Promise<void> => {
    const subject = `$SYS.REQ.ACCOUNT.${links.trust.accountKey(account)}.JSZ`;
    // A broker without a stream of that account answers in another form.
    for await (const answer of askAll(link, subject, QUESTION, answerSchema)) {
      const broker = answer.server.name;
      for (const { name: stream, config, state, cluster } of answer.data.stream_detail)
        ends.push({
          account,
          stream,
          replicas: config.num_replicas,
          broker,
          lastSeq: state.last_seq,
          isLeader: cluster?.leader === broker,
          isRestoring: Object.entries(incarnationMark(RESTORING)).every(
            ([key, mark]) => config.metadata?.[key] === mark,
          ),
        });
    }
  };
  await Promise.all(ACCOUNTS.filter((a) => a !== 'system').map(ask));
  const placeOf = (e: ReplicaEnd): string => `${e.account} ${e.stream} ${e.broker}`;
  return ends.sort((a, b) => placeOf(a).localeCompare(placeOf(b)));
}

const ofSameStream = (one: ReplicaEnd, all: readonly ReplicaEnd[]): ReplicaEnd[] =>
  all.filter((e) => e.account === one.account && e.stream === one.stream);

/**
 * In words, which change only as it catches up: a replica that has not `now` what its leader had `before`. Under load
 * each is behind for a moment, so those have to be of different times, unless they find nothing.
 */
export function replicaBehind(
  before: readonly ReplicaEnd[],
  now: readonly ReplicaEnd[],
): string | undefined {
  for (const end of before) {
    const { stream, replicas, lastSeq, isLeader } = end;
    const ends = ofSameStream(end, now);
    if (ends.length < replicas)
      return `${ends.length} of ${replicas} brokers say that they have ${stream}`;
    if (!ends.some((e) => e.isLeader)) return `${stream} has no leader`;
    const behind = isLeader && ends.find((e) => e.lastSeq < lastSeq);
    if (behind)
      return `broker ${behind.broker} has ${stream} up to ${behind.lastSeq} of ${lastSeq}`;
  }
  return undefined;
}

/** The same for one that had more than its leader has now. No wait mends that (ADR 47). */
export function replicaAhead(
  before: readonly ReplicaEnd[],
  now: readonly ReplicaEnd[],
): string | undefined {
  for (const end of before) {
    const leaders = ofSameStream(end, now).filter((e) => e.isLeader);
    if (leaders.length > 0 && leaders.every((e) => e.lastSeq < end.lastSeq))
      return `broker ${end.broker} has more of ${end.stream} than its leader, as after a power cut of the others, and needs an empty store`;
  }
  return undefined;
}
