export type {
  EndSigns,
  FanOutEvent,
  FanOutPorts,
  FanOutSettings,
  FanOutStatus,
  StartRefusal,
  StoredCopy,
} from './api.ts';
export type {
  CatchUpRefusal,
  CatchUpRequest,
  CaughtUp,
} from './catch-up.ts';
export { entryOf, type HeaderLines } from './copy.ts';
export { noCounts } from './counters.ts';
export { type DecideContext, decide } from './decide.ts';
export {
  type Concerned,
  type Gap,
  GapLedger,
  type GapStore,
  type GapWriteRefusal,
  type StoredGapRow,
} from './gap-ledger.ts';
export { MEMBER_GAPS_PREFIX } from './gap-row.ts';
export { type Judged, judge } from './judge.ts';
export type { Loss, LossReason } from './losses.ts';
export { DEFAULT_LIMITS, initial, step } from './machine.ts';
export {
  type MentionBudget,
  mentionBudget,
} from './mention-budget.ts';
export type {
  Answer,
  Copy,
  Counters,
  Decision,
  Event,
  FanOutCursor,
  FoundCopy,
  Limits,
  Phase,
  PostInWork,
  Reason,
  Recreated,
  StartOptions,
  State,
  Stepped,
  StoreRefusal,
  Trouble,
} from './model.ts';
export type { BurialReason, MentionOutcome, Owed, Plan, Post, SoundPost, Verdict } from './plan.ts';
export type {
  Burial,
  ChannelPage,
  Clock,
  CopyStore,
  CopyToStore,
  DeadPosts,
  Directory,
  LossNotes,
  OwedMember,
  PageRange,
  PostClass,
  PostJournal,
  PostNote,
  PostRange,
  PostRun,
  PostSink,
  PostSource,
  ReadRefusal,
  ScannedCopy,
  SourceState,
  Suspects,
  Timers,
} from './ports.ts';
export { ATTEMPTS_MAX } from './proving.ts';
export { type Beginning, beginning } from './recovery.ts';
export type { Found } from './recovery-reads.ts';
export { FanOut } from './runtime.ts';
export { type ConfirmedOf, STORE_LIMITS, type StoreLimits } from './store-levels.ts';
export { Trials } from './trials.ts';
