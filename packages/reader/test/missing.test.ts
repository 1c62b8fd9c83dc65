import { done, unknown } from '@plane3/protocol';
import { MemoryHandOver } from '@plane3/reader/memory';
import { beforeEach, expect, test, vi } from 'vitest';
import type { StoredCopy } from '../src/ports.ts';
import { World } from './world.ts';

let w: World;
let bob: string;
let copies: [StoredCopy, StoredCopy, StoredCopy];
const handOvers = () => w.handOver.of(bob).map((c) => [c.storeSeq, c.handOver]);

beforeEach(async () => {
  w = new World();
  w.looksAtDurables = true;
  await w.boot();
  bob = w.member('bob');
  w.reader.attached(bob, { forMs: 600_000 });
  for (let i = 0; i < 3; i++) w.post(bob);
  await w.time.settle();
  copies = w.handOver.of(bob) as StoredCopy[] as typeof copies;
});

test.each([[[0, 1, 2]], [[0]], [[1]], [[2]]])(
  'copies %j that somebody else took away are handed over anew within 5 s, and counted',
  async (gone) => {
    for (const i of gone) w.handOver.copies.delete(copies[i]?.copySeq ?? 0);
    await w.time.advance(5_000);
    expect(handOvers().sort()).toEqual(
      copies.map((c, i) => [c.storeSeq, gone.includes(i) ? 2 : 1]),
    );
    expect(w.reader.status().counters.takenBack['lost']).toBe(gone.length);
  },
);

test('at once where it is told of a purge, and ahead of what came since and is not pulled', async () => {
  w.handOver.copies.clear();
  w.post(bob);
  await w.time.settle();
  const later = w.handOver.of(bob);
  const floor = copies[2].copySeq;
  const seen = { floor, givenThrough: floor, unanswered: 0, unpulled: 1, waitingPulls: 0 };
  vi.spyOn(w.handOver, 'floorOf').mockResolvedValue(done(seen));
  void w.reader.copiesPurged(bob);
  await w.time.settle();
  expect(handOvers()).toEqual([...copies, ...later].map((c) => [c.storeSeq, 2]));
});

test.each([0, 1] as const)(
  'an ack of copy %i that was lost on a connection which stands counts within 5 s',
  async (i) => {
    w.handOver.ack(copies[i], { heard: false });
    await w.time.advance(5_000);
    expect(w.reader.status().counters).toMatchObject({
      confirmed: 1,
      confirmedUnheard: 1,
      redelivered: 0,
    });
  },
);

test('no copy is read of a member that is only busy', async () => {
  const read = vi.spyOn(w.handOver, 'readCopy');
  await w.time.advance(20_000);
  expect(read).not.toHaveBeenCalled();
});

test('a copy that expires while its member says that it is at work is not repeated', async () => {
  for (let s = 0; s < 120; s += 30) {
    for (const copy of copies) w.handOver.ack(copy, { payload: 'progress' });
    await w.time.advance(30_000);
  }
  w.handOver.copies.clear();
  await w.time.advance(10_000);
  expect(w.reader.status().counters.redelivered).toBe(0);
});

test('one that is purged before its time is, in its place', async () => {
  w.handOver.ack(copies[0], { payload: 'progress' });
  await w.time.settle();
  w.handOver.copies.clear();
  await w.time.advance(5_000);
  expect(handOvers()).toEqual(copies.map((c) => [c.storeSeq, 2]));
});

test('a difference that the copies do not explain has them read once, and hides no purge', async () => {
  const read = vi.spyOn(w.handOver, 'readCopy');
  w.handOver.ack(copies[2], { storedNs: '1', heard: false });
  await w.time.advance(20_000);
  expect(read).toHaveBeenCalledTimes(3);
  w.handOver.copies.clear();
  await w.time.advance(5_000);
  expect(handOvers()).toHaveLength(3);
});

// A stock client asks for its durable before it pulls, so it would never be heard.
test('the durable of a member that is away is made again within 5 s; nothing is listed without need', async () => {
  const away = w.member('carol');
  w.handOver.makeDurable(away);
  const list = vi.spyOn(w.handOver.durables, 'list');
  await w.time.advance(20_000);
  expect(list).not.toHaveBeenCalled();
  w.handOver.loseDurables();
  await w.time.advance(5_000);
  expect(await w.handOver.ensureDurable(away)).toEqual(done('present'));
});

test.each(['answered', 'lost'])(
  'a durable that went with its member is not made again by a look that began before, and was %s',
  async (how) => {
    const { ensureDurable } = MemoryHandOver.prototype;
    const look = vi.spyOn(w.handOver, 'ensureDurable').mockImplementationOnce(async (...args) => {
      w.rights.retire(bob);
      w.handOver.loseDurables();
      return how === 'lost' ? unknown('lost') : ensureDurable.apply(w.handOver, args);
    });
    await w.time.advance(10_000);
    expect(await w.handOver.durables.count()).toEqual(done(0));
    expect(look).toHaveBeenCalledOnce();
  },
);
