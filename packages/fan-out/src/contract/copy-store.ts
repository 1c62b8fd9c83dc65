import assert from 'node:assert/strict';
import { copyMessageId } from '@plane3/protocol';
import { entryOf, postHeaders } from '../copy.ts';
import type { Answer } from '../model.ts';
import type { Owed } from '../plan.ts';
import type { CopyStore, CopyToStore, ScannedCopy } from '../ports.ts';
import { type Case, doneOf } from './case.ts';

/** A fresh member store that takes at most 64 KiB per copy, and access to it. */
export interface CopyStoreUnderTest {
  readonly store: CopyStore;
  /** Writes a new holder's fence; answers its sequence. */
  raiseFence(): Promise<number>;
  remove(storeSeq: number): Promise<void>;
}

const MEMBER = (name: string): string => `local.${name}.${'u'.repeat(26)}`;
const NOTE = { writer: 'd1', at: 1, revisions: { members: 7 } };

const put = (store: CopyStore, copy: CopyToStore): Promise<Answer> =>
  new Promise((ok) => store.put(copy, ok));

function copyOf(
  seq: number,
  owed: Owed,
  o: { readonly attempt?: number; readonly bytes?: number } = {},
): CopyToStore & { readonly entry: string } {
  const frame = new Uint8Array(o.bytes ?? 10);
  const sound = { seq, channel: 'team', from: 'local.alice', mentions: [], storedAtMs: 1, frame };
  const entry = entryOf('a1', seq, owed);
  const shared = postHeaders(sound, undefined);
  const messageId = copyMessageId(entry, o.attempt ?? 0);
  return { member: owed.member, shared, messageId, body: frame, entry };
}

const durable = (name: string, generation = 1): Owed => ({
  member: MEMBER(name),
  generation,
  kind: 'durable',
});

const storeSeqOf = (answer: Answer): number => {
  if (answer.kind !== 'stored') assert.fail(JSON.stringify(answer));
  return answer.storeSeq;
};

async function scanned(
  store: CopyStore,
  what: Parameters<CopyStore['scan']>[0],
): Promise<{ copies: ScannedCopy[]; storeSeq: number }> {
  const copies: ScannedCopy[] = [];
  const { storeSeq } = doneOf(await store.scan(what, (c) => copies.push(c)));
  return { copies, storeSeq };
}

async function fenced(make: () => Promise<CopyStoreUnderTest>): Promise<CopyStoreUnderTest> {
  const t = await make();
  t.store.useFence(await t.raiseFence());
  return t;
}

