export type { CredentialInForce } from './commands/host.ts';
export type {
  AttachData,
  AttachMode,
  JoinArgs,
  JoinData,
  LeaveArgs,
  LeaveData,
  ListData,
  ListedChannel,
  ReceiptData,
} from './commands/member.ts';
export type {
  DeadLetterFacts,
  Explained,
  PendingEntry,
  PendingMember,
  StatusData,
  StatusPart,
} from './commands/operator.ts';
export {
  type Artifact,
  type Capability,
  COMMAND_CLASS,
  type Command,
  type CommandTable,
  contractArtifacts,
  DELIVERY_COMMANDS,
  DELIVERY_ENDPOINT,
  describeDocument,
  type Identity,
} from './contract.ts';
export {
  artifactDigest,
  canonicalBytes,
  closureDigest,
  type Digest,
  digestHex,
  type Manifest,
} from './digest.ts';
export {
  ASK_EACH_KIND,
  type Bind,
  CAUSE_KIND,
  type Detail,
  type Effect,
  type EndpointCode,
  encodeEnvelope,
  OTHER_SHARD_KIND,
  REQUEST_BYTES_MAX,
  type Reply,
  type Request,
  type Sender,
} from './envelope.ts';
export { NonceCache } from './nonces.ts';
export type { JsonSchema, SchemaCheck } from './schema.ts';
export {
  type Arrival,
  type Call,
  hasBrokerHeader,
  type JudgeSettings,
  judgeRequest,
  type Refusal,
  type Verdict,
} from './server.ts';
export type { SeqRange } from './shapes.ts';
export type {
  DeliveryCalls,
  DeliveryCommand,
  DeliveryHandlers,
  Handler,
  HandlerContext,
  HandlerResult,
} from './types.ts';
export { type StepAside, WORK_LIMITS, type WorkLimits, WorkQueue } from './work-queue.ts';
