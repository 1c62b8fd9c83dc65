export type { HandOverState } from './attachment.ts';
export {
  type Copy,
  confirmSeen,
  Dedup,
  giveBackSeen,
  giveUpSeen,
  type Path,
  refuseSeen,
  type Seen,
  type Verdict,
} from './dedup.ts';
export type { DirectCounts } from './direct-hand-over.ts';
export type { FailedItem, HandleOptions, Handler } from './handling.ts';
export type { HistoryRefusal } from './history.ts';
export {
  initialJoin,
  type JoinDecision,
  type JoinEvent,
  type JoinReport,
  type JoinState,
  RETRY_ABSENT_MAX_MS,
  RETRY_FIRST_MS,
  RETRY_MAX_MS,
  reportOf,
  retryAfterMs,
  stepJoin,
} from './join-machine.ts';
export {
  Member,
  openMember,
} from './member.ts';
export type { MemberOptions, MemberState } from './member-model.ts';
export type {
  BackstopState,
  ConfirmRefusal,
  Counts,
  DirectGuarantee,
  DirectReceipt,
  Guarantee,
  Health,
  History,
  HistoryPost,
  Item,
  JoinOptions,
  LeaveOutcome,
  LeaveRefusal,
  LeaveReport,
  PostOptions,
  Receipt,
  Received,
  ReceiveOptions,
  ReceivingState,
  Shown,
  Slice,
} from './model.ts';
export { RECEIVE_WAIT_MAX_MS } from './model.ts';
export type { LossNotice, Notice } from './notices.ts';
export type { PostRefusal } from './post.ts';
export { PostKeys } from './post-key.ts';
export type { RetryPace } from './retries.ts';
