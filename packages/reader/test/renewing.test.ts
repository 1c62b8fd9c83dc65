import { beforeEach, expect, test } from 'vitest';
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
  w.handOver.floorOf = async () => {
    w.handOver.floorOf = floorOf;
    const seen = { floor: 0, givenThrough: 0, unanswered: 0, waitingPulls: 0 };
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
