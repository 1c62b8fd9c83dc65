// A daemon behind two that ended without a word hands over one entry at a time, for a minute.
import { CALM_AFTER_MS, unknown } from '@plane3/protocol';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { World } from './world.ts';

let w: World;
let bob: string;
const start = async (settings: World['settings']): Promise<void> => {
  w = new World(settings);
  bob = w.member('bob');
  for (let i = 0; i < 3; i++) await w.boot();
};
beforeEach(() => start({ windowEntries: 4, pageEntries: 8 }));
const ids = (member: string) => w.handOver.of(member).map((c) => c.entryId);

/** Each note is written in its order, and answered so much later. Answers what ends that. */
function notesTake(ms: number, isAnswered = true): () => void {
  const write = w.journal.write.bind(w.journal);
  const spy = vi.spyOn(w.journal, 'write').mockImplementation(async (note) => {
    const written = write(note);
    await new Promise<void>((ok) => w.time.after(ms, ok));
    return isAnswered ? written : unknown('timeout');
  });
  return () => spy.mockRestore();
}

test('entries wait for their turn, and one that may not be read any more by then is not handed over', async () => {
  const publish = w.handOver.publish.bind(w.handOver);
  const held: (() => void)[] = [];
  const now = w.journal.note?.incarnation;
  w.handOver.publish = (copy, onAnswer, fence) => {
    if (copy.incarnation === now) held.push(() => publish(copy, onAnswer, fence));
  };
  w.post(bob);
  w.post(bob);
  await w.attach(bob);
  await w.time.settle();
  expect(held).toHaveLength(1);
  w.rights.set(bob, []);
  held[0]?.();
  await w.time.advance(5_000);
  expect(held).toHaveLength(1);
  expect(w.handOver.history).toEqual([]);
  expect(w.store.of(bob)).toHaveLength(2);
});

test('I20 on a slow disk, neither a retraction nor a newcomer waits behind the backlogs of all', async () => {
  await start({ windowEntries: 64, pageEntries: 64 });
  notesTake(20);
  const crowd = w.members(16);
  for (const member of crowd) for (let i = 0; i < 64; i++) w.put(member);
  w.comeBack(crowd);
  await w.time.advance(1_000);
  const answers: string[] = [];
  for (const member of crowd) void w.reader.retract(member).then((o) => answers.push(o.kind));
  w.post(bob);
  await w.attach(bob);
  await w.time.advance(1_000);
  expect(answers).toEqual(crowd.map(() => 'done'));
  await w.time.advance(5_000);
  expect(ids(bob)).toHaveLength(1);
  await w.time.advance(30_000);
  expect(crowd.map((member) => ids(member).length)).toEqual(crowd.map(() => 64));
});

test('a hand-over that stays open keeps nobody waiting behind the calm', async () => {
  const eve = w.member('eve');
  const publish = w.handOver.publish.bind(w.handOver);
  w.handOver.publish = (copy, ...rest) => {
    if (copy.entry.entry.member !== eve) publish(copy, ...rest);
  };
  w.post(eve);
  await w.attach(eve, 3_600_000);
  w.post(bob);
  await w.attach(bob, 3_600_000);
  await w.time.advance(70_000);
  expect(ids(bob)).toHaveLength(1);
});

describe.each([
  { ms: 50, isAnswered: true },
  { ms: 700, isAnswered: true },
  { ms: 2_000, isAnswered: false },
])('in the middle of a turn whose notes take $ms ms', ({ ms, isAnswered }) => {
  let mend: () => void;
  beforeEach(async () => {
    await start({});
    await w.attach(bob);
    await w.time.advance(CALM_AFTER_MS - 300);
    mend = notesTake(ms, isAnswered);
    for (let i = 0; i < 32; i++) w.post(bob);
    await w.time.advance(120);
  });

  test('the calm keeps the order of the posts', async () => {
    await w.time.advance(10_000);
    expect(ids(bob)).toEqual(w.store.of(bob).map((e) => e.entryId));
  });

  test('the calm leaves no entry to be charged with a later crash', async () => {
    await w.time.advance(120_000);
    mend();
    await w.boot();
    expect([w.journal.note?.ends, w.charges.rows.size]).toEqual([1, 0]);
  });

  test('an orderly stop is no crash', async () => {
    await Promise.all([w.reader.stop(), w.time.advance(30_000)]);
    expect([w.journal.note, ids(bob)]).toEqual([undefined, []]);
  });
});

test.each([
  ['just behind a hand-over', 0, 1],
  ['when it has long been through', 2_000, 0],
])('a daemon that ends %s charges its entry', async (_, idleMs, charged) => {
  w.post(bob);
  await w.attach(bob);
  await w.time.advance(idleMs);
  expect(ids(bob)).toHaveLength(1);
  await w.boot();
  expect([w.journal.note?.ends, w.charges.rows.size]).toEqual([3, charged]);
});

test('so does one that ends however long after the beginning of a hand-over that stays open', async () => {
  w.post(bob);
  await w.attach(bob);
  w.handOver.publish = () => {};
  const { entryId } = w.post(bob);
  await w.time.advance(10_000);
  expect(w.journal.note?.handling).toEqual({ member: bob, entryId });
});

test('a narrowed right waits for no notes of what it has forbidden', async () => {
  await start({});
  notesTake(2_000, false);
  for (let i = 0; i < 16; i++) w.put(bob);
  await w.attach(bob);
  w.rights.set(bob, []);
  const answered = vi.fn();
  void w.reader.retract(bob).then(answered);
  await w.time.advance(10_000);
  expect([answered.mock.calls, w.handOver.history]).toMatchObject([[[{ kind: 'done' }]], []]);
});

test('a stop while the start reads the last note leaves none', async () => {
  const read = w.journal.read.bind(w.journal);
  vi.spyOn(w.journal, 'read').mockImplementation(() =>
    read().finally(() => new Promise<void>((ok) => w.time.after(20, ok))),
  );
  notesTake(50);
  await w.reader.stop({ retract: false });
  void w.reader.start({ fenceSeq: w.handOver.fence, incarnation: 'next' });
  await w.time.advance(5);
  await Promise.all([w.reader.stop(), w.time.advance(2_000)]);
  expect(w.journal.note).toBeUndefined();
});
