import { type Concerned, GapLedger, type Loss } from '@plane3/fan-out';
import { ManualTime, MemoryGapStore } from '@plane3/fan-out/memory';
import { describe, expect, test } from 'vitest';
import {
  ACKNOWLEDGED_APART_MAX,
  decodeGapRow,
  MERGE_WITHIN_MS,
  memberKey,
  NOTICES_PER_ROW_MAX,
} from '../src/gap-row.ts';
import { key } from './world.ts';

const BOB = key('bob');
const CAROL = key('carol');
const joined = (channel: string, joinCursor = 0): Concerned => ({
  channel,
  incarnation: 'a1',
  joinCursor,
});
const loss = (o: Partial<Loss> = {}): Loss => ({
  incarnation: 'a1',
  channel: 'team',
  member: undefined,
  from: 10,
  to: 12,
  reason: 'evicted',
  ...o,
});

const store = new MemoryGapStore();
const time = new ManualTime();
const note = (ledger: GapLedger, ...losses: Loss[]) =>
  new Promise((told) => ledger.note(losses, told));

async function ledgerOn(s = new MemoryGapStore()): Promise<{ s: MemoryGapStore; l: GapLedger }> {
  const l = new GapLedger(s, time);
  expect((await l.load()).kind).toBe('done');
  return { s, l };
}

