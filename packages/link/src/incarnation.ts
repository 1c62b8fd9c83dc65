import type { StreamInfo } from '@nats-io/jetstream';
import { streamIncarnation } from '@plane3/protocol';

const KEY = 'cotal-incarnation';
const INCARNATION = /^[0-9a-z]{1,16}$/;
const EARLIER_KEY = 'cotal-earlier';
const EARLIER = /^([0-9a-z]{1,16})\.([0-9]{1,15})$/;
/** Apart from the lives, which an older daemon has to read too: `<incarnation>.<seq of shard 0>.<of shard 1>,…` */
const SHARDS_KEY = 'cotal-earlier-shards';
/** Lives that are remembered: power may fail again before the memberships of the new one are on disk. */
const EARLIER_MAX = 16;

/** For the configuration of a stream that is updated, or put back from a copy: it goes on as the one it was. */
export const incarnationMark = (incarnation: string): Readonly<Record<string, string>> => ({
  [KEY]: incarnation,
});

/**
 * Which life of a stream its sequences count in. By its creation time; a stream that was updated or put
 * back from a copy bears the one of before, because a broker gives it another time at its next start.
 */
export function incarnationOf(info: Pick<StreamInfo, 'created' | 'config'>): string {
  const marked = info.config.metadata?.[KEY];
  return marked !== undefined && INCARNATION.test(marked)
    ? marked
    : streamIncarnation(String(info.created));
}

/** What the sequences of a stream counted in before it lost its end, and the last one of then that is left. */
export interface EarlierLife {
  readonly incarnation: string;
  readonly lastSeq: number;
  /** By shard: up to where it had copied those that are left, none for one beyond the list. Absent: each up to `lastSeq`. */
  readonly copiedSeqs?: readonly number[];
}

/**
 * For a stream that lost its end, as by a power cut: the sequences of what is gone are given to other
 * messages, so behind what is left it counts as another stream. `earlier`: the latest first.
 */
export const newLifeMark = (
  incarnation: string,
  ...earlier: readonly [EarlierLife, ...EarlierLife[]]
): Readonly<Record<string, string>> => ({
  ...incarnationMark(incarnation),
  [EARLIER_KEY]: earlier
    .slice(0, EARLIER_MAX)
    .map((life) => `${life.incarnation}.${life.lastSeq}`)
    .join(','),
  [SHARDS_KEY]: earlier
    .slice(0, EARLIER_MAX)
    .flatMap(({ incarnation, copiedSeqs }) =>
      copiedSeqs ? [incarnation, ...copiedSeqs].join('.') : [],
    )
    .join(','),
});

/** The latest first. */
export function earlierLivesOf({ config }: Pick<StreamInfo, 'config'>): EarlierLife[] {
  const listed = (key: string): string[] => (config.metadata?.[key] ?? '').split(',');
  const counted = listed(SHARDS_KEY).map((text) => text.split('.'));
  return listed(EARLIER_KEY).flatMap((text) => {
    const [, incarnation, lastSeq] = EARLIER.exec(text) ?? [];
    if (incarnation === undefined) return [];
    const copiedSeqs = counted
      .find(([of]) => of === incarnation)
      ?.slice(1)
      .map(Number);
    return {
      incarnation,
      lastSeq: Number(lastSeq),
      ...(copiedSeqs === undefined ? {} : { copiedSeqs }),
    };
  });
}

/** The same with how far one shard had copied them: not at all where the repair found no cursor of it. */
export const copiedLivesOf = (info: Pick<StreamInfo, 'config'>, shard: number): EarlierLife[] =>
  earlierLivesOf(info).map(({ incarnation, lastSeq, copiedSeqs }) => ({
    incarnation,
    lastSeq: copiedSeqs === undefined ? lastSeq : copiedSeqs[shard] || 0,
  }));
