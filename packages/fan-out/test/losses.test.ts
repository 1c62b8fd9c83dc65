import { unknown } from '@plane3/protocol';
import { describe, expect, test } from 'vitest';
import { breathe, key, peer, World } from './world.ts';

const BOB = key('bob');
const joined = (channel: string) => ({ channel, incarnation: 'a1', joinCursor: 0 });

const team = (): World => {
  const w = new World();
  w.directory.join(peer('bob'), 'team', 0, 1);
  w.directory.join(peer('bob'), 'ops', 0, 1);
  return w;
};
const say = (w: World, channel = 'team', from = 'alice') => w.post({ from, channel });

describe('what the channel stream dropped ahead of the cursor', () => {
  test('is told to the members of the channel whose sender was at the limit, and to no other', async () => {
    const w = team();
    w.chat.perSubjectMax = 3;
    say(w, 'ops', 'erin');
    for (let i = 0; i < 5; i++) say(w);
    say(w, 'ops', 'erin');
    const f = await w.started();
    expect(await w.settle(f)).toBe(true);
    expect(w.gaps.gapsOf(BOB, [joined('team'), joined('ops')])).toEqual([
      { channel: 'team', from: 2, to: 3, reason: 'evicted' },
    ]);
    expect(f.status().counters.evicted).toBe(2);
  });

  test('is told to nobody where the channel was live all the time', async () => {
    const w = team();
    w.directory.classes.set('ops', 'live');
    w.chat.perSubjectMax = 3;
    say(w, 'other', 'erin');
    for (const channel of ['team', 'ops']) for (let i = 0; i < 5; i++) say(w, channel);
    const f = await w.started();
    expect(await w.settle(f)).toBe(true);
    expect(w.gaps.gapsOf(BOB, [joined('team'), joined('ops')])).toMatchObject([
      { channel: 'team', from: 2, reason: 'evicted' },
    ]);
  });

  test('by a purge is told to the members of every channel, also when no post follows', async () => {
    const w = team();
    const f = await w.started();
    say(w);
    await w.settle(f);
    w.directory.current = false; // posts wait
    for (let i = 0; i < 3; i++) say(w, 'ops');
    w.chat.posts = w.chat.posts.filter((p) => p.seq < 2);
    w.chat.breakRun('purged');
    w.directory.current = true;
    expect(await w.settle(f)).toBe(true);
    expect(w.gaps.gapsOf(BOB, [joined('team'), joined('ops')])).toEqual([
      { channel: 'team', from: 2, to: 4, reason: 'evicted' },
      { channel: 'ops', from: 2, to: 4, reason: 'evicted' },
    ]);
    expect(f.status().cursorLag).toBe(0);
  });

  test('is told to everybody where the broker never says whom it concerns', async () => {
    const w = team();
    w.chat.perSubjectMax = 3;
    for (let i = 0; i < 5; i++) say(w);
    const { fanOut, source } = w.daemon();
    source.suspects = async () => unknown('no answer');
    void fanOut.start({ fenceSeq: w.inbox.raiseFence(), incarnation: 'd' });
    expect(await w.settle(fanOut)).toBe(true);
    expect(w.gaps.gapsOf(BOB, [joined('team'), joined('ops')])).toEqual([
      { channel: 'team', from: 1, to: 2, reason: 'evicted' },
      { channel: 'ops', from: 1, to: 2, reason: 'evicted' },
    ]);
  });

  test('stops the cursor until it is noted, however long that takes', async () => {
    const w = team();
    for (let i = 0; i < 4; i++) say(w);
    w.chat.evictThrough(2);
    w.gapStore.fault = () => 'not-done';
    const f = await w.started();
    for (let i = 0; i < 20; i++) {
      await breathe();
      w.time.advance(100);
    }
    expect(w.inbox.cursor?.seq).toBe(0);
    expect(f.status().reason?.detail).toContain('no answer');
    w.gapStore.fault = () => 'none';
    expect(await w.settle(f)).toBe(true);
    expect(w.gaps.gapsOf(BOB, [joined('team')])).toHaveLength(1);
    expect(f.status().counters.evicted).toBe(2);
  });
});

