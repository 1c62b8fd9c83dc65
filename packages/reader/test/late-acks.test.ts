import * as fc from 'fast-check';
import { beforeEach, expect, test } from 'vitest';
import { LateAcks } from '../src/late-acks.ts';
import { factsOf } from '../src/window.ts';
import { World } from './world.ts';

let w: World;
let bob: string;
const start = async (settings: World['settings'] = {}): Promise<void> => {
  w = new World({ windowEntries: 4, pageEntries: 8, ...settings });
  bob = w.member('bob');
  await w.boot();
};
beforeEach(() => start());
const ids = (member: string) => w.handOver.of(member).map((c) => c.entryId);
const counters = () => w.reader.status().counters;
const attempts = () => w.charges.rows.get(bob)?.[0]?.attempts ?? 0;

/** Bob answers each copy only when it has been renewed; `andNewer`: what he says of the new one then. */
async function refuseLate(andNewer?: 'term' | 'ack', storedNs?: string): Promise<void> {
  const old = w.handOver.of(bob);
  await w.time.advance(120_000);
  for (const c of old)
    w.handOver.ack(c, { payload: 'term', detail: 'slowly', ...(storedNs && { storedNs }) });
  if (andNewer) for (const c of w.handOver.of(bob)) w.handOver.ack(c, { payload: andNewer });
  await w.time.advance(5_000);
}

test('a post that its member always refuses too late becomes a dead letter', async () => {
  await start({ attemptsMax: 3 });
  const bad = w.post(bob);
  await w.attach(bob, 3_600_000);
  for (let i = 0; i < 5; i++) await refuseLate();
  expect(w.dead.of(bob)).toMatchObject([{ entry: bad, charge: { attempts: 3, detail: 'slowly' } }]);
  expect([ids(bob), w.store.of(bob)]).toEqual([[], []]);
});

test.each([
  ['counts once', [], 1],
  ['is one with that of the newer copy', ['term'], 1],
  ['gives way to a confirm of the newer copy', ['ack'], 0],
  ['that names another time counts not', [undefined, '1'], 0],
] as const)('a late refusal %s', async (_, [andNewer, storedNs], wanted) => {
  w.post(bob);
  await w.attach(bob, 3_600_000);
  await refuseLate(andNewer, storedNs);
  await w.time.advance(600_000);
  expect(attempts()).toBe(wanted);
});

test('a late refusal that is sent again and again counts once', async () => {
  w.post(bob);
  await w.attach(bob, 3_600_000);
  const first = w.handOver.of(bob);
  for (let i = 0; i < 4; i++) {
    await w.time.advance(125_000);
    for (const c of first) w.handOver.ack(c, { payload: 'term' });
  }
  expect(w.charges.rows.get(bob)).toMatchObject([{ attempts: 1 }]);
});

/** Bob pulls, and says nothing until all is taken back. Answers what he had. */
async function pullAndGo(): Promise<ReturnType<World['handOver']['of']>> {
  await w.attach(bob, 5_000);
  const copies = w.handOver.of(bob);
  await w.time.advance(70_000);
  expect(ids(bob)).toEqual([]);
  return copies;
}

async function refuseAll(copies: ReturnType<World['handOver']['of']>): Promise<void> {
  for (const c of copies) w.handOver.ack(c, { payload: 'term', detail: 'slowly' });
  await w.time.advance(5_000);
}

test('refusals that come when their member counts as gone are charged, and end in a dead letter without it', async () => {
  await start({ attemptsMax: 2, windowEntries: 1 });
  const [bad, good] = [w.post(bob), w.post(bob)];
  const first = await pullAndGo();
  await refuseAll([...first, ...first]);
  expect(w.charges.rows.get(bob)).toMatchObject([{ attempts: 1 }]);
  await refuseAll(await pullAndGo());
  expect(w.dead.of(bob)).toMatchObject([{ entry: bad, charge: { detail: 'slowly' } }]);
  await w.attach(bob, 5_000);
  expect(ids(bob)).toEqual([good.entryId]);
});

test('absences cost nothing by that: one refusal of all copies that it has had is one attempt', async () => {
  await start({ attemptsMax: 3 });
  w.post(bob);
  await refuseAll([...(await pullAndGo()), ...(await pullAndGo()), ...(await pullAndGo())]);
  expect(w.charges.rows.get(bob)).toMatchObject([{ attempts: 1 }]);
  expect(w.dead.of(bob)).toEqual([]);
});

test('what is no frame is a dead letter after such a refusal too', async () => {
  w.post(bob).body[0] = 0xff;
  await refuseAll(await pullAndGo());
  expect(w.dead.of(bob)).toMatchObject([{ charge: { reason: 'malformed', attempts: 1 } }]);
});

