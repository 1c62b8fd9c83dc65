import { patternContains } from './patterns.ts';

/**
 * Channel names and the patterns that rights rows hold (wire contract section 2).
 * A channel is dotted segments of `[A-Za-z0-9_-]+`, at most 4096 characters. In a pattern `*`
 * stands for one whole segment and `>` for one or more at the end: `team.>` does not cover `team`.
 */
const CHANNEL = /^[A-Za-z0-9_-]+(?:\.[A-Za-z0-9_-]+)*$/;
const PATTERN = /^(?:>|(?:\*|[A-Za-z0-9_-]+)(?:\.(?:\*|[A-Za-z0-9_-]+))*(?:\.>)?)$/;
export const CHANNEL_CHARACTERS_MAX = 4096;

export const isChannel = (text: string): boolean =>
  text.length <= CHANNEL_CHARACTERS_MAX && CHANNEL.test(text);

/** A concrete channel is a pattern too. */
export const isChannelPattern = (text: string): boolean =>
  text.length <= CHANNEL_CHARACTERS_MAX && PATTERN.test(text);

/** Whether `pattern` covers the concrete `channel`; anything malformed covers nothing. */
export const covers = (pattern: string, channel: string): boolean =>
  isChannel(channel) &&
  (pattern === '>' ||
    pattern === channel ||
    (isChannelPattern(pattern) && patternContains(pattern, channel)));

/** A loop without a closure: it is asked four times for each copy. */
export function anyCovers(patterns: readonly string[], channel: string): boolean {
  for (const pattern of patterns) if (covers(pattern, channel)) return true;
  return false;
}

/**
 * The channel `_` beside this one. A right that ends in `*` has the history of that channel alone, by
 * which its holder learns the frontier while no daemon answers (ADR 60).
 */
export const frontierChannel = (channelOrPattern: string): string =>
  `${channelOrPattern.slice(0, channelOrPattern.lastIndexOf('.') + 1)}_`;
