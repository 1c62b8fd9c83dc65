export { joinCursorOf, mayBeForgotten, nextGeneration } from './join-cursor.ts';
export { initial, type Step, step } from './machine.ts';
export type {
  CursorSource,
  Decided,
  Frontier,
  GenerationState,
  Interval,
  JoinPlace,
  LeaveCursor,
  MembershipRow,
  MembershipState,
  PlaceLeft,
  RightAnswer,
  SeqRange,
  StoredRow,
  StoreRefusal,
  WriteRefusal,
} from './membership.ts';
export {
  type Answer,
  type Counters,
  DEFAULT_SETTINGS,
  type Decision,
  type Event,
  type Failure,
  type Joined,
  type Left,
  type Report,
  type Retired,
  type Settings,
  type State,
} from './model.ts';
export type {
  Boundary,
  BoundaryCloser,
  CatchUp,
  CatchUpRange,
  Clock,
  ForgottenLeaves,
  FrontierReader,
  JoinRequest,
  LeaveRequest,
  MayRead,
  MembershipStore,
  Position,
  RegistryPorts,
  StoreSink,
  Timers,
} from './ports.ts';
export { decodeRow, encodeRow, membershipKey, parseMembershipKey } from './row.ts';
export { nameWeightOf } from './row-index.ts';
export {
  type DurableMembers,
  type ListedMembership,
  type Membership,
  Registry,
  type RegistryStatus,
} from './runtime.ts';
export { mayLeaveStore, type Stuck } from './task.ts';
