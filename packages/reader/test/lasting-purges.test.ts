import type { HeaderList, JetStreamApi, PublishAnswer, Publisher } from '@plane3/link';
import { done, spaceNames, unknown } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { LastingPurges } from '../src/nats/lasting-purges.ts';

const TTL: HeaderList = [['Nats-TTL', '120s']];
const STORED: PublishAnswer = done({ stream: 'DLV_main', seq: 1, duplicate: false });

function rig({ ttl = TTL, answer = STORED } = {}) {
  const calls: string[] = [];
  const note = async <T>(call: string, result: T): Promise<T> => {
    calls.push(call);
    return result;
  };
  const purges = new LastingPurges({
    names: spaceNames('main'),
    ttl: () => ttl,
    publisher: { publish: () => note('blank', answer) } as unknown as Publisher,
    api: { purge: () => note('purge', done(1)) } as unknown as JetStreamApi,
  });
  return { calls, purges };
}

test.each([0, 300, 60_000, 1 << 20])(
  'of copies of %i bytes no 2 MB lie between two blanks',
  (bytes) => {
    const { calls, purges } = rig();
    for (let block = 1; block <= 4; block++) {
      const before = calls.length;
      for (let sum = 0; sum < 2e6; sum += bytes + 500) purges.noteCopy(bytes);
      expect(calls.length - before).toBeGreaterThan(0);
      expect(calls.length - before).toBeLessThan(10);
    }
  },
);

test('a purge comes behind a blank, and not without one', async () => {
  const [sound, silent, lasting] = [rig(), rig({ answer: unknown('lost') }), rig({ ttl: [] })];
  const answers = await Promise.all([sound, silent, lasting].map((r) => r.purges.below(9, 'all')));
  expect(answers.map((o) => o.kind)).toEqual(['done', 'unknown', 'refused']);
  expect([sound.calls, silent.calls, lasting.calls]).toEqual([['blank', 'purge'], ['blank'], []]);
});

test('no blank where it would not expire', () => {
  const { calls, purges } = rig({ ttl: [] });
  purges.noteCopy(1 << 20);
  expect(calls).toEqual([]);
});
