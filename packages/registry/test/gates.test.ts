import { expect, test } from 'vitest';
import { enter, leave } from '../src/gates.ts';
import { initial } from '../src/machine.ts';
import { DEFAULT_SETTINGS, type State } from '../src/model.ts';

const KINDS = Object.keys(initial('d1', DEFAULT_SETTINGS).gates) as (keyof State['gates'])[];

test.each(KINDS)(
  'a member that is slow at the gate %s with many channels leaves room for others',
  (kind) => {
    const gate = initial('d1', DEFAULT_SETTINGS).gates[kind];
    const many = Array.from({ length: gate.max + 240 }, (_, i) => ({
      key: `c${i}/eve`,
      member: 'eve',
    }));
    const inside = many.filter((task) => enter(gate, task)).map((task) => task.key);
    expect(enter(gate, { key: 'team/cat', member: 'cat' })).toBe(true);
    expect(leave(gate, 'team/cat')).toBeUndefined();
    for (const key of inside) {
      const next = leave(gate, key);
      if (next !== undefined) inside.push(next);
    }
    expect(inside).toEqual(many.map((task) => task.key));
  },
);