test.each([
  ['at once', 0],
  ['when the next copy is out', 2_000],
])('the confirm of a copy that another process has refused counts: %s', async (_, afterMs) => {
  w.post(bob);
  await w.attach(bob);
  const copies = w.handOver.of(bob);
  for (const c of [...copies, ...copies]) w.handOver.ack(c, { payload: 'term' });
  await w.time.advance(afterMs);
  expect(w.charges.rows.get(bob)).toMatchObject([{ attempts: 1 }]);
  for (const c of copies) w.handOver.ack(c);
  await w.time.advance(5_000);
  expect([ids(bob), w.store.of(bob), w.charges.rows.size]).toEqual([[], [], 0]);
  expect(counters().confirmed).toBe(1);
});

test('one that comes behind the letter changes nothing, also while the entry waits for the cursor', async () => {
  await start({ attemptsMax: 1 });
  w.mayLeave = () => false;
  w.post(bob);
  await w.attach(bob);
  const copies = w.handOver.of(bob);
  await refuseAll(copies);
  for (const c of copies) w.handOver.ack(c);
  const asked = w.reader.explain(bob, () => true);
  await w.time.advance(100);
  expect(await asked).toMatchObject({ value: { state: { kind: 'dead-lettered' } } });
});

/** When a refusal comes, seen from its member's next pull: a client may send them in either order. */
const MOMENTS = {
  before: async (refuse: () => void) => {
    refuse();
    await w.attach(bob, 5_000);
  },
  'right behind': async (refuse: () => void) => {
    const pulled = w.attach(bob, 5_000);
    refuse();
    await pulled;
  },
  'during the publish for': async (refuse: () => void) => {
    let isDue = true;
    w.handOver.fault = (call) => {
      if (call !== 'publish' || !isDue) return;
      isDue = false;
      refuse();
    };
    await w.attach(bob, 5_000);
    w.handOver.fault('publish'); // where its pull has caused none
  },
  'after the answer to': async (refuse: () => void) => {
    await w.attach(bob, 5_000);
    refuse();
  },
};
const moments = Object.keys(MOMENTS) as (keyof typeof MOMENTS)[];

test('whoever refuses a post each time gets to the next one, however slowly and whenever it pulls', async () => {
  const rounds = fc.record({
    workMs: fc.constantFrom(100, 30_000, 70_000, 130_000, 700_000),
    moment: fc.constantFrom(...moments),
  });
  await fc.assert(
    fc.asyncProperty(fc.array(rounds, { minLength: 1, maxLength: 3 }), async (pattern) => {
      await start({ attemptsMax: 3, windowEntries: 1 });
      const bad = w.post(bob);
      await w.attach(bob, 5_000);
      let refusals = 0;
      while (ids(bob).includes(bad.entryId) && refusals < 20) {
        const { workMs, moment } = pattern[refusals++ % pattern.length] as (typeof pattern)[0];
        const inHand = w.handOver.of(bob);
        await w.time.advance(workMs);
        await MOMENTS[moment](() => {
          for (const c of inHand) w.handOver.ack(c, { payload: 'term' });
        });
        await w.time.advance(4_500);
        expect(attempts()).toBeLessThanOrEqual(refusals);
      }
      expect(w.dead.of(bob)).toMatchObject([{ charge: { attempts: 3 } }]);
      expect(refusals).toBeLessThanOrEqual(2 * 3);
    }),
    { numRuns: 40 },
  );
});

test.each(
  moments.flatMap((moment) => [false, true].map((isNewestFirst) => ({ moment, isNewestFirst }))),
)(
  'one refusal of all copies that it has, $moment its pull, is one attempt (newest first: $isNewestFirst)',
  async ({ moment, isNewestFirst }) => {
    w.post(bob);
    const had = [...(await pullAndGo()), ...(await pullAndGo()), ...(await pullAndGo())];
    await MOMENTS[moment](() => {
      const all = [...had, ...w.handOver.of(bob)];
      for (const c of isNewestFirst ? all.reverse() : all) w.handOver.ack(c, { payload: 'term' });
    });
    await w.time.advance(600_000);
    expect([attempts(), w.reader.status().lingering]).toEqual([1, 0]);
  },
);

test('a confirm counts after hours, as of a client that buffers a hundred posts of a minute each', async () => {
  w.post(bob);
  const copies = await pullAndGo();
  await w.time.advance(100 * 60_000);
  for (const c of copies) w.handOver.ack(c);
  await w.time.advance(1_000);
  expect(w.store.of(bob)).toEqual([]);
});

test.each(['refuses', 'comes and goes'])(
  'I20 a member that %s without end takes no late confirm from another one',
  async (what) => {
    await start({ lateAcksMax: 16, attemptsMax: 100, refusedCeilingMs: 1_000 });
    const eve = w.member('eve');
    w.post(bob);
    const copies = await pullAndGo();
    for (let i = 0; i < 4; i++) w.post(eve);
    for (let i = 0; i < 10; i++) {
      await w.attach(eve, 5_000);
      if (what === 'refuses') await refuseAll(w.handOver.of(eve));
      else await w.time.advance(70_000);
    }
    for (const c of copies) w.handOver.ack(c);
    await w.time.advance(1_000);
    expect(w.store.of(bob)).toEqual([]);
  },
);

