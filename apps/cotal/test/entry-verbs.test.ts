import type { DeadLetterFacts } from '@plane3/endpoint';
import { expect, test, vi } from 'vitest';
import type { MeshContext } from '../src/context.ts';
import { onDeadLetters } from '../src/entry-verbs.ts';
import { Holder } from '../src/holder.ts';
import { answering, yes } from './answering.ts';

const PAGE = 200;

// A retried letter that is refused again is a new one behind all others, and fits as the first did.
test('all letters are retried once each, also those of an agent that refuses them again', async () => {
  const letters = Array.from({ length: 201 }, (_, i) => i + 1);
  let retries = 0;
  const asked = new Set<unknown>();
  const call = async (command: string, a: { ids?: number[]; after?: number; member?: string }) => {
    asked.add(a.member);
    const behind = (a.ids ?? letters).filter((id) => id > (a.after ?? 0));
    const ids = behind.slice(0, PAGE);
    const next = behind.length > PAGE ? { next: ids.at(-1) } : {};
    if (command === 'dead-letters')
      return { ok: true, data: { letters: ids.map((id) => ({ id }) as DeadLetterFacts), ...next } };
    if (++retries > 10) throw new Error('without an end');
    for (const id of ids) letters.splice(letters.indexOf(id), 1, (letters.at(-1) ?? 0) + 1);
    letters.sort((x, y) => x - y);
    return { ok: true, data: { results: ids.map((id) => ({ id, result: 'retried' })), ...next } };
  };
  const holder = { shards: async () => 1, call, close: async () => {} };
  vi.spyOn(Holder, 'open').mockResolvedValue(holder as unknown as Holder);
  const data = vi.fn();
  const mesh = { record: { mode: 'auth' }, out: { data } } as unknown as MeshContext;
  expect(await onDeadLetters(mesh, 'retry', [], { member: 'bob' })).toBe(0);
  expect(data.mock.calls[0]?.[0]).toHaveLength(201);
  expect([...asked]).toEqual(['local.bob']); // of several shards only bob's has to be served
});

test.each([
  ['drop', { member: 'bob' }, 'dropped'],
  ['retry', { reason: 'refused' }, 'retried'],
] as const)('%s by id leaves alone what does not fit %o', async (act, filter, result) => {
  const touched: number[] = [];
  const { mesh, out } = answering((command, { ids }: { ids: number[] }) => {
    if (command === 'dead-letters') return yes({ letters: [{ id: 2 }, { id: 3 }] });
    touched.push(...ids);
    return yes({ results: ids.map((id) => ({ id, result })) });
  });
  expect(await onDeadLetters(mesh, act, [1, 2], filter)).toBe(3);
  expect(touched).toEqual([2]);
  expect(out.data.mock.calls[0]?.[0]).toMatchObject([
    { id: 1, result: 'not-found' },
    { id: 2, result },
  ]);
});

test.each([
  ['a failure', 'unavailable', 40],
  ['a signal', 3, 80],
])('what was done before %s is told', async (by, end, count) => {
  const letters = Array.from({ length: 300 }, (_, i) => ({ id: i + 1 }));
  const listeners = process.listeners('SIGINT');
  const { mesh, out } = answering((command, { after = 0 }: { after?: number }) => {
    if (command === 'dead-letters') return yes({ letters });
    if (after > (by === 'a signal' ? 40 : 0)) return { ok: false, code: 'unavailable' };
    if (after > 0) process.listeners('SIGINT').find((l) => !listeners.includes(l))?.('SIGINT');
    const results = letters.slice(after, after + 40).map(({ id }) => ({ id, result: 'dropped' }));
    return yes({ results, next: after + 40 });
  });
  expect(await onDeadLetters(mesh, 'drop', [], { all: true }).catch((e) => e.code)).toBe(end);
  expect(out.data.mock.calls[0]?.[0]).toHaveLength(count);
  expect(out.warn).toHaveBeenCalledWith(expect.stringContaining(`${count} of 300`));
  expect(process.listeners('SIGINT')).toEqual(listeners);
});

test.each([
  [1, 0],
  [2, 1],
])(
  'with the last of %i shards away, that others may have acted is said %i times',
  async (count, times) => {
    const call = async (_command: string, _args: object, _deadlineMs: number, shard = 0) =>
      shard === count - 1 ? undefined : yes({ results: [{ id: 1, result: 'dropped' }] });
    const holder = { shards: async () => count, call, close: async () => {} };
    vi.spyOn(Holder, 'open').mockResolvedValue(holder as unknown as Holder);
    const warn = vi.fn();
    const mesh = { record: { mode: 'auth' }, out: { warn } } as unknown as MeshContext;
    await expect(onDeadLetters(mesh, 'drop', [1], {})).rejects.toMatchObject({
      code: 'not-serving',
    });
    expect(warn).toHaveBeenCalledTimes(times);
  },
);
