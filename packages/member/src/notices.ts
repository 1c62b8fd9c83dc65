import { isOfOtherUser } from '@plane3/link';
import type { ErrorCode, Outcome, Plane3Error } from '@plane3/protocol';
import { brief } from './brief.ts';

/** What a member must be told, besides posts. `text`: for whoever reads it. */
export type Notice = { readonly kind: 'notice'; readonly text: string } & (
  | {
      /** The connection was away: posts of a channel without a backstop may be missing. */
      readonly reason: 'live-gap';
      readonly channel: string;
      /** Since the last moment at which the connection was proved to live, so an upper bound. */
      readonly awayMs: number;
    }
  | {
      /** The history that was asked for with the join could not be read. */
      readonly reason: 'history-unknown';
      readonly channel: string;
      readonly why: string;
    }
  | {
      /** The buffer was full: this many live copies were dropped. */
      readonly reason: 'live-overflow';
      readonly channel: string;
      readonly count: number;
    }
  | {
      /** A direct message that the handler always failed at, and that had to make room to others. */
      readonly reason: 'given-up';
      readonly channel: undefined;
      /** Principal of the sender. */
      readonly from: string;
      /** Its first 1,000 characters. */
      readonly id: string;
      readonly why: string;
    }
  | {
      /** There is no connection because of the credential. It is tried again, as the source gives it then. */
      readonly reason: 'credential';
      readonly channel: undefined;
      readonly code: ErrorCode;
      /** The source has one with a new key, as after `cotal agent set`: only a member that is opened anew can use it. */
      readonly isNewKey: boolean;
    }
  | LossNotice
);

/** Posts that were owed and that the daemon could not keep. They may still be in the history. */
export interface LossNotice {
  readonly reason: 'lost';
  readonly channel: string;
  /** Sequences in the channel stream; at least one post between them is missing, or may be. */
  readonly from: number;
  readonly to: number;
  /** As `list` says it: `evicted`, `store-limit`, `too-large`, `crashed`, `joined-late`. */
  readonly why: string;
  /** The host has told it. Until then it is told again to every new process. */
  confirm(): Promise<Outcome<void>>;
}

const seconds = (ms: number): number => Math.max(1, Math.ceil(ms / 1_000));

export const liveGap = (channel: string, awayMs: number): Notice => ({
  kind: 'notice',
  reason: 'live-gap',
  channel,
  awayMs,
  text: `live gap possible: up to ${seconds(awayMs)} s of posts on ${channel} may be missing`,
});

export const historyUnknown = (channel: string, why: string): Notice => ({
  kind: 'notice',
  reason: 'history-unknown',
  channel,
  why,
  text: `the history of ${channel} could not be read: ${why}`,
});

export const liveOverflow = (channel: string, count: number): Notice => ({
  kind: 'notice',
  reason: 'live-overflow',
  channel,
  count,
  text: `${count} live posts on ${channel} were dropped unread: more came than is kept; those that a backstop holds still come`,
});

export const givenUp = (from: string, id: string, why: string): Notice => ({
  kind: 'notice',
  reason: 'given-up',
  channel: undefined,
  from,
  id: brief(id),
  why,
  text: `a direct message of ${from} was given up: ${why}`,
});

export function credentialNotice(trouble: Plane3Error): Notice {
  const { code, message } = trouble;
  const isNewKey = isOfOtherUser(trouble);
  const why = isNewKey ? 'the agent has a new key, so open it anew' : message;
  const text = `nothing is sent or received: ${why}`;
  return { kind: 'notice', reason: 'credential', channel: undefined, code, isNewKey, text };
}

export const lost = (loss: Omit<LossNotice, 'reason'>): Notice => ({
  kind: 'notice',
  reason: 'lost',
  ...loss,
  text: `posts between ${loss.from} and ${loss.to} on ${loss.channel} ${loss.why === 'joined-late' ? 'may be missing' : 'were not kept'} (${loss.why})`,
});
