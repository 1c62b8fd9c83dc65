export type { Agent, IssuedKey } from '../lives.ts';
export { type DurablesWish, endStrays, makeMissingDurables } from './agent-durables.ts';
export type { AgentRefusal } from './agent-refusal.ts';
export {
  type AgentSettings,
  Agents,
  type IssuedAgent,
} from './agents.ts';
export { type ConfiguredChannel, listChannels, setChannel } from './channels.ts';
export {
  holdsOldBars,
  missedRevocations,
  type PushRefusal,
  type PushTurn,
  pushAccount,
  takesOtherSigner,
} from './claims.ts';
export { type FailedWrite, failedReplica, failedWrites } from './failed-writes.ts';
export { isHeard } from './followers.ts';
export { endForbiddenReads, endListedReads } from './forbidden-reads.ts';
export { type HiddenRead, hiddenReads, unheardBrokers } from './hidden-reads.ts';
export { LatePulls, type LatePullsLook } from './late-pulls.ts';
export { putRows, readLaterRows, savedRow } from './later-rows.ts';
export { AdminLinks, type AdminOptions, type PlainProfile } from './links.ts';
export {
  type ProvisionRefusal,
  provisionStreams,
  requireWhole,
  verifyStreams,
  writeDefaults,
} from './provision.ts';
export { type ReplicaEnd, replicaAhead, replicaBehind, replicaEnds } from './replica-ends.ts';
export { REVOKED_KEYS_MAX } from './revocation-room.ts';
export { type BrokerPair, missingRoute } from './routes.ts';
export { copyIn, copyOut, endSilentWalks, type SnapshotHead } from './snapshots.ts';
export { moveStranded, type Stranded, type StuckReplica, stuckReplica } from './stranded.ts';
export { StreamApi, type StreamState } from './stream-api.ts';
export { expireTombstones } from './tombstones.ts';
export { wasClosedUnflushed } from './unflushed.ts';
