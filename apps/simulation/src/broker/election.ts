import type { Message } from './wire.ts';

const REMOVAL = /\.STREAM\.(MSG\.DELETE|PURGE)\./;

/** As by a stream that has no leader or is overrun: without a word, as if nobody were there, with an error. */
export type Dropped = 'silently' | 'unheard' | 'refused';

/**
 * A stream changes its leader. At first the old one has only lost its majority: it answers reads, and puts
 * changes into its log without a word. Then nobody leads. The new one applies a beginning of that log.
 */
export class Election {
  /** What becomes of an API call while nobody leads; `undefined`: the old leader is still there. */
  vacant: Dropped | undefined;
  /** Nobody will answer these. */
  readonly log: Message[] = [];

  /** `undefined`: it is carried out as ever. */
  meet(m: Message, isCall: boolean): Dropped | undefined {
    if (this.vacant !== undefined) return isCall ? this.vacant : 'unheard';
    if (isCall && !REMOVAL.test(m.subject)) return undefined;
    this.log.push({ ...m, reply: '' });
    return 'silently';
  }
}
