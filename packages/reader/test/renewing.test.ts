import { done } from '@plane3/protocol';
import { beforeEach, expect, test, vi } from 'vitest';
import { World } from './world.ts';

const SWEEP_MS = 1_000;
/** Of the defaults: two ack waits less two sweeps. */
const COPY_AGE_MS = 118_000;

let w: World;
let bob: string;
let posts: string[];
const ids = () => w.handOver.of(bob).map((c) => c.entryId);

/** Bob is there and has pulled neither of two copies; the first one is old with the next sweep. */
beforeEach(async () => {
  w = new World();
  bob = w.member('bob');
  await w.boot();
  await w.attach(bob);
  posts = [w.post(bob).entryId];
  await w.time.advance(COPY_AGE_MS - SWEEP_MS);
  posts.push(w.post(bob).entryId);
  await w.time.settle();
  const floorOf = w.handOver.floorOf.bind(w.handOver);
  w.handOver.floorOf = async (member) => {
    if (!w.handOver.copies.has(1)) return floorOf(member);
    const seen = { floor: 0, givenThrough: 0, unanswered: 0, unpulled: 2, waitingPulls: 0 };
    return { kind: 'done', value: seen };
  };
});

test('a young copy that went with an old one comes again soon, though its removal was not answered', async () => {
  w.handOver.fault = (call) => (call === 'removeCopy' ? 'after' : undefined);
  await w.time.advance(5 * SWEEP_MS);
  expect(ids()).toEqual([]);
  // Bob pulls and finds nothing: from now on his durable stands behind both.
  await w.time.advance(10 * SWEEP_MS);
  w.handOver.fault = () => undefined;
  await w.time.advance(5 * SWEEP_MS);
  expect(ids()).toEqual(posts);
});

test('a holder in doubt begins no removal: its successor may have adopted the copies', async () => {
  w.handOver.fault = (call) => (call === 'readCopy' ? 'before' : undefined);
  await w.time.advance(2 * SWEEP_MS);
  await w.reader.stop({ retract: false });
  await w.time.advance(5 * SWEEP_MS);
  expect(ids()).toEqual(posts);
});

test.each([
  ['has pulled stay: it may be at work on them', Number.MAX_SAFE_INTEGER, 2],
  ['has not pulled are taken back together', 0, 0],
])('within the grace, old copies that a member %s', async (_, givenThrough, left) => {
  const seen = { floor: 0, givenThrough, unanswered: 0, unpulled: 0, waitingPulls: 0 };
  const floorOf = vi.fn(async () => done(seen));
  w.handOver.floorOf = floorOf;
  w.attachments.tell({ kind: 'absent', member: bob });
  await w.time.advance(30 * SWEEP_MS);
  expect(ids()).toHaveLength(left);
  expect(floorOf.mock.calls.length).toBeLessThan(5);
});
