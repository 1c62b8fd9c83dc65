import { beforeEach, expect, test } from 'vitest';
import { World } from './world.ts';

/** A broker is back without the durables: one list of all copies says whose may be made at once. */

const MEMBERS = 20;
const EACH = 10;

let w: World;
let members: string[];
let calls: string[];
let lost: string | undefined;
const count = (name: string) => calls.filter((call) => call === name).length;
const madeAnew = () => w.reader.status().counters.durables.made - MEMBERS;

beforeEach(async () => {
  w = new World();
  w.looksAtDurables = true;
  members = Array.from({ length: MEMBERS }, (_, i) => w.member(`m${i}`));
  await w.boot();
  await w.time.advance(1_000);
  for (const member of members) await w.attach(member);
  await postToAll();
  for (const member of members) await w.confirmAll(member);
  await w.time.advance(1_000);
  await postToAll();
  calls = [];
  lost = undefined;
  w.handOver.fault = (call) => {
    calls.push(call);
    return call === lost ? 'before' : undefined;
  };
});

async function postToAll(): Promise<void> {
  for (let n = 0; n < EACH; n++) for (const member of members) w.post(member);
  await w.time.settle();
}

function forgetRemovals(): void {
  for (const copy of w.handOver.history) w.handOver.copies.set(copy.copySeq, copy);
}

function restart(): void {
  w.handOver.loseDurables();
  w.handOver.comesBack();
}

function expectOnlyUnconfirmedAgain(): void {
  expect(madeAnew()).toBe(MEMBERS);
  const unconfirmed = w.handOver.history.slice(MEMBERS * EACH, 2 * MEMBERS * EACH);
  const bySeq = (a: number, b: number) => a - b;
  expect(w.handOver.givenAnew.map((c) => c.copySeq).sort(bySeq)).toEqual(
    unconfirmed.map((c) => c.copySeq).sort(bySeq),
  );
}

test('unconfirmed copies are not read one by one for that', async () => {
  restart();
  await w.time.advance(5_000);
  expectOnlyUnconfirmedAgain();
  expect(count('nextCopy')).toBeLessThan(MEMBERS * EACH);
});

test('the strays of a member are looked for once, however many wait for that', async () => {
  forgetRemovals();
  const removeCopy = w.handOver.removeCopy.bind(w.handOver);
  w.handOver.removeCopy = (seq) =>
    new Promise<void>((ok) => w.time.after(1_200, ok)).then(() => removeCopy(seq));
  restart();
  await w.time.advance(5_000);
  expectOnlyUnconfirmedAgain();
  expect(count('removeCopy')).toBe(MEMBERS * EACH);
});

test('a list that is not answered proves nothing, and holds no durable up', async () => {
  forgetRemovals();
  lost = 'list';
  restart();
  await w.time.advance(5_000);
  expectOnlyUnconfirmedAgain();
});

test.each([0, 3_000])(
  'nor does one from before the broker came back once more, answered after %i ms',
  async (afterMs) => {
    const list = w.handOver.list.bind(w.handOver);
    w.handOver.list = async () => {
      const listed = await list();
      await new Promise<void>((ok) => w.time.after(afterMs, ok));
      return listed;
    };
    lost = 'ensureDurable';
    restart();
    await w.time.advance(2_990);
    forgetRemovals();
    lost = 'list';
    restart();
    await w.time.advance(6_000);
    expectOnlyUnconfirmedAgain();
  },
);

test('nor an old one: of the brokers of a cluster only ours is heard to come back', async () => {
  w.handOver.comesBack();
  await w.time.advance(15_000);
  forgetRemovals();
  w.handOver.loseDurables();
  await w.time.advance(5_000);
  expectOnlyUnconfirmedAgain();
});

test('nor that of a term which has ended, and hears of no return any more (seed 3288)', async () => {
  const ensureDurable = w.handOver.ensureDurable.bind(w.handOver);
  w.handOver.ensureDurable = (...asked) =>
    new Promise<void>((ok) => w.time.after(4_000, ok)).then(() => ensureDurable(...asked));
  restart();
  await w.time.advance(3_500);
  await w.reader.stop({ retract: false });
  forgetRemovals();
  restart();
  await w.time.advance(5_000);
  expect(w.handOver.givenAnew).toEqual([]);
});

test('strays that could not be removed are tried again', async () => {
  forgetRemovals();
  lost = 'removeCopy';
  restart();
  await w.time.advance(12_000);
  expect(madeAnew()).toBe(0);
  lost = undefined;
  await w.time.advance(12_000);
  expectOnlyUnconfirmedAgain();
});