describe('S149 the limit of a member’s part of the store', () => {
  test('in entries: newer posts are refused and named in the member’s next list; others go on', async () => {
    const w = team();
    w.directory.join(peer('carol'), 'team', 0, 1);
    const f = await w.started({ settings: { storeLimits: { entriesMax: 5 } } });
    for (let i = 0; i < 6; i++) say(w);
    await w.settle(f);
    for (const c of w.inbox.copies.filter((x) => x.member === key('carol'))) {
      w.inbox.remove(c.storeSeq);
      f.roomMade(key('carol'), c.body.length);
    }
    for (let i = 0; i < 4; i++) say(w);
    await w.settle(f);
    const of = (member: string) => w.copies().filter((c) => c.includes(member)).length;
    expect(of(BOB)).toBe(6); // five and the one during which it was measured
    expect(of(key('carol'))).toBe(4);
    expect(w.gaps.gapsOf(BOB, [joined('team')])).toEqual([
      { channel: 'team', from: 7, to: 10, reason: 'store-limit' },
    ]);
    expect(w.gaps.gapsOf(key('carol'), [joined('team')])).toEqual([]);
    expect(f.status()).toMatchObject({ membersFull: 1, counters: { overLimit: 4 } });
  });

  test('in bytes, for mentions and across a restart too', async () => {
    const w = team();
    w.directory.classes.set('live', 'live');
    w.directory.grant(peer('bob'), 'live');
    w.directory.names.set('bob', peer('bob'));
    const settings = { storeLimits: { bytesMax: 1_000 } };
    const f = await w.started({ settings });
    const long = 'x'.repeat(600);
    w.post({ from: 'alice', channel: 'team', text: long });
    await w.settle(f);
    await f.stop();
    const g = await w.started({ settings });
    for (let i = 0; i < 5; i++) {
      w.post({ from: 'alice', channel: 'live', text: long, mentions: ['bob'] });
      await w.settle(g);
    }
    expect(w.copies()).toHaveLength(2); // one was admitted while it was measured
    expect(w.gaps.gapsOf(BOB, [])).toEqual([
      { channel: 'live', from: 3, to: 6, reason: 'store-limit' },
    ]);
  });

  test('posts that the member may not read leave half of it to the others', async () => {
    const w = team();
    const f = await w.started({ settings: { storeLimits: { entriesMax: 10 } } });
    w.directory.readers.delete(`${BOB} ops`);
    for (let i = 0; i < 20; i++) {
      say(w, 'ops');
      await w.settle(f);
    }
    expect(w.copies()).toHaveLength(6); // five and the one during which it was measured
    for (let i = 0; i < 4; i++) say(w);
    await w.settle(f);
    expect(w.gaps.gapsOf(BOB, [joined('team'), joined('ops')])).toEqual([
      { channel: 'ops', from: 7, to: 20, reason: 'store-limit' },
    ]);
  });

  /** Beside the team there is a live channel that bob may read. */
  function bobMentionable(): World {
    const w = team();
    w.directory.classes.set('live', 'live');
    w.directory.grant(peer('bob'), 'live');
    w.directory.names.set('bob', peer('bob'));
    return w;
  }

  test.each([
    ['team', { entriesMax: 10 }],
    ['team', { bytesMax: 100_000 }],
    ['live', { entriesMax: 20 }],
    ['live', { bytesMax: 200_000 }],
  ])(
    'copies that a recovery finds above the cursor take their room once: %s, %o',
    async (channel, storeLimits) => {
      const w = bobMentionable();
      const post = () =>
        w.post({ from: 'eve', channel, text: 'x'.repeat(9_000), mentions: ['bob'] });
      const f = await w.started({ settings: { storeLimits } });
      const { writeCursor } = w.store;
      w.store.writeCursor = () => new Promise(() => {});
      for (let i = 0; i < 8; i++) post();
      await w.settle(f);
      f['term'].over = true;
      w.store.writeCursor = writeCursor;
      const g = await w.started({ settings: { storeLimits } });
      for (let i = 0; i < 2; i++) {
        await w.settle(g);
        post();
      }
      await w.settle(g);
      expect(w.copies().filter((c) => c.includes(BOB))).toHaveLength(10);
    },
  );

  test.each([{ entriesMax: 10 }, { bytesMax: 100_000 }])(
    'I14 mentions leave half of it to durable posts: %o',
    async (storeLimits) => {
      const w = bobMentionable();
      const f = await w.started({ settings: { storeLimits } });
      const text = 'x'.repeat(9_000);
      for (let i = 0; i < 20; i++) {
        w.post({ from: 'eve', channel: 'live', text, mentions: ['bob'] });
        await w.settle(f);
      }
      expect(w.copies()).toHaveLength(6); // five and the one during which it was measured
      expect(f.status()).toMatchObject({ membersFull: 0, counters: { overLimit: 14 } });
      for (let i = 0; i < 4; i++) w.post({ from: 'alice', channel: 'team', text });
      await w.settle(f);
      expect(w.gaps.gapsOf(BOB, [joined('team')])).toEqual([
        { channel: 'live', from: 7, to: 20, reason: 'store-limit' },
      ]);
    },
  );

  test.each([{ entriesMax: 16 }, { bytesMax: 150_000 }])(
    'I14 nor do they fill it while it is measured: %o',
    async (storeLimits) => {
      const w = bobMentionable();
      const f = await w.started({ settings: { storeLimits } });
      w.store.levels = () => new Promise(() => {});
      const text = 'x'.repeat(9_200);
      for (let i = 0; i < 20; i++)
        w.post({ from: 'eve', channel: 'live', text, mentions: ['bob'] });
      await w.settle(f);
      expect(w.copies().length).toBeLessThanOrEqual(10); // a half and an eighth
    },
  );

  test.each([{ entriesMax: 64 }, { bytesMax: 640_000 }])(
    'I14 nor does one sender take all room for them, each time anew: %o',
    async (storeLimits) => {
      const w = bobMentionable();
      const f = await w.started({ settings: { storeLimits, mentionCopiesMax: 1_000 } });
      const text = 'x'.repeat(9_000);
      const stored = async (senders: readonly string[]): Promise<number> => {
        const before = w.copies().length;
        for (const from of senders) {
          w.post({ from, channel: 'live', text, mentions: ['bob'] });
          await w.settle(f);
        }
        return w.copies().length - before;
      };
      expect(await stored(Array(50).fill('eve'))).toBeLessThan(40);
      expect(await stored(['alice', 'alice', 'eve'])).toBe(1);
      expect(await stored(Array.from({ length: 20 }, (_, i) => `peer${i}`))).toBe(2);

      for (const c of w.inbox.copies.slice(0, 20)) {
        w.inbox.remove(c.storeSeq);
        f.roomMade(BOB, c.body.length);
      }
      await stored(Array(50).fill('eve'));
      expect(await stored(['alice'])).toBe(1);
    },
  );

  test('holds in catch-up as well', async () => {
    const w = team();
    w.directory.rows.length = 0;
    const f = await w.started({ settings: { storeLimits: { entriesMax: 3 } } });
    for (let i = 0; i < 3; i++) say(w);
    await w.settle(f);
    const at = { member: BOB, channel: 'team', generation: 1 };
    expect(await f.catchUp({ ...at, from: 0, to: 3 })).toMatchObject({ value: { copied: 3 } });
    for (let i = 0; i < 3; i++) say(w);
    await w.settle(f);
    expect(await f.catchUp({ ...at, from: 3, to: 4 })).toMatchObject({ value: { copied: 1 } });
    const o = await f.catchUp({ ...at, from: 4, to: 6 });
    expect(o).toMatchObject({ value: { copied: 0, overLimit: 2 } });
    if (o.kind === 'done') f.countMissed(o.value);
    expect(f.status().counters.overLimit).toBe(2);
    expect(w.gaps.gapsOf(BOB, [])).toEqual([
      { channel: 'team', from: 5, to: 6, reason: 'store-limit' },
    ]);
  });
});

