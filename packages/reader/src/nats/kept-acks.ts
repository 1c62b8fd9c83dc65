import type { JetStreamApi } from '@plane3/link';
import {
  BROKER_HEADERS,
  done,
  handOverDurable,
  type Outcome,
  parseLifecycle,
  parseSentAck,
  type SpaceNames,
} from '@plane3/protocol';
import { type AckSeen, detailOf, payloadOf } from '../confirmation.ts';
import type { StoredCopy } from '../ports.ts';

const NONE = done(undefined);

/**
 * The last ack of a copy in the stream that keeps them (ADR 36). An agent can have the broker write
 * there, and push out what lies there; a space may lack the stream, a credential the right. All that
 * comes to "none", which costs one more hand-over and loses nothing.
 */
export async function keptAckOf(
  api: JetStreamApi,
  { streams }: SpaceNames,
  { member, copySeq, storedNs }: StoredCopy,
): Promise<Outcome<AckSeen | undefined, never>> {
  const lifecycle = parseLifecycle(member);
  if (lifecycle === undefined) return NONE;
  const durable = handOverDurable(lifecycle);
  const last = await api.lastOf(streams.acks, `$JS.ACK.${streams.dlv}.${durable}.*.${copySeq}.>`);
  if (last.kind === 'unknown') return last;
  const m = last.kind === 'done' ? last.value : undefined;
  if (m === undefined || parseSentAck(m.subject)?.storedNs !== storedNs) return NONE;
  // The broker stores its own statuses without the status: an empty ack may be anybody's doing.
  if (m.body.length === 0) return NONE;
  if (BROKER_HEADERS.some((name) => m.header(name) !== undefined)) return NONE;
  const ack = { durable, seq: copySeq, storedNs, payload: payloadOf(m.body) };
  const detail = detailOf(m.body);
  return done(detail === undefined ? ack : { detail, ...ack });
}
