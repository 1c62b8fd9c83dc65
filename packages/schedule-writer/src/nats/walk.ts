import {
  type ConsumerConfig,
  isUncounted,
  type JetStreamApi,
  type Link,
  type Msg,
  Puller,
  type StreamInfo,
} from '@plane3/link';
import { done, type NotDone, unknown, WALK_CONSUMER_PREFIX } from '@plane3/protocol';
import type { Position } from '../model.ts';
import type { Walked, WalkRefusal } from '../ports.ts';

/** Messages of one pull: handled in one go, so they bound how long others wait. */
const PAGE = 500;
/** A page that stays short means that messages went meanwhile. */
const PAGE_WAIT_MS = 1_000;
/** The broker removes the consumer of a walk that is over after this time. */
const ABANDONED_AFTER_NS = 10_000_000_000;
const NS_DIGITS_IN_MS = 6;

export interface WalkOrder {
  readonly stream: string;
  readonly filter: string;
  readonly after?: Position | undefined;
  /** Without `after`: only what was stored since; milliseconds since the epoch. */
  readonly sinceMs?: number;
  readonly upToSeq?: number;
}

export interface WalkedMessage {
  readonly m: Msg;
  readonly seq: number;
  readonly storedMs: number;
}

/**
 * Reads everything that a stream holds for a filter, through a consumer that nobody acknowledges.
 * After each page it rests for as long as the page took, so that it never takes more than half of
 * the process; about 50,000 messages a second.
 */
export async function walk(
  link: Link,
  api: JetStreamApi,
  order: WalkOrder,
  onMessage: (w: WalkedMessage) => void,
): Promise<Walked> {
  const { stream } = order;
  const info = await api.streamInfo(stream);
  if (info.kind !== 'done') return translated(info);
  const { created, state } = info.value;
  const end = { created: String(created), seq: state.last_seq };
  const consumer = WALK_CONSUMER_PREFIX + crypto.randomUUID().replaceAll('-', '');
  const start = startOf(order, info.value);
  if (start.opt_start_seq !== undefined && start.opt_start_seq > state.last_seq) return done(end);
  const config = {
    name: consumer,
    filter_subject: order.filter,
    ack_policy: 'none',
    mem_storage: true,
    num_replicas: 1,
    inactive_threshold: ABANDONED_AFTER_NS,
    ...start,
  } as Parameters<JetStreamApi['consumerCreate']>[1];
  const made = await api.consumerCreate(stream, config);
  if (made.kind !== 'done') return translated(made);
  const puller = await Puller.open(link, { stream, consumer });
  if (puller.kind !== 'done') return puller;
  const upToSeq = order.upToSeq ?? Number.POSITIVE_INFINITY;
  try {
    let left = made.value.num_pending;
    let seq = Math.min(made.value.delivered.stream_seq, end.seq);
    while (left > 0 && seq < upToSeq) {
      const beganMs = performance.now();
      const pulled = await puller.value.pull(Math.min(left, PAGE), PAGE_WAIT_MS, (m, from) => {
        seq = from.seq;
        if (isUncounted(m.subject)) left++;
        const storedMs = Number(from.storedNs.slice(0, -NS_DIGITS_IN_MS));
        if (seq <= upToSeq) onMessage({ m, seq, storedMs });
      });
      if (pulled.kind !== 'done') return pulled;
      if (pulled.value === 0) {
        // Either the rest went meanwhile, or the broker was held up until the pull was over. Made
        // once more the consumer is the same one, and tells.
        const rest = await api.consumerCreate(stream, config);
        if (rest.kind !== 'done') return translated(rest);
        if (rest.value.num_pending === 0) break;
        return unknown(`${rest.value.num_pending} messages of ${stream} did not come`);
      }
      left -= pulled.value;
      await new Promise((ok) => setTimeout(ok, performance.now() - beganMs));
    }
    for (let readSeq = seq, endSeq = Math.min(end.seq, upToSeq); readSeq < endSeq;) {
      const next = await api.nextOf(stream, order.filter, readSeq + 1);
      if (next.kind !== 'done') return translated(next);
      if (next.value === undefined || next.value.seq > endSeq) break;
      if (!isUncounted(next.value.subject))
        return unknown(`a replica of ${stream} lags: it ends at ${seq}`);
      readSeq = next.value.seq;
    }
    return done({ created: end.created, seq: Math.max(end.seq, seq) });
  } finally {
    puller.value.close();
  }
}

function startOf(order: WalkOrder, { created, state }: StreamInfo): Partial<ConsumerConfig> {
  const { after, sinceMs } = order;
  const continues =
    after !== undefined && after.created === String(created) && after.seq <= state.last_seq;
  const start = continues
    ? { deliver_policy: 'by_start_sequence', opt_start_seq: after.seq + 1 }
    : sinceMs !== undefined
      ? { deliver_policy: 'by_start_time', opt_start_time: new Date(sinceMs).toISOString() }
      : { deliver_policy: 'all' };
  return start as Partial<ConsumerConfig>;
}

const refusalOf = (reason: string): WalkRefusal =>
  reason === 'permission-denied' || reason === 'not-found' ? reason : 'rejected';

const translated = (o: NotDone): Walked =>
  o.kind === 'unknown' ? o : { ...o, reason: refusalOf(o.reason) };
