import { refused } from '@plane3/protocol';
import type { ReaderSettings } from '@plane3/reader';
import { beforeEach, expect, test } from 'vitest';
import { World } from './world.ts';

let w: World;
let ann: string;
let bob: string;
/** Calls that took copies away, in their order. */
let removals: string[];
let fault: (call: string) => 'before' | 'after' | undefined;

async function begin(settings: Partial<ReaderSettings> = {}): Promise<void> {
  w = new World({ purgesCopies: true, ...settings });
  w.looksAtDurables = true;
  [ann, bob] = [w.member('ann'), w.member('bob')];
  removals = [];
  fault = () => undefined;
  w.handOver.fault = (call) => {
    if (call.startsWith('remove')) removals.push(call);
    return fault(call);
  };
  await w.boot();
  await w.attach(ann);
  await w.attach(bob);
}
beforeEach(() => begin());

async function post(member: string, count: number): Promise<void> {
  for (let n = 0; n < count; n++) w.post(member);
  await w.time.settle();
}

async function spend(member: string, count: number): Promise<void> {
  await post(member, count);
  await w.confirmAll(member);
}

const alone = (count: number): string[] => Array(count).fill('removeCopy');

test('spent copies of all members leave by one purge, and a younger one that is unconfirmed stays', async () => {
  await spend(ann, 20);
  await spend(bob, 20);
  const { entryId } = w.post(bob);
  await w.time.advance(100);
  expect(removals).toEqual(['removeCopiesBelow']);
  expect([...w.handOver.copies.values()]).toMatchObject([{ entryId }]);
  expect(w.reader.status().counters.spentPurged).toBe(40);
});

test('a reader that is not told that the stream is its own purges nothing', async () => {
  await begin({ purgesCopies: false });
  await spend(ann, 20);
  await w.time.advance(100);
  expect(removals).toEqual(alone(20));
});

test('those behind a copy that is still in work wait for it a while, and go by a purge after all', async () => {
  await post(bob, 1);
  await spend(ann, 20);
  await w.time.advance(1_000);
  expect(removals).toEqual([]);
  await w.confirmAll(bob);
  await w.time.advance(100);
  expect(removals).toEqual(['removeCopiesBelow']);
  expect(w.handOver.copies.size).toBe(0);
});

test('behind the copy of another, many of one member go by a purge of their own, and few alone', async () => {
  await post(bob, 1);
  await spend(ann, 20);
  for (let n = 0; n < 2; n++) w.post(bob);
  await w.time.settle();
  for (const copy of w.handOver.of(bob).slice(1)) w.handOver.ack(copy);
  await w.time.advance(1_500);
  expect(removals).toEqual(['removeCopiesBelow', ...alone(2)]);
  expect([...w.handOver.copies.values()]).toMatchObject([{ member: bob }]);
});

/** Ann keeps her first copy in hand, and confirms so many behind it. */
async function spendBehindOwn(count: number): Promise<void> {
  if (w.handOver.of(ann).length === 0) await post(ann, 1);
  for (let n = 0; n < count; n++) {
    await post(ann, 1);
    for (const copy of w.handOver.of(ann).slice(1).slice(-1)) w.handOver.ack(copy);
  }
  await w.time.settle();
}

test('behind its own copy they go alone, and nobody waits for that one a second time', async () => {
  await spendBehindOwn(20);
  await w.time.advance(1_500);
  expect(removals).toEqual(alone(20));
  await spendBehindOwn(20);
  await w.time.advance(100);
  expect(removals).toEqual(alone(40));
  expect(w.handOver.of(ann)).toHaveLength(1);
});

test('of many that go alone a purge takes the rest, as soon as what stayed is gone', async () => {
  await spendBehindOwn(1_100);
  const [inHand] = w.handOver.of(ann);
  const removeCopy = w.handOver.removeCopy.bind(w.handOver);
  w.handOver.removeCopy = (seq) => {
    if (removals.length === 0 && inHand !== undefined) w.handOver.ack(inHand);
    return removeCopy(seq);
  };
  await w.time.advance(1_500);
  expect(removals).toEqual([...alone(1_024), 'removeCopiesBelow']);
  expect(w.handOver.copies.size).toBe(0);
});

test('a member that has its share of them is not kept waiting for the copy of another', async () => {
  await begin({ sharedEntriesMax: 64 });
  await post(bob, 1);
  await post(ann, 100);
  expect(await w.confirmAll(ann)).toHaveLength(100); // no time passes
  expect(w.handOver.of(bob)).toHaveLength(1);
});