describe('the book of lost posts', () => {
  test('a loss of a channel is told to each member whose interval reaches into it, clipped to it', async () => {
    const { l } = await ledgerOn();
    expect(await note(l, loss())).toMatchObject({ kind: 'stored' });
    expect(l.gapsOf(BOB, [joined('team')])).toEqual([
      { channel: 'team', from: 10, to: 12, reason: 'evicted' },
    ]);
    expect(l.gapsOf(CAROL, [joined('team', 11)])).toEqual([
      { channel: 'team', from: 12, to: 12, reason: 'evicted' },
    ]);
    expect(l.gapsOf(CAROL, [joined('team', 12)])).toEqual([]);
    expect(l.gapsOf(CAROL, [joined('other')])).toEqual([]);
    expect(l.gapsOf(CAROL, [{ ...joined('team'), incarnation: 'b2' }])).toEqual([]);
  });

  test('a loss that nobody can ascribe is told to every member of every channel', async () => {
    const { l } = await ledgerOn();
    await note(l, loss({ channel: undefined }));
    expect(l.gapsOf(BOB, [joined('team'), joined('other')]).map((g) => g.channel)).toEqual([
      'team',
      'other',
    ]);
  });

  test('a member’s own loss is told to that member alone', async () => {
    const { l } = await ledgerOn();
    await note(l, loss({ member: BOB, reason: 'store-limit' }));
    expect(l.gapsOf(CAROL, [joined('team')])).toEqual([]);
    expect(l.gapsOf(BOB, [])).toEqual([
      { channel: 'team', from: 10, to: 12, reason: 'store-limit' },
    ]);
  });

  test('it is told until it is acknowledged, across a restart, and by one member for itself only', async () => {
    const { s, l } = await ledgerOn();
    await note(l, loss(), loss({ channel: 'other', from: 20, to: 20 }));
    const mine = [joined('team'), joined('other')];
    expect(l.gapsOf(BOB, mine)).toHaveLength(2);
    expect(await l.acknowledge(BOB, mine, 12)).toMatchObject({ kind: 'done', value: 1 });
    expect(l.gapsOf(BOB, mine).map((g) => g.channel)).toEqual(['other']);
    expect(l.gapsOf(CAROL, mine)).toHaveLength(2);
    const again = (await ledgerOn(s)).l;
    expect(again.gapsOf(BOB, mine).map((g) => g.channel)).toEqual(['other']);
    expect(await again.acknowledge(BOB, mine, 20)).toMatchObject({ kind: 'done', value: 1 });
    expect((await ledgerOn(s)).l.gapsOf(BOB, mine)).toEqual([]);
  });

  test('what was never listed cannot be acknowledged, also when its sequences are older', async () => {
    const { s, l } = await ledgerOn();
    const mine = [joined('team'), joined('other')];
    await note(l, loss({ from: 100, to: 100 }));
    expect(l.gapsOf(BOB, mine)).toHaveLength(1);
    await note(l, loss({ channel: 'other', from: 5, to: 5, reason: 'too-large' }));
    expect(l.countOf(BOB, mine)).toBe(2);
    expect(await l.acknowledge(BOB, mine, 100)).toMatchObject({ value: 1 });
    expect(l.gapsOf(BOB, mine)).toEqual([
      { channel: 'other', from: 5, to: 5, reason: 'too-large' },
    ]);
    // A restarted process has shown nothing yet.
    const again = (await ledgerOn(s)).l;
    expect(await again.acknowledge(BOB, mine, 100)).toMatchObject({ value: 0 });
    expect(again.gapsOf(BOB, mine)).toHaveLength(1);
  });

  test('a loss that comes after an acknowledgement is told, also when it is of the same kind', async () => {
    const { l } = await ledgerOn();
    const own = { member: BOB, reason: 'store-limit' } as const;
    await note(l, loss({ ...own, from: 10, to: 10 }));
    l.gapsOf(BOB, []);
    await l.acknowledge(BOB, [], 10);
    await note(l, loss({ ...own, from: 11, to: 11 }));
    expect(l.gapsOf(BOB, [])).toEqual([
      { channel: 'team', from: 11, to: 11, reason: 'store-limit' },
    ]);
  });

  test('the same places are told once more when they may have other posts, and only then', async () => {
    const { l } = await ledgerOn();
    const team = [joined('team')];
    const toldOfIt = async (): Promise<number> => {
      await note(l, loss());
      const { length } = l.gapsOf(BOB, team);
      await l.acknowledge(BOB, team, 12);
      return length;
    };
    expect([await toldOfIt(), await toldOfIt()]).toEqual([1, 0]);
    l.doubtPlaces();
    expect([await toldOfIt(), await toldOfIt()]).toEqual([1, 0]);
  });

  test('so are they when their posts are lost one after the other', async () => {
    const { l } = await ledgerOn();
    const team = [joined('team')];
    await note(l, loss());
    l.doubtPlaces();
    for (const seq of [10, 11, 12]) {
      l.gapsOf(BOB, team);
      await l.acknowledge(BOB, team, 12);
      await note(l, loss({ from: seq, to: seq }));
      expect(l.lossOf(BOB, team, { channel: 'team', seq })).toMatchObject({
        reason: 'evicted',
        to: seq,
      });
    }
  });

  test('losses of one kind that follow each other are one notice, however many', async () => {
    const { s, l } = await ledgerOn();
    for (let seq = 1; seq <= 500; seq++)
      await note(l, loss({ member: BOB, from: seq, to: seq, reason: 'store-limit' }));
    expect(l.gapsOf(BOB, [])).toEqual([
      { channel: 'team', from: 1, to: 500, reason: 'store-limit' },
    ]);
    expect(s.rows.size).toBe(1);
    expect(l.status()).toEqual({ rows: 1, notices: 1 });
  });

  test('losses on more channels than one row names are told for each channel that the member is in', async () => {
    const { s, l } = await ledgerOn();
    const channels = Array.from({ length: 300 }, (_, i) => `c${i}`);
    for (const [i, channel] of channels.entries())
      await note(l, loss({ member: BOB, channel, from: i, to: i, reason: 'store-limit' }));
    const mine = channels.map((c) => joined(c, -1));
    const isTold = (c: string, i: number) =>
      l.gapsOf(BOB, mine).some((g) => g.channel === c && g.from <= i && i <= g.to);
    expect(channels.filter((c, i) => !isTold(c, i))).toEqual([]);
    expect(await l.acknowledge(BOB, mine, 300)).toMatchObject({ kind: 'done' });
    expect((await ledgerOn(s)).l.gapsOf(BOB, mine)).toEqual([]);
  });

  test('a loss is still told when a full row makes it one with a later notice that was acknowledged', async () => {
    const { l } = await ledgerOn();
    const noteApart = (seq: number) => {
      time.advance(MERGE_WITHIN_MS + 1);
      return note(l, loss({ from: seq, to: seq }));
    };
    for (const seq of [12, 10]) await noteApart(seq);
    l.gapsOf(BOB, [joined('team')]);
    await l.acknowledge(BOB, [joined('team')], 10);
    for (let n = 1; n < NOTICES_PER_ROW_MAX; n++) await noteApart(n * 100);
    expect(l.gapsOf(BOB, [joined('team')])).toContainEqual(expect.objectContaining({ to: 12 }));
  });

  test('a note that failed and is never repeated does not make a member’s row grow', async () => {
    const { s, l } = await ledgerOn();
    const mine = [joined('team'), joined('ops')];
    s.fault = () => 'not-done';
    await note(l, loss({ channel: 'ops' }));
    s.fault = () => 'none';
    for (let seq = 20; seq < 30; seq++) {
      await note(l, loss({ member: BOB, from: seq, to: seq }));
      l.gapsOf(BOB, mine);
      await l.acknowledge(BOB, mine, seq);
    }
    const row = decodeGapRow(s.rows.get(memberKey(BOB))?.value ?? new Uint8Array());
    expect(row?.acknowledged.also).toEqual([]);
  });

  describe('behind a notice that a member leaves open', () => {
    const OPEN_TO = 1_000_000;
    const alsoIn = (s: MemoryGapStore) =>
      decodeGapRow(s.rows.get(memberKey(BOB))?.value ?? new Uint8Array())?.acknowledged.also;

    test('I20 its row keeps no numbers of notices that are gone', async () => {
      const { s, l } = await ledgerOn();
      const mine = [joined('team'), joined('ops')];
      await note(l, loss({ member: BOB, to: OPEN_TO, reason: 'joined-late' }));
      for (let seq = 20; seq < 30; seq++) {
        await note(l, ...mine.map(({ channel }) => loss({ channel, from: seq, to: seq })));
        l.gapsOf(BOB, mine);
        expect(await l.acknowledge(BOB, mine, seq)).toMatchObject({ value: 2 });
      }
      expect(alsoIn(s)).toHaveLength(2);
      expect(l.gapsOf(BOB, mine)).toMatchObject([{ reason: 'joined-late' }]);
    });

    test('I20 nor more than its bound of those that are there, and who acknowledges all is rid of all', async () => {
      const { s, l } = await ledgerOn();
      const mine = Array.from({ length: ACKNOWLEDGED_APART_MAX + 10 }, (_, i) => joined(`c${i}`));
      await note(l, loss({ member: BOB, to: OPEN_TO, reason: 'joined-late' }));
      await note(l, ...mine.map(({ channel }) => loss({ channel })));
      const acknowledge = async (upTo: number): Promise<void> => {
        for (let round = 0; round < 10 && l.gapsOf(BOB, mine).length > 0; round++)
          await l.acknowledge(BOB, mine, upTo);
      };
      await acknowledge(OPEN_TO - 1);
      expect([alsoIn(s)?.length, l.countOf(BOB, mine)]).toEqual([ACKNOWLEDGED_APART_MAX, 11]);
      await acknowledge(OPEN_TO);
      expect([alsoIn(s), l.countOf(BOB, mine)]).toEqual([[], 0]);
    });
  });

  test('a loss is called noted only when its row is stored, whatever becomes of single answers', async () => {
    for (const fault of ['not-done', 'lost-answer'] as const) {
      const { s, l } = await ledgerOn();
      let left = 3;
      s.fault = () => (left-- > 0 ? fault : 'none');
      expect(await note(l, loss())).toMatchObject({ kind: 'stored' });
      s.fault = () => 'none';
      expect((await ledgerOn(s)).l.gapsOf(BOB, [joined('team')])).toHaveLength(1);
    }
    const { s, l } = await ledgerOn();
    s.fault = () => 'not-done';
    expect(await note(l, loss())).toMatchObject({ kind: 'unknown' });
    s.fault = () => 'none';
    expect(await note(l, loss())).toMatchObject({ kind: 'stored' });
    expect((await ledgerOn(s)).l.gapsOf(BOB, [joined('team')])).toHaveLength(1);
  });

  test('a writer that another one overtook loses nothing of either', async () => {
    const { s, l } = await ledgerOn();
    const other = (await ledgerOn(s)).l;
    await note(other, loss({ from: 1, to: 1, reason: 'too-large' }));
    await note(l, loss({ from: 9, to: 9 }));
    const { l: after } = await ledgerOn(s);
    expect(
      after
        .gapsOf(BOB, [joined('team')])
        .map((g) => g.from)
        .sort(),
    ).toEqual([1, 9]);
  });

  test('a retired member leaves no row, twice', async () => {
    const { s, l } = await ledgerOn();
    await note(l, loss({ member: BOB }));
    expect((await l.forget(BOB)).kind).toBe('done');
    expect((await l.forget(BOB)).kind).toBe('done');
    expect((await l.forget(CAROL)).kind).toBe('done');
    expect(s.rows.size).toBe(0);
  });

  test('a row that cannot be read is a refusal, not an empty book', async () => {
    store.rows.set('gaps.space', {
      key: 'gaps.space',
      value: new TextEncoder().encode('{}'),
      revision: 1,
    });
    expect(await new GapLedger(store, time).load()).toMatchObject({ kind: 'refused' });
  });
});