test('nor do many that went long ago, with a few copies each, from one whose window was just taken back', () => {
  const late = new LateAcks(65_536, Number.POSITIVE_INFINITY);
  const facts = factsOf(w.put(bob));
  let copySeq = 0;
  const takeBack = (member: string, copies: number): number[] =>
    Array.from({ length: copies }, () => {
      const its = { ...facts, storeSeq: ++copySeq, entry: { ...facts.entry, member } };
      late.remember(copySeq, { facts: its, storedNs: '1', handOver: 1 }, 0);
      return copySeq;
    });
  for (let i = 0; i < 10_920; i++) takeBack(`gone${i}`, 6);
  const window = takeBack(bob, 64);
  takeBack('eve', 100_000);
  expect(window.filter((seq) => late.get(seq) === undefined)).toEqual([]);
  const all = Array.from({ length: copySeq }, (_, i) => late.get(i + 1)).filter(Boolean);
  expect(all.length).toBeLessThanOrEqual(65_536);
});

test('a client that refuses its buffered copies one by one, minutes apart, pays for each', async () => {
  await start({ attemptsMax: 3 });
  w.post(bob);
  await w.attach(bob, 86_400_000);
  await w.time.advance(1_200_000);
  for (const c of w.handOver.history.slice(0, 3)) {
    w.handOver.ack(c, { payload: 'term' });
    await w.time.advance(240_000);
  }
  expect(w.dead.of(bob)).toMatchObject([{ charge: { attempts: 3 } }]);
});

/** Bob has refused a copy that was renewed, and has the newer one. */
async function refuseRenewed(settings: World['settings']) {
  await start(settings);
  const { entryId } = w.post(bob);
  await w.attach(bob, 3_600_000);
  await refuseLate();
  return { entryId, newer: w.handOver.of(bob) };
}

test('one refusal is one attempt also where a detachment falls between its words', async () => {
  const { newer } = await refuseRenewed({});
  void w.reader.detach(bob);
  await w.time.settle();
  await refuseAll(newer);
  expect(attempts()).toBe(1);
});

const LEFT = { reason: 'left', channel: 'general', generation: 1 } as const;

test.each<[string, (entryId: string) => unknown]>([
  ['an operator', (entryId) => w.reader.release({ member: bob, entryId }, 500)],
  ['a stop', () => w.reader.stop()],
  ['a change of the way', () => w.reader.attach(bob, { mode: 'direct', forMs: 60_000 })],
  ['a leave', () => w.reader.dispose({ member: bob, ...LEFT })],
  ['a retirement', () => w.reader.dispose({ member: bob, reason: 'retired' })],
  [
    'narrowed rights',
    () => {
      w.rights.set(bob, []);
      return w.reader.rightsChanged(bob);
    },
  ],
])('a late refusal is not charged because %s takes the newer copy back', async (_, takeBack) => {
  const { entryId, newer } = await refuseRenewed({ attemptsMax: 1 });
  takeBack(entryId);
  await w.time.advance(2_000);
  expect(w.handOver.of(bob)).not.toEqual(newer);
  expect([w.dead.of(bob), attempts()]).toEqual([[], 0]);
});

test('nor does it make a dead letter of what a leave is about to dispose of', async () => {
  await start({ attemptsMax: 1 });
  w.post(bob);
  const copies = await pullAndGo();
  w.mayLeave = () => false;
  const disposed = w.reader.dispose({ member: bob, ...LEFT });
  await w.time.advance(500);
  for (const c of copies) w.handOver.ack(c, { payload: 'term' });
  await w.time.advance(500);
  w.mayLeave = () => true;
  await w.time.advance(7_000);
  expect([await disposed, w.dead.of(bob)]).toMatchObject([{ value: 1 }, []]);
});

test('a late refusal of an early copy does not set the count of hand-overs back', async () => {
  w.post(bob);
  const first = await pullAndGo();
  await pullAndGo();
  await w.attach(bob, 500);
  await refuseAll(w.handOver.of(bob));
  await refuseAll(first);
  await w.attach(bob);
  expect([w.handOver.of(bob)[0]?.handOver, counters().burnt]).toEqual([4, 0]);
});

test('nor is it added to the failures of an older entry that had the same id', async () => {
  const older = w.post(bob, { seq: 5 });
  await refuseAll(await pullAndGo());
  await w.time.advance(70_000);
  w.store.entries.delete(older.storeSeq); // as by a power cut
  w.post(bob, { seq: 5 });
  await refuseAll(await pullAndGo());
  expect(attempts()).toBe(1);
});
