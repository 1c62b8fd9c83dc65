export type { Attached, AttachRefusal, AttachRequest } from './attaching.ts';
export {
  type AckMeaning,
  type AckPayload,
  type AckSeen,
  payloadOf,
} from './confirmation.ts';
export type { Counters } from './counters.ts';
export type { ReaderEvent } from './desk.ts';
export type { HandOverMode } from './direct/modal.ts';
export type { HandWire, HandWireRefusal } from './direct/ports.ts';
export {
  DIRECT_COPY_FROM,
  type SaidOfCopy,
  saidIn,
  TOKENS_MAX,
  tokenOf,
} from './direct/tokens.ts';
export { initial, isReady, LOOP_BACKS, step } from './machine.ts';
export type {
  AdoptedCopy,
  Attachment,
  CountedHere,
  Decision,
  EntryFacts,
  Event,
  FailureReason,
  HandedOver,
  Held,
  Issuing,
  Judge,
  LeaveCause,
  Leaving,
  Limits,
  MemberState,
  PageMax,
  PassedOver,
  RecallCause,
  Stepped,
  StoredEntry,
  Unremoved,
} from './model.ts';
export type {
  AttachmentNews,
  Attachments,
  Charge,
  ChargeStore,
  Clock,
  Confirmations,
  ConfirmedMarks,
  CopyToHandOver,
  CrashJournal,
  CrashNote,
  DeadLetter,
  DeadLetters,
  DirectPorts,
  DurableSeen,
  Durables,
  EntryStore,
  FloorSeen,
  HandOver,
  HandOverAnswer,
  Mark,
  Memberships,
  Progress,
  ReaderPorts,
  Rights,
  StoredCopy,
  StorePage,
  StoreRefusal,
  StoreSpan,
  Timers,
} from './ports.ts';
export {
  type Disposal,
  type Doubt,
  type GenerationState,
  type Interval,
  type JudgedEntry,
  judgeRelease,
  type ReleaseFacts,
  type Verdict,
  type Withholding,
} from './release-policy.ts';
export type { Released } from './releasing.ts';
export { type Explanation, Reader, type ReaderRefusal } from './runtime.ts';
export {
  copyTtlMs,
  limitsOf,
  READER_ON_SYNCING_BROKER,
  type ReaderSettings,
  settingsOf,
} from './settings.ts';
export type { ReaderCondition, ReaderStatus } from './status.ts';
export type { Disposing, EntryList, EntryState, PendingCounts } from './walking.ts';
export { isMeant as isMeantBy } from './walking.ts';
export { factsOf } from './window.ts';
