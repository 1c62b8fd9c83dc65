import { isChannel } from './channels.ts';
import {
  isActor,
  isCommand,
  isId,
  isNonce,
  isOwner,
  isUid,
  type Lifecycle,
  lifecycleDash,
  lifecycleKey,
  type Principal,
  principalId,
} from './ids.ts';

/**
 * Subjects of a space (wire contract section 2, SPEC 3 and 13.2). `prefix` is `cotal.<space token>`.
 * Parsing only splits: a subject of another shape has no sender and is never handled.
 */
export const SUBJECT_BYTES_MAX = 1024;

export const chatSubject = (prefix: string, from: Principal, channel: string): string =>
  `${prefix}.chat.${principalId(from)}.${channel}`;
/** What a reader of a channel subscribes to: the posts of every sender. */
export const chatFilter = (prefix: string, channel: string): string =>
  `${prefix}.chat.*.*.${channel}`;
export const directSubject = (prefix: string, to: Principal, from: Principal): string =>
  `${prefix}.inst.${principalId(to)}.${principalId(from)}`;
export const anycastSubject = (prefix: string, role: string, from: Principal): string =>
  `${prefix}.svc.${role}.${principalId(from)}`;
export const inboxSubject = (prefix: string, member: Lifecycle): string =>
  `${prefix}.dinbox.${lifecycleKey(member)}`;
export const inboxFenceSubject = (prefix: string, shard: number): string =>
  `${prefix}.dinbox._fence.${shard}`;
export const inboxCursorSubject = (prefix: string, shard: number): string =>
  `${prefix}.dinbox._cursor.${shard}`;
/** The cursors of all shards. */
export const inboxCursorFilter = (prefix: string): string => `${prefix}.dinbox._cursor.*`;
export const handOverSubject = (prefix: string, member: Lifecycle): string =>
  `${prefix}.dlv.${lifecycleKey(member)}`;
/** The copies of all members, and no fence. */
export const handOverFilter = (prefix: string): string => `${prefix}.dlv.*.*.*`;
export const handOverFenceSubject = (prefix: string, shard: number): string =>
  `${prefix}.dlv._fence.${shard}`;
/** For empty messages that use up the id of a copy. Beside the fences: whoever may write those may write here. */
export const handOverBlankSubject = (prefix: string): string => `${prefix}.dlv._fence.blank`;
/** For what shows how far a replica has followed. Shaped as a member's, so the daemon may write and follow it; no lifecycle has such a name. */
export const handOverBarrierSubject = (prefix: string): string => `${prefix}.dlv._barrier._._`;
/** Direct hand-over (wire contract section 5): no stream captures either. */
export const handSubject = (prefix: string, member: Lifecycle): string =>
  `${prefix}.hand.${lifecycleKey(member)}`;
export const handAckSubject = (prefix: string, member: Lifecycle): string =>
  `${prefix}.hand-ack.${lifecycleKey(member)}`;
export const deadLetterSubject = (prefix: string, member: Lifecycle): string =>
  `${prefix}.dead.${lifecycleKey(member)}`;
/** Held by the daemon that may write dead letters of members. */
export const deadFenceSubject = (prefix: string, shard: number): string =>
  `${prefix}.dead._fence.${shard}`;
export const deadPostSubject = (prefix: string): string => `${prefix}.dead._post`;
export const contractSubject = (prefix: string, digestHex: string): string =>
  `${prefix}.epc.${digestHex}`;

/** The member's durables; the names are fixed by the wire contract section 4. */
export const handOverDurable = (member: Lifecycle): string => `dlv_${lifecycleDash(member)}`;
export const directDurable = (member: Lifecycle): string => `dm_${lifecycleDash(member)}`;
export const roleDurable = (role: string): string => `svc_${role}`;
/** Where the broker tells that a consumer, `*` for each, ended a message by a TERM. */
export const terminatedSubject = (stream: string, consumer: string): string =>
  `$JS.EVENT.ADVISORY.CONSUMER.MSG_TERMINATED.${stream}.${consumer}`;
/** The one durable in which an instance of an endpoint reads its fires. */
export const fireDurable = (instanceId: string): string => `fire_${instanceId}`;
export const historyDurable = (member: Lifecycle): string =>
  HISTORY_DURABLE_PREFIX + lifecycleDash(member);
export const HISTORY_DURABLE_PREFIX = 'chathist_';

const tail = (prefix: string, kind: string, subject: string): string[] | undefined => {
  const head = `${prefix}.${kind}.`;
  return subject.startsWith(head) ? subject.slice(head.length).split('.') : undefined;
};