test('a post that is too large for a copy is told to the channel’s members', async () => {
  const w = team();
  const f = await w.started();
  w.inbox.bytesMax = 300;
  w.post({ from: 'alice', channel: 'team', text: 'x'.repeat(500) });
  say(w);
  expect(await w.settle(f)).toBe(true);
  expect(w.dead.burials.map((b) => b.reason)).toEqual(['too-large']);
  expect(w.gaps.gapsOf(BOB, [joined('team'), joined('ops')])).toEqual([
    { channel: 'team', from: 1, to: 1, reason: 'too-large' },
  ]);
});

test('after a start the stores of many who were away are measured one after the other', async () => {
  const w = new World();
  const names = Array.from({ length: 20 }, (_, i) => `m${i}`);
  for (const [i, name] of names.entries()) w.directory.join(peer(name), 'team', 0, i + 1);
  const say = () => w.post({ from: 'alice', channel: 'team' });
  const f = await w.started();
  say();
  expect(await w.settle(f)).toBe(true);
  const bytes = w.inbox.copies[0]?.body.length ?? 0;
  // What was stored before is taken for four times its size until it is measured.
  const storeLimits = { entriesMax: 100, bytesMax: 4 * bytes };
  const next = await w.started({ settings: { storeLimits } });
  const { store } = w;
  const scan = store.scan.bind(store);
  const measured = new Set<unknown>();
  let open = 0;
  let most = 0;
  store.scan = async (what, onCopy) => {
    most = Math.max(most, ++open);
    await breathe();
    const scanned = await scan(what, onCopy);
    open--;
    measured.add('member' in what ? what.member : undefined);
    return scanned;
  };
  say();
  expect(await w.settle(next)).toBe(true);
  expect(w.inbox.copies).toHaveLength(2 * names.length);
  await expect.poll(() => measured.size).toBe(names.length);
  expect(most).toBe(1);
});

