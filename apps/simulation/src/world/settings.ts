import type { SettingsInput } from '@plane3/deliveryd';
import type { Chance } from '../host/chance.ts';
import { SPACE, VIEW_FRESHNESS_MS, WINDOW_ENTRIES } from './stage.ts';

/** Of all daemons of one run. Times and limits are small, so that a minute meets them. */
export const settingsOf = (chance: Chance, hasRoomForAll: boolean): SettingsInput => ({
  space: SPACE,
  ackWaitMs: 3_000,
  attemptsMax: 2,
  windowEntries: WINDOW_ENTRIES,
  viewFreshnessMs: VIEW_FRESHNESS_MS,
  standbyMs: 1_000,
  brokerGoneMs: 15_000,
  timersCompareMs: 30_000,
  // A member that is away soon has more than it may have.
  memberEntriesMax: chance.often(0.15) && !hasRoomForAll ? 12 : 10_000,
  // Its copies get old before it counts as gone.
  detachGraceMs: chance.often(0.3) ? 10_000 : 1_000,
  // Five posts fill it.
  ...(chance.often(0.2) ? { windowBytes: 1_024 } : {}),
  ...(chance.often(0.2) ? { sync: 'always' } : {}),
});