const principalOf = (owner?: string, actor?: string): Principal | undefined =>
  owner !== undefined && actor !== undefined && isOwner(owner) && isActor(actor)
    ? { owner, actor }
    : undefined;

const lifecycleOf = (owner?: string, actor?: string, uid?: string): Lifecycle | undefined => {
  const p = principalOf(owner, actor);
  return p !== undefined && uid !== undefined && isUid(uid)
    ? { owner: p.owner, actor: p.actor, uid }
    : undefined;
};

export interface ChatSubject {
  readonly from: Principal;
  readonly channel: string;
}

/** Sender = tokens 3 and 4, channel = tokens 5 and on. */
export function parseChat(prefix: string, subject: string): ChatSubject | undefined {
  const t = tail(prefix, 'chat', subject);
  if (t === undefined || t.length < 3) return undefined;
  const from = principalOf(t[0], t[1]);
  const channel = t.slice(2).join('.');
  return from !== undefined && isChannel(channel) ? { from, channel } : undefined;
}

export function parseDirect(
  prefix: string,
  subject: string,
): { readonly to: Principal; readonly from: Principal } | undefined {
  const t = tail(prefix, 'inst', subject);
  if (t === undefined || t.length !== 4) return undefined;
  const to = principalOf(t[0], t[1]);
  const from = principalOf(t[2], t[3]);
  return to !== undefined && from !== undefined ? { to, from } : undefined;
}

export function parseAnycast(
  prefix: string,
  subject: string,
): { readonly role: string; readonly from: Principal } | undefined {
  const t = tail(prefix, 'svc', subject);
  if (t === undefined || t.length !== 3) return undefined;
  const [role, owner, actor] = t;
  const from = principalOf(owner, actor);
  return role !== undefined && isId(role) && from !== undefined ? { role, from } : undefined;
}

/** The member whose private store (`dinbox`), hand-over subject or confirmations this is. */
export function parseMemberSubject(
  prefix: string,
  kind: 'dinbox' | 'dlv' | 'dead' | 'hand' | 'hand-ack',
  subject: string,
): Lifecycle | undefined {
  const t = tail(prefix, kind, subject);
  return t === undefined || t.length !== 3 ? undefined : lifecycleOf(t[0], t[1], t[2]);
}

export interface RequestSubject {
  readonly endpoint: string;
  /** The class rail has none. */
  readonly instanceId?: string;
  readonly command: string;
  readonly caller: Lifecycle;
  readonly nonce: string;
}

export const requestSubject = (prefix: string, r: RequestSubject): string =>
  r.instanceId === undefined
    ? `${prefix}.ep.one.${r.endpoint}.${r.command}.${lifecycleKey(r.caller)}.${r.nonce}`
    : `${prefix}.ep.inst.${r.endpoint}.${r.instanceId}.${r.command}.${lifecycleKey(r.caller)}.${r.nonce}`;

/** Untargeted commands only: a subject with mode and target tokens is `undefined` here. */
export function parseRequest(prefix: string, subject: string): RequestSubject | undefined {
  if (subject.length > SUBJECT_BYTES_MAX) return undefined;
  const one = tail(prefix, 'ep.one', subject);
  const inst = tail(prefix, 'ep.inst', subject);
  const t = one?.length === 6 ? one : inst?.length === 7 ? inst : undefined;
  if (t === undefined) return undefined;
  const endpoint = t[0] as string;
  const instanceId = inst === undefined ? undefined : (t[1] as string);
  const [command, owner, actor, uid, nonce] = t.slice(inst === undefined ? 1 : 2);
  const caller = lifecycleOf(owner, actor, uid);
  if (caller === undefined || !isId(endpoint) || command === undefined || !isCommand(command))
    return undefined;
  if (nonce === undefined || !isNonce(nonce)) return undefined;
  if (instanceId !== undefined && !isUid(instanceId)) return undefined;
  return { endpoint, command, caller, nonce, ...(instanceId === undefined ? {} : { instanceId }) };
}

export interface ReplySubject {
  readonly endpoint: string;
  readonly instanceId: string;
  readonly epoch: string;
  readonly caller: Lifecycle;
  readonly nonce: string;
}

/** 11 tokens; derived from the request's subject only, never from a transport reply field. */
export const replySubject = (prefix: string, r: ReplySubject): string =>
  `${prefix}.ep.reply.${r.endpoint}.${r.instanceId}.${r.epoch}.${lifecycleKey(r.caller)}.${r.nonce}`;

