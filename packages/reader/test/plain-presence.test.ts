import { done } from '@plane3/protocol';
import { beforeEach, expect, test, vi } from 'vitest';
import { World } from './world.ts';

let w: World;
let bob: string;
beforeEach(async () => {
  w = new World();
  await w.boot();
  bob = w.member('bob');
  void w.reader.attach(bob, { mode: 'direct', forMs: 30_000 });
  await w.time.settle();
});

const present = (takes: 'direct' | 'unsaid'): void =>
  w.attachments.tell({ kind: 'present', member: bob, forMs: 6_000, takes });

/** Where a post goes after two minutes of presence as the wire contract describes it. */
async function wayAfterBeats(beside = (): void => {}) {
  for (let s = 0; s < 120; s += 2) {
    present('unsaid');
    beside();
    await w.time.advance(2_000);
  }
  w.post(bob);
  await w.time.settle();
  return { direct: w.direct.of(bob).length, dlv: w.handOver.of(bob).length };
}

test('presence that names no way renews a direct attachment', async () => {
  expect(await wayAfterBeats()).toEqual({ direct: 1, dlv: 0 });
});

test.each([
  ['its own presence had named the way', () => present('direct')],
  ['it has said good-bye', () => w.attachments.tell({ kind: 'absent', member: bob })],
  [
    'a pull waits since before',
    () =>
      vi
        .spyOn(w.handOver, 'floorOf')
        .mockResolvedValue(
          done({ floor: 0, givenThrough: 0, unanswered: 0, unpulled: 0, waitingPulls: 1 }),
        ),
  ],
])('it is that of another program, which gets the durable, where %s', async (_, before) => {
  before();
  expect(await wayAfterBeats()).toEqual({ direct: 0, dlv: 1 });
});

test('it does not hold against pulls', async () => {
  const pull = () => w.attachments.tell({ kind: 'present', member: bob, forMs: 5_000 });
  expect(await wayAfterBeats(pull)).toEqual({ direct: 0, dlv: 1 });
});

test('a flood of it has one question open at the broker', async () => {
  await wayAfterBeats();
  const asked = vi.spyOn(w.handOver, 'floorOf');
  for (let i = 0; i < 100; i++) present('unsaid');
  await w.time.settle();
  expect(asked).toHaveBeenCalledOnce();
});

test.each<[string, 'direct' | 'unsaid', () => unknown, number]>([
  ['is called anew: that may have been of its last process', 'direct', () => {}, 1],
  ['is not, once it has detached', 'direct', () => w.reader.detach(bob), 0],
  ['is not, once it is present again', 'direct', () => present('direct'), 0],
  ['is not, where it may not know calls', 'unsaid', () => {}, 0],
])('who is attached directly at a good-bye %s', async (_, takes, then, calls) => {
  for (let i = 0; i < 3; i++) w.attachments.tell({ kind: 'absent', member: bob, takes });
  await w.time.advance(100);
  then();
  await w.time.advance(3_000);
  expect(w.direct.called).toHaveLength(calls);
});
