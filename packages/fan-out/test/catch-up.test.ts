import { describe, expect, test } from 'vitest';
import { breathe, key, peer, World } from './world.ts';

const request = (from: number, to: number) => ({
  member: key('bob'),
  channel: 'team',
  generation: 7,
  from,
  to,
});

const history = async (posts: number) => {
  const w = new World();
  for (let i = 0; i < posts; i++) {
    w.post({ from: i % 3 === 2 ? 'bob' : 'alice', channel: i % 5 === 4 ? 'other' : 'team' });
  }
  const f = await w.started({ fromSeqIfNoCursor: posts + 1 });
  expect(await w.settle(f)).toBe(true);
  return { w, f };
};

describe('eight dear pages that come together', () => {
  const DEAR_MS = 100;
  const members = Array.from({ length: 8 }, (_, n) => key(`m${n}`));
  const crowded = async () => {
    const { w, f } = await history(1);
    const put = w.store.put.bind(w.store);
    w.store.put = (...args) => {
      w.time.nowMs += DEAR_MS;
      put(...args);
    };
    const all = Promise.all(members.map((member) => f.catchUp({ ...request(0, 1), member })));
    await breathe();
    const rest = async (times: number): Promise<void> => {
      for (let n = 0; n < times; n++) {
        w.time.advance(1);
        await breathe();
      }
    };
    return { w, f, all, rest };
  };

  test('leave turns to the lease, and each gets its own', async () => {
    const { w, all, rest } = await crowded();
    for (let turns = 1; turns <= members.length; turns++) {
      expect(w.copies()).toHaveLength(turns);
      await rest(1);
    }
    for (const o of await all) expect(o).toMatchObject({ value: { copied: 1 } });
  });

  test.each([undefined, 'team'])(
    'give no copy to one who is settled during a rest; channel: %s',
    async (channel) => {
      const { w, f, all, rest } = await crowded();
      await Promise.all([f.settle(key('m7'), channel), rest(members.length)]);
      expect((await all).at(-1)).toMatchObject({ kind: 'refused', reason: 'settled' });
      expect(w.copies()).toHaveLength(7);
    },
  );

  test('end at a stop during a rest, and say so', async () => {
    const { w, f, all, rest } = await crowded();
    await rest(2);
    await Promise.all([f.stop(), rest(members.length)]);
    expect((await all).slice(3)).toMatchObject(Array(5).fill({ reason: 'stopped' }));
    expect(w.copies()).toHaveLength(3);
  });
});

