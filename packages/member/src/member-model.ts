import type { Link, LinkOptions } from '@plane3/link';
import type { Lifecycle } from '@plane3/protocol';
import type { HandOverState } from './attachment.ts';
import type { DirectCounts } from './direct-hand-over.ts';
import type { FailedItem } from './handling.ts';
import type { JoinReport } from './join-machine.ts';
import type { Counts, ReceivingState } from './model.ts';

export interface MemberOptions {
  readonly space: string;
  /** The lifecycle of the credential: `uid` is in its tags. */
  readonly lifecycle: Lifecycle;
  /** Default: the actor. */
  readonly name?: string;
  readonly role?: string;
  /** The host's connection, which stays open, or how to open one, which goes with the member. */
  readonly link: Link | LinkOptions;
  /** Whether to be seen as present, which attaches it; who only posts says no. Default yes. */
  readonly presence?: boolean;
  /**
   * How durable copies are handed over: `direct` (default) where the daemon serves it, else by the
   * durable as every agent. {@link MemberState.handOver} says which it is.
   */
  readonly handOver?: 'direct' | 'dlv';
  /**
   * An owed message that is here unconfirmed for longer makes the state `stuck`, and one that was not
   * asked after for longer `unknown`; default 60 s.
   */
  readonly stuckAfterMs?: number;
  /** 0 up to 1; default `Math.random`. */
  readonly random?: () => number;
}

export interface MemberState {
  readonly connected: boolean;
  readonly channels: readonly JoinReport[];
  /** Whether what is owed gets through, and how much of it waits. */
  readonly receiving: ReceivingState;
  /** What waits in this process and is not with the host. */
  readonly waiting: { readonly direct: number; readonly durable: number; readonly live: number };
  /** Messages that the handler could not take. */
  readonly failed: readonly FailedItem[];
  /** How copies come, and why not directly where they do not. */
  readonly handOver: HandOverState;
  /** Frames of direct hand-over, taken and dropped, by why. */
  readonly direct: Readonly<DirectCounts> | undefined;
  readonly counts: Readonly<Counts>;
}
