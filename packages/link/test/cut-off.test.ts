import type { Link } from '@plane3/link';
import { done, refused, unknown } from '@plane3/protocol';
import { expect, test, vi } from 'vitest';
import { leaveIfCutOff } from '../src/cut-off.ts';
import { NO_STREAM } from '../src/publish-answer.ts';

const late = () => unknown('timeout');
const ALONE = { nc: { getServers: () => [{}, { gossiped: true }] } };

test.each([
  ['are not answered', late, {}, [20, 62, 144]],
  ['find no stream', () => NO_STREAM, {}, [20, 62, 144]],
  ['are stored once', (s: number) => (s === 30 ? done(1) : late()), {}, [20, 52, 94, 176]],
  ['wait for elections', (s: number) => (s % 18 === 0 ? done(1) : late()), {}, []],
  ['are refused by the stream', () => refused('store-full', ''), {}, []],
  [
    'are denied in between',
    (s: number) => (s === 10 ? refused('permission-denied', '') : late()),
    {},
    [20, 62, 144],
  ],
  ['have no connection', late, { connected: false }, []],
  ['go to the only broker that was given', late, ALONE, []],
])('when a broker is left where writes %s', (_, writtenAt, facts, expected) => {
  let s = 0;
  using _now = vi.spyOn(performance, 'now').mockImplementation(() => s * 1_000);
  const leftAt: number[] = [];
  const link = {
    connected: true,
    generation: 0,
    nc: { getServers: () => [{}, {}] },
    dialAnother: async () => {
      link.generation = leftAt.push(s);
    },
    ...facts,
  };
  for (; s < 200; s += 2) leaveIfCutOff(link as unknown as Link, writtenAt(s));
  expect(leftAt).toEqual(expected);
});
