import { type Link, readBucket } from '@plane3/link';
import {
  isChannel,
  isUid,
  PRESENCE_WAITING_MAX,
  type Presence,
  parsePrincipal,
  parseRecord,
  presenceSchema,
} from '@plane3/protocol';
import type { MeshContext } from './context.ts';

/** A member that is joined live and wants a backstop that it cannot get. */
export interface WaitingMember {
  readonly member: string;
  readonly uid: string;
  readonly channel: string;
  readonly since: string;
}

export interface WaitingReport {
  /** `null`: it could not be read, which is not "nobody". */
  readonly waiting: readonly WaitingMember[] | null;
  readonly reason: string | null;
}

/** Who waits for its backstop since when, as members say it themselves: needs no daemon. */
export async function waitingMembers(mesh: MeshContext, link: Link): Promise<WaitingReport> {
  const read = await readBucket(link, mesh.names.buckets.presence, {
    parse: (bytes) => parseRecord(presenceSchema, bytes),
  });
  if (read.kind !== 'done')
    return { waiting: null, reason: read.kind === 'unknown' ? read.cause : read.detail };
  const rows = [...read.value].flatMap(([key, { value }]) => waitingOf(key, value));
  return { waiting: rows.sort((a, b) => (a.since < b.since ? -1 : 1)), reason: null };
}

/** Agents write these records: what is not of the right shape says nothing. */
export function waitingOf(key: string, presence: Presence): WaitingMember[] {
  const {
    card,
    lifecycleUid: uid,
    status,
    backstop,
  } = presence as Presence & { backstop?: unknown };
  if (card.id !== key || parsePrincipal(key) === undefined || !isUid(uid)) return [];
  if (status === 'offline' || typeof backstop !== 'object' || backstop === null) return [];
  const { waiting } = backstop as { waiting?: unknown };
  if (!Array.isArray(waiting)) return [];
  return waiting.slice(0, PRESENCE_WAITING_MAX).flatMap((w: unknown) => {
    if (typeof w !== 'object' || w === null) return [];
    const { channel, since } = w as { channel?: unknown; since?: unknown };
    if (typeof channel !== 'string' || !isChannel(channel)) return [];
    if (typeof since !== 'number' || !(since > 0)) return [];
    // Its clock may be ahead.
    return [
      { member: key, uid, channel, since: new Date(Math.min(since, Date.now())).toISOString() },
    ];
  });
}