test('a member that is held for its share goes on after a purge', async () => {
  await begin({ sharedEntriesMax: 64 });
  await spend(ann, 16);
  expect(removals).toEqual(['removeCopiesBelow']); // at once: it was held
  await post(ann, 1);
  expect(w.handOver.of(ann)).toHaveLength(1);
});

test('the copy of a confirmed entry stays for as long as that entry does', async () => {
  w.mayLeave = (e) => e.entry.member !== bob;
  await spend(bob, 1);
  await spend(ann, 20);
  await w.time.advance(2_000);
  expect(w.handOver.of(ann)).toEqual([]);
  expect(w.handOver.of(bob)).toHaveLength(1);
});

test('a copy whose answer was lost is not purged, though nobody knows where it lies', async () => {
  await spend(ann, 1);
  fault = (call) => (call === 'publish' ? 'after' : undefined);
  await post(bob, 1);
  fault = (call) => (call === 'readCopy' ? 'before' : undefined); // its repeat proves nothing yet
  w.handOver.storedNs = (seq) => w.handOver.copies.get(seq)?.storedNs;
  await spend(ann, 20);
  await w.time.advance(2_000);
  expect(w.handOver.of(ann)).toEqual([]);
  fault = () => undefined;
  await w.time.advance(5_000);
  expect(w.handOver.of(bob)).toMatchObject([{ handOver: 1 }]);
});

test('a start purges nothing before it has adopted the copies of all members', async () => {
  await post(bob, 1);
  await spend(ann, 20);
  void w.reader.stop({ retract: false });
  const floorOf = w.handOver.floorOf.bind(w.handOver);
  w.handOver.floorOf = async (member) => {
    if (member === bob) await new Promise<void>((ok) => w.time.after(500, ok));
    return floorOf(member);
  };
  await Promise.all([w.boot(), w.time.advance(1_000)]);
  expect(w.handOver.of(ann)).toEqual([]);
  expect(w.handOver.of(bob)).toHaveLength(1);
});

test('no purge for fewer than twice the durables that the broker would count for, absent ones too', async () => {
  for (const member of w.members(20)) w.handOver.makeDurable(member);
  await w.time.advance(4_000);
  await spend(ann, 43);
  await w.time.advance(1_500);
  expect(removals.splice(0)).toEqual(alone(43));
  await spend(ann, 44);
  await w.time.advance(100);
  expect(removals).toEqual(['removeCopiesBelow']);
});

test('no purge for fewer than stay behind them', async () => {
  await spend(ann, 20);
  await post(bob, 21);
  await w.time.advance(1_500);
  expect(removals).toEqual(alone(20));
});

test.each(['before', 'after', 'refused'] as const)(
  'where the purge fails (%s) they go alone',
  async (how) => {
    if (how === 'refused') w.handOver.removeCopiesBelow = async () => refused('rejected');
    else fault = (call) => (call === 'removeCopiesBelow' ? how : undefined);
    await spend(ann, 20);
    await w.time.advance(100);
    expect(removals.slice(-20)).toEqual(alone(20));
    expect(w.handOver.copies.size).toBe(0);
  },
);

test('a leave does not wait for a purge, and leaves no spent copy behind', async () => {
  await post(bob, 1);
  await spend(ann, 20);
  expect((await w.reader.retract(ann)).kind).toBe('done');
  expect(w.handOver.of(ann)).toEqual([]);
});

/** The last one of the member. */
function giveBack(member: string): void {
  for (const copy of w.handOver.of(member).slice(-1)) w.handOver.ack(copy, { payload: 'nak' });
}

test('no purge reaches the durable of a copy that was given back: the broker would forget that', async () => {
  await spend(ann, 20);
  await post(bob, 21);
  for (const copy of w.handOver.of(bob).slice(0, 20)) w.handOver.ack(copy);
  giveBack(bob);
  await w.time.advance(100);
  expect(removals).toEqual(['removeCopiesBelow', ...alone(20)]); // ann's own

  await w.confirmAll(bob);
  await spend(bob, 20);
  await w.time.advance(100);
  expect(removals.slice(21)).toEqual(['removeCopiesBelow']);
});

test('a copy that is given back while a purge is under way is handed over anew', async () => {
  await spend(ann, 20);
  await post(bob, 1);
  const [first] = w.handOver.of(bob);
  fault = (call) => void (call === 'removeCopiesBelow' && giveBack(bob));
  await w.time.advance(1_000);
  expect(w.handOver.of(bob)).toMatchObject([{ entryId: first?.entryId }]);
  expect(w.handOver.of(bob)[0]?.copySeq).not.toBe(first?.copySeq);
});
