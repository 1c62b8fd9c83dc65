export {
  NatsAttachments,
  type PresenceSeen,
  type PresenceView,
} from './attachments.ts';
export { CHARGES_PREFIX, NatsCharges } from './charges.ts';
export { NatsConfirmations } from './confirmations.ts';
export { NatsCrashJournal } from './crash-journal.ts';
export {
  entryHeaders,
  type FoundLetter,
  letterOf,
  NatsDeadLetters,
  type NatsDeadLettersOptions,
} from './dead-letters.ts';
export {
  type NatsDirectOptions,
  NatsHandAcks,
  NatsHandWire,
  natsDirect,
} from './direct-hand-over.ts';
export { NatsDurables } from './durables.ts';
export type { EndNews } from './end-guard.ts';
export { entryOf, NatsEntryStore } from './entry-store.ts';
export { NatsHandOver, type NatsHandOverOptions } from './hand-over.ts';
export { makeRoomForFence } from './junk.ts';
export { MARKS_PREFIX, NatsMarks } from './marks.ts';
export type { SignFrame } from './post-headers.ts';
