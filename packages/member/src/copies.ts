import { hasBrokerHeader } from '@plane3/endpoint';
import {
  type ChannelMessage,
  type DirectMessage,
  decodeFrame,
  HEADER,
  handOverSubject,
  judgeDirect,
  judgePost,
  type Lifecycle,
  type Message,
  parseAck,
  parsePrincipal,
  principalId,
} from '@plane3/protocol';

/** What arrives, judged before anything looks at it (wire contract sections 3 and 5). Pure. */
export interface RawCopy {
  /** The stored subject, not the one it was delivered on. */
  readonly subject: string;
  /** Empty without one. */
  readonly reply: string;
  readonly body: Uint8Array;
  readonly headerNames: readonly string[];
  header(name: string): string | undefined;
}

export interface LiveCopy {
  readonly kind: 'post';
  readonly channel: string;
  readonly from: string;
  readonly message: ChannelMessage;
  /** As it came, without headers. */
  readonly bytes: number;
}
export type LiveVerdict = LiveCopy | { readonly kind: 'drop'; readonly reason: 'invalid' | 'own' };

/**
 * A live frame. Anybody may have a consumer of its own deliver to the subject of a channel: that comes
 * under its stored subject, of whichever channel and age, and only its reply tells it from a post.
 */
export function judgeLive(prefix: string, member: Lifecycle, raw: RawCopy): LiveVerdict {
  if (raw.reply.startsWith('$JS.ACK.')) return { kind: 'drop', reason: 'invalid' };
  return judgeHeard(prefix, member, raw);
}

/** Live or of the history: what is no post is dropped, and so is what the own principal wrote. */
export function judgeHeard(prefix: string, member: Lifecycle, raw: RawCopy): LiveVerdict {
  const verdict = judgePost(prefix, raw.subject, raw.body, raw.headerNames);
  if (verdict.kind !== 'post') return { kind: 'drop', reason: 'invalid' };
  const from = principalId(verdict.from);
  if (from === principalId(member)) return { kind: 'drop', reason: 'own' };
  const { channel, message } = verdict;
  return { kind: 'post', channel, from, message, bytes: raw.body.length };
}

export interface DurableCopy extends LiveCopy {
  readonly seq: number | undefined;
  readonly redelivered: boolean;
}
/** Never to be handed over again: it is nothing for this member. */
interface Terminate {
  readonly kind: 'terminate';
  readonly reason: string;
}
export type FrameVerdict = DurableCopy | Terminate;

/** A direct message, from the own durable on the stream of direct messages. */
export interface DirectCopy {
  readonly kind: 'direct';
  readonly channel: undefined;
  readonly from: string;
  readonly message: DirectMessage;
  readonly bytes: number;
  /** In the stream of direct messages. */
  readonly seq: number | undefined;
  readonly redelivered: boolean;
}

const terminate = (reason: string): Terminate => ({ kind: 'terminate', reason });

/** A copy of the own hand-over durable. `ack` is its acknowledgement subject. */
export function judgeFrame(
  prefix: string,
  member: Lifecycle,
  raw: RawCopy,
  ack: string,
): FrameVerdict {
  if (raw.subject !== handOverSubject(prefix, member)) return terminate('another subject');
  if (hasBrokerHeader(raw.headerNames)) return terminate('headers of the broker');
  if (raw.header(HEADER.frame) !== '1') return terminate('no frame header');
  const frame = decodeFrame(raw.body);
  if (frame === undefined) return terminate('no frame');
  const from = frame.msg.from.id;
  if (parsePrincipal(from) === undefined) return terminate('no real sender');
  const seq = Number(raw.header(HEADER.seq));
  const deliveries = parseAck(ack)?.deliveries ?? 1;
  return {
    kind: 'post',
    channel: frame.channel,
    from,
    message: frame.msg,
    bytes: raw.body.length,
    seq: Number.isSafeInteger(seq) && seq > 0 ? seq : undefined,
    redelivered: deliveries > 1 || raw.header(HEADER.redelivered) === '1',
  };
}

/** A message of the own direct-message durable. `ack` is its acknowledgement subject. */
export function judgeDirectCopy(
  prefix: string,
  member: Lifecycle,
  raw: RawCopy,
  ack: string,
): DirectCopy | Terminate {
  const verdict = judgeDirect(prefix, raw.subject, raw.body, raw.headerNames);
  if (verdict.kind === 'anomaly') return terminate(verdict.anomaly);
  if (principalId(verdict.to) !== principalId(member)) return terminate('another recipient');
  const at = parseAck(ack);
  return {
    kind: 'direct',
    channel: undefined,
    from: principalId(verdict.from),
    message: verdict.message,
    bytes: raw.body.length,
    seq: at?.seq,
    redelivered: (at?.deliveries ?? 1) > 1,
  };
}

/** The text parts, one a line. */
export const textOf = (message: Message): string =>
  message.parts
    .flatMap((p) => (p.kind === 'text' && 'text' in p ? [String(p.text)] : []))
    .join('\n');

/** The value of the one data part; the values of several; `undefined` without one. */
export function dataOf(message: Message): unknown {
  const values = message.parts.flatMap((p) => (p.kind === 'data' && 'data' in p ? [p.data] : []));
  return values.length > 1 ? values : values[0];
}
