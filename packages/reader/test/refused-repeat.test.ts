import { refused, unknown } from '@plane3/protocol';
import { beforeEach, expect, test } from 'vitest';
import type { HandOverAnswer } from '../src/ports.ts';
import { World } from './world.ts';

/** That a repeat is refused, as by a full store, says nothing of the try before it: that may land later (ADR 44). */

let w: World;
let bob: string;
let refusal: HandOverAnswer | undefined;
let land: () => void;

beforeEach(async () => {
  w = new World();
  bob = w.member('bob');
  await w.boot();
  await w.attach(bob);
  const publish = w.handOver.publish.bind(w.handOver);
  let isFirst = true;
  w.handOver.publish = (copy, onAnswer, fence) => {
    if (isFirst) land = () => publish({ ...copy, isAllowed: () => true }, () => {}, fence);
    const answer = isFirst ? unknown('disconnected') : refusal;
    isFirst = false;
    if (answer === undefined) publish(copy, onAnswer, fence);
    else queueMicrotask(() => onAnswer(answer));
  };
});

function leave(): { isDone: boolean } {
  const left = { isDone: false };
  void w.reader
    .dispose({ member: bob, channel: 'general', generation: 1, reason: 'left' })
    .then((o) => {
      left.isDone = o.kind === 'done';
    });
  return left;
}

test.each(['rejected', 'missing', 'permission-denied'] as const)(
  'a leave is not answered while repeats are refused as %s, and nothing lands behind it',
  async (reason) => {
    refusal = refused(reason, '');
    w.post(bob);
    await w.time.advance(1_000);
    const left = leave();
    await w.time.advance(3_000);
    expect(left.isDone).toBe(false);
    refusal = undefined;
    await w.time.advance(3_000);
    expect(left.isDone).toBe(true);
    land();
    await w.time.settle();
    expect(w.handOver.history).toEqual([]);
  },
);

test('a store that goes on refusing does not hold it up for ever', async () => {
  refusal = refused('store-full');
  w.post(bob);
  await w.time.advance(35_000);
  const left = leave();
  await w.time.advance(1_000);
  expect(left.isDone).toBe(true);
});

test('nor a copy that is too large for every try', async () => {
  refusal = refused('too-large', '');
  w.post(bob);
  await w.time.advance(1_000);
  const left = leave();
  await w.time.advance(1_000);
  expect(left.isDone).toBe(true);
});

test('nor does it keep the room of other members, or send its body again and again', async () => {
  w = new World({ publishesOpenMax: 2 });
  const [full, direct] = [w.member('full'), w.member('direct')];
  await w.boot();
  await w.attach(full);
  await w.reader.attach(direct, { mode: 'direct', forMs: 60_000 });
  let bodies = 0;
  refusal = unknown('timeout');
  w.handOver.publish = (copy, onAnswer) => {
    if (copy.isAllowed(copy.entry)) bodies++;
    queueMicrotask(() => onAnswer(refusal ?? unknown('')));
  };
  w.post(full);
  w.post(full);
  await w.time.advance(10);
  refusal = refused('store-full');
  w.post(direct);
  await w.time.advance(10_000);
  expect([w.reader.status().counters.handedOver, bodies]).toEqual([1, 4]);
});

test('nor the turn of a daemon that hands over one entry at a time, after unclean ends', async () => {
  const direct = w.member('direct');
  for (let ends = 0; ends < 3; ends++) await w.boot();
  await w.attach(bob);
  await w.reader.attach(direct, { mode: 'direct', forMs: 60_000 });
  refusal = refused('store-full');
  w.post(bob);
  await w.time.advance(10);
  w.post(direct);
  await w.time.advance(1_000);
  expect(w.direct.frames).toHaveLength(1);
});

test('a direct copy has no id to use up: its refused repeat holds up no leave', async () => {
  await w.reader.attach(bob, { mode: 'direct', forMs: 60_000 });
  w.direct.send = () => unknown('disconnected');
  w.post(bob);
  await w.time.advance(1_000);
  const left = leave();
  await w.time.advance(3_000);
  expect(left.isDone).toBe(true);
});
