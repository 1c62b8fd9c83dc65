import {
  CONSUMER_LIST_TIMEOUT_MS,
  type ConsumerInfo,
  JetStreamApi,
  type Link,
  type StreamInfo,
} from '@plane3/link';
import { HISTORY_DURABLE_PREFIX, isPlane3Error, type Outcome, Plane3Error } from '@plane3/protocol';
import { replicasOf, type StreamCopy } from '@plane3/space';
import { type AdminLinks, isHeard } from '@plane3/space/nats';
import { LOOK_EVERY_MS, REAL_TIME, type Time } from '../once-ready.ts';
import { proved } from '../proved.ts';

/** A broker gives a transfer up after five seconds without a piece; the rest is slack. */
const ABANDONED_WITHIN_MS = 8_000;
/** A leader that was just elected has not heard of all yet. */
const PRESENT_WITHIN_MS = 3_000;
/** A follower counts as current until the leader hears it ask for the content. An unheard question it repeats after 5 s. */
const ASKED_WITHIN_MS = 8_000;
/** And again before it has stored the last. */
const SETTLE_MS = 2_000;
/** Followers that come no nearer within this have stopped. */
const PROGRESS_WITHIN_MS = 60_000;
const FOLLOWED_WITHIN_MS = 60 * 60_000;
/** A list asks every durable, and the brokers are busy. */
const LIST_EVERY_MS = 1_000;
const DELETE_TRIES_MAX = 3;
/** What a broker calls one that it has not heard of since its own start. */
const NAMELESS = 'Server name unknown';

/**
 * A cluster that gives up the transfer of an earlier restore removes the stream of that name, even one
 * that was put back meanwhile. Nothing shows such a transfer, and it may be of another root.
 */
export async function outwaitTransfers(
  link: Pick<Link, 'isClustered'>,
  time = REAL_TIME,
): Promise<void> {
  if (link.isClustered) await time.sleep(ABANDONED_WITHIN_MS);
}

/** A cluster deletes what an abandoned transfer has left without an answer: the next try proves it. */
export async function deleteStream(api: Pick<JetStreamApi, 'call'>, name: string): Promise<void> {
  const ask = () => api.call(`STREAM.DELETE.${name}`);
  let gone = await ask();
  for (let tries = 1; gone.kind === 'unknown' && tries < DELETE_TRIES_MAX; tries++)
    gone = await ask();
  if (gone.kind !== 'refused' || gone.reason !== 'not-found') proved(gone);
}

/** With fewer than three replicas what an abandoned transfer has left finds no leader, until its broker starts again. */
export function requireLed(info: Outcome<unknown>): void {
  if (info.kind !== 'unknown') return;
  throw new Plane3Error('broker-unreachable', {
    detail: info.cause,
    help: 'repeat the command; if that lasts after a restore that was cut off, first restart the brokers one after the other; else: cotal doctor',
  });
}

/** Asks the leader of one stream. */
export type Look = () => Promise<Outcome<StreamInfo>>;

function heardOf({ cluster }: StreamInfo): (string | undefined)[] {
  const followers = (cluster?.replicas ?? []).filter((p) => !p.offline && isHeard(p));
  return [cluster?.leader, ...followers.map((p) => p.name)];
}

function absentOf(info: StreamInfo, heard = heardOf(info)): string[] {
  const { name, num_replicas: replicas } = info.config;
  const peers = info.cluster?.replicas ?? [];
  if (peers.length < replicas - 1) return [`${name} lacks a broker`];
  const others = [...new Set(heard)].filter((n) => n && !n.startsWith(NAMELESS)).sort();
  return peers
    .filter((p) => !heard.includes(p.name))
    .map((p) =>
      p.name.startsWith(NAMELESS)
        ? `a broker of ${name} other than ${others.join(' and ')} is away`
        : `broker ${p.name} of ${name} is away`,
    );
}

/** The broker that gives a transfer up leaves that stream, and the others go on with an empty one. */
export const isRemnant = (info: StreamInfo): boolean =>
  info.state.last_seq === 0 && absentOf(info).length > 0;

/** In words, the first broker that these streams miss. One that answers for any of them is there. */
export async function absentPeer(
  looks: readonly Look[],
  time = REAL_TIME,
): Promise<string | undefined> {
  const untilMs = time.nowMs() + PRESENT_WITHIN_MS;
  for (;;) {
    const infos: StreamInfo[] = [];
    for (const look of looks) infos.push(proved(await look()));
    const heard = infos.flatMap(heardOf);
    const [absent] = infos.flatMap((info) => absentOf(info, heard));
    if (absent === undefined || time.nowMs() >= untilMs) return absent;
    await time.sleep(LOOK_EVERY_MS);
  }
}

/** A cluster deletes a stream while one of its brokers is away, and then cannot make it again. */
export async function requirePeers(looks: readonly Look[], time = REAL_TIME): Promise<void> {
  const absent = await absentPeer(looks, time);
  if (absent !== undefined)
    throw new Plane3Error('failed-precondition', {
      detail: `${absent}: no stream was changed`,
      help: 'start or replace that broker, then try again',
    });
}

