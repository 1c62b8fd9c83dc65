import { beforeEach, expect, test } from 'vitest';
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
const pending = async (member: string) => {
  const o = w.reader.pendingOf(member);
  await w.time.settle();
  const a = await o;
  if (a.kind !== 'done') throw new Error(a.kind);
  return a.value;
};
/** The member refuses whatever lies there of these entries, and takes the rest. */
const answer = async (refuses: ReadonlySet<string>, detail = 'cannot read'): Promise<void> => {
  for (const c of w.handOver.of(bob))
    w.handOver.ack(c, { payload: refuses.has(c.entryId) ? 'term' : 'ack', detail });
  await w.time.settle();
};

test('S27 a member that always refuses is asked again after 1 s, doubling to the ceiling, by one timer, and no more after the last attempt', async () => {
  await start({ refusedCeilingMs: 20_000, detachGraceMs: 600_000 });
  const bad = w.post(bob);
  await w.attach(bob);
  const idle = w.time.timers;
  const at: number[] = [];
  for (let ms = 0; ms < 300_000; ms += 250) {
    if (ids(bob).length > 0) at.push(ms);
    await answer(new Set([bad.entryId]));
    expect(w.time.timers).toBeLessThanOrEqual(idle + 2);
    await w.time.advance(250);
  }
  const delays = at.slice(1).map((ms, n) => ms - (at[n] ?? 0));
  expect(delays.slice(0, 5)).toEqual([1_000, 2_000, 4_000, 8_000, 16_000]);
  expect(delays.slice(5)).toEqual([20_000, 20_000, 20_000, 20_000]);
  expect(w.dead.of(bob)).toHaveLength(1);
});

test('S126 an entry that was refused as often as is allowed is a dead letter with body, owner, attempts and reason, and the next one flows', async () => {
  await start({ attemptsMax: 3 });
  const bad = w.post(bob);
  const good = w.post(bob);
  await w.attach(bob);
  for (let i = 0; i < 3; i++) {
    await answer(new Set([bad.entryId]));
    await w.time.advance(5_000);
  }
  expect(w.store.of(bob)).toEqual([]);
  expect(w.dead.of(bob)).toMatchObject([
    { entry: bad, charge: { attempts: 3, reason: 'refused', detail: 'cannot read' } },
  ]);
  expect(w.handOver.history.filter((c) => c.entryId === good.entryId)).toHaveLength(1);
  expect(counters()).toMatchObject({ confirmed: 1, deadLetters: { refused: 1 } });
  expect(w.charges.rows.size).toBe(0);
  expect(w.events.filter((e) => e === 'dead-letters')).toHaveLength(1);
});

test('S127 20 of 200 refused each time: 20 dead letters with their bodies, 180 confirmed', async () => {
  await start({ attemptsMax: 3, windowEntries: 64 });
  const posts = Array.from({ length: 200 }, (_, i) => w.post(bob, { bytes: i + 1 }));
  const bad = posts.filter((_, i) => i % 10 === 3);
  await w.attach(bob);
  for (let i = 0; i < 40; i++) {
    await answer(new Set(bad.map((e) => e.entryId)));
    await w.time.advance(1_000);
  }
  expect(w.dead.of(bob).map((l) => [l.entry.entryId, l.entry.body.length])).toEqual(
    bad.map((e) => [e.entryId, e.body.length]),
  );
  expect(w.store.of(bob)).toEqual([]);
  expect(counters().confirmed).toBe(180);
});

test('S128 an entry past a lowered bound is a dead letter in the first sweep, whether its member is there or not', async () => {
  const bad = w.post(bob);
  await w.attach(bob);
  for (let i = 0; i < 5; i++) {
    await answer(new Set([bad.entryId]));
    await w.time.advance(20_000);
  }
  expect(w.charges.rows.get(bob)).toMatchObject([{ attempts: 5 }]);
  await answer(new Set([bad.entryId]));
  w.settings = { ...w.settings, attemptsMax: 3 };
  await w.boot();
  await w.time.advance(2_000);
  expect(w.dead.of(bob)).toMatchObject([{ entry: bad, charge: { attempts: 6 } }]);
  expect(w.store.of(bob)).toEqual([]);
  expect(w.events.filter((e) => e === 'dead-letters')).toHaveLength(1);
});

