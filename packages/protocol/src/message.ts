import * as z from 'zod';
import { brokerHeadersIn } from './broker-headers.ts';
import { isChannel } from './channels.ts';
import { type Principal, parsePrincipal, principalId } from './ids.ts';
import { namesSenderTwice } from './sender-twice.ts';
import { parseChat, parseDirect } from './subjects.ts';

/** The message of SPEC 5 (wire contract section 3). Unknown fields are kept and ignored. */

/** Deeper JSON than this is refused before anything walks it. */
export const JSON_DEPTH_MAX = 64;
/** The message, its list of parts and the part lie around the data. */
const DEPTH_OF_DATA = 3;

/** Own walk: a schema of nested unions takes 50 ms for 100 kB and drops keys that it mistrusts. */
function isJsonValue(value: unknown, depthMax: number): boolean {
  if (value === null || typeof value === 'boolean' || typeof value === 'string') return true;
  if (typeof value === 'number') return Number.isFinite(value);
  if (typeof value !== 'object' || depthMax === 0) return false;
  if (!Array.isArray(value) && !isPlainObject(value)) return false;
  const inner: unknown[] = Array.isArray(value) ? value : Object.values(value);
  for (const x of inner) if (!isJsonValue(x, depthMax - 1)) return false; // holes are undefined here
  return true;
}

function isPlainObject(value: object): boolean {
  const proto: unknown = Object.getPrototypeOf(value);
  return proto === null || proto === Object.prototype;
}

interface TextPart {
  readonly kind: 'text';
  readonly text: string;
}
interface DataPart {
  readonly kind: 'data';
  /** A JSON value at every depth. */
  readonly data: unknown;
}
interface ArtifactPart {
  readonly kind: 'artifact';
  readonly name: string;
  readonly mediaType: string;
  readonly digest: string;
  readonly size: number;
}
/** A kind of somebody's own bears a reverse-DNS name: at least one dot. */
interface ForeignPart {
  readonly kind: string;
}
type Part = (TextPart | DataPart | ArtifactPart | ForeignPart) & Readonly<Record<string, unknown>>;

const FOREIGN_KIND = /^[A-Za-z0-9_-]+(?:\.[A-Za-z0-9_-]+)+$/;
const DIGEST = /^sha256:[0-9a-f]{64}$/;
const isString = (x: unknown): x is string => typeof x === 'string';

function isPart(x: unknown): x is Part {
  if (typeof x !== 'object' || x === null || Array.isArray(x)) return false;
  const { kind, text, data, name, mediaType, digest, size } = x as Record<string, unknown>;
  if (kind === 'text') return isString(text);
  if (kind === 'data') return isJsonValue(data, JSON_DEPTH_MAX - DEPTH_OF_DATA);
  if (kind !== 'artifact') return isString(kind) && FOREIGN_KIND.test(kind);
  const isDigest = isString(digest) && DIGEST.test(digest);
  const isSize = Number.isSafeInteger(size) && (size as number) >= 0;
  return isString(name) && isString(mediaType) && isDigest && isSize;
}

/**
 * A list that ends at its first wrong element. The library's own reports each one, and 1 MB has
 * room for 300,000: one post would hold its reader up for seconds and fill its memory.
 */
const listOf = <T>(isElement: (x: unknown) => x is T, message: string) =>
  z.custom<T[]>(Array.isArray, { message: 'not a list' }).superRefine((list, context) => {
    const at = list.findIndex((x) => !isElement(x));
    if (at >= 0) context.addIssue({ code: 'custom', path: [at], message });
  });

const senderFields = { id: z.string(), name: z.string(), role: z.string().optional() };
const messageFields = {
  id: z.string(),
  ts: z.number(),
  space: z.string(),
  from: z.looseObject(senderFields),
  channel: z.string().optional(),
  to: z.string().optional(),
  toService: z.string().optional(),
  parts: listOf(isPart, 'not a part'),
  mentions: listOf(isString, 'not a name').optional(),
  replyTo: z.string().optional(),
  contextId: z.string().optional(),
};
const hasOneAddress = (m: Partial<Record<'channel' | 'to' | 'toService', unknown>>): boolean =>
  [m.channel, m.to, m.toService].filter((x) => x !== undefined).length === 1;
const ONE_ADDRESS = { message: 'exactly one of channel, to and toService' };

export const messageSchema = z.looseObject(messageFields).refine(hasOneAddress, ONE_ADDRESS);

/** The same verdict without a look at unknown fields: to copy 100,000 takes twice as long as to parse them. */
const knownFieldsSchema = z
  .object({ ...messageFields, from: z.object(senderFields) })
  .refine(hasOneAddress, ONE_ADDRESS);

export type Message = z.infer<typeof messageSchema>;
export type ChannelMessage = Message & { readonly channel: string };
export type DirectMessage = Message & { readonly to: string };

/** Why a post can never be handled; it is terminated or quarantined once, never retried. */
export type Anomaly = 'malformed-subject' | 'sender-mismatch' | 'malformed-json' | 'broker-headers';

interface Unfit {
  readonly kind: 'anomaly';
  readonly anomaly: Anomaly;
  readonly detail: string;
}
export type PostVerdict =
  | {
      readonly kind: 'post';
      readonly from: Principal;
      readonly channel: string;
      readonly message: ChannelMessage;
    }
  | Unfit;
export type DirectVerdict =
  | {
      readonly kind: 'direct';
      readonly from: Principal;
      readonly to: Principal;
      readonly message: DirectMessage;
    }
  | Unfit;

const anomaly = (kind: Anomaly, detail: string): Unfit => ({
  kind: 'anomaly',
  anomaly: kind,
  detail,
});

