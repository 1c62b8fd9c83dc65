import { done } from '@plane3/protocol';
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
