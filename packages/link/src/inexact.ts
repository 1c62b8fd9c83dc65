// The broker's copy of a stream is not of one moment. A message that is pushed out meanwhile can be missing from it,
// and so can the one that pushed: its subject comes back below its limit, as if it had lost none (ADR 120).
import type { StreamInfo } from '@nats-io/jetstream';

const KEY = 'cotal-inexact-through';

/** For the configuration of a stream that is put back from such a copy, which ends at `lastSeq`. */
export const inexactMark = (lastSeq: number): Readonly<Record<string, string>> => ({
  [KEY]: String(lastSeq),
});

/** Up to this sequence messages of any subject may be missing, whatever the stream counts; 0: none. */
export const inexactThrough = ({ config }: Pick<StreamInfo, 'config'>): number =>
  Number(config.metadata?.[KEY]) || 0;
