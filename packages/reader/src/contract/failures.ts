import assert from 'node:assert/strict';
import { entryId, type LifecycleKey } from '@plane3/protocol';
import type { StoredEntry } from '../model.ts';
import type { Charge, ChargeStore, DeadLetter, DeadLetters } from '../ports.ts';
import type { ContractCase } from './entry-store.ts';

export interface ChargesRig {
  /** The store as one more daemon reaches it. */
  daemon(): ChargeStore;
}

export interface DeadLettersRig {
  /** Of one more daemon; from now on that one holds the lease. */
  daemon(): DeadLetters;
  /** Entry ids of the member's letters, with their bodies' lengths. */
  letters(member: LifecycleKey): Promise<readonly (readonly [string, number])[]>;
}

const BOB: LifecycleKey = `local.bob.${'b'.repeat(26)}`;
const EVE: LifecycleKey = `local.eve.${'e'.repeat(26)}`;

const chargeOf = (entryId: string, attempts = 1): Charge => ({
  entryId,
  attempts,
  reason: 'refused',
  detail: 'cannot read\r\nthis',
  firstAt: 1_000,
  lastAt: 2_000 + attempts,
  condemned: false,
});

async function load(store: ChargeStore): Promise<ReadonlyMap<LifecycleKey, readonly Charge[]>> {
  const o = await store.load();
  assert.ok(o.kind === 'done', JSON.stringify(o));
  return o.value;
}

async function save(store: ChargeStore, member: LifecycleKey, of: readonly Charge[]) {
  const o = await store.save(member, of);
  assert.equal(o.kind, 'done', JSON.stringify(o));
}

export const chargeStoreContract: readonly ContractCase<ChargesRig>[] = [
  {
    name: 'what one daemon wrote the next one reads, member by member; none removes the row',
    run: async (make) => {
      const rig = await make();
      const first = rig.daemon();
      await load(first);
      await save(first, BOB, [chargeOf('a'), { ...chargeOf('b', 3), copySeq: 7 }]);
      await save(first, EVE, [chargeOf('c')]);
      await save(first, EVE, []);
      const found = await load(rig.daemon());
      assert.deepEqual([...found], [[BOB, [chargeOf('a'), { ...chargeOf('b', 3), copySeq: 7 }]]]);
    },
  },
  {
    name: 'a daemon of before cannot bring old counts back, and who may write over it does',
    run: async (make) => {
      const rig = await make();
      const [old, next] = [rig.daemon(), rig.daemon()];
      await load(old);
      await save(old, BOB, [chargeOf('a')]);
      await load(next);
      await save(next, BOB, [chargeOf('a', 2)]);
      const late = await old.save(BOB, [chargeOf('a')]);
      assert.ok(late.kind === 'refused' && late.reason === 'conflict', JSON.stringify(late));
      assert.equal((await old.save(BOB, [chargeOf('a', 9)], true)).kind, 'done');
      assert.deepEqual((await load(rig.daemon())).get(BOB), [chargeOf('a', 9)]);
    },
  },
];

const letterFor = (seq: number, storeSeq = seq): DeadLetter => {
  const ref = { member: BOB, incarnation: 'c1', seq, generation: 1 };
  const entry: StoredEntry = {
    entry: ref,
    entryId: entryId(ref),
    storeSeq,
    channel: 'a.b',
    kind: 'durable',
    from: 'local.sender',
    body: new Uint8Array(seq),
    bodyBytes: seq,
    storedAt: 0,
  };
  return { entry, charge: chargeOf(entry.entryId) };
};

async function opened(rig: DeadLettersRig): Promise<DeadLetters> {
  const dead = rig.daemon();
  const o = await dead.open();
  assert.equal(o.kind, 'done', JSON.stringify(o));
  return dead;
}

export const deadLettersContract: readonly ContractCase<DeadLettersRig>[] = [
  {
    name: 'a letter is stored whole, and once however often it is tried, by whichever daemon',
    run: async (make) => {
      const rig = await make();
      const first = await opened(rig);
      assert.equal((await first.bury(letterFor(3), false)).kind, 'done');
      assert.equal((await first.bury(letterFor(3), true)).kind, 'done');
      const next = await opened(rig);
      assert.equal((await next.bury(letterFor(3), true)).kind, 'done');
      assert.equal((await next.bury(letterFor(4), false)).kind, 'done');
      assert.deepEqual(await rig.letters(BOB), [
        [letterFor(3).entry.entryId, 3],
        [letterFor(4).entry.entryId, 4],
      ]);
    },
  },
  {
    name: 'the letter of an entry that was put back is not taken for that of its next death',
    run: async (make) => {
      const rig = await make();
      const dead = await opened(rig);
      assert.equal((await dead.bury(letterFor(3, 5), false)).kind, 'done');
      assert.equal((await dead.bury(letterFor(3, 9), true)).kind, 'done');
      assert.equal((await rig.letters(BOB)).length, 2);
    },
  },
  {
    name: 'a daemon that lost its lease stores none, and its try costs the holder nothing',
    run: async (make) => {
      const rig = await make();
      const old = await opened(rig);
      const holder = await opened(rig);
      const late = await old.bury(letterFor(1), false);
      assert.ok(late.kind === 'refused' && late.reason === 'fence-lost', JSON.stringify(late));
      // Not even behind a fence that it wrote before it asked who holds the lease.
      assert.equal((await old.open()).kind, 'refused');
      assert.equal((await old.bury(letterFor(1), false)).kind, 'refused');
      assert.deepEqual(await rig.letters(BOB), []);
      assert.equal((await holder.bury(letterFor(2), false)).kind, 'done');
      assert.equal((await rig.letters(BOB)).length, 1);
    },
  },
];
