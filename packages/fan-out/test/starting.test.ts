import type { FanOut } from '@plane3/fan-out';
import { MemoryCopyStore } from '@plane3/fan-out/memory';
import { unknown } from '@plane3/protocol';
import { expect, test, vi } from 'vitest';
import { breathe, peer, World } from './world.ts';

test('a start waits as long as a large store is read, and no longer for one that does not answer', async () => {
  const w = new World();
  const store = new MemoryCopyStore(w.inbox);
  const scan = store.scan.bind(store);
  let read = (): void => {};
  const whole = new Promise<void>((ok) => {
    read = ok;
  });
  store.scan = async (what, onCopy) => {
    await whole;
    return scan(what, onCopy);
  };
  const start = (fanOut: FanOut) =>
    fanOut.start({ fenceSeq: w.inbox.raiseFence(), incarnation: 'd' });
  const waiting = async (): Promise<void> => {
    for (let i = 0; i < 10; i++) {
      await breathe();
      w.time.advance(10_000);
    }
  };
  const slow = start(w.daemon({}, store).fanOut);
  await waiting();
  read();
  expect(await slow).toMatchObject({ kind: 'done' });
  w.inbox.fault = () => 'not-done';
  const silent = start(w.daemon().fanOut);
  await waiting();
  expect(await silent).toMatchObject({ kind: 'unknown' });
});

test('a start that is given up reads no further in the store', async () => {
  const w = new World();
  w.directory.join(peer('bob'), 'team', 0, 1);
  for (let i = 0; i < 3; i++) w.post({ from: 'alice', channel: 'team' });
  expect(await w.settle(await w.started())).toBe(true);
  const store = new MemoryCopyStore(w.inbox);
  const { fanOut } = w.daemon({}, store);
  const scan = store.scan.bind(store);
  let told = 0;
  store.scan = async (_, onCopy) => {
    await fanOut.stop();
    return scan({ storeFloor: 0 }, (copy) => {
      told++;
      return onCopy(copy);
    });
  };
  await fanOut.start({ fenceSeq: w.inbox.raiseFence(), incarnation: 'd' });
  await expect.poll(() => told).toBe(1);
});

test('a source may tell of posts that are gone before it has answered the opening', async () => {
  const w = new World();
  w.chat.evictThrough(w.post({ from: 'alice', channel: 'team' }));
  const { fanOut, source } = w.daemon();
  const open = source.open.bind(source);
  source.open = async (fromSeq, sink) => {
    const run = await open(fromSeq, sink);
    w.chat.reader?.feed();
    await breathe();
    return run;
  };
  await fanOut.start({ fenceSeq: w.inbox.raiseFence(), incarnation: 'd' });
  expect(await w.settle(fanOut)).toBe(true);
  expect(fanOut.status().counters.evicted).toBe(1);
});

test.each([
  ['readCursor', 'a later post'],
  ['scan', 'a later post'],
  ['readCursor', 'a new stream'],
] as const)(
  'who is replaced before its %s, and meets copies of %s, finds no loss',
  async (read, of) => {
    const w = await behindOnePost();
    const store = new MemoryCopyStore(w.inbox);
    vi.spyOn(store, read).mockImplementationOnce(async (...args: unknown[]) => {
      if (of === 'a new stream') w.chat.recreate('second');
      const { fanOut } = w.daemon();
      await fanOut.start({
        fenceSeq: w.inbox.raiseFence(),
        incarnation: 's',
        onRecreated: 'restart',
      });
      w.post({ from: 'alice', channel: 'team' });
      expect(await w.settle(fanOut)).toBe(true);
      return Reflect.apply(store[read], store, args);
    });
    const { fanOut } = w.daemon({}, store);
    const started = await fanOut.start({ fenceSeq: w.inbox.raiseFence(), incarnation: 'd' });
    expect(started).toMatchObject({ kind: 'refused', reason: 'fence-lost' });
  },
);

test.each(['is ours', 'is not answered'])(
  'a lost end that is overgrown during the scan is found where the fence %s',
  async (fence) => {
    const w = await behindOnePost();
    w.inbox.stored = w.inbox.stored.filter((m) => m.kind !== 'cursor' || m.cursor.seq === 0);
    w.chat.posts.pop();
    w.chat.lastSeq = 0;
    const store = new MemoryCopyStore(w.inbox);
    vi.spyOn(store, 'scan').mockImplementationOnce((...args) => {
      w.post({ from: 'alice', channel: 'team' });
      return store.scan(...args);
    });
    if (fence !== 'is ours')
      vi.spyOn(store, 'isReplaced').mockResolvedValueOnce(unknown('timeout'));
    const { fanOut } = w.daemon({}, store);
    const started = await fanOut.start({ fenceSeq: w.inbox.raiseFence(), incarnation: 'd' });
    expect(started).toMatchObject({ kind: 'refused', reason: 'end-lost' });
  },
);

async function behindOnePost(): Promise<World> {
  const w = new World();
  w.directory.join(peer('bob'), 'team', 0, 1);
  const first = await w.started();
  w.post({ from: 'alice', channel: 'team' });
  await w.settle(first);
  await first.stop();
  return w;
}
