import { expect, test } from 'vitest';
import { enter, leave } from '../src/gates.ts';
import { initial } from '../src/machine.ts';
import { DEFAULT_SETTINGS } from '../src/model.ts';

test('a member that leaves many channels, each slowly, leaves room for the leaves of others', () => {
  const { close } = initial('d1', DEFAULT_SETTINGS).gates;
  const many = Array.from({ length: 240 }, (_, i) => ({ key: `c${i}/eve`, member: 'eve' }));
  const inside = many.filter((task) => enter(close, task)).map((task) => task.key);
  expect(enter(close, { key: 'team/cat', member: 'cat' })).toBe(true);
  expect(leave(close, 'team/cat')).toBeUndefined();
  for (const key of inside) {
    const next = leave(close, key);
    if (next !== undefined) inside.push(next);
  }
  expect(inside).toEqual(many.map((task) => task.key));
});