test('no store of a member is read any more once fan-out has stopped', async () => {
  const w = new World();
  for (let i = 0; i < 20; i++) w.directory.join(peer(`m${i}`), 'team', 0, i + 1);
  const say = () => w.post({ from: 'alice', channel: 'team' });
  const f = await w.started();
  say();
  expect(await w.settle(f)).toBe(true);
  const bytesMax = 4 * (w.inbox.copies[0]?.body.length ?? 0);
  const next = await w.started({ settings: { storeLimits: { entriesMax: 100, bytesMax } } });
  const { store } = w;
  const scan = store.scan.bind(store);
  let scans = 0;
  store.scan = async (what, onCopy) => {
    if (++scans === 1) await next.stop();
    return scan(what, onCopy);
  };
  say();
  await expect.poll(() => next.status().phase).toBe('stopped');
  for (let i = 0; i < 50; i++) await breathe();
  expect(scans).toBe(1);
});

test('a post that is put aside because daemons ended at it is told to those who were owed it', async () => {
  const w = team();
  w.directory.classes.set('live', 'live');
  for (const channel of ['team', 'live', 'ops']) say(w, channel);
  const crashed = 'daemons ended at it';
  w.chat.posts = w.chat.posts.map((p) => (p.seq < 3 ? { ...p, crashed } : p));
  expect(await w.settle(await w.started())).toBe(true);
  expect(w.dead.burials.map((b) => b.reason)).toEqual(['crashed', 'crashed']);
  expect(w.gaps.gapsOf(BOB, [joined('team'), joined('live'), joined('ops')])).toEqual([
    { channel: 'team', from: 1, to: 1, reason: 'crashed' },
  ]);
});

test('a catch-up with a gap counts as one, and not as posts that fan-out has lost', async () => {
  const f = await team().started();
  for (const missed of [{ lost: { from: 1, to: 900 } }, { tooLarge: 3 }, {}]) f.countMissed(missed);
  expect(f.status().counters).toMatchObject({
    evicted: 0,
    catchUpGaps: { evicted: 1, 'too-large': 1 },
  });
});
