import { describe, expect, test } from 'vitest';
import { World } from './world.ts';

describe.each(['direct', 'dlv'] as const)(
  '%s: confirmed, not removed, and the lease in doubt',
  (mode) => {
    async function doubted() {
      const w = new World();
      w.unremoved = new Map();
      const bob = w.member('bob');
      const [, open, last] = [w.put(bob), w.put(bob), w.put(bob)];
      const nextTerm = async () => {
        await w.boot();
        await Promise.all([w.reader.attach(bob, { mode, forMs: 30_000 }), w.time.settle()]);
      };
      await nextTerm();
      w.store.fault = (call) => (call === 'remove' ? 'before' : undefined);
      for (const c of w.handOver.of(bob)) if (c.entryId !== open.entryId) w.handOver.ack(c);
      for (const c of w.direct.of(bob))
        if (c.entryId !== open.entryId) w.direct.confirm(bob, [c.token]);
      await w.time.settle();
      await w.reader.stop({ retract: false });
      w.handOver.copies.clear(); // by their age
      const stored = () => w.store.of(bob).map((e) => e.entryId);
      expect(stored()).toHaveLength(3);
      return { w, open, last, nextTerm, stored };
    }

    test('no later term of the process hands it over again', async () => {
      const { w, open, nextTerm, stored } = await doubted();
      await nextTerm();
      expect(w.reader.status().handedOver).toBe(1);
      await w.reader.stop({ retract: false });
      w.store.fault = () => undefined;
      await nextTerm();
      expect(stored()).toEqual([open.entryId]);
      expect(w.unremoved?.size).toBe(0);
    });

    test('another post with its place and its id stays owed', async () => {
      const { w, open, last, nextTerm, stored } = await doubted();
      w.store.entries.set(last.storeSeq, { ...last, storedAt: last.storedAt + 1 });
      w.store.fault = () => undefined;
      await nextTerm();
      expect(stored()).toEqual([open.entryId, last.entryId]);
    });
  },
);
