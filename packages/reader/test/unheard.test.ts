// Cut off, a reader cannot prove any right, and takes its copies back as soon as the broker answers again.
import { expect, test, vi } from 'vitest';
import { World } from './world.ts';

/** bob has three copies, and confirms some while the reader is cut off. */
async function cutOff(confirmed: readonly number[]) {
  const w = new World();
  await w.boot();
  const bob = w.member('bob');
  await w.attach(bob);
  const entries = [w.post(bob), w.post(bob), w.post(bob)];
  await w.time.settle();
  w.handOver.fault = () => 'before';
  w.rights.current = false;
  for (const [n, copy] of w.handOver.of(bob).entries())
    if (confirmed.includes(n)) w.handOver.ack(copy, { heard: false });
  await w.time.advance(100);
  /** The look at the durable is answered later than the retraction, and the rights later still. */
  const comeBack = async (): Promise<void> => {
    w.handOver.comesBack();
    await w.time.settle();
    w.handOver.fault = () => undefined;
    void w.reader.membershipChanged(bob);
    await w.time.advance(2_000);
    expect(w.handOver.of(bob)).toEqual([]);
    w.rights.current = true;
    await w.time.advance(15_000);
  };
  const withinReach = () =>
    w.handOver.of(bob).map((c) => entries.findIndex((e) => e.entryId === c.entryId));
  return { w, comeBack, withinReach };
}

test.each([
  [[0, 1, 2], []],
  [[0], [1, 2]],
  [[1, 2], [0]],
])('the confirms of %j count, and only %j come again', async (said, again) => {
  const { w, comeBack, withinReach } = await cutOff(said);
  await comeBack();
  expect(withinReach()).toEqual(again);
  expect(w.reader.status().counters.confirmed).toBe(said.length);
});

test('where nobody says what was confirmed, all is taken back as soon, and comes again', async () => {
  const { w, comeBack, withinReach } = await cutOff([0, 1, 2]);
  vi.spyOn(w.handOver, 'keptAckOf').mockReturnValue(new Promise(() => {}));
  await comeBack();
  expect(withinReach()).toEqual([0, 1, 2]);
});
