import { parseJson } from '@plane3/protocol';

/** A pull that is answered at once counts for this long: its sender is polling. */
const POLL_HOLD_MS = 5_000;
/** However long a pull says that it waits. */
const PULL_HOLD_MS_MAX = 600_000;
/** Every field of a pull fits twice. A longer one is not read, and counts as a poll (ADR 70). */
const PULL_BYTES_MAX = 512;
const NS_PER_MS = 1_000_000;
const NEXT = new TextEncoder().encode('+NXT');

/** How long a pull waits; `undefined` for what is no pull. */
export function pullHoldMs(body: Uint8Array): number | undefined {
  if (body.length > PULL_BYTES_MAX) return POLL_HOLD_MS;
  if (body.length === 0) return PULL_HOLD_MS_MAX;
  const json = parseJson(body);
  if (!json.ok) return undefined;
  if (typeof json.value === 'number') return PULL_HOLD_MS_MAX;
  if (typeof json.value !== 'object' || json.value === null) return undefined;
  const { expires, no_wait } = json.value as { expires?: unknown; no_wait?: unknown };
  const waits = typeof expires === 'number' && expires > 0 ? expires / NS_PER_MS : undefined;
  if (waits === undefined) return no_wait === true ? POLL_HOLD_MS : PULL_HOLD_MS_MAX;
  return Math.min(PULL_HOLD_MS_MAX, Math.max(POLL_HOLD_MS, Math.ceil(waits)));
}

/** The same of the pull within an ack. */
export const nextHoldMs = (ack: Uint8Array): number | undefined =>
  NEXT.every((byte, i) => ack[i] === byte) ? pullHoldMs(ack.subarray(NEXT.length)) : undefined;