export function parseReply(prefix: string, subject: string): ReplySubject | undefined {
  const t = tail(prefix, 'ep.reply', subject);
  if (t === undefined || t.length !== 7) return undefined;
  const [endpoint, instanceId, epoch, owner, actor, uid, nonce] = t as [string, ...string[]];
  const caller = lifecycleOf(owner, actor, uid);
  if (caller === undefined || instanceId === undefined || !isUid(instanceId)) return undefined;
  if (epoch === undefined || !isId(epoch) || nonce === undefined || !isNonce(nonce))
    return undefined;
  return isId(endpoint) ? { endpoint, instanceId, epoch, caller, nonce } : undefined;
}

export type TimerVerb = 'schedule' | 'armed' | 'fire';

export interface TimerSubject {
  readonly endpoint: string;
  readonly instanceId: string;
  readonly epoch: string;
  readonly timerId: string;
  readonly verb: TimerVerb;
}

/** 8 tokens: `P.ept.<endpoint>.<iid>.<epoch>.<timerId>.<verb>`. */
export const timerSubject = (prefix: string, t: TimerSubject): string =>
  `${prefix}.ept.${t.endpoint}.${t.instanceId}.${t.epoch}.${t.timerId}.${t.verb}`;

export function parseTimer(prefix: string, subject: string): TimerSubject | undefined {
  const t = tail(prefix, 'ept', subject);
  if (t === undefined || t.length !== 5) return undefined;
  const [endpoint, instanceId, epoch, timerId, verb] = t as [
    string,
    string,
    string,
    string,
    string,
  ];
  if (!isId(endpoint) || !isUid(instanceId) || !isId(epoch) || !isId(timerId)) return undefined;
  if (verb !== 'schedule' && verb !== 'armed' && verb !== 'fire') return undefined;
  return { endpoint, instanceId, epoch, timerId, verb };
}

/** `$JS.ACK.<stream>.<consumer>.<deliveries>.<stream seq>.<consumer seq>.<stored ns>.<pending>`. */
export interface AckSubject {
  readonly stream: string;
  readonly consumer: string;
  readonly deliveries: number;
  readonly seq: number;
  /** Counts what the consumer sent, from 1: a leap means that something was not received. */
  readonly consumerSeq: number;
  /** Stored timestamp of the message, nanoseconds since the epoch; beyond a double, so a text. */
  readonly storedNs: string;
  /** Messages that the consumer had still to hand over when it sent this one. */
  readonly waiting: number;
}

const PLACE = String.raw`([\w-]+)\.([\w-]+)\.([1-9]\d{0,15})\.([1-9]\d{0,15})\.([^.]*)\.(\d{1,20})\.([^.]*)`;
const ACK = new RegExp(String.raw`^\$JS\.ACK\.${PLACE}$`);
/** With domain and account hash, and perhaps a token more. */
const ROUTED_ACK = new RegExp(String.raw`^\$JS\.ACK\.[^.]*\.[^.]*\.${PLACE}(?:\.[^.]*)?$`);

/** What the broker has put on a delivery as its reply: the 9-token form or the 11/12-token one. */
export const parseAck = (reply: string): AckSubject | undefined =>
  ackOf(ACK.exec(reply) ?? ROUTED_ACK.exec(reply));

/**
 * What a client has published, in the 9-token form alone. Its grant pins the two tokens behind
 * `$JS.ACK` and no more, so in the longer form it could name any consumer.
 */
export const parseSentAck = (subject: string): AckSubject | undefined => ackOf(ACK.exec(subject));

/** Of a message whose delivery nobody has seen: the broker goes by the stream sequence (ADR 87). */
export const ackSubject = (
  o: Pick<AckSubject, 'stream' | 'consumer' | 'seq' | 'consumerSeq'>,
): string => `$JS.ACK.${o.stream}.${o.consumer}.1.${o.seq}.${o.consumerSeq}.0.0`;

/** Names and numbers that the broker would not have made are refused. */
function ackOf(parts: RegExpExecArray | null): AckSubject | undefined {
  if (parts === null) return undefined;
  const [, stream = '', consumer = '', deliveriesText, seqText, sent, storedNs = '', behind] =
    parts;
  const deliveries = Number(deliveriesText);
  const seq = Number(seqText);
  if (!Number.isSafeInteger(deliveries) || !Number.isSafeInteger(seq)) return undefined;
  const consumerSeq = Number(sent) || 0;
  return { stream, consumer, deliveries, seq, consumerSeq, storedNs, waiting: Number(behind) || 0 };
}

/** Of the consumers by which the schedule writer reads a stream once; each has one replica. */
export const WALK_CONSUMER_PREFIX = 'walk_';
