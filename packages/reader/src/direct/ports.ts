import type { Outcome } from '@plane3/protocol';
import type { CopyToHandOver } from '../ports.ts';

/**
 * Direct hand-over (wire contract section 5): a plain message to a member that listens, kept by
 * no stream. Nothing can hold such a message back once it is sent, so whether this process may
 * still write is asked at every single one.
 */
export interface HandWire {
  /**
   * Sends one copy now, or does not and says why. `full`: as much is on its way as may be; it is
   * to be asked again when {@link whenRoom} says so. `fence-lost`: this process may not write.
   */
  send(copy: CopyToHandOver, token: string): Outcome<void, HandWireRefusal>;
  /** Calls `run` once, later, when there is room or the connection was lost. */
  whenRoom(run: () => void): void;
  /** What cannot be guessed, `[A-Za-z0-9_-]{22,44}`: at least 128 random bits, new each time. */
  newSecret(): string;
}

export type HandWireRefusal =
  'full' | 'too-large' | 'fence-lost' | 'permission-denied' | 'rejected';
