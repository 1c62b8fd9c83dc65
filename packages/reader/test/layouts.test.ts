import { done } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { World } from './world.ts';

/** A leave is asked again until it is answered in time: the repeat must not read it all again (ADR 111). */

async function scene() {
  const w = new World();
  const bob = w.member('bob', ['general', 'a', 'b']);
  await w.boot();
  const [a] = ['a', 'b'].map((channel) => w.put(bob, { channel }));
  for (let n = 0; n < 1_000; n++) w.put(bob);
  const leave = async (channel: string, generation = 1) => {
    w.store.reads = 0;
    const disposed = w.reader.dispose({ member: bob, channel, generation, reason: 'left' });
    await w.time.advance(10_000);
    return disposed;
  };
  return { w, bob, a: a ?? expect.fail(), leave };
}

test('another disposal reads what is new, and from the first entry of its channel on', async () => {
  const { w, bob, leave } = await scene();
  expect(await leave('a')).toEqual(done(1));
  w.put(bob, { channel: 'a' });
  expect([await leave('a'), w.store.reads]).toEqual([done(1), 2]);
  expect([await leave('none'), w.store.reads]).toEqual([done(0), 2]);
  expect(await leave('b')).toEqual(done(1));
  expect(await leave('general')).toEqual(done(1_000));
});

test('what could not be removed is found again', async () => {
  const { w, bob, leave } = await scene();
  w.put(bob, { channel: 'last' });
  w.put(bob);
  w.store.fault = (call) => (call === 'remove' ? 'before' : undefined);
  expect((await leave('last')).kind).toBe('unknown');
  w.store.fault = () => undefined;
  expect(await leave('last')).toEqual(done(1));
});

test('what may not leave the store yet is found again', async () => {
  const { w, leave } = await scene();
  w.mayLeave = () => false;
  expect([(await leave('a')).kind, (await leave('a')).kind]).toEqual(['unknown', 'unknown']);
});

test('a store that has given its sequences again is read from its beginning', async () => {
  const { w, a, leave } = await scene();
  await leave('a');
  const { entries } = w.store;
  for (const [seq, e] of entries) entries.set(seq, { ...e, storedAt: e.storedAt + 1 });
  entries.set(500, { ...a, storeSeq: 500 });
  expect(await leave('a')).toEqual(done(1));
});

test('earlier generations go with the one that ends, later ones stay', async () => {
  const { w, bob, leave } = await scene();
  for (const generation of [2, 3]) w.put(bob, { channel: 'a', generation });
  expect([await leave('a', 2), await leave('a', 3)]).toEqual([done(2), done(1)]);
});

test('what a broker has brought back is found', async () => {
  const { w, a, leave } = await scene();
  await leave('a');
  w.store.entries.set(500, { ...a, storeSeq: 500 });
  w.handOver.comesBack();
  expect(await leave('a')).toEqual(done(1));
});

test('nothing is known behind the entry that proves it', async () => {
  const { w, bob, leave } = await scene();
  const [given, confirmed] = [w.put(bob, { channel: 'a' }), w.put(bob, { channel: 'c' })];
  w.put(bob, { channel: 'a' });
  await leave('none');
  w.store.entries.delete(confirmed.storeSeq);
  await leave('a');
  w.store.entries.set(given.storeSeq, { ...confirmed, storeSeq: given.storeSeq }); // after a power cut
  await leave('c');
  expect(w.store.entries.has(given.storeSeq)).toBe(false);
});
