import type { ApiRefusal, PublishRefusal } from '@plane3/link';

export type AgentRefusal =
  | ApiRefusal
  | PublishRefusal
  /** A living agent of that name has other rights. */
  | 'already-exists'
  /** See `REVOKED_KEYS_MAX`. Nothing has changed, but for the row of a retirement. */
  | 'too-many-revoked'
  | 'unknown-agent';
