import type { Link } from '@plane3/link';
import {
  bucketStream,
  HEADER,
  handOverSubject,
  handSubject,
  type Outcome,
  refused,
  replySubject,
  type SpaceNames,
  unknown,
} from '@plane3/protocol';
import type { Connections } from './connections.ts';
import type { EngineParts } from './engine.ts';
import { denied, must } from './must.ts';
import { IN_DOUBT } from './term-writes.ts';

const NOTHING = new Uint8Array(0);

/**
 * Proves the rights to reply, to hand over and to pull posts, for which nothing else of a start
 * waits: by empty messages to a lifecycle that nobody has, and by a pull without a reply subject, which takes
 * nothing. Only the broker's permission error counts against them: no agent can bring one about.
 * @throws Plane3Error `permission-denied`, with the subjects.
 */
export async function proveSendRights(p: EngineParts): Promise<Outcome<void>> {
  const { space: link, spaceWrites } = p.connections;
  if (!link.connected) return unknown('disconnected');
  if (!p.lease.trusted()) return IN_DOUBT;
  const {
    names: { prefix, streams, durables },
    incarnation: instanceId,
    epoch,
  } = p;
  const caller = { owner: 'local', actor: 'delivery', uid: instanceId };
  const reply = replySubject(prefix, {
    endpoint: 'delivery',
    instanceId,
    epoch,
    caller,
    nonce: instanceId,
  });
  const [hand, copy] = [handSubject(prefix, caller), handOverSubject(prefix, caller)];
  const pull = `$JS.API.CONSUMER.MSG.NEXT.${streams.chat}.${durables.fanout}`;
  return proveAllowed(link, 'the daemon', [reply, hand, pull], {
    subject: copy,
    // No stream has that name, so it is not stored.
    send: () => spaceWrites.publish(copy, NOTHING, [[HEADER.expectStream, '_none']]),
  });
}

/**
 * The broker asks for an answer only once it has sent a megabyte of a bucket, and without one it just sends no more.
 * @throws Plane3Error `permission-denied`; `broker-unreachable` where nothing was proved
 */
export async function proveFlowControl(
  { vault, space }: Connections,
  { buckets }: SpaceNames,
): Promise<void> {
  const { acl, channels, lease, members, state, presence } = buckets;
  for (const [link, who, followed] of [
    [vault, 'delivery-vault', [acl, channels, lease, members, state]],
    [space, 'delivery', [presence]],
  ] as const) {
    const subjects = followed.map((bucket) => `$JS.FC.${bucketStream(bucket)}._none._none`);
    must('flow control', await proveAllowed(link, who, subjects));
  }
}

/** By empty messages on the `subjects`, and by one that `also` sends on its own. */
async function proveAllowed(
  link: Link,
  who: string,
  subjects: readonly string[],
  also?: { readonly subject: string; send(): Promise<unknown> },
): Promise<Outcome<void>> {
  if (!link.connected) return unknown('disconnected');
  const lacking: string[] = [];
  const off = link.onDenied(({ subject }) => {
    if (subjects.includes(subject) || subject === also?.subject) lacking.push(subject);
  });
  const { generation } = link;
  for (const subject of subjects) link.publish(subject, NOTHING);
  await also?.send();
  const flushed = await link.flush();
  off();
  if (lacking.length > 0) throw denied(`${who} may not publish on ${lacking.join(', ')}`);
  return generation === link.generation ? flushed : unknown('disconnected');
}

/** For a step that would try again and again: a right to the member store does not come by waiting. */
export function unlessStoreDenied<T>(
  { connections, names }: EngineParts,
  step: Promise<Outcome<T>>,
): Promise<Outcome<T>> {
  return new Promise((ok, fail) => {
    const off = connections.vault.onDenied(({ subject }) => {
      if (subject.startsWith(`${names.prefix}.dinbox.`) || subject.endsWith(names.streams.inbox))
        ok(refused('permission-denied', subject));
    });
    void step.then(ok, fail).then(off);
  });
}