/** A byte order mark stays, so that it is refused: behind the head of a frame it is no JSON. */
const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/**
 * Depth scan over the text; strings are skipped. A text with no more brackets than may be nested
 * needs none, and a search for them takes a tenth of its time.
 */
export function jsonDepthWithin(text: string, depthMax: number): boolean {
  return opensAtMost(text, depthMax) || isNestedWithin(text, depthMax);
}

function opensAtMost(text: string, max: number): boolean {
  let left = max;
  for (const bracket of ['{', '[']) {
    for (let at = text.indexOf(bracket); at >= 0; at = text.indexOf(bracket, at + 1)) {
      if (--left < 0) return false;
    }
  }
  return true;
}

function isNestedWithin(text: string, depthMax: number): boolean {
  let depth = 0;
  let inString = false;
  for (let i = 0; i < text.length; i++) {
    const c = text.charCodeAt(i);
    if (inString) {
      if (c === 0x5c) i++;
      else if (c === 0x22) inString = false;
    } else if (c === 0x22) inString = true;
    else if (c === 0x5b || c === 0x7b) {
      if (++depth > depthMax) return false;
    } else if (c === 0x5d || c === 0x7d) depth--;
  }
  return true;
}

/** Bytes to a JSON value and its text, or why not. Never throws. */
export function parseJson(
  bytes: Uint8Array | string,
  depthMax: number = JSON_DEPTH_MAX,
):
  | { readonly ok: true; readonly value: unknown; readonly text: string }
  | { readonly ok: false; readonly why: string } {
  try {
    const text = typeof bytes === 'string' ? bytes : utf8.decode(bytes);
    if (!jsonDepthWithin(text, depthMax)) return { ok: false, why: 'nested too deep' };
    return { ok: true, value: JSON.parse(text), text };
  } catch {
    return { ok: false, why: 'not JSON in UTF-8' };
  }
}

/**
 * The one verdict on a channel post, the same on the live, history and durable path: the subject
 * names sender and channel, the body must agree with both. `prefix` is `cotal.<space token>`.
 * Headers that only the broker writes show an answer of the broker's, which anybody can aim at any subject.
 */
export function judgePost(
  prefix: string,
  subject: string,
  body: Uint8Array,
  headerNames: readonly string[],
): PostVerdict {
  const made = brokerHeadersIn(headerNames);
  if (made.length > 0) return anomaly('broker-headers', made.join(' '));
  const at = parseChat(prefix, subject);
  if (at === undefined) return anomaly('malformed-subject', subject.slice(0, 200));
  const read = readMessage(body, at.from);
  if (read.kind === 'anomaly') return read;
  const { message } = read;
  if (message.channel !== at.channel)
    return anomaly('malformed-json', `channel is not ${at.channel}`);
  return {
    kind: 'post',
    from: at.from,
    channel: at.channel,
    message: message as ChannelMessage,
  };
}

/** The same verdict on a direct message: its subject names sender and recipient. */
export function judgeDirect(
  prefix: string,
  subject: string,
  body: Uint8Array,
  headerNames: readonly string[],
): DirectVerdict {
  const made = brokerHeadersIn(headerNames);
  if (made.length > 0) return anomaly('broker-headers', made.join(' '));
  const at = parseDirect(prefix, subject);
  if (at === undefined) return anomaly('malformed-subject', subject.slice(0, 200));
  const read = readMessage(body, at.from);
  if (read.kind === 'anomaly') return read;
  const { message } = read;
  if (message.to !== principalId(at.to))
    return anomaly('malformed-json', `to is not ${principalId(at.to)}`);
  return { kind: 'direct', from: at.from, to: at.to, message: message as DirectMessage };
}

function readMessage(
  body: Uint8Array,
  from: Principal,
): { readonly kind: 'message'; readonly message: Message } | Unfit {
  const json = parseJson(body);
  if (!json.ok) return anomaly('malformed-json', json.why);
  const message = asMessage(json.value);
  if (typeof message === 'string') return anomaly('malformed-json', message);
  if (message.from.id !== principalId(from))
    return anomaly('sender-mismatch', `from.id is not ${principalId(from)}`);
  if (namesSenderTwice(json.text)) return anomaly('sender-mismatch', 'the sender is named twice');
  return { kind: 'message', message };
}

/**
 * A parsed value as the message that it is, or what is wrong with it. Every path reads by this, so
 * that one post is the same on all of them, to the order of its fields.
 */
export function asMessage(value: unknown): Message | string {
  const parsed = knownFieldsSchema.safeParse(value);
  if (!parsed.success) {
    const issue = parsed.error.issues[0];
    return `${issue?.path.join('.') ?? ''}: ${issue?.message ?? ''}`;
  }
  const message = value as Message;
  // Whoever assigns its fields to an object of its own would give that another prototype.
  for (const fields of [message, message.from]) Reflect.deleteProperty(fields, '__proto__');
  return message;
}

/** Whether a message may be published at all; the same rules before it has a subject. */
export function isPublishable(message: Message): boolean {
  return (
    messageSchema.safeParse(message).success &&
    (message.channel === undefined || isChannel(message.channel)) &&
    parsePrincipal(message.from.id) !== undefined
  );
}

/** Mentions resolve by lowercased name; what is no string or empty after trimming names nobody. */
export function mentionedNames({ mentions }: Message): readonly string[] {
  if (mentions === undefined || mentions.length === 0) return NOBODY;
  return [...new Set(mentions.map((m) => m.trim().toLowerCase()).filter((m) => m !== ''))];
}

const NOBODY: readonly string[] = [];