test.each([true, false])(
  'own losses on more channels than a row has notices are each told (joined behind them: %s)',
  async (isMember) => {
    const { s, l } = await ledgerOn();
    const channels = Array.from({ length: 3 * NOTICES_PER_ROW_MAX }, (_, n) => `c${n}`);
    for (const [n, channel] of channels.entries())
      await note(l, loss({ member: BOB, channel, from: n + 1, to: n + 1 }));
    const gaps = (await ledgerOn(s)).l.gapsOf(
      BOB,
      isMember ? channels.map((c) => joined(c, 999)) : [],
    );
    const isTold = (c: string, n: number) =>
      gaps.some((g) => g.channel === c && g.from <= n + 1 && n < g.to);
    expect(channels.filter(isTold)).toEqual(channels);
  },
);

test('notices that one answer has no room for are told behind its acknowledgement, each whole', async () => {
  const { l } = await ledgerOn();
  for (const reason of ['evicted', 'store-limit'] as const)
    await note(l, loss({ channel: undefined, reason }));
  const both = [joined('a'), joined('b')];
  for (const reason of ['evicted', 'store-limit']) {
    expect(l.gapsOf(BOB, both, 1).map((g) => g.reason)).toEqual([reason, reason]);
    await l.acknowledge(BOB, both, 999);
  }
  expect(l.gapsOf(BOB, both)).toEqual([]);
});
