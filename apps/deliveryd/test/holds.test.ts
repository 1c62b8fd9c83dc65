import { Bucket, type Link, type Publisher } from '@plane3/link';
import { done, unknown } from '@plane3/protocol';
import { afterEach, expect, test, vi } from 'vitest';
import { HoldList } from '../src/holds.ts';

afterEach(() => vi.restoreAllMocks());

function holdList(): HoldList {
  const heard = () => () => {};
  const link = { nc: { subscribe: heard }, onLost: heard, onRestored: heard, onEvent: heard };
  return new HoldList({
    link: { ...link, onDenied: heard } as unknown as Link,
    publisher: {} as Publisher,
    bucket: 'state',
  });
}

test('a pause stays in force while another one is noted beside it, whatever becomes of that', async () => {
  let stored: Uint8Array | undefined;
  vi.spyOn(Bucket.prototype, 'get').mockImplementation(async () => {
    const value = stored;
    return done(value && { key: 'holds', value, revision: 1, time: '' });
  });
  vi.spyOn(Bucket.prototype, 'put').mockImplementation(async (_, value) => {
    if (stored !== undefined) return unknown('timeout');
    stored = value;
    return done({ revision: 1 } as never);
  });
  const holds = holdList();
  const [first, second] = await Promise.all([
    holds.set('local.ann', undefined, true, () => true),
    holds.set('local.bob', undefined, true, () => true),
  ]);
  expect(first).toEqual(done(true));
  expect(second.kind).toBe('unknown');
  expect(holds.isOnHold('local.ann', 'team')).toBe(true);
});

test.each([
  [true, 'local.ann', true],
  [false, 'local.ann', true],
  [true, 'local.bob', false],
  [false, 'local.bob', true],
  [true, 'local.bob', true],
  [false, 'local.bob', false],
])(
  'an unanswered pause (%s) of bob comes into force only by being asked again: %s, %s',
  async (first, who, next) => {
    let stored: Uint8Array | undefined;
    vi.spyOn(Bucket.prototype, 'get').mockImplementation(async () =>
      done(stored && { key: 'holds', value: stored, revision: 1, time: '' }),
    );
    let isAnswered = true;
    vi.spyOn(Bucket.prototype, 'put').mockImplementation(async (_, value) => {
      stored = value;
      return isAnswered ? done({ revision: 1 } as never) : unknown('timeout');
    });
    const [holds, ofNextTerm] = [holdList(), holdList()];
    const set = (member: string, onHold: boolean) =>
      holds.set(member, undefined, onHold, () => true);
    await set('local.bob', !first);
    isAnswered = false;
    await set('local.bob', first);
    isAnswered = true;
    expect(await set(who, next)).toEqual(done(who === 'local.ann' || next === first));
    await ofNextTerm.load();
    for (const list of [holds, ofNextTerm])
      expect(list.isOnHold('local.bob', 'team')).toBe(who === 'local.bob' ? next : !first);
  },
);

test.each([true, false])(
  'the first pause (%s) of a term is written though it changes nothing: a write of the last term may be on its way',
  async (onHold) => {
    const value = Buffer.from(JSON.stringify({ v: 1, holds: onHold ? [['local.bob', null]] : [] }));
    vi.spyOn(Bucket.prototype, 'get').mockResolvedValue(
      done({ key: 'holds', value, revision: 7, time: '' }),
    );
    const put = vi.spyOn(Bucket.prototype, 'put').mockResolvedValue(done(8));
    const holds = holdList();
    for (const _ of [1, 2])
      expect(await holds.set('local.bob', undefined, onHold, () => true)).toEqual(done(false));
    expect(put.mock.calls).toEqual([['holds', expect.anything(), 7]]);
  },
);
