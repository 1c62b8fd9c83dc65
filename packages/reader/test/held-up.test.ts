// What the answer to an attach is made of, while entries wait that neither the window nor the rights hold back.
import { done, unknown } from '@plane3/protocol';
import { beforeEach, expect, test } from 'vitest';
import { World } from './world.ts';

let w: World;
let bob: string;
beforeEach(async () => {
  w = new World({ ackWaitMs: 600_000 });
  await w.boot();
  bob = w.member('bob');
});

async function attachWith(entries: number): Promise<void> {
  for (let n = 0; n < entries; n++) w.post(bob);
  void w.reader.attach(bob, { mode: 'direct', forMs: 600_000, window: 64, bytes: 1 << 20 });
  await w.time.settle();
}

/** Of the entries 256 are handed over, and none that is confirmed leaves the store. */
async function stallRemovals(out: number, entries = 400): Promise<void> {
  w.mayLeave = () => false;
  await attachWith(entries);
  for (let confirmed = 0; confirmed < 256 - out; await w.time.settle()) {
    const tokens = w.direct.of(bob).map((f) => f.token);
    w.direct.confirm(bob, tokens.slice(confirmed, 256 - out));
    confirmed = Math.min(tokens.length, 256 - out);
  }
  expect(w.direct.of(bob)).toHaveLength(256);
}

/** `undefined`: there is no answer after `withinMs`, though its caller would wait much longer. */
async function toldWithin(withinMs: number) {
  let told: unknown;
  void w.reader.whenHandedOver(bob, 10_000).then((o) => {
    told = o;
  });
  await w.time.advance(withinMs);
  return told;
}

test.each([1, 36, 64])('%i copies that are out are told at once behind removals', async (out) => {
  await stallRemovals(out);
  expect(await toldWithin(0)).toEqual(done(out));
  expect(await w.reader.behind(bob)).toEqual(done(144));
});

test('an empty window is not told: the answer waits for the removals', async () => {
  await stallRemovals(0);
  const answer = w.reader.whenHandedOver(bob, 10_000);
  await w.time.advance(10);
  w.mayLeave = () => true;
  w.reader.progressed();
  await w.time.advance(10_000);
  expect(await answer).toEqual(done(64));
});

test('where they take long it says soon that nobody can tell: it has a way to go', async () => {
  await stallRemovals(0);
  expect(await toldWithin(500)).toEqual(done('cannot-tell'));
});

test('and `explain` says what the next entry waits for', async () => {
  await stallRemovals(0);
  const asked = w.reader.explain(bob, (e) => e.storeSeq === 257);
  await w.time.settle();
  expect(await asked).toMatchObject({
    value: { state: { kind: 'deferred', reason: 'behind-removals' } },
  });
});

test('a member that asks for a smaller window in between is still told what it has had before', async () => {
  await attachWith(20);
  void w.reader.attach(bob, { mode: 'direct', forMs: 600_000, window: 1, bytes: 1 << 20 });
  await w.time.settle();
  void w.reader.retract(bob);
  await w.time.settle();
  await attachWith(0);
  const again = w.direct.of(bob).slice(20);
  expect(again.map((f) => f.handOver)).toEqual(Array(20).fill(2));
});

test.each([
  ['is short of those whose removal is not answered', async () => done(144 + 36)],
  ['fails', async () => unknown('lost')],
  ['is not answered', () => new Promise<never>(() => {})],
])('something is behind where the count of the store %s', async (_, count) => {
  const read = w.store.read.bind(w.store);
  w.store.read = (member, fromSeq, max) =>
    fromSeq > 256 ? new Promise(() => {}) : read(member, fromSeq, { ...max, entries: 64 });
  await stallRemovals(36);
  w.store.count = count;
  const behind = w.reader.behind(bob);
  await w.time.advance(1_000);
  expect(await Promise.race([behind, 'late'])).toEqual(done(1));
});

test('a member that comes back to nothing but entries that cannot leave is told that nothing waits', async () => {
  await stallRemovals(0, 256);
  void w.reader.detach(bob);
  await w.time.settle();
  await attachWith(0);
  expect(await toldWithin(0)).toEqual(done(0));
  expect(await w.reader.behind(bob)).toEqual(done(0));
});

test('entries that wait for a place among the refused are no "no mail", are counted, and explained', async () => {
  await attachWith(1_200);
  for (let refused = 0; refused < w.direct.of(bob).length; await w.time.settle()) {
    const frames = w.direct.of(bob).slice(refused);
    refused += frames.length;
    const refusals = frames.map(({ token }) => ({ token, refuse: 'no' }));
    w.direct.say(bob, Buffer.from(JSON.stringify(refusals)));
  }
  const last = w.post(bob);
  const neverShown = 1_201 - w.direct.of(bob).length;
  expect(neverShown).toBeGreaterThan(100);
  expect(await toldWithin(0)).toEqual(done('cannot-tell'));
  expect(await w.reader.behind(bob)).toEqual(done(neverShown));
  const asked = w.reader.explain(bob, (e) => e.entryId === last.entryId);
  await w.time.settle();
  expect(await asked).toMatchObject({
    value: { state: { kind: 'deferred', reason: 'behind-refusals' } },
  });
});

test.each([
  { beside: 0, told: 'cannot-tell' },
  { beside: 2, told: 2 },
])(
  'an entry that waits since a daemon ended at it is counted until it is out, beside $beside others',
  async ({ beside, told }) => {
    const { entryId } = w.put(bob);
    const { note } = w.journal;
    if (note === undefined) throw new Error('no note');
    w.journal.note = { ...note, handling: { member: bob, entryId } };
    await w.boot();
    await attachWith(beside);
    expect(await toldWithin(0)).toEqual(done(told));
    expect(await w.reader.behind(bob)).toEqual(done(1));
    await w.time.advance(2_000);
    expect(await toldWithin(0)).toEqual(done(beside + 1));
    expect(await w.reader.behind(bob)).toEqual(done(0));

    // What the member has refused itself it knows of.
    const frames = w.direct.of(bob);
    const said = frames.map((f) =>
      f.entryId === entryId ? { token: f.token, refuse: 'no' } : f.token,
    );
    w.direct.say(bob, Buffer.from(JSON.stringify(said)));
    expect(await toldWithin(0)).toEqual(done(0));
    expect(await w.reader.behind(bob)).toEqual(done(0));
  },
);