test('counts and delays survive a restart; a copy that was refused is never taken for a confirmed one', async () => {
  w.handOver.makeDurable(bob);
  const bad = w.post(bob);
  await w.attach(bob);
  for (let i = 0; i < 4; i++) {
    await answer(new Set([bad.entryId]));
    await w.time.advance(10_000);
  }
  // The refusal is written down, and the daemon ends before the copy is gone.
  w.handOver.fault = (call) => (call === 'removeCopy' ? 'before' : undefined);
  await answer(new Set([bad.entryId]));
  await w.boot();
  w.handOver.fault = () => undefined;
  await w.attach(bob);
  await w.time.advance(10_000);
  expect(w.store.of(bob)).toHaveLength(1);
  expect(ids(bob)).toEqual([]);
  await w.time.advance(10_000);
  expect(ids(bob)).toEqual([bad.entryId]);
  expect(w.charges.rows.get(bob)).toMatchObject([{ attempts: 5 }]);
});

test('nor is one that was refused before the last one was, and that nobody has taken away', async () => {
  w.handOver.makeDurable(bob);
  const bad = w.post(bob);
  await w.attach(bob);
  w.handOver.fault = (call) => (call === 'removeCopy' ? 'before' : undefined);
  await answer(new Set([bad.entryId]));
  await w.time.advance(2_000);
  expect(ids(bob)).toEqual([bad.entryId, bad.entryId]);
  await answer(new Set([bad.entryId]));
  await w.boot();
  w.handOver.fault = () => undefined;
  await w.time.advance(5_000);
  expect(w.store.of(bob)).toEqual([bad]);
});

test('nor is one that was refused before its entry was found to have ended the daemon', async () => {
  w.handOver.makeDurable(bob);
  const bad = w.post(bob);
  await w.attach(bob);
  w.handOver.fault = (call) => (call === 'removeCopy' ? 'before' : undefined);
  await answer(new Set([bad.entryId]));
  const { note } = w.journal;
  if (note === undefined) throw new Error('no note');
  w.journal.note = { ...note, handling: { member: bob, entryId: bad.entryId } };
  await w.boot();
  w.handOver.fault = () => undefined;
  await w.time.advance(5_000);
  expect(w.charges.rows.get(bob)).toMatchObject([{ attempts: 2, reason: 'crashed' }]);
  expect(w.store.of(bob)).toEqual([bad]);
});

test.each(['before', 'after'] as const)(
  'S129 killed at any step of a burial (answers lost %s): one dead letter, nothing lost, nothing handed over again',
  async (fault) => {
    for (const at of ['charge', 'letter', 'removal'] as const) {
      await start({ attemptsMax: 1 });
      const bad = w.post(bob);
      await w.attach(bob);
      const lost = (): typeof fault => fault;
      if (at === 'charge') w.charges.fault = lost;
      if (at === 'letter') w.dead.fault = lost;
      if (at === 'removal') w.store.fault = (call) => (call === 'remove' ? fault : undefined);
      await answer(new Set([bad.entryId]));
      await w.time.advance(3_000);
      w.charges.fault = () => undefined;
      w.dead.fault = () => undefined;
      w.store.fault = () => undefined;
      const handedOver = w.handOver.history.length;
      await w.boot();
      await w.attach(bob);
      await w.time.advance(5_000);
      const wasForgotten = at === 'charge' && fault === 'before';
      expect(w.handOver.history.length - handedOver, at).toBe(wasForgotten ? 1 : 0);
      if (wasForgotten) await answer(new Set([bad.entryId]));
      await w.time.advance(5_000);
      expect(w.dead.of(bob), at).toHaveLength(1);
      expect(w.store.of(bob), at).toEqual([]);
    }
  },
);

test('a dead letter is looked for among all of its member only where an earlier daemon may have stored it', async () => {
  const again: boolean[] = [];
  const forDaemon = w.dead.forDaemon.bind(w.dead);
  w.dead.forDaemon = (holds) => {
    const port = forDaemon(holds);
    const bury: typeof port.bury = (letter, isAgain) => {
      again.push(isAgain);
      return port.bury(letter, isAgain);
    };
    return { ...port, bury };
  };
  w.settings = { ...w.settings, attemptsMax: 1 };
  await w.boot();
  await w.attach(bob);
  const posts = [w.post(bob), w.post(bob)];
  await w.time.settle();
  await answer(new Set(posts.map((e) => e.entryId)));
  await w.time.advance(2_000);
  expect(again).toEqual([false, false]);
  const last = w.post(bob);
  await w.time.settle();
  w.store.fault = (call) => (call === 'remove' ? 'before' : undefined);
  await answer(new Set([last.entryId]));
  await w.time.advance(2_000);
  w.store.fault = () => undefined;
  await w.boot();
  await w.time.advance(2_000);
  expect(again).toEqual([false, false, false, true]);
  expect(w.dead.of(bob)).toHaveLength(3);
  expect(w.store.of(bob)).toEqual([]);
});

