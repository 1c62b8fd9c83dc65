export {
  connectedUsers,
  NatsConnectionListing,
  sendingRates,
  subscriptionCounts,
} from '@plane3/observer-check/nats';
export { judgePair } from './admission.ts';
export { type Delivery, type DeliveryOptions, startDelivery } from './delivery.ts';
export { fingerprintOf, storeProof } from './fingerprint.ts';
export type { HostTime } from './host.ts';
export { logLink } from './link-log.ts';
export { type LiveSubscriptions, liveMembers } from './live-members.ts';
export { createFileLogger, createLogger, type Logger } from './log.ts';
export { LOG_EVENTS } from './log-events.ts';
export {
  goOnBehindLostEnd,
  type LostEnd,
  type RepairLinks,
  type RepairProfile,
} from './lost-end.ts';
export { YOUNGER_BY_MS_MIN } from './lost-places.ts';
export { fileCredential, type Mesh, resolveMesh } from './mesh.ts';
export { type DaemonRecord, recordedDaemons } from './process-record.ts';
export { RenewalLease } from './renewal-lease.ts';
export { isRepairWanted } from './repair-wanted.ts';
export type { DeliveryReport } from './report.ts';
export { runDeliveryd } from './run.ts';
export { resolveSettings, type Settings, type SettingsInput } from './settings.ts';
export { SHARDS_MAX, shardAskedAbout } from './shard.ts';
export { asWanted, readShardCount } from './shard-count.ts';
export { LODGERS } from './status-parts.ts';
export { type Cursor, cursorMessages, cursorsOf, type StoredCursor } from './stored-cursor.ts';
export { proveSystemPair } from './system-pair.ts';
export { areRightsMissed } from './witness.ts';