describe('catch-up', () => {
  test('copies exactly (from, to] of the channel but the member’s own posts', async () => {
    const { w, f } = await history(12);
    const o = await f.catchUp(request(2, 11));
    // 5 and 10 are of the other channel; 3, 6, 9 are bob's own
    expect(w.copies().map((c) => c.split('>')[0])).toEqual(['4', '7', '8', '11']);
    expect(o).toEqual({
      kind: 'done',
      value: { copied: 4, present: 0, tooLarge: 0, overLimit: 0 },
    });
    expect(w.told).toHaveLength(4);
  });

  test('again after a crash stores nothing twice, outside the duplicate window too', async () => {
    const { w, f } = await history(12);
    await f.catchUp(request(2, 7));
    w.inbox.forgetIds();
    const next = await w.started();
    await w.settle(next);
    const o = await next.catchUp(request(2, 11));
    expect(o).toEqual({
      kind: 'done',
      value: { copied: 2, present: 2, tooLarge: 0, overLimit: 0 },
    });
    expect(w.copies()).toHaveLength(4);
  });

  test('reads page by page through a long history', async () => {
    const { w, f } = await history(1_000);
    const o = await f.catchUp(request(0, 1_000));
    expect(o).toMatchObject({ kind: 'done', value: { copied: w.copies().length } });
    expect(new Set(w.copies()).size).toBe(w.copies().length);
    expect(w.copies().length).toBeGreaterThan(500);
  });

  test('of many that are asked for together eight run at a time', async () => {
    const { w, f } = await history(12);
    const { store } = w;
    const scan = store.scan.bind(store);
    let open = 0;
    let openMax = 0;
    store.scan = async (what, onCopy) => {
      openMax = Math.max(openMax, ++open);
      await breathe();
      open--;
      return scan(what, onCopy);
    };
    const all = Array.from({ length: 20 }, (_, i) =>
      f.catchUp({ ...request(0, 12), member: key(`m${i}`) }),
    );
    for (const o of await Promise.all(all)) expect(o.kind).toBe('done');
    expect(openMax).toBe(8);
  });

  test('names the range that is evicted and copies the rest', async () => {
    const { w, f } = await history(12);
    w.chat.evictThrough(6);
    const o = await f.catchUp(request(2, 11));
    expect(o).toMatchObject({ kind: 'done', value: { copied: 3, lost: { from: 3, to: 6 } } });
  });

  test('sees that the stream dropped the oldest posts of one sender', async () => {
    const w = new World();
    w.chat.perSubjectMax = 3;
    w.post({ from: 'carol', channel: 'team' });
    for (let i = 0; i < 5; i++) w.post({ from: 'alice', channel: 'team' });
    const f = await w.started({ fromSeqIfNoCursor: 7 });
    await w.settle(f);
    const o = await f.catchUp(request(1, 6));
    expect(o).toMatchObject({ kind: 'done', value: { copied: 3, lost: { from: 2, to: 3 } } });
    const later = await f.catchUp({ ...request(4, 6), generation: 8 });
    expect(later).toEqual({
      kind: 'done',
      value: { copied: 2, present: 0, tooLarge: 0, overLimit: 0 },
    });
  });

  test('repeats a page whose answers were lost, each copy once', async () => {
    const { w, f } = await history(12);
    let lost = 2;
    w.inbox.fault = (op) => (op === 'put' && lost-- > 0 ? 'lost-answer' : 'none');
    const o = await f.catchUp(request(2, 11));
    expect(o).toMatchObject({ kind: 'done' });
    expect(new Set(w.copies()).size).toBe(4);
    expect(w.copies()).toHaveLength(4);
  });

  test('a copy whose answer is lost is told by its place, also when its post is gone before the repeat', async () => {
    const { w, f } = await history(12);
    const found: unknown[] = [];
    f.onFound((news) => found.push(news));
    let lost = 1;
    w.inbox.fault = (op) => {
      if (op !== 'put' || lost-- <= 0) return 'none';
      w.chat.evictThrough(4);
      return 'lost-answer';
    };
    expect(await f.catchUp(request(2, 11))).toMatchObject({ kind: 'done' });
    expect(w.copies()).toHaveLength(4);
    const toldSeqs = new Set(w.told.map((t) => t.storeSeq));
    expect(toldSeqs.size).toBe(3);
    expect(found).toEqual([{ member: key('bob'), fromStoreSeq: Math.min(...toldSeqs) - 1 }]);
  });

  test('the first place of what is found is told, in whatever order the store scans', async () => {
    const { w, f } = await history(12);
    w.inbox.fault = (op) => (op === 'cursor' ? 'not-done' : 'none');
    await f.catchUp(request(2, 11));
    const first = { member: key('bob'), fromStoreSeq: w.inbox.copies[0]?.storeSeq };
    w.inbox.stored.sort(
      (a, b) => (b.kind === 'copy' ? b.storeSeq : 0) - (a.kind === 'copy' ? a.storeSeq : 0),
    );
    w.inbox.fault = () => 'none';
    const found: unknown[] = [];
    f.onFound((news) => found.push(news));
    await w.settle(f);
    await f.catchUp(request(2, 11));
    expect(found).toEqual([first, first]); // by the recovery, and by the catch-up
  });

  test('gives up as unknown when the store never answers', async () => {
    const { w, f } = await history(12);
    w.inbox.fault = (op) => (op === 'put' ? 'not-done' : 'none');
    expect(await f.catchUp(request(2, 11))).toMatchObject({ kind: 'unknown' });
  });

  test('waits until fan-out has passed its range, and no longer than it may', async () => {
    const { w, f } = await history(12);
    w.directory.current = false;
    w.post({ from: 'alice', channel: 'team' });
    const waiting = f.catchUp(request(2, 13));
    await breathe();
    expect(w.copies()).toHaveLength(0);
    w.time.advance(10_000);
    expect(await waiting).toMatchObject({ kind: 'unknown' });
    const second = f.catchUp(request(2, 13));
    w.directory.current = true;
    await w.settle(f);
    expect(await second).toMatchObject({ kind: 'done', value: { copied: 5 } });
  });

  test('waits for the stored cursor too: a replay of the range would write beside it', async () => {
    const { w, f } = await history(12);
    const { store } = w;
    const write = store.writeCursor.bind(store);
    const held: (() => void)[] = [];
    store.writeCursor = (cursor) =>
      new Promise((ok) => {
        held.push(() => ok(write(cursor)));
      });
    w.post({ from: 'alice', channel: 'team' });
    const waiting = f.catchUp(request(2, 13));
    await breathe();
    await breathe();
    expect(held).toHaveLength(1);
    expect(w.copies()).toHaveLength(0);
    held[0]?.();
    expect(await waiting).toMatchObject({ kind: 'done', value: { copied: 5 } });
  });

  test('more catch-ups than run at a time take turns', async () => {
    const { w, f } = await history(12);
    const all = Array.from({ length: 30 }, (_, i) =>
      f.catchUp({ ...request(2, 11), member: key(`m${i}`), generation: i + 1 }),
    );
    const answers = await Promise.all(all);
    expect(answers.every((a) => a.kind === 'done' && a.value.copied === 7)).toBe(true);
    expect(w.copies()).toHaveLength(210);
  });

  test('a settled member ends it', async () => {
    const { w, f } = await history(1_000);
    const running = f.catchUp(request(0, 1_000));
    await Promise.resolve();
    expect(await f.settle(key('bob'))).toMatchObject({ kind: 'done' });
    expect(await running).toMatchObject({ kind: 'refused', reason: 'settled' });
    const copies = w.copies().length;
    await breathe();
    expect(w.copies().length).toBe(copies);
  });

  test('also in the middle of its backlog: its place would be taken long after its join', async () => {
    const { w, f } = await history(100);
    await f.catchUp(request(0, 100));
    const { store } = w;
    const scan = store.scan.bind(store);
    let scanned = 0;
    store.scan = (what, onCopy) =>
      scan(what, (copy) => {
        if (++scanned === 3) void f.settle(key('bob'));
        return onCopy(copy);
      });
    expect(await f.catchUp(request(99, 100))).toMatchObject({ kind: 'refused', reason: 'settled' });
    expect(scanned).toBe(3);
  });

  test('a lost fence ends it and fan-out', async () => {
    const { w, f } = await history(12);
    w.inbox.raiseFence();
    expect(await f.catchUp(request(2, 11))).toMatchObject({
      kind: 'refused',
      reason: 'fence-lost',
    });
    expect(f.status()).toMatchObject({ phase: 'stopped', reason: { trouble: 'fence-lost' } });
  });

  test('a recreated stream is refused, not copied', async () => {
    const { w, f } = await history(12);
    w.chat.incarnation = 'b2';
    expect(await f.catchUp(request(2, 11))).toMatchObject({ reason: 'store-recreated' });
    expect(w.copies()).toHaveLength(0);
  });

  test('a mention copy in the slot stands for the member’s copy', async () => {
    const w = new World();
    w.directory.classes.set('team', 'live');
    w.directory.names.set('bob', peer('bob'));
    w.directory.grant(peer('bob'), 'team');
    w.post({ from: 'alice', channel: 'team', mentions: ['bob'] });
    const f = await w.started();
    await w.settle(f);
    expect(await f.catchUp(request(0, 1))).toMatchObject({ value: { copied: 0, present: 1 } });
    expect(w.copies()).toEqual([`1>${key('bob')}/0`]);
  });
});