export const copyStoreContract: readonly Case<CopyStoreUnderTest>[] = [
  {
    name: 'a copy that is acknowledged can be read back as that entry and as no other',
    run: async (make) => {
      const { store, remove } = await fenced(make);
      const copy = copyOf(5, durable('bob'));
      const answer = await put(store, copy);
      assert.equal(answer.kind === 'stored' && answer.duplicate, false);
      const storeSeq = storeSeqOf(answer);
      assert.equal(doneOf(await store.isCopy(storeSeq, copy.entry)), true);
      assert.equal(doneOf(await store.isCopy(storeSeq, `${copy.entry}0`)), false);
      assert.equal(doneOf(await store.isCopy(storeSeq + 1, copy.entry)), false);
      await remove(storeSeq);
      assert.equal(doneOf(await store.isCopy(storeSeq, copy.entry)), false);
    },
  },
  {
    name: 'the same id again is called a duplicate of the first sequence; another attempt is not',
    run: async (make) => {
      const { store } = await fenced(make);
      const first = storeSeqOf(await put(store, copyOf(5, durable('bob'))));
      assert.deepEqual(await put(store, copyOf(5, durable('bob'))), {
        kind: 'stored',
        storeSeq: first,
        duplicate: true,
      });
      const other = await put(store, copyOf(5, durable('bob'), { attempt: 1 }));
      assert.equal(other.kind === 'stored' && other.duplicate, false);
    },
  },
  {
    name: 'what another holder wrote is found by reading, and is no duplicate',
    run: async (make) => {
      const { store, raiseFence } = await fenced(make);
      const copy = copyOf(5, durable('bob'));
      const first = storeSeqOf(await put(store, copy));
      store.useFence(await raiseFence());
      const [found] = (await scanned(store, { storeFloor: 0 })).copies;
      assert.deepEqual([found?.storeSeq, found?.seq, found?.member], [first, 5, MEMBER('bob')]);
      const again = await put(store, copy);
      assert.equal(again.kind === 'stored' && again.duplicate, false);
      assert.equal(doneOf(await store.isCopy(storeSeqOf(again), copy.entry)), true);
    },
  },
  {
    name: 'S139 another generation of the membership is another copy',
    run: async (make) => {
      const { store } = await fenced(make);
      const first = await put(store, copyOf(5, durable('bob', 1)));
      const second = await put(store, copyOf(5, durable('bob', 2)));
      assert.equal(second.kind === 'stored' && second.duplicate, false);
      assert.ok(storeSeqOf(second) > storeSeqOf(first));
    },
  },
  {
    name: 'the same post for another member or lifecycle is another copy, and so is one of another stream',
    run: async (make) => {
      const { store } = await fenced(make);
      const bob = durable('bob');
      const first = storeSeqOf(await put(store, copyOf(5, bob)));
      const entry = entryOf('b2', 5, bob);
      for (const other of [
        copyOf(5, durable('eve')),
        copyOf(5, { ...bob, member: `local.bob.${'v'.repeat(26)}` }),
        { ...copyOf(5, bob), entry, messageId: copyMessageId(entry, 0) },
      ]) {
        assert.equal(doneOf(await store.isCopy(first, other.entry)), false);
        assert.ok(storeSeqOf(await put(store, other)) > first);
      }
      assert.equal((await scanned(store, { member: bob.member })).copies.length, 2);
    },
  },
  {
    name: 'a cursor keeps the time of its post, by which a stream that lost its end is noticed',
    run: async (make) => {
      const { store } = await fenced(make);
      const postAtMs = 1_800_000_000_123;
      const cursor = { incarnation: 'a1', seq: 5, storeFloor: 0, deadFloor: 0, postAtMs };
      storeSeqOf(await store.writeCursor(cursor, NOTE));
      assert.deepEqual(doneOf(await store.readCursor()), cursor);
    },
  },
  {
    name: 'after another holder’s fence neither a copy nor a cursor is stored',
    run: async (make) => {
      const { store, raiseFence } = await fenced(make);
      const cursor = { incarnation: 'a1', seq: 5, storeFloor: 0, deadFloor: 0 };
      await raiseFence();
      const copy = await put(store, copyOf(5, durable('bob')));
      assert.equal(copy.kind === 'refused' && copy.reason, 'fence-lost');
      const written = await store.writeCursor(cursor, NOTE);
      assert.equal(written.kind === 'refused' && written.reason, 'fence-lost');
      assert.equal(doneOf(await store.readCursor()), undefined);
      assert.equal((await scanned(store, { storeFloor: 0 })).copies.length, 0);
    },
  },
  {
    name: 'a later fence replaces a holder, and the loss of its own does not',
    run: async (make) => {
      const { store, raiseFence } = await fenced(make);
      assert.equal(doneOf(await store.isReplaced()), false);
      const later = await raiseFence();
      assert.equal(doneOf(await store.isReplaced()), true);
      store.useFence(later + 1);
      assert.equal(doneOf(await store.isReplaced()), false);
    },
  },
  {
    name: 'the cursor is proved absent at first, then the last one written',
    run: async (make) => {
      const { store } = await fenced(make);
      assert.equal(doneOf(await store.readCursor()), undefined);
      for (let seq = 1; seq <= 300; seq++) {
        const cursor = { incarnation: 'a1', seq, storeFloor: seq * 2, deadFloor: 3 };
        storeSeqOf(await store.writeCursor(cursor, NOTE));
      }
      assert.deepEqual(doneOf(await store.readCursor()), {
        incarnation: 'a1',
        seq: 300,
        storeFloor: 600,
        deadFloor: 3,
      });
    },
  },
  {
    name: 'a scan finds every copy above its floor, or of its member, and names the last sequence',
    run: async (make) => {
      const { store } = await fenced(make);
      const carol: Owed = { member: MEMBER('carol'), generation: 0, kind: 'mention' };
      const puts = Array.from({ length: 1_200 }, (_, i) => {
        const owed = [durable('bob', 4), durable('dave', 4), carol][i % 3] as Owed;
        return put(store, copyOf(i + 1, owed));
      });
      const seqs = (await Promise.all(puts)).map(storeSeqOf);
      const floor = seqs[99] as number;
      const above = await scanned(store, { storeFloor: floor });
      assert.equal(above.copies.length, 1_100);
      assert.equal(above.storeSeq, seqs.at(-1));
      assert.deepEqual(above.copies[1], {
        bytes: 10,
        member: MEMBER('carol'),
        incarnation: 'a1',
        seq: 102,
        generation: 0,
        storeSeq: seqs[101],
      });
      const bob = await scanned(store, { member: MEMBER('bob') });
      assert.equal(bob.copies.length, 400);
      assert.ok(bob.copies.every((c) => c.member === MEMBER('bob') && c.generation === 4));
      const later = await scanned(store, { member: MEMBER('bob'), storeFloor: floor });
      assert.deepEqual(later.copies, bob.copies.slice(34));
      const none = await scanned(store, { storeFloor: above.storeSeq });
      assert.deepEqual(none, { copies: [], storeSeq: above.storeSeq });
    },
  },
  {
    name: 'a scan that is not wanted any more ends and is not complete',
    run: async (make) => {
      const { store } = await fenced(make);
      for (const seq of [1, 2]) await put(store, copyOf(seq, durable('bob')));
      let told = 0;
      const answer = await store.scan({ storeFloor: 0 }, () => ++told < 1);
      assert.deepEqual([answer.kind, told], ['unknown', 1]);
    },
  },
  {
    name: 'a scan whose last copy is gone is still complete',
    run: async (make) => {
      const { store, remove } = await fenced(make);
      await put(store, copyOf(1, durable('bob')));
      const last = storeSeqOf(await put(store, copyOf(2, durable('bob'))));
      await remove(last);
      assert.equal((await scanned(store, { storeFloor: 0 })).copies.length, 1);
    },
  },
  {
    name: 'what is too large is refused as that, and the next copy is stored',
    run: async (make) => {
      const { store } = await fenced(make);
      const large = await put(store, copyOf(1, durable('bob'), { bytes: 100_000 }));
      assert.equal(large.kind === 'refused' && large.reason, 'too-large');
      storeSeqOf(await put(store, copyOf(2, durable('bob'))));
      assert.equal((await scanned(store, { storeFloor: 0 })).copies.length, 1);
    },
  },
  {
    name: 'of many at once each is answered for itself: stored, a duplicate, too large',
    run: async (make) => {
      const { store } = await fenced(make);
      const had = storeSeqOf(await put(store, copyOf(700, durable('bob'))));
      const large = copyOf(900, durable('bob'), { bytes: 70_000 });
      const copies = Array.from({ length: 1_500 }, (_, i) => copyOf(i + 1, durable('bob')));
      copies[899] = large;
      const answers = await Promise.all(copies.map((copy) => put(store, copy)));
      assert.deepEqual(answers[699], { kind: 'stored', storeSeq: had, duplicate: true });
      assert.equal(answers[899]?.kind === 'refused' && answers[899].reason, 'too-large');
      const told = answers.map((a, i) => (i === 899 ? 0 : storeSeqOf(a)));
      const found = new Map<number, number>();
      for (const c of (await scanned(store, { storeFloor: 0 })).copies)
        found.set(c.seq, c.storeSeq);
      assert.equal(found.size, 1_499);
      for (const [seq, storeSeq] of found) assert.equal(storeSeq, told[seq - 1]);
    },
  },
  {
    name: 'copies lie in the order in which they were given, a large one behind small ones too',
    run: async (make) => {
      const { store } = await fenced(make);
      const bytesOf = (i: number): number => (i % 10 === 9 ? 20_000 : 10);
      const copies = Array.from({ length: 200 }, (_, i) =>
        copyOf(i + 1, durable('bob'), { bytes: bytesOf(i) }),
      );
      await Promise.all(copies.map((copy) => put(store, copy)));
      const { copies: found } = await scanned(store, { storeFloor: 0 });
      const seqs = found.map((c) => c.seq);
      assert.deepEqual(
        seqs,
        seqs.map((_, i) => i + 1),
      );
      assert.equal(seqs.length, 200);
    },
  },
  {
    name: 'it says how much waits for each member, or for one',
    run: async (make) => {
      const { store } = await fenced(make);
      const [bob, eve] = [MEMBER('bob'), MEMBER('eve')];
      for (const [seq, name] of ['bob', 'eve', 'bob'].entries())
        await put(store, copyOf(seq + 1, durable(name)));
      const all = doneOf(await store.levels());
      assert.deepEqual([...all.entries].sort(), [
        [bob, 2],
        [eve, 1],
      ]);
      assert.ok(all.meanBytes > 0);
      assert.deepEqual([...doneOf(await store.levels(bob)).entries], [[bob, 2]]);
    },
  },
  {
    name: 'a copy written under another message id is the same entry',
    run: async (make) => {
      const { store } = await fenced(make);
      const copy = copyOf(5, durable('bob'), { attempt: 2 });
      assert.notEqual(copy.messageId, copy.entry);
      const storeSeq = storeSeqOf(await put(store, copy));
      assert.equal(doneOf(await store.isCopy(storeSeq, copy.entry)), true);
    },
  },
];
