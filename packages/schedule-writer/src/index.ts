export type { OverdueTimer } from './comparison.ts';
export type { WriterCounts } from './counters.ts';
export { decide, OVERDUE_MS } from './decide.ts';
export { judge, REQUEST_BYTES_MAX } from './judge.ts';
export {
  backOffMs,
  type FailureKind,
  initial,
  type Step,
  SUPERVISOR_SETTINGS,
  type SupervisorDecision,
  type SupervisorEvent,
  type SupervisorSettings,
  type SupervisorState,
  step,
} from './machine.ts';
export {
  type Armed,
  type ArmedBody,
  type ArmedRow,
  type ArmedSeen,
  type ArmOrder,
  type AskedRow,
  type CheckpointRow,
  type CheckpointSeen,
  DECIDE_LIMITS,
  type DecideInput,
  type DecideLimits,
  type Decision,
  type FiredSeen,
  type FireRow,
  type JudgedRequest,
  type NoteRow,
  type Position,
  type Refusal,
  type RefusalReason,
  type RequestFacts,
  type ReviewedTimer,
} from './model.ts';
export { FLOOD_MIN, PER_SECOND_MAX, REST_MS_MAX, restMs } from './pace.ts';
export { WAITING_MAX } from './patience.ts';
export type {
  ArmRefusal,
  Checkpoints,
  Clock,
  Delivery,
  HandedOver,
  Inventory,
  OpenRefusal,
  RefusalShelf,
  RefusedRequest,
  RequestSource,
  Schedules,
  ScheduleWriterPorts,
  Session,
  Sessions,
  SourceRefusal,
  Timers,
  WriterEvent,
} from './ports.ts';
export { OUTAGES_MAX } from './pump.ts';
export type { ReconcileSettings, TimersSeen } from './reconciler.ts';
export { REFUSALS_KEPT } from './refusals.ts';
export {
  ScheduleWriter,
  type ScheduleWriterSettings,
  type WriterStateName,
  type WriterStatus,
} from './runtime.ts';
