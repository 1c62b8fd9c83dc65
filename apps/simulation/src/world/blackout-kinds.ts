import type { Chance } from '../host/chance.ts';
import type { World } from './world.ts';

/** So old is at most what the disk has of a stream. A blackout is planned so long before it comes. */
export const UNSYNCED_MS_MAX = 14_000;
/** Less, and no machine has started again: the daemon tells old from new by that (ADR 91). */
export const BOOT_MS = 2_500;

/** What sets one kind of blackout apart. Moments count from its planning; shares are of all of that kind. */
export interface BlackoutKind {
  /** In which that stream loses its end. */
  lossShare(stream: string): number;
  /** Of what a stream's disk has. */
  syncedAtMs(chance: Chance): number;
  /** In which the member store takes nothing from some moment on. */
  readonly lagShare: number;
  lagsFromMs(chance: Chance): number;
  /** From the cut to the end of that, at most. */
  readonly lagsOnMsMax: number;
  /** In which daemons, and clients that could outlast it, run on that machine. */
  readonly sameMachineShare: number;
  /** From the cut until those members are back, at most. */
  readonly membersAwayMsMax: number;
}

const anyMoment = (chance: Chance): number => chance.next() * UNSYNCED_MS_MAX;

/** Nearly always something is lost that ends the daemons' terms. */
const SEVERE: BlackoutKind = {
  lossShare: () => 0.6,
  syncedAtMs: anyMoment,
  lagShare: 0.3,
  lagsFromMs: anyMoment,
  lagsOnMsMax: BOOT_MS,
  sameMachineShare: 0.5,
  membersAwayMsMax: 15_000,
};

/** For so long before a mild blackout people are busy, and behind its boot daemons and members may be late. */
export const NEAR_MS = 3_000;
const MILD_SYNCED_AT_MS = UNSYNCED_MS_MAX - 2_000;

/** Mostly no cursor and no copy shows what is lost, and a daemon goes on with what it remembers. */
const mild = ({ names: { streams } }: World): BlackoutKind => ({
  lossShare: (stream) => ({ [streams.chat]: 1, [streams.inbox]: 0.4 })[stream] ?? 0.05,
  syncedAtMs: (chance) => MILD_SYNCED_AT_MS + chance.next() * 200,
  lagShare: 0.7,
  lagsFromMs: () => MILD_SYNCED_AT_MS,
  lagsOnMsMax: BOOT_MS + NEAR_MS,
  sameMachineShare: 0,
  membersAwayMsMax: BOOT_MS + NEAR_MS,
});

export const blackoutKindOf = (world: World): BlackoutKind =>
  world.hasMildBlackouts ? mild(world) : SEVERE;
