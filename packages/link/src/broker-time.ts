import type { StreamInfo } from '@nats-io/jetstream';

/** What the clock that dates a stream's messages said when it answered, in ms. Brokers from 2.10 on tell it. */
export const brokerTimeOf = ({ ts }: Pick<StreamInfo, 'ts'>): number =>
  ts === undefined ? Date.now() : Date.parse(ts);