/** A copy goes to the leader alone: until the others have fetched it, it is lost with that broker. */
export async function awaitFollowers(looks: readonly Look[], time = REAL_TIME): Promise<void> {
  const untilMs = time.nowMs() + FOLLOWED_WITHIN_MS;
  await time.sleep(ASKED_WITHIN_MS);
  for (const look of looks) await followed(look, untilMs, time);
  await time.sleep(SETTLE_MS);
  for (const look of looks) await followed(look, untilMs, time);
}

type Lister = () => Promise<Pick<JetStreamApi, 'consumerList'>>;

export const listerOf =
  (links: AdminLinks): Lister =>
  async () =>
    new JetStreamApi(await links.get('durable-mover'), { timeoutMs: CONSUMER_LIST_TIMEOUT_MS });

/**
 * A cluster places the durables of a copy after it has answered, and makes no other stream meanwhile.
 * Answers a warning: one agent's durable must not keep the mesh from coming back.
 */
export async function awaitRestoredDurables(
  lister: Lister,
  { name, role, head }: Pick<StreamCopy, 'name' | 'role' | 'head'>,
  time = REAL_TIME,
): Promise<string | undefined> {
  const replicas = replicasOf({ head });
  if (replicas === 1) return undefined;
  // The list grows as they are placed. Other streams count consumers that do not come back.
  const expected = role === 'dm' || role === 'task' ? Number(head.state['consumer_count'] ?? 0) : 0;
  try {
    await awaitDurables(lister, [name], { replicas, expected }, time);
    return undefined;
  } catch (e) {
    if (!isPlane3Error(e)) throw e;
    return `durables of ${name} may stand still after the loss of a broker: ${e.message}`;
  }
}

/**
 * nats-server 2.15 gives durables more replicas behind their stream, one after the other. Until then each stands still
 * without its first broker, and new consumers wait behind them.
 */
export async function awaitDurables(
  lister: Lister,
  streams: readonly string[],
  { replicas, expected = 0 }: { readonly replicas: number; readonly expected?: number },
  time = REAL_TIME,
): Promise<void> {
  const lacking = async (): Promise<string> => {
    let [left, begun, whole] = [0, 0, 0];
    for (const stream of streams) {
      const listed = await (await lister()).consumerList(stream, (c) => {
        if (!isAwaited(c.name)) return;
        if (isBeingPlaced(c)) begun++;
        if (isBeingPlaced(c) || lacksReplica(c, replicas)) left++;
        else whole++;
      });
      if (listed.kind === 'unknown') return listed.cause;
      left += proved(listed).silent.filter(isAwaited).length;
    }
    left = Math.max(left, expected - whole);
    // For the first half of the time only `begun` shows progress.
    return left === 0 ? '' : `${left} durables lack a replica, ${begun} are getting theirs`;
  };
  await untilFollowed(lacking, time);
}

/** An agent can change the replicas of its read of history again and again, which would pass for progress. */
const isAwaited = (name: string): boolean => !name.startsWith(HISTORY_DURABLE_PREFIX);

const isBeingPlaced = ({ cluster }: ConsumerInfo): boolean => 'desired' in (cluster ?? {});

function lacksReplica({ config, cluster }: ConsumerInfo, ofStream: number): boolean {
  const has = cluster?.leader ? 1 + (cluster.replicas ?? []).filter(isHeard).length : 1;
  return config.durable_name !== undefined && has < (config.num_replicas || ofStream);
}

function followed(look: Look, untilMs: number, time: Time): Promise<void> {
  const lacking = async (): Promise<string> => {
    const info = await look();
    return info.kind === 'unknown' ? info.cause : behindOf(proved(info)).join(', ');
  };
  return untilWhole(lacking, untilMs, LOOK_EVERY_MS, time);
}

/** For as long as followers may take. */
export const untilFollowed = (lacking: () => Promise<string>, time: Time): Promise<void> =>
  untilWhole(lacking, time.nowMs() + FOLLOWED_WITHIN_MS, LIST_EVERY_MS, time);

/** `lacking`: in words, which change with any progress; none at the end. */
async function untilWhole(
  lacking: () => Promise<string>,
  untilMs: number,
  everyMs: number,
  time: Time,
): Promise<void> {
  let last = { detail: '', sinceMs: 0 };
  for (;;) {
    const detail = await lacking();
    if (detail === '') return;
    if (detail !== last.detail) last = { detail, sinceMs: time.nowMs() };
    if (time.nowMs() >= Math.min(untilMs, last.sinceMs + PROGRESS_WITHIN_MS))
      throw new Plane3Error('failed-precondition', {
        detail,
        help: 'see that all brokers run and have room, then finish it: cotal restore DIR',
      });
    await time.sleep(everyMs);
  }
}

function behindOf(info: StreamInfo): string[] {
  const absent = absentOf(info);
  if (absent.length > 0) return absent;
  return (info.cluster?.replicas ?? [])
    .filter((p) => !p.current || p.lag)
    .map((p) => `broker ${p.name} lacks ${p.lag ?? 'some'} messages of ${info.config.name}`)
    .sort();
}