test('an entry that does not fit into the hand-over is a dead letter after one attempt', async () => {
  const publish = w.handOver.publish.bind(w.handOver);
  w.handOver.publish = (c, onAnswer, fence) => {
    if (c.entry.body.length < 100) publish(c, onAnswer, fence);
    else queueMicrotask(() => onAnswer({ kind: 'refused', reason: 'too-large', detail: '' }));
  };
  const big = w.post(bob, { bytes: 200 });
  const small = w.post(bob);
  await w.attach(bob);
  await w.time.advance(2_000);
  expect(w.dead.of(bob)).toMatchObject([{ entry: big, charge: { reason: 'too-large' } }]);
  expect(ids(bob)).toEqual([small.entryId]);
});

test('what is no frame is a dead letter after its first refusal', async () => {
  const bad = w.post(bob);
  bad.body[0] = 0xff;
  const good = w.post(bob);
  await w.attach(bob);
  await answer(new Set([bad.entryId, good.entryId]));
  await w.time.advance(500);
  expect(w.dead.of(bob)).toMatchObject([{ entry: bad, charge: { reason: 'malformed' } }]);
  expect(w.store.of(bob)).toMatchObject([good]);
});

test('a member that refuses everything: its failures stay bounded, and its neighbour waits for nothing', async () => {
  await start({ attemptsMax: 100, windowEntries: 64, pageEntries: 128 });
  const eve = w.member('eve');
  await w.attach(eve);
  await w.attach(bob);
  for (let i = 0; i < 1_500; i++) w.post(bob);
  for (let i = 0; i < 150; i++) {
    const all = new Set(ids(bob));
    await answer(all, '\u0001'.repeat(512)); // six bytes each in JSON
    if (i % 10 === 0) w.post(eve);
    await w.time.advance(100);
  }
  expect(await w.confirmAll(eve)).toHaveLength(15);
  // One look at each that is refused for the first time, and few passes; no count is used twice.
  expect(w.store.reads).toBeLessThan(1_024 + 64 + 300);
  expect(counters().burnt).toBe(0);
  expect(w.charges.rows.get(bob)?.length).toBeLessThanOrEqual(1_024 + 64);
  // Else no broker takes the row: its burials would wait for ever, and those of all others behind them.
  expect(JSON.stringify(w.charges.rows.get(bob)).length).toBeLessThan(512 << 10);
  expect(w.store.of(bob)).toHaveLength(1_500);
});

test('what waits after a refusal is owed, and is told apart', async () => {
  const bad = w.post(bob);
  w.post(bob);
  await w.attach(bob);
  await answer(new Set([bad.entryId]));
  expect(await pending(bob)).toMatchObject({ pending: 1, deferred: { refused: 1 } });
});

test('a confirmation of an earlier copy counts until the dead letter is being stored', async () => {
  await start({ attemptsMax: 1 });
  w.post(bob);
  await w.attach(bob);
  const [first] = w.handOver.of(bob);
  const back = w.reader.retract(bob);
  await w.time.settle();
  await back;
  const [second] = w.handOver.of(bob);
  if (first === undefined || second === undefined) throw new Error('no copies');
  w.charges.fault = () => 'before';
  w.handOver.ack(second, { payload: 'term' });
  await w.time.settle();
  w.handOver.ack(first);
  w.charges.fault = () => undefined;
  await w.time.advance(2_000);
  expect(w.dead.letters).toEqual([]);
  expect(w.store.of(bob)).toEqual([]);
  expect(counters()).toMatchObject({ confirmed: 1, deadLetters: { refused: 0 } });
});

test('an entry that was put back and dies again at once, by what was written of it before, is another letter', async () => {
  await start({ attemptsMax: 1 });
  const bad = w.post(bob);
  await w.attach(bob);
  await answer(new Set([bad.entryId]));
  const [letter] = w.dead.of(bob);
  if (letter === undefined) throw new Error('no letter');
  // The daemon ended before it had written that the entry is gone; then an operator retries the letter.
  w.charges.rows.set(bob, [{ ...letter.charge, condemned: true }]);
  w.store.put(bad);
  await w.boot();
  await w.time.advance(1_000);
  expect(w.store.of(bob)).toEqual([]);
  expect(w.dead.of(bob)).toHaveLength(2);
});

