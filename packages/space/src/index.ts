export {
  type AgentRequest,
  type AgentRow,
  credentialEnd,
  fixedDifferences,
  type RightsChange,
  TOMBSTONE_MS,
} from './agents.ts';
export {
  type BackupFile,
  type BackupSet,
  piecesOf,
  readBackupSet,
  replicasOf,
  rowsOf,
  type SavedRow,
  type StreamCopy,
  writeBackupSet,
} from './backup-set.ts';
export { type CopyNeeds, failureIn, needsOf } from './copy-needs.ts';
export { hasCurrentRights } from './current-rights.ts';
export {
  COTAL_FOLDER,
  ensureSecretFolder,
  isErrno,
  makeFolders,
  readFileIfPresent,
  syncFile,
  syncFolder,
  writePrivateFile,
  writeSecretFile,
} from './files.ts';
export { type AgentRights, MEMBER_COMMANDS } from './grants/agent.ts';
export type { GrantLine } from './grants/lines.ts';
export {
  CLOSED_ROLES,
  HOST_COMMANDS,
  KEPT_ROLES,
  MANAGER_LEASE_FAMILY,
  OPERATOR_COMMANDS,
  REPLAYED_ROLES,
  streamsWithDurables,
} from './grants/operator.ts';
export { endsInStar, enforceable } from './grants/patterns.ts';
export {
  type GrantContext,
  grantLines,
  type PermissionLists,
  PROFILE_NAMES,
  PROFILES,
  type Profile,
  type ProfileArguments,
  type ProfileName,
  permissionLists,
} from './grants.ts';
export {
  checkedMeshRecord,
  LEASE_TTL_MS_DEFAULT,
  listMeshSpaces,
  type MeshRecord,
  meshOfBrokerConfig,
  readMeshRecord,
  type SpacePaths,
  type StandingCredential,
  serversOf,
  spacePaths,
  writeMeshRecord,
} from './layout.ts';
export { type Lifetime, renewAtMs, shareSpent } from './lifetime.ts';
export { isShutOut } from './lives.ts';
export {
  credentialName,
  type Minted,
  type MintRequest,
  mint,
  nameInTags,
  newUid,
  newUserKey,
  type UserKey,
  userKeyOf,
} from './mint.ts';
export { prepareStore } from './prepare-store.ts';
export { renderGrants } from './render.ts';
export { keptRevocations } from './revoked-keys.ts';
export {
  BROKER_LOG_BYTES_MAX,
  type ClusterNode,
  PAYLOAD_BYTES_MAX_DEFAULT,
  type ServerSettings,
  type ServerTls,
  serverConfig,
} from './server-config.ts';
export { storeBytesAllowed, vaultBytesMax } from './store-bytes.ts';
export {
  type Comparison,
  compareStream,
  type Difference,
  isForGood,
  isWhole,
  MADE_ANEW,
  RESTORING,
  type StreamReport,
  UNSET_FIELDS,
} from './stream-compare.ts';
export {
  type Capability,
  deliverySpecs,
  type StreamConfig,
  type StreamRole,
  type StreamSettings,
  type StreamSpec,
  streamSpec,
  streamSpecs,
  TIMER_ROLES,
} from './streams.ts';
export { failureOf } from './system-refusal.ts';
export { ACCOUNTS, type Account, Trust } from './trust.ts';
export type { AccountQuota } from './trust-file.ts';
export { type TrustState, TrustStore } from './trust-store.ts';
