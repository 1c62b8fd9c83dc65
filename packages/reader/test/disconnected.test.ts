import { done } from '@plane3/protocol';
import { beforeEach, expect, test, vi } from 'vitest';
import { World } from './world.ts';

let w: World;
let bob: string;
const attach = (mode: 'direct' | 'dlv') => void w.reader.attach(bob, { mode, forMs: 30_000 });

beforeEach(async () => {
  w = new World();
  await w.boot();
  bob = w.member('bob');
  attach('direct');
  w.post(bob);
  await w.time.settle();
});

test.each([
  ['takes everything back', true, 0],
  ['changes nothing where another connection listens', false, 1],
])('a disconnect %s', async (_, wasLast, left) => {
  void w.reader.disconnected(bob, async () => wasLast);
  await w.time.advance(100);
  expect(w.reader.status()).toMatchObject({ attached: left, handedOver: left });
});

test('an attach that comes before the answer holds, and gets what was unconfirmed', async () => {
  let answer = (_: boolean): void => {};
  const asked = new Promise<boolean>((ok) => {
    answer = ok;
  });
  void w.reader.disconnected(bob, () => asked);
  attach('direct');
  await w.time.settle();
  answer(true);
  await w.time.advance(100);
  expect(w.reader.status()).toMatchObject({ direct: 1, counters: { redelivered: 1 } });
});

test.each([
  ['a disconnect', () => w.reader.disconnected(bob, async () => true)],
  ['a detach, as of `cotal inbox`', () => w.reader.detach(bob)],
])('a pull that waited meanwhile is served after %s', async (_, end) => {
  const floor = { floor: 0, givenThrough: 0, unanswered: 0, unpulled: 0, waitingPulls: 1 };
  vi.spyOn(w.handOver, 'floorOf').mockResolvedValue(done(floor));
  void end();
  await w.time.advance(100);
  expect(w.handOver.of(bob)).toHaveLength(1);
});

test('the broker is asked nothing about a member of the durable, or one that is away', async () => {
  attach('dlv');
  const wasLast = vi.fn(async () => true);
  for (const member of [bob, w.member('carol')]) void w.reader.disconnected(member, wasLast);
  await w.time.advance(100);
  expect(wasLast).not.toHaveBeenCalled();
  expect(w.reader.status()).toMatchObject({ attached: 1, handedOver: 1 });
});