test('an entry that ends the daemon each time is found and put to the dead letters; the others arrive, and none of them is charged', async () => {
  w.settings = { ...w.settings, attemptsMax: 3 };
  const posts = Array.from({ length: 12 }, () => w.post(bob));
  const poison = posts[4]?.entryId;
  const publish = w.handOver.publish.bind(w.handOver);
  let dead = false;
  w.handOver.publish = (c, onAnswer, fence) => {
    dead ||= c.entry.entryId === poison;
    if (!dead) publish(c, onAnswer, fence); // a process that is dead does nothing more
  };
  let crashes = 0;
  for (let i = 0; i < 60 && w.store.of(bob).length > 0; i++) {
    if (dead || i === 0) {
      if (dead) crashes++;
      dead = false;
      await w.boot();
      await w.attach(bob);
    }
    for (const c of w.handOver.of(bob)) w.handOver.ack(c);
    await w.time.advance(1_000);
  }
  expect(w.dead.letters.map((l) => [l.entry.entryId, l.charge.reason])).toEqual([
    [poison, 'crashed'],
  ]);
  expect(crashes).toBeLessThanOrEqual(2 + 3);
  expect(w.store.of(bob)).toEqual([]);
  expect(w.charges.rows.size).toBe(0);
  const handedOver = new Set(w.handOver.history.map((c) => c.entryId));
  expect(handedOver.size).toBe(posts.length - 1);
  await w.time.advance(60_000);
  expect(w.journal.note?.ends).toBe(0);
});

test('S16 an entry behind a full window is not tried at all: it stays owed with its age, and goes out as soon as there is room', async () => {
  await start({ windowEntries: 1 });
  const first = w.post(bob);
  const second = w.post(bob);
  await w.attach(bob);
  const said = w.events.length;
  await w.time.advance(10 * 60_000);
  const tried = (e: { entryId: string }) =>
    w.handOver.history.filter((c) => c.entryId === e.entryId).length;
  expect(tried(second)).toBe(0);
  // Not even the one that is out: once in two ack waits.
  expect(tried(first)).toBeLessThanOrEqual(1 + 5);
  expect(await pending(bob)).toMatchObject({ pending: 2, attempts: 0, oldestAgeMs: 600_000 });
  expect(w.events).toHaveLength(said);
  const why = async () => {
    const asked = w.reader.explain(bob, (e) => e.entryId === second.entryId);
    await w.time.settle();
    const o = await asked;
    return o.kind === 'done' ? o.value?.state : o;
  };
  expect(await why()).toEqual({ kind: 'pending', reason: 'recipient-full' });
  await answer(new Set());
  expect(tried(second)).toBe(1);
  expect(await why()).toMatchObject({ kind: 'handed-over' });
});

test('a letter that is retried has a clean record, also where the last daemon had left its failures written down (seed 100282127)', async () => {
  await w.attach(bob);
  w.post(bob); // by its copy the next daemon knows the member from the start
  await w.time.settle();
  const dead = w.put(bob);
  await w.store.remove(dead.storeSeq);
  const charge = { attempts: 10, reason: 'crashed', detail: '', firstAt: 1, lastAt: 1 } as const;
  w.charges.rows.set(bob, [{ ...charge, entryId: dead.entryId, condemned: true }]);
  await w.boot();
  await w.attach(bob);
  w.post(bob, { seq: dead.entry.seq });
  await w.time.advance(1_000);
  expect([ids(bob).includes(dead.entryId), w.dead.of(bob)]).toEqual([true, []]);
});

test.each([
  { olderByMs: 2_500, letters: 0 },
  { olderByMs: 1_500, letters: 1 },
])(
  'a verdict on an entry of that id that is $olderByMs ms older makes $letters dead letters',
  async ({ olderByMs, letters }) => {
    const { entryId, storedAt } = w.put(bob);
    const failed = { attempts: 9, reason: 'refused', detail: '', firstAt: 0, lastAt: 0 } as const;
    w.charges.rows.set(bob, [
      { ...failed, entryId, condemned: true, storedAt: storedAt - olderByMs },
    ]);
    await w.boot();
    await w.attach(bob);
    expect(w.dead.of(bob)).toHaveLength(letters);
    expect(ids(bob)).toHaveLength(1 - letters);
  },
);

test('a condemned entry whose adopted copy is refused once more has a number of attempts (seed 100840874)', async () => {
  await w.attach(bob);
  const { entryId, storedAt } = w.post(bob);
  await w.time.settle();
  const failed = { attempts: 10, reason: 'refused', detail: '', firstAt: 0, lastAt: 0 } as const;
  w.charges.rows.set(bob, [{ ...failed, entryId, condemned: true, storedAt }]);
  await w.boot();
  for (const c of w.handOver.of(bob)) w.handOver.ack(c, { payload: 'term' });
  await w.time.advance(5_000);
  expect(w.dead.of(bob)).toMatchObject([{ charge: { attempts: 11 } }]);
});
