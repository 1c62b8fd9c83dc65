import { type ProvingApi, provedLastOf, provedNextOf, type StoredMessage } from '@plane3/link';
import { done } from '@plane3/protocol';
import { expect, test } from 'vitest';

const CALLS = Array.from({ length: 16 }, (_, n) => n);

/** A bucket whose disk fails up to one call, and whose row `k.x` is written over before another. */
function bucketOf(wellFrom: number, writtenAt: number): ProvingApi {
  let rows = ['k.a', 'k.x', 'k.b'].map((subject, i) => ({ subject, seq: i + 1 }) as StoredMessage);
  let calls = 0;
  const readable = (filter: string) => {
    if (calls === writtenAt)
      rows = [...rows.filter((r) => r.seq !== 2), { subject: 'k.x', seq: 4 } as StoredMessage];
    return calls++ < wellFrom
      ? []
      : rows.filter((r) => filter.endsWith('>') || r.subject === filter);
  };
  return {
    isClustered: false,
    streamInfo: () => expect.unreachable(),
    lastOf: async (_, filter) => done(readable(filter).at(-1)),
    nextOf: async (_, filter, seq) => done(readable(filter).find((r) => r.seq >= seq)),
    hasSubject: async () => done(true),
  };
}

test.each([
  ['last', (api: ProvingApi) => provedLastOf(api, 'S', 'k.x')],
  ['first', (api: ProvingApi) => provedNextOf(api, 'S', 'k.x', 1)],
  ['next', (api: ProvingApi) => provedNextOf(api, 'S', 'k.x', 2)],
])(
  'the %s of a row is never absent, whenever the disk recovers and it is written over',
  async (_, read) => {
    for (const wellFrom of CALLS)
      for (const writtenAt of CALLS)
        expect(await read(bucketOf(wellFrom, writtenAt)), `${wellFrom} ${writtenAt}`).not.toEqual(
          done(undefined),
        );
  },
);
