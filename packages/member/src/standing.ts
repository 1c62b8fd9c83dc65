import type { ListData } from '@plane3/endpoint';
import type { CallResult } from '@plane3/endpoint/nats';
import type { Asked } from './attachment.ts';
import type { HeldFacts } from './held.ts';
import type { JoinReport } from './join-machine.ts';
import type { BackstopState, Health, ReceivingState } from './model.ts';

/** What a member says of itself, by what was answered and never by what is hoped. Pure. */
export interface ReceivingFacts {
  /** Why there is no connection, where there is none. */
  readonly away: string | undefined;
  readonly asked: Asked | undefined;
  /** Why the last attachment is gone, where it is. */
  readonly detached: string | undefined;
  readonly held: HeldFacts;
  /** Messages that are here and not with the host. */
  readonly unread: number;
  readonly behind: number;
  readonly nowMs: number;
  /** For how long nobody has read; 0 while somebody does. */
  readonly unreadMs: number;
  /** An owed message that is here unconfirmed for longer is stuck, and an older answer says nothing. */
  readonly stuckAfterMs: number;
}

export function receivingState(f: ReceivingFacts): ReceivingState {
  const { held, asked } = f;
  const oldestAgeMs = held.oldestAtMs === undefined ? 0 : Math.round(f.nowMs - held.oldestAtMs);
  const known = { unconfirmed: held.count, oldestAgeMs };
  if (f.away !== undefined) return { ...known, state: 'stuck', leg: 'connection', reason: f.away };
  if (held.count > 0 && oldestAgeMs > f.stuckAfterMs) {
    const what = f.unread > 0 ? 'waits to be read' : 'was read and is not confirmed';
    const reason = `the oldest of ${held.count} messages ${what} for ${oldestAgeMs} ms`;
    return { ...known, state: 'stuck', leg: 'host', reason };
  }
  if (asked === undefined) return { ...known, state: 'unknown', reason: 'nothing was read yet' };
  const why = asked.answered ? f.detached : (asked.reason ?? 'no answer');
  if (why !== undefined) return { ...known, state: 'stuck', leg: 'hand-over', reason: why };
  // Not everything comes by itself: what waits on a durable shows only to who reads.
  if (f.unreadMs > f.stuckAfterMs) {
    const reason = `nobody has read for ${Math.round(f.unreadMs)} ms`;
    return { ...known, state: 'unknown', reason };
  }
  return { ...known, state: 'ready', pending: held.count + f.behind };
}

/**
 * Whether posts of the channel are held for the member now, by what the daemon has just answered.
 * `asked`: the answers to `health` and `list` that belong together.
 */
export function backstopState(
  channel: string,
  join: JoinReport | undefined,
  asked: { readonly health: Health; readonly list: CallResult<ListData> },
): BackstopState {
  const { health, list } = asked;
  const at = { channel, askedAt: health.askedAt };
  const no = (state: Exclude<BackstopState['state'], 'active'>, reason: string): BackstopState => ({
    ...at,
    state,
    reason,
  });
  const row = list.ok ? list.data.channels.find((c) => c.channel === channel) : undefined;
  if ((row ?? join)?.class === 'live') return no('none', 'a live channel has none');
  if (health.state !== 'serving') return no('degraded', `the daemon: ${health.detail}`);
  if (!list.ok) return no('degraded', `${list.code}: ${list.message}`);
  const membership = list.data.memberships.find((m) => m.channel === channel);
  if (membership?.activated === true) return { ...at, state: 'active', reason: undefined };
  if (membership !== undefined) return no('unestablished', 'the membership is not activated yet');
  return no('unestablished', join?.reason ?? 'not joined');
}
