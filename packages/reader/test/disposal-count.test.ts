import { done, unknown } from '@plane3/protocol';
import { expect, test, vi } from 'vitest';
import { World } from './world.ts';

const DELAYS_MS = [0, 5, 50, 500, 2_000];

// What is taken back is judged anew, and may leave the store before the disposal has come to it.
test.each(DELAYS_MS.flatMap((ms) => (['dlv', 'direct'] as const).map((mode) => ({ ms, mode }))))(
  'a disposal counts each entry once, whoever removes it: by $mode, its read $ms ms late',
  async ({ ms, mode }) => {
    const w = new World();
    await w.boot();
    const bob = w.member('bob');
    void w.reader.attach(bob, { mode, forMs: 30_000, window: 4 });
    for (let i = 0; i < 10; i++) w.post(bob);
    await w.time.advance(1_000);
    const read = w.store.read.bind(w.store);
    vi.spyOn(w.store, 'read').mockImplementation(async (...args) => {
      await new Promise<void>((ok) => w.time.after(ms, ok));
      return read(...args);
    });
    for (const count of [10, 0]) {
      const disposed = w.reader.dispose({ member: bob, channel: 'general', reason: 'left' });
      await w.time.advance(10_000);
      expect(w.store.of(bob)).toEqual([]);
      expect(await disposed).toEqual(done(count));
    }
  },
);

// Behind a power cut its sequence may be another entry's by then (seed 100495112).
test.each(DELAYS_MS)(
  'no removal is tried again by a term that has ended, %i ms after the first try',
  async (ms) => {
    const w = new World();
    await w.boot();
    const bob = w.member('bob');
    w.post(bob);
    const remove = vi.spyOn(w.store, 'remove').mockResolvedValue(unknown('not-sent'));
    void w.reader.dispose({ member: bob, channel: 'general', reason: 'left' });
    while (remove.mock.calls.length === 0) await w.time.advance(1);
    await w.time.advance(ms);
    void w.reader.stop({ retract: false });
    remove.mockClear();
    await w.time.advance(10_000);
    expect(remove).not.toHaveBeenCalled();
  },
);

test('a leave takes back the copies of a generation whose row is lost, and keeps their entries', async () => {
  const w = new World();
  await w.boot();
  const bob = w.member('bob', ['general'], 3);
  void w.attach(bob);
  w.post(bob, { generation: 3 });
  await w.time.advance(1_000);
  expect(w.handOver.of(bob)).toHaveLength(1);
  w.memberships.set(bob, 'general', 3, { kind: 'none' });
  const inReach = w.reader
    .dispose({ member: bob, channel: 'general', generation: 1, reason: 'left' })
    .then(() => w.handOver.of(bob).length);
  await w.time.advance(1_000);
  expect([await inReach, w.store.of(bob).length]).toEqual([0, 1]);
});
