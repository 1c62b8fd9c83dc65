import { done } from '@plane3/protocol';
import { expect, onTestFinished, test, vi } from 'vitest';
import { JetStreamApi } from '../src/api.ts';
import { LoadRoom } from '../src/load-room.ts';
import type { StoredMessage } from '../src/stored-message.ts';
import type { Delivery } from '../src/view-feed.ts';
import { type LoadPorts, loadAll } from '../src/view-load.ts';
import { ViewRows } from '../src/view-rows.ts';

/** What a consumer brings, step by step: each time the load waits or asks, one more. */
async function load(o: {
  /** `last_seq` as the leader says it, at the first question and at the second. */
  readonly ends: readonly [number, number];
  /** The leader's disk gives no row. */
  readonly isDiskFailing?: true;
  readonly first: number;
  readonly brings: readonly (readonly [key: string, seq: number, pending: number])[];
}): Promise<{ readonly rows: Record<string, number>; readonly asked: number }> {
  const coming = o.brings.map(
    ([key, revision, pending]): Delivery => ({
      row: { key, revision, value: new Uint8Array(0), forged: false, expires: false },
      pending,
    }),
  );
  const left = [...coming];
  let deliver: (d: Delivery) => void = () => {};
  const step = (): void => {
    const next = left.shift();
    if (next !== undefined) deliver(next);
  };
  const ends = [...o.ends];
  let asked = 0;
  const ports = {
    api: {
      streamInfo: async () => {
        const state = { last_seq: ends.shift(), num_subjects: 2, bytes: 100 };
        const config = { num_replicas: 3, subjects: ['b.>'] };
        return done({ created: 'then', config, state });
      },
      hasUnread: JetStreamApi.prototype.hasUnread,
      nextOf: async (_stream: string, _subject: string, fromSeq: number) => {
        asked++;
        const seq = coming.find((d) => d.row.revision >= fromSeq)?.row.revision;
        return done(seq === undefined || o.isDiskFailing ? undefined : ({ seq } as StoredMessage));
      },
    },
    feed: {
      received: 0,
      progress: async () => done({ pending: 0, delivered: 0, lookedUpTo: 0, bound: false }),
      lastEventMs: 0,
      open: async (_replicas: number, onDelivery: (d: Delivery) => void) => {
        deliver = onDelivery;
        return done(o.first);
      },
    },
    room: new LoadRoom(),
    stream: 'b',
    subjects: 'b.>',
    whole: true,
    lost: () => undefined,
    onDelivery: () => {},
    onGap: () => {},
    change: async () => step(),
  } as unknown as LoadPorts;
  const rows = new ViewRows(
    () => true,
    (call, x) => call(x),
  );
  const filling = rows.refill();
  const loaded = await loadAll(ports, filling);
  if ('answer' in loaded) throw new Error(loaded.reason);
  filling.complete(loaded.lastSeq, true);
  const found = Array.from(rows.entries(), ([key, row]) => [key, row.revision] as const);
  return { rows: Object.fromEntries(found), asked };
}

test('a row that is written anew before it was delivered is there when the load is complete', async () => {
  const brings = [
    ['a', 1, 1],
    ['a', 3, 1], // as many as were announced, and without b
    ['b', 4, 0],
  ] as const;
  expect(await load({ ends: [2, 4], first: 2, brings })).toEqual({
    rows: { a: 3, b: 4 },
    asked: 0,
  });
});

test('a consumer on a broker that is behind has not brought everything: the leader knows of more', async () => {
  const brings = [
    ['b', 1, 1],
    ['a', 2, 0], // as it was; the leader has it anew
    ['a', 3, 0],
  ] as const;
  const loaded = await load({ ends: [3, 3], first: 2, brings });
  expect(loaded.rows).toEqual({ b: 1, a: 3 });
  expect(loaded.asked).toBeGreaterThan(0);
});

test('what the end of the stream was and is gone is not waited for', async () => {
  const brings = [
    ['a', 1, 1],
    ['b', 2, 0],
  ] as const;
  expect(await load({ ends: [7, 7], first: 2, brings })).toMatchObject({ rows: { a: 1, b: 2 } });
});

test('a row that is written anew behind both ends is waited for, not left as it was', async () => {
  const brings = [
    ['a', 1, 0], // on a broker that is behind; 2 and 3 were of the same row
    ['a', 4, 0],
  ] as const;
  expect(await load({ ends: [2, 3], first: 1, brings })).toMatchObject({ rows: { a: 4 } });
});

test('that no row is pending is not believed of a broker with an empty disk', async () => {
  onTestFinished(() => void vi.restoreAllMocks());
  let looks = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => 300 * looks++);
  const loaded = await load({ ends: [2, 2], first: 1, brings: [['a', 1, 0]], isDiskFailing: true });
  expect(loaded.rows).toEqual({ a: 1 });
});
