import type { State } from './model.ts';

/**
 * To store a copy is cheaper than to hand it over, so a long burst would fill the store of members that
 * read all they are given. While such a member makes room, fan-out keeps few posts open, and the reader
 * gets the time. It waits for no member: one that reads little slows few posts, one that reads nothing
 * none (ADR 38).
 */

/** A member that has this part of a limit waiting is crowded. */
export const CROWDED_PART = 1 / 2;
/** Fewer in a round trip than the window of a member lets through. */
const POSTS_OPEN_MAX = 16;
/** Fewer than the reader removes in one, of all members together. */
const COPIES_OPEN_MAX = 64;
/** For each entry that a crowded member is rid of: more than fan-out is faster than the reader. */
const PACED_FOR_EACH = 8;
/** Lasts from one purge to the next, and is soon used up when the member stops. */
const PACED_MAX = 1_024;

export function onRoomMade(s: State): void {
  s.postsPaced = Math.min(PACED_MAX, s.postsPaced + PACED_FOR_EACH);
}

/** Whether the next post waits for those before it. */
export const givesWay = (s: State): boolean =>
  s.postsPaced > 0 && (s.window.length >= POSTS_OPEN_MAX || s.copiesOpen >= COPIES_OPEN_MAX);
