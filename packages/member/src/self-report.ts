import { NO_RESPONDERS_KIND } from '@plane3/endpoint/nats';
import type { Link } from '@plane3/link';
import type { Attachment } from './attachment.ts';
import type { Channels } from './channels.ts';
import { CLOSED } from './closed.ts';
import { whyAway } from './credential-watch.ts';
import type { DirectReceiver } from './direct-hand-over.ts';
import type { Handling } from './handling.ts';
import type { Mailbox } from './mailbox.ts';
import type { MemberState } from './member-model.ts';
import type { Health } from './model.ts';
import type { OwnDaemon } from './own-daemon.ts';
import type { Receiver } from './receiver.ts';
import { receivingState } from './standing.ts';

/** A daemon that has not answered within this is not well. */
const HEALTH_DEADLINE_MS = 1_000;
const STUCK_AFTER_MS = 60_000;

export interface MemberParts {
  readonly link: Link;
  readonly isClosed: boolean;
  readonly channels: Channels;
  readonly mailbox: Mailbox;
  readonly receiver: Receiver;
  readonly attachment: Attachment;
  readonly direct: DirectReceiver | undefined;
  readonly handling: Handling | undefined;
  readonly stuckAfterMs: number | undefined;
}

/** What the parts of a member know now; nobody is asked. */
export function stateOf(p: MemberParts): MemberState {
  const { mailbox, receiver } = p;
  const handOver = p.attachment.state;
  return {
    connected: p.link.connected && !p.isClosed,
    channels: p.channels.reports,
    receiving: receivingState({
      away: p.isClosed ? CLOSED : whyAway(p.link),
      asked: receiver.asked,
      detached: handOver.mode === 'none' ? (handOver.reason ?? 'not attached') : undefined,
      held: receiver.held,
      unread: mailbox.waiting('durable') + mailbox.waiting('direct'),
      behind: receiver.behind,
      unreadMs: receiver.unreadMs,
      nowMs: performance.now(),
      stuckAfterMs: p.stuckAfterMs ?? STUCK_AFTER_MS,
    }),
    waiting: {
      direct: mailbox.waiting('direct'),
      durable: mailbox.waiting('durable'),
      live: mailbox.waiting('live') + mailbox.waiting('early') + mailbox.waiting('history'),
    },
    failed: p.handling?.failed ?? [],
    handOver,
    direct: p.direct && { ...p.direct.counts },
    counts: { ...mailbox.counts },
  };
}

export async function askHealth(daemon: OwnDaemon): Promise<Health> {
  const answer = await daemon.call('health', {}, { deadlineMs: HEALTH_DEADLINE_MS });
  const askedAt = Date.now();
  if (!answer.ok) {
    const detail = `${answer.code}: ${answer.message}`;
    const isAbsent = answer.details?.some((d) => d.kind === NO_RESPONDERS_KIND) === true;
    const state = isAbsent ? 'absent' : 'unknown';
    return { state, detail, incarnation: undefined, askedAt };
  }
  const { state: detail, incarnation } = answer.data;
  return { state: detail === 'serving' ? 'serving' : 'degraded', detail, incarnation, askedAt };
}
