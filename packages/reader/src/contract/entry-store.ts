import assert from 'node:assert/strict';
import {
  type EntryKind,
  type LifecycleKey,
  type Outcome,
  parseEntryId,
  parsePrincipal,
} from '@plane3/protocol';
import type { EntryStore, SharedPage, StorePage } from '../ports.ts';

/** A case of a contract: what every adapter promises. `make` gives a fresh, empty rig. */
export interface ContractCase<Rig> {
  readonly name: string;
  readonly run: (make: () => Promise<Rig>) => Promise<void>;
}

export interface EntryToPut {
  readonly member: LifecycleKey;
  readonly seq: number;
  readonly channel?: string;
  readonly kind?: EntryKind;
  readonly body?: Uint8Array;
  readonly signature?: string;
}

export interface StoreRig {
  readonly store: EntryStore;
  /** Stores an entry as fan-out does; answers its sequence. */
  put(entry: EntryToPut): Promise<number>;
}

const BOB: LifecycleKey = `local.bob.${'b'.repeat(26)}`;
const EVE: LifecycleKey = `local.eve.${'e'.repeat(26)}`;
const PAGE = { entries: 10, bytes: 1 << 20 };

export const entryStoreContract: readonly ContractCase<StoreRig>[] = [
  {
    name: 'an entry reads back as it was stored',
    run: async (make) => {
      const { store, put } = await make();
      const body = new TextEncoder().encode('{"version":1}');
      const at = await put({ member: BOB, seq: 7, channel: 'a.b', body, signature: 'sig' });
      const page = await read(store, BOB, 1);
      const [e] = page.entries;
      assert.equal(page.entries.length, 1);
      assert.deepEqual(
        [e?.storeSeq, e?.entry.seq, e?.entry.member, e?.channel, e?.kind, e?.signature],
        [at, 7, BOB, 'a.b', 'durable', 'sig'],
      );
      assert.deepEqual(Buffer.from(e?.body ?? []), Buffer.from(body));
      assert.equal(e?.bodyBytes, body.length);
      assert.deepEqual({ ...e.entry }, parseEntryId(e.entryId));
      assert.ok(Number.isFinite(e.storedAt), 'storedAt is a number');
      assert.ok(parsePrincipal(e.from), 'from is a principal');
      assert.equal(page.complete, true);
    },
  },
  {
    name: 'a mention copy reads back as one',
    run: async (make) => {
      const { store, put } = await make();
      await put({ member: BOB, seq: 1, kind: 'mention' });
      assert.equal((await read(store, BOB, 1)).entries[0]?.kind, 'mention');
    },
  },
  {
    name: 'pages of one member join without gap or repeat, and the last one proves the end',
    run: async (make) => {
      const { store, put } = await make();
      const mine: number[] = [];
      for (let seq = 1; seq <= 25; seq++) {
        mine.push(await put({ member: BOB, seq }));
        await put({ member: EVE, seq });
      }
      const seen: number[] = [];
      let from = 1;
      for (let page = 0; page < 100; page++) {
        const p = await read(store, BOB, from);
        seen.push(...p.entries.map((e) => e.storeSeq));
        from = p.nextSeq;
        if (p.complete) break;
        assert.ok(p.entries.length > 0, 'a page that is not the last holds something');
      }
      assert.deepEqual(seen, mine);
    },
  },
  {
    name: 'an entry larger than the page is read alone',
    run: async (make) => {
      const { store, put } = await make();
      const body = new Uint8Array(5_000);
      const a = await put({ member: BOB, seq: 1, body });
      const b = await put({ member: BOB, seq: 2, body });
      const seen: number[] = [];
      let from = 1;
      for (let page = 0; page < 10; page++) {
        const o = await store.read(BOB, from, { entries: 10, bytes: 1_000 });
        assert.ok(o.kind === 'done');
        seen.push(...o.value.entries.map((e) => e.storeSeq));
        from = o.value.nextSeq;
        if (o.value.complete) break;
      }
      assert.deepEqual(seen, [a, b]);
    },
  },
  {
    name: 'shared pages hold what lies there of each member, without gap or repeat, and the last one proves the end',
    run: async (make) => {
      const { store, put } = await make();
      if (store.readShared === undefined) return; // a store may do without
      const stored = new Map<LifecycleKey, number[]>([
        [BOB, []],
        [EVE, []],
      ]);
      // Of one length, and for every other post the same as its neighbour's.
      const bodyOf = (member: LifecycleKey, seq: number) => [seq, member === BOB ? 0 : seq % 2];
      for (let seq = 1; seq <= 25; seq++)
        for (const [member, seqs] of stored)
          seqs.push(await put({ member, seq, body: Uint8Array.from(bodyOf(member, seq)) }));
      const seen = new Map<LifecycleKey, number[]>([...stored.keys()].map((m) => [m, []]));
      let from = 1;
      for (let page = 0; page < 100; page++) {
        const o: Outcome<SharedPage, string> = await store.readShared(from, PAGE);
        assert.ok(o.kind === 'done', JSON.stringify(o));
        for (const [member, { entries, foreign }] of o.value.members) {
          assert.equal(foreign, 0);
          assert.ok(entries.every((e) => e.entry.member === member));
          for (const e of entries) assert.deepEqual([...e.body], bodyOf(member, e.entry.seq));
          seen.get(member)?.push(...entries.map((e) => e.storeSeq));
        }
        from = o.value.nextSeq;
        if (o.value.complete) break;
      }
      assert.deepEqual(seen, stored);
    },
  },
  {
    name: 'another lifecycle of the same principal is another member',
    run: async (make) => {
      const { store, put } = await make();
      const later: LifecycleKey = `local.bob.${'c'.repeat(26)}`;
      const at = await put({ member: BOB, seq: 1 });
      assert.deepEqual((await read(store, later, 1)).entries, []);
      assert.deepEqual(await store.count(later), { kind: 'done', value: 0 });
      assert.deepEqual(await store.removeBelow(later, at + 1), { kind: 'done', value: 0 });
    },
  },
  {
    name: 'a member without entries is an answer, not an error',
    run: async (make) => {
      const { store } = await make();
      const page = await read(store, BOB, 1);
      assert.deepEqual([page.entries.length, page.complete], [0, true]);
    },
  },
  {
    name: 'a removed entry is gone for good, others stay, and removing again says so',
    run: async (make) => {
      const { store, put } = await make();
      const a = await put({ member: BOB, seq: 1 });
      const b = await put({ member: BOB, seq: 2 });
      assert.deepEqual(await store.remove(a), { kind: 'done', value: true });
      assert.deepEqual(await store.remove(a), { kind: 'done', value: false });
      assert.deepEqual(
        (await read(store, BOB, 1)).entries.map((e) => e.storeSeq),
        [b],
      );
    },
  },
  {
    name: 'what lies below a sequence goes, of that member alone',
    run: async (make) => {
      const { store, put } = await make();
      await put({ member: BOB, seq: 1 });
      const hers = await put({ member: EVE, seq: 1 });
      await put({ member: BOB, seq: 2 });
      const unread = await put({ member: BOB, seq: 3 });
      assert.deepEqual(await store.removeBelow(BOB, unread), { kind: 'done', value: 2 });
      for (const [member, left] of [
        [BOB, unread],
        [EVE, hers],
      ] as const)
        assert.deepEqual(
          (await read(store, member, 1)).entries.map((e) => e.storeSeq),
          [left],
        );
    },
  },
  {
    name: 'a body stays as it was read: it is handed over later, and must not be that of another by then',
    run: async (make) => {
      const { store, put } = await make();
      await put({ member: BOB, seq: 1, body: Uint8Array.of(1) });
      const hers = await put({ member: EVE, seq: 2, body: Uint8Array.of(2) });
      const kept = [...(await read(store, BOB, 1)).entries];
      const shared = await store.readShared?.(1, PAGE);
      if (shared?.kind === 'done') kept.push(...(shared.value.members.get(BOB)?.entries ?? []));
      await read(store, EVE, 1);
      await store.readShared?.(hers, PAGE);
      for (const e of kept) assert.deepEqual([...e.body], [1]);
    },
  },
  {
    name: 'an entry far behind those of others is found, and lies below no sequence of fewer digits',
    run: async (make) => {
      const { store, put } = await make();
      const first = await put({ member: BOB, seq: 1 });
      for (let seq = 2; seq < 120; seq++) await put({ member: EVE, seq });
      const far = await put({ member: BOB, seq: 120 });
      assert.deepEqual(await store.removeBelow(BOB, first + 1), { kind: 'done', value: 1 });
      assert.equal((await read(store, BOB, 1)).entries[0]?.storeSeq, far);
    },
  },
  {
    name: 'a sequence is never given twice: a late removal would take an unread entry',
    run: async (make) => {
      const { store, put } = await make();
      const first = await put({ member: BOB, seq: 1 });
      await store.remove(first);
      assert.ok((await put({ member: BOB, seq: 2 })) > first);
    },
  },
  {
    name: 'members with entries are counted, others are not named',
    run: async (make) => {
      const { store, put } = await make();
      for (let seq = 1; seq <= 3; seq++) await put({ member: BOB, seq });
      await put({ member: EVE, seq: 1 });
      const o = await store.members();
      assert.ok(o.kind === 'done');
      assert.deepEqual([...o.value].sort(), [
        [BOB, 3],
        [EVE, 1],
      ]);
      assert.deepEqual(await store.count(BOB), { kind: 'done', value: 3 });
      assert.deepEqual(await store.count(`local.carl.${'c'.repeat(26)}`), {
        kind: 'done',
        value: 0,
      });
    },
  },
];

async function read(store: EntryStore, member: LifecycleKey, from: number): Promise<StorePage> {
  const o = await store.read(member, from, PAGE);
  assert.ok(o.kind === 'done', JSON.stringify(o));
  return o.value;
}
