import type { SpaceNames } from '@plane3/protocol';
import type { ApiError } from '../broker/errors.ts';
import type { Stored } from '../broker/shelf.ts';

/** What the auditor reads of the conditions under which a daemon writes its copies. */

const WRONG_SEQUENCE = 10071;
const WRONG_LAST_ID = 10070;

export const isInRun = ({ named }: Stored): boolean => named.has('Nats-Expected-Last-Msg-Id');

/**
 * The last of a batch names the fence for all: they are stored together or not at all. In a run the
 * first one does, and each other one is stored right behind the one before it.
 */
export function isFenced(m: Stored): boolean {
  const isNamedLater = m.named.has('Nats-Batch-Id') && !m.named.has('Nats-Batch-Commit');
  return isNamedLater || isInRun(m) || m.named.has('Nats-Expected-Last-Subject-Sequence');
}

/** The hard case that this refusal is, if any. */
export function fenceMet(
  { streams }: SpaceNames,
  stream: string,
  error: ApiError,
): string | undefined {
  if (error.err_code === WRONG_LAST_ID) return 'run of copies ended early';
  if (error.err_code !== WRONG_SEQUENCE) return undefined;
  if (stream === streams.inbox) return 'copy of a stale daemon refused';
  return stream === streams.dlv ? 'hand-over of a stale daemon refused' : undefined;
}
