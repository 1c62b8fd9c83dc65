import { expect, test, vi } from 'vitest';
import { World } from './world.ts';

/** Entries that cannot be handed over keep no other of that member from it (ADR 111). */

async function scene() {
  const w = new World();
  const bob = w.member('bob', ['shut', 'open', 'refused', 'joining']);
  await w.boot();
  const read = w.store.read.bind(w.store);
  const reads = vi.spyOn(w.store, 'read');
  return {
    w,
    bob,
    reads,
    post: (channel: string, count = 1, bytes = 10) =>
      Array.from({ length: count }, () => w.post(bob, { channel, bytes }).entryId),
    had: () => w.handOver.history.map((c) => c.entryId),
    shut: () => w.rights.set(bob, ['open', 'refused', 'joining']),
    slowReads: (ms: number) =>
      reads.mockImplementation(async (...page) => {
        await new Promise<void>((ok) => w.time.after(ms, ok));
        return read(...page);
      }),
    async refuseAll(rounds: number, everyMs: number) {
      for (let n = 0; n < rounds; n++) {
        for (const copy of w.handOver.of(bob)) w.handOver.ack(copy, { payload: 'term' });
        await w.time.advance(everyMs);
      }
    },
  };
}

test.each(['routine', 'refused', 'joining'])(
  'a long way past withheld entries is gone to its end, whatever clock runs: %s',
  async (clock) => {
    const { w, bob, post, had, shut, slowReads, refuseAll } = await scene();
    w.memberships.set(bob, 'joining', 1, { kind: 'joining', incarnation: 'chat1', joinCursor: 0 });
    shut();
    if (clock !== 'routine') post(clock);
    post('shut', 2_500);
    const [behind] = post('open');
    slowReads(2_000); // 20 pages
    await w.attach(bob);
    await refuseAll(50, 1_000);
    expect(had()).toContain(behind);
    // Nor is what was due meanwhile forgotten.
    if (clock === 'refused')
      expect(had().filter((id) => id === had()[0]).length).toBeGreaterThan(1);
  },
);

test.each([
  { count: 8_000, bytes: 10 },
  { count: 80, bytes: 100_000 },
])('$count withheld entries of $bytes bytes are seldom read again', async ({ count, bytes }) => {
  const { w, bob, post, had, shut, reads } = await scene();
  shut();
  const [first] = post('shut', count, bytes);
  await w.attach(bob);
  await w.time.advance(1_000);
  reads.mockClear();
  await w.time.advance(70_000);
  expect(reads.mock.calls.length).toBe(0);
  w.rights.set(bob, ['shut']); // and nobody tells it
  await w.time.advance(30_000);
  expect(had()[0]).toBe(first);
});

test('a right that is given back waits for no rest', async () => {
  const { w, bob, post, had, shut } = await scene();
  shut();
  const [first] = post('shut', 80, 100_000);
  await w.attach(bob);
  await w.time.advance(1_000);
  w.rights.set(bob, ['shut']);
  void w.reader.rightsChanged(bob);
  await w.time.advance(100);
  expect(had()[0]).toBe(first);
});

test.each([
  { count: 1_024, kept: 512 },
  { count: 500, kept: 500 },
])(
  'of $count refused entries that are withheld $kept keep their place',
  async ({ count, kept }) => {
    const { w, bob, post, had, shut, refuseAll } = await scene();
    post('shut', count);
    await w.attach(bob);
    await refuseAll(30, 10);
    shut();
    void w.reader.rightsChanged(bob);
    await w.time.advance(5_000);
    const stored = await w.charges.forDaemon().load();
    expect(stored.kind === 'done' && stored.value.get(bob)?.length).toBe(kept);
    post('refused', 100);
    const [behind] = post('open');
    await refuseAll(5, 10);
    expect(had()).toContain(behind);
  },
);

test('a pass that waits for room in the window keeps no refused entry from its next try', async () => {
  const { w, bob, post, had, shut } = await scene();
  shut();
  post('open', 1, 600_000);
  const [refused] = post('refused');
  post('shut');
  post('open', 1, 600_000);
  await w.attach(bob);
  for (const copy of w.handOver.of(bob).slice(1)) w.handOver.ack(copy, { payload: 'term' });
  await w.time.advance(3_000);
  expect(had().filter((id) => id === refused)).toHaveLength(2);
});

test('a refusal ahead of the pass does not start it anew', async () => {
  const { w, bob, post, had, shut, slowReads } = await scene();
  shut();
  post('shut', 2_500);
  const open = post('open', 3_000);
  const refusedOnce = new Set(open.filter((_, n) => n % 50 === 0));
  slowReads(100);
  await w.attach(bob);
  for (let n = 0, answered = 0; n < 150; n++) {
    const copies = w.handOver.history.slice(answered);
    answered += copies.length;
    for (const c of copies)
      w.handOver.ack(c, refusedOnce.delete(c.entryId) ? { payload: 'term' } : {});
    await w.time.advance(100);
  }
  expect(had().includes(open.at(-1) ?? '')).toBe(true);
});

test('a member that is there for less than the way takes gets past it in the end', async () => {
  const { w, bob, post, had, shut, slowReads } = await scene();
  shut();
  post('shut', 2_500);
  const behind = post('open');
  slowReads(500);
  for (let n = 0; n < 4; n++) {
    await w.attach(bob, 5_000);
    await w.time.advance(15_000);
  }
  expect(had()).toEqual(behind);
});
