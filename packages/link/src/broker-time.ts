import type { StreamInfo } from '@nats-io/jetstream';

/** What the clock that dates a stream's messages said when it answered, in ms. Brokers from 2.10 on tell it. */
export const brokerTimeOf = ({ ts }: Pick<StreamInfo, 'ts'>): number =>
  ts === undefined ? Date.now() : Date.parse(ts);

/**
 * By how much this machine's clock is ahead of the broker's at least, in ms; negative: behind. The
 * broker has read its own between `askedAtMs` and now, so a slow answer shows no difference.
 */
export function clockAheadMs(info: Pick<StreamInfo, 'ts'>, askedAtMs: number): number {
  const brokerMs = brokerTimeOf(info);
  return Math.max(0, askedAtMs - brokerMs) + Math.min(0, Date.now() - brokerMs);
}

/** From here on people are told. A credential for one act is refused once its maker is five minutes behind. */
export const CLOCK_TOLD_FROM_MS = 30_000;
