import type { Publisher, PublishRefusal, Stored } from '@plane3/link';
import {
  chatSubject,
  directSubject,
  encodeFrame,
  HAND_OVER_HEADERS_MAX,
  HEADER,
  isPublishable,
  type Lifecycle,
  type Message,
  type Outcome,
  type Principal,
  parsePrincipal,
  principalId,
  refused,
} from '@plane3/protocol';
import type { PostOptions } from './model.ts';

export type PostRefusal = PublishRefusal | 'no-stream' | 'malformed' | 'broker-unreachable';

export interface PostSender {
  readonly space: string;
  /** `cotal.<space token>`. */
  readonly prefix: string;
  readonly lifecycle: Lifecycle;
  readonly name: string;
  readonly role: string | undefined;
  /** What the broker takes at once. */
  readonly payloadMax: () => number;
}

const NOTHING = new Uint8Array(0);

export type Target = { readonly channel: string } | { readonly to: Principal };

/** Builds the message of SPEC 5 and has it stored under its own id (wire contract section 3). */
export function sendTo(
  publisher: Publisher,
  from: PostSender,
  target: Target,
  text: string,
  o: PostOptions & { readonly id: string; readonly ts: number },
): Promise<Outcome<Stored, PostRefusal>> {
  const { mentions, data, replyTo, contextId, id, ts } = o;
  const message: Message = {
    id,
    ts,
    space: from.space,
    from: {
      id: principalId(from.lifecycle),
      name: from.name,
      ...(from.role === undefined ? {} : { role: from.role }),
    },
    ...('to' in target ? { to: principalId(target.to) } : target),
    parts: [
      { kind: 'text', text },
      ...(data === undefined ? [] : [{ kind: 'data' as const, data }]),
    ],
    ...(mentions === undefined || mentions.length === 0
      ? {}
      : { mentions: mentions.map((m) => m.trim().toLowerCase()) }),
    ...(replyTo === undefined ? {} : { replyTo }),
    ...(contextId === undefined ? {} : { contextId }),
  };
  const known = !('to' in target) || parsePrincipal(principalId(target.to)) !== undefined;
  if (id === '' || !known || !isPublishable(message))
    return Promise.resolve(refused('malformed', 'not a message of the wire contract'));
  const body = new TextEncoder().encode(JSON.stringify(message));
  if ('channel' in target) {
    // The broker would store a little more, but no member could be handed a copy of that.
    const headers = HAND_OVER_HEADERS_MAX + target.channel.length; // one of them names it
    const around = encodeFrame(target.channel, NOTHING).length + headers;
    const most = from.payloadMax() - around;
    if (body.length > most)
      return Promise.resolve(refused('too-large', `${body.length} bytes, at most ${most}`));
  }
  const subject =
    'to' in target
      ? directSubject(from.prefix, target.to, from.lifecycle)
      : chatSubject(from.prefix, from.lifecycle, target.channel);
  return publisher.publish(subject, body, [[HEADER.msgId, id]]);
}
