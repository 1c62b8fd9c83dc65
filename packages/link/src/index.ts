export type { ConsumerConfig, ConsumerInfo, StreamInfo } from '@nats-io/jetstream';
export type { Msg, MsgHdrs, NatsConnection } from '@nats-io/nats-core';
export { type AccountStorage, accountStorage } from './account-storage.ts';
export {
  type ApiRefusal,
  CONSUMER_LIST_TIMEOUT_MS,
  ELECTED_WITHIN_MS,
  JetStreamApi,
  type NamedConsumerConfig,
} from './api.ts';
export { isAllZeros, isByLeader, NO_LEADER, untilLeaderAnswers } from './api-answers.ts';
export {
  type AtomicBatches,
  BATCH_MESSAGES_MAX,
  type BatchMessage,
  type Commit,
} from './atomic-batches.ts';
export { type BatchRoom, batchRoomOf } from './batch-room.ts';
export { brokerTimeOf, CLOCK_TOLD_FROM_MS, clockAheadMs } from './broker-time.ts';
export { Bucket, isMarker, type KvEntry } from './bucket.ts';
export { BucketView, type ViewFacts, type ViewOptions } from './bucket-view.ts';
export {
  arrivingMs,
  bearsBrokerHeader,
  hasUnreadHeaders,
  headerBlockOf,
  pulledBytesOf,
  shownCertificates,
  statusOf,
} from './client-internals.ts';
export type { ConsumerPage } from './consumer-page.ts';
export { CorePublisher, type CoreRefusal } from './core-publisher.ts';
export { type CredentialFacts, type CredentialSource, credentialFacts } from './credential.ts';
export { avoidCutOff, leaveIfCutOff } from './cut-off.ts';
export { isOfOtherUser } from './dial.ts';
export type { BatchRead } from './direct-batch.ts';
export { default as ed25519 } from './ed25519.ts';
export { followersOf, hasAbsentCandidate, heardOf, isStrandedAt } from './followers.ts';
export {
  batchFromOf,
  type GroupCommit,
  type GroupMessage,
} from './group-commit.ts';
export { type HeaderList, SharedHeaders } from './header-block.ts';
export { headerOf } from './header-of.ts';
export {
  copiedLivesOf,
  type EarlierLife,
  earlierLivesOf,
  incarnationMark,
  incarnationOf,
  newLifeMark,
} from './incarnation.ts';
export { inexactMark, inexactThrough } from './inexact.ts';
export { type Lane, OpenWindow, type StoredSink } from './lane.ts';
export { lastStoredBy } from './last-stored-by.ts';
export { hasFirstLeader, Leaps, type LeapsPorts } from './leaps.ts';
export { Link, openLink } from './link.ts';
export type {
  Denial,
  LinkEvent,
  LinkEventKind,
  LinkOptions,
  LinkSubscription,
} from './link-types.ts';
export { doubtMissing, type ListingApi } from './missing-stream.ts';
export {
  type ProvingApi,
  provedAtSeq,
  provedLastOf,
  provedNextOf,
} from './proved-reads.ts';
export { NO_STREAM, type NotStored } from './publish-answer.ts';
export { type PublishAnswer, Publisher, type PublishRefusal, type Stored } from './publisher.ts';
export { type ConsumerName, Puller, unservedOf, withSpareBytes } from './puller.ts';
export { readBucket } from './read-bucket.ts';
export type { StoredMessage } from './stored-message.ts';
export { hasAckReply } from './stray-deliveries.ts';
export { readPage, type StreamPage } from './stream-page.ts';
export type { Transport } from './transport.ts';
export { isUncounted } from './uncounted.ts';
export { type Unread, type UnreadApi, unreadUpTo } from './unread.ts';
export type { ViewRow } from './view-rows.ts';
export type { ViewReason, ViewState } from './view-standing.ts';
export { paced, pause, racing, vainPause, within } from './waits.ts';
