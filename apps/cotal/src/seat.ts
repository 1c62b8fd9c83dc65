import type { Standing } from '@plane3/broker';
import type { LeaseRow } from '@plane3/protocol';

/** What was read where the lease row stands. */
export type RowRead =
  | { readonly kind: 'none' }
  | { readonly kind: 'unreadable'; readonly why: string }
  | { readonly kind: 'row'; readonly row: LeaseRow; readonly storedMs: number };

/** What the holder that the row names said when it was asked; `undefined`: nothing in time. */
export type Said =
  | { readonly ok: true }
  | { readonly ok: false; readonly code: string; readonly message: string }
  | undefined;

interface Held {
  readonly holder: string;
  readonly incarnation: string;
  /** The same for all shards of one daemon, which an incarnation is not. */
  readonly process: string;
  /** ISO time since which it holds the lease. */
  readonly since: string;
  readonly ready: boolean;
  /** Since its last renewal. */
  readonly ageMs: number;
}

/**
 * Who sits on the lease of a space and what it says. A silence alone does not tell: nobody may be
 * there, or somebody that starts, is stuck, has died or refuses, and each needs another repair.
 */
export type Seat =
  | { readonly kind: 'nobody' }
  | { readonly kind: 'unreadable'; readonly why: string }
  | ({ readonly kind: 'serves' } & Held)
  | ({ readonly kind: 'refuses'; readonly why: string } & Held)
  | ({ readonly kind: 'not-ready' } & Held)
  | ({ readonly kind: 'mute' } & Held)
  /** Its process is proved gone; the row ends by itself, or by the next daemon of that host. */
  | ({ readonly kind: 'dead' } & Held);

const SILENT_CODES: readonly string[] = ['unavailable', 'deadline-exceeded'];

/** `process`: how the holder's process stands, where that can be told from here. */
export function seatOf(
  read: RowRead,
  said: Said,
  process: Standing | undefined,
  nowMs: number,
): Seat {
  if (read.kind === 'none') return { kind: 'nobody' };
  if (read.kind === 'unreadable') return read;
  const { holder, incarnation, since, ready, host } = read.row;
  const ageMs = Math.max(0, nowMs - read.storedMs);
  const held = {
    holder,
    incarnation,
    process: `${host.boot} ${host.pid} ${host.start}`,
    since: new Date(since).toISOString(),
    ready,
    ageMs,
  };
  if (said?.ok === true) return { kind: 'serves', ...held };
  if (process === 'gone' || process === 'other-process') return { kind: 'dead', ...held };
  if (said !== undefined && !SILENT_CODES.includes(said.code))
    return { kind: 'refuses', why: `${said.code}: ${said.message}`, ...held };
  if (ready) return { kind: 'mute', ...held };
  // Behind a doubt it has taken the lease anew.
  const unready = read.row['unreadySince'];
  return {
    kind: 'not-ready',
    ...held,
    since: typeof unready === 'number' ? new Date(unready).toISOString() : held.since,
  };
}

/** One sentence for each. */
export function seatText(seat: Seat): string {
  switch (seat.kind) {
    case 'nobody':
      return 'nobody holds the lease';
    case 'unreadable':
      return `who holds the lease cannot be read (${seat.why})`;
    case 'serves':
      return `${seat.holder} serves since ${seat.since}`;
    case 'refuses':
      return `${seat.holder} holds the lease since ${seat.since} and refuses to answer (${seat.why})`;
    case 'not-ready':
      return `${seat.holder} took the lease at ${seat.since} and is not ready yet`;
    case 'mute':
      return `${seat.holder} holds the lease since ${seat.since}, said it was ready, and does not answer`;
    case 'dead':
      return `${seat.holder} held the lease since ${seat.since}, and its process is gone`;
  }
}
