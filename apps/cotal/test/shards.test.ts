import type { StatusData } from '@plane3/endpoint';
import { expect, test } from 'vitest';
import type { Holder } from '../src/holder.ts';
import { askEach, worstPart } from '../src/shards.ts';

test('all shards are asked at once, and what they answer is told in their order', async () => {
  const asked: (() => void)[] = [];
  const call = async (_command: string, _args: unknown, _deadlineMs: number, shard: number) => {
    await new Promise<void>((ok) => {
      asked.push(ok);
      if (asked.length === 3) for (const answer of asked.reverse()) answer();
    });
    return { ok: true, data: { members: [`of ${shard}`], asOf: 10 - shard } };
  };
  const o = { command: 'pending', args: {}, deadlineMs: 1_000 } as const;
  expect(await askEach({ call } as unknown as Holder, 3, o)).toEqual({
    members: ['of 0', 'of 1', 'of 2'],
    asOf: 8,
  });
});

const [well, warns, ill] = [
  { state: 'serving' },
  { state: 'serving', reason: 'look' },
  { state: 'degraded', reason: 'stuck' },
];
test.each([
  [[well, well], well],
  [[ill, ill], ill],
  [[undefined, well], undefined],
  [[well, undefined, warns], { ...warns, reason: 'shard 2: look' }],
  [[warns, ill], { ...ill, reason: 'shard 1: stuck' }],
])('a part is shown of the shard that has the worst to tell: %j', (parts, shown) => {
  const statuses = parts.map(
    (reader) => reader && ({ parts: { reader } } as unknown as StatusData),
  );
  expect(worstPart(statuses, 'reader')).toEqual(shown);
});
