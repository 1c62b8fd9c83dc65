import * as deliveryd from '@plane3/deliveryd';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ask } from '../src/ask.ts';
import type { MeshContext } from '../src/context.ts';
import { deadLetterShow, deadLetters, onDeadLetters } from '../src/entry-verbs.ts';
import { Holder } from '../src/holder.ts';
import { members, pending, pendingEntries } from '../src/operator-verbs.ts';
import { answering, yes } from './answering.ts';

test.each([
  [10_000, []],
  [10_200, [[expect.stringContaining('oldest 10000')]]],
])('a list of entries says whether it is cut: %i', async (count, warnings) => {
  const entries = Array(200).fill({ storedAt: 0 });
  const { mesh, out } = answering((_, { after }: { after: number }) =>
    yes({ members: [{}], entries, next: after + 200 < count ? after + 200 : undefined }),
  );
  await pendingEntries(mesh, 'bob');
  expect(out.data.mock.calls[0]?.[0]).toHaveLength(10_000);
  expect(out.warn.mock.calls).toEqual(warnings);
});

test.each(['pending', 'explain', 'dead-letters', 'dead-letter-retry'] as const)(
  '%s has time for a large store, and its repair can be typed',
  async (command) => {
    const taking = (ms: number) =>
      answering((_, __, deadlineMs) =>
        deadlineMs > ms ? yes({}) : { ok: false, code: 'deadline-exceeded' },
      ).mesh;
    expect(await ask(taking(40_000), command, {})).toEqual({});
    await expect(ask(taking(90_000), command, {})).rejects.toMatchObject({
      help: expect.stringContaining('cotal status'),
    });
  },
);

test('entries that wait to become dead letters come with a hint', async () => {
  const members = [{ withheld: { 'dead-lettered': 256 } }];
  const { mesh, out } = answering(() => yes({ members, asOf: 0 }));
  await pending(mesh, 'bob');
  expect(out.note).toHaveBeenCalledWith(expect.stringContaining('cotal dead-letters'));
});

test.each([
  [{ brokers: 'a,b,c' }, ['a', 'b', 'c']],
  [{}, undefined],
])('who listens is asked of the brokers that the daemon names: %j', async (facts, roster) => {
  const live = vi
    .spyOn(deliveryd, 'liveMembers')
    .mockResolvedValue({ kind: 'unknown', reason: '' });
  onTestFinished(() => live.mockRestore());
  const { mesh } = answering((command) =>
    yes(command === 'status' ? { parts: { observer: { facts } } } : { members: [], asOf: 0 }),
  );
  await members(mesh, 'team');
  expect(live.mock.calls.map(([o]) => o.roster)).toEqual([roster]);
});

test.each<[string, (mesh: MeshContext) => Promise<unknown>]>([
  ['pending', (mesh) => pending(mesh, undefined)],
  ['pending --entries', (mesh) => pendingEntries(mesh, 'bob')],
  ['dead-letters list', (mesh) => deadLetters(mesh, {})],
  ['dead-letters show', (mesh) => deadLetterShow(mesh, 1)],
  ['dead-letters drop', (mesh) => onDeadLetters(mesh, 'drop', [1], {})],
])('%s asks for all its pages on the same connections', async (_, verb) => {
  const PAGES = 3;
  const letters = [{ id: 1, bytes: PAGES, body: btoa('x') }];
  let calls = 0;
  const { mesh } = answering(() => {
    const next = ++calls < PAGES ? calls : undefined;
    return yes({ members: [{ withheld: {} }], letters, results: [], asOf: 0, next });
  });
  const open = vi.mocked(Holder.open).mockClear();
  await verb(mesh);
  expect([calls, open.mock.calls.length]).toEqual([PAGES, 1]);
});
