import * as z from 'zod';
import { isChannel } from './channels.ts';
import { asMessage, type ChannelMessage, JSON_DEPTH_MAX, parseJson } from './message.ts';

/** The hand-over frame (wire contract section 5): what a member reads from its hand-over subject. */
export const FRAME_VERSION = 1;

/** Headers of a copy. Receivers ignore those they do not know. */
export const HEADER = {
  frame: 'Cotal-Delivery-Frame',
  seq: 'Cotal-Seq',
  entry: 'Cotal-Entry',
  signature: 'Cotal-Sig',
  /** Of an entry only: what its signer has made ahead, and alone reads. */
  keptSignature: 'Cotal-Kept-Sig',
  channel: 'Cotal-Channel',
  kind: 'Cotal-Kind',
  generation: 'Cotal-Generation',
  incarnation: 'Cotal-Incarnation',
  from: 'Cotal-From',
  handOver: 'Cotal-Hand-Over',
  redelivered: 'Cotal-Redelivered',
  /** Of a direct hand-over alone: what confirms it, and the term of the daemon that made it. */
  token: 'Cotal-Token',
  epoch: 'Cotal-Epoch',
  /** Of a call to attach anew: the endpoint instance that calls. */
  instance: 'Cotal-Instance',
  reason: 'Cotal-Reason',
  attempts: 'Cotal-Attempts',
  /** Of a dead letter: the reason in somebody's own words, and when it failed first and last. */
  detail: 'Cotal-Detail',
  firstAt: 'Cotal-First-At',
  lastAt: 'Cotal-Last-At',
  msgId: 'Nats-Msg-Id',
  expectSubject: 'Nats-Expected-Last-Subject-Sequence-Subject',
  expectSubjectSeq: 'Nats-Expected-Last-Subject-Sequence',
  expectStream: 'Nats-Expected-Stream',
  expectLastId: 'Nats-Expected-Last-Msg-Id',
  ttl: 'Nats-TTL',
  /** On the status that ends a pull: how many of the messages that it asked for were not given out. */
  unserved: 'Nats-Pending-Messages',
  batchId: 'Nats-Batch-Id',
  /** From 1. */
  batchSequence: 'Nats-Batch-Sequence',
  batchCommit: 'Nats-Batch-Commit',
} as const;

/** What anybody wrote, made fit for a header and a terminal, and cut between two characters to so much UTF-8. */
export function headerText(text: string, bytesMax: number): string {
  const fit = text.slice(0, bytesMax).replace(/[\p{C}\p{Zl}\p{Zp}]/gu, '?');
  return fit.slice(0, new TextEncoder().encodeInto(fit, new Uint8Array(bytesMax)).read).trim();
}

/** What a copy bears beside its body when it is handed over, with the longest names: more than here. */
export const HAND_OVER_HEADERS_MAX = 1_024;

export interface Frame {
  readonly version: 1;
  readonly channel: string;
  readonly msg: ChannelMessage;
}

const frameSchema = z.looseObject({
  version: z.literal(FRAME_VERSION),
  channel: z.string(),
  msg: z.unknown(),
});

const encoder = new TextEncoder();

/**
 * The body is exactly `{"version":1,"channel":…,"msg":…}`. `messageBytes` are the sender's own
 * JSON bytes: unknown fields stay as they were, and nothing is encoded a second time per copy.
 */
export function encodeFrame(channel: string, messageBytes: Uint8Array): Uint8Array {
  const head = frameHead(channel);
  // Out of Node's pool where it is small: an own piece of memory costs more than the rest of this.
  const out = Buffer.allocUnsafe(head.length + messageBytes.length + 1);
  out.set(head, 0);
  out.set(messageBytes, head.length);
  out[out.length - 1] = 0x7d;
  return out;
}

/** Posts of one channel often follow each other. */
let lastHead: { readonly channel: string; readonly bytes: Uint8Array } | undefined;

function frameHead(channel: string): Uint8Array {
  if (lastHead?.channel !== channel) {
    const text = `{"version":${FRAME_VERSION},"channel":${JSON.stringify(channel)},"msg":`;
    lastHead = { channel, bytes: encoder.encode(text) };
  }
  return lastHead.bytes;
}

/** `undefined` for whatever is not a whole frame of one channel. Every post that is one passes. */
export function decodeFrame(body: Uint8Array): Frame | undefined {
  const json = parseJson(body, JSON_DEPTH_MAX + 1); // the frame is one level around the message
  if (!json.ok) return undefined;
  const parsed = frameSchema.safeParse(json.value);
  if (!parsed.success || !isChannel(parsed.data.channel)) return undefined;
  const msg = asMessage(parsed.data.msg);
  if (typeof msg === 'string' || msg.channel !== parsed.data.channel) return undefined;
  return { ...parsed.data, msg } as Frame;
}

/**
 * What `Cotal-Sig` signs (wire contract section 5), as UTF-8: no part can hold a line break, so
 * no two frames have one text. `bodySha256` is lowercase hex, of the whole frame body.
 */
export const signedText = (channel: string, seq: number, bodySha256: string): string =>
  `cotal-frame-v1\n${channel}\n${seq}\n${bodySha256}`;
