import { expect, test } from 'vitest';
import { World } from './world.ts';

test.each([
  ['below one that it was told of', 1],
  ['at the end', 0],
])(
  'an entry that the reader hears of by its place alone is handed over at once: %s',
  async (_, later) => {
    const w = new World();
    const bob = w.member('bob');
    await w.boot();
    await w.attach(bob);
    const untold = w.put(bob);
    for (let n = 0; n < later; n++) w.post(bob);
    await w.time.settle();
    expect(w.handOver.of(bob)).toHaveLength(later);
    w.reader.noteUntold(bob, untold.storeSeq);
    await w.time.settle();
    expect(w.handOver.of(bob).map((c) => c.entryId)).toContain(untold.entryId);
    expect(w.handOver.history).toHaveLength(later + 1);
  },
);
