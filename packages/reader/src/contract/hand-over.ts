import assert from 'node:assert/strict';
import { entryId, type LifecycleKey } from '@plane3/protocol';
import type { AckSeen } from '../confirmation.ts';
import { isDirectCopy } from '../direct/tokens.ts';
import type { StoredEntry } from '../model.ts';
import type {
  Confirmations,
  CopyToHandOver,
  HandOver,
  HandOverAnswer,
  StoredCopy,
} from '../ports.ts';
import type { ContractCase } from './entry-store.ts';

export interface HandOverRig {
  readonly handOver: HandOver;
  readonly confirmations: Confirmations;
  /** Writes the fence as a new holder would; answers the sequence that it has to expect. */
  newFence(): Promise<number>;
  /** The member takes what comes next and acknowledges it, `count` copies in all. */
  ackNext(member: LifecycleKey, count: number, body?: string): Promise<void>;
}

/**
 * What becomes of a copy: `stored` ones lie in a stream until they are taken away, and a fence
 * guards them; of a `sent` one nothing is left anywhere.
 */
export type Keeping = 'stored' | 'sent';

export interface HandOverCase extends ContractCase<HandOverRig> {
  /** Only where copies are kept in this way; absent: a promise of every hand-over. */
  readonly only?: Keeping;
}

/** What an adapter that keeps copies in this way has to promise. */
export const handOverCases = (keeping: Keeping): readonly HandOverCase[] =>
  handOverContract.filter((c) => c.only === undefined || c.only === keeping);

export const BOB: LifecycleKey = `local.bob.${'b'.repeat(26)}`;
export const EVE: LifecycleKey = `local.eve.${'e'.repeat(26)}`;
const INCARNATION = 'd1';

export const entryFor = (member: LifecycleKey, seq: number): StoredEntry => {
  const entry = { member, incarnation: 'chat1', seq, generation: 1 };
  return {
    entry,
    entryId: entryId(entry),
    storeSeq: seq,
    channel: 'general',
    kind: 'durable',
    from: 'local.sender',
    storedAt: 0,
    body: new TextEncoder().encode(`{"n":${seq}}`),
    bodyBytes: `{"n":${seq}}`.length,
  };
};

export const copyOf = (entry: StoredEntry, handOver = 1): CopyToHandOver => ({
  entry,
  handOver,
  incarnation: INCARNATION,
  isAllowed: () => true,
});

export const publish = (
  handOver: HandOver,
  entry: StoredEntry,
  handOverCount = 1,
): Promise<HandOverAnswer> =>
  new Promise((ok) => handOver.publish(copyOf(entry, handOverCount), ok));

const publishForbidden = (handOver: HandOver, entry: StoredEntry): Promise<HandOverAnswer> =>
  new Promise((ok) => handOver.publish({ ...copyOf(entry), isAllowed: () => false }, ok));

async function stored(handOver: HandOver, entry: StoredEntry, count = 1): Promise<number> {
  const o = await publish(handOver, entry, count);
  assert.ok(o.kind === 'done', JSON.stringify(o));
  return o.value.copySeq;
}

/** Number and stamp of a copy: told with the answer, or read back. */
export async function handedOver(
  handOver: HandOver,
  entry: StoredEntry,
  count = 1,
): Promise<{ readonly copySeq: number; readonly stamp: string | undefined }> {
  let stamp: string | undefined;
  const copySeq = await new Promise<number>((ok) =>
    handOver.publish(copyOf(entry, count), (o) => {
      assert.ok(o.kind === 'done', JSON.stringify(o));
      stamp = handOver.storedNs(o.value.copySeq);
      ok(o.value.copySeq);
    }),
  );
  return { copySeq, stamp: stamp ?? value(await handOver.readCopy(copySeq))?.storedNs };
}

export async function ready(rig: HandOverRig): Promise<readonly StoredCopy[]> {
  rig.handOver.useFence(await rig.newFence());
  const o = await rig.handOver.open();
  assert.ok(o.kind === 'done', JSON.stringify(o));
  return o.value;
}

const value = <T>(o: { readonly kind: string; readonly value?: T }): T | undefined => {
  assert.equal(o.kind, 'done', JSON.stringify(o));
  return o.value;
};

export const handOverContract: readonly HandOverCase[] = [
  {
    only: 'stored',
    name: 'a copy reads back with its entry, its count and a stored time, and is listed at open',
    run: async (make) => {
      const rig = await make();
      assert.deepEqual(await ready(rig), []);
      const e = entryFor(BOB, 1);
      const copySeq = await stored(rig.handOver, e, 3);
      const c = value(await rig.handOver.readCopy(copySeq));
      assert.deepEqual([c?.member, c?.entryId, c?.handOver], [BOB, e.entryId, 3]);
      assert.match(c?.storedNs ?? '', /^\d{16,20}$/);
      const listed = await ready(rig);
      assert.deepEqual(
        listed.map(({ member, copySeq: s, storedNs, entryId: id, storeSeq, handOver }) => ({
          member,
          copySeq: s,
          storedNs,
          entryId: id,
          storeSeq,
          handOver,
        })),
        [
          {
            member: BOB,
            copySeq,
            storedNs: c?.storedNs,
            entryId: e.entryId,
            storeSeq: e.storeSeq,
            handOver: 3,
          },
        ],
      );
      await rig.handOver.close();
    },
  },
  {
    only: 'stored',
    name: 'a publish under an older fence is refused as fence-lost and stores nothing',
    run: async (make) => {
      const rig = await make();
      await ready(rig);
      await rig.newFence();
      const o = await publish(rig.handOver, entryFor(BOB, 1));
      assert.ok(o.kind === 'refused' && o.reason === 'fence-lost', JSON.stringify(o));
      assert.equal(value(await rig.handOver.nextCopy(BOB, 1)), undefined);
      await rig.handOver.close();
    },
  },
  {
    only: 'stored',
    name: 'repeating a copy stores it once, and the duplicate names the first; another count is another copy',
    run: async (make) => {
      const rig = await make();
      await ready(rig);
      const e = entryFor(BOB, 1);
      const copySeq = await stored(rig.handOver, e);
      assert.deepEqual(await publish(rig.handOver, e), {
        kind: 'done',
        value: { copySeq, duplicate: true },
      });
      assert.notEqual(await stored(rig.handOver, e, 2), copySeq);
      await rig.handOver.close();
    },
  },
  {
    only: 'stored',
    name: 'a copy that is not allowed any more stores nothing, and an earlier try of it cannot land later',
    run: async (make) => {
      const rig = await make();
      await ready(rig);
      const e = entryFor(BOB, 1);
      for (const o of [await publishForbidden(rig.handOver, e), await publish(rig.handOver, e)]) {
        assert.ok(o.kind === 'done' && o.value.duplicate, JSON.stringify(o));
        assert.equal(value(await rig.handOver.readCopy(o.value.copySeq)), undefined);
      }
      assert.equal(value(await rig.handOver.nextCopy(BOB, 1)), undefined);
      await rig.handOver.close();
    },
  },
  {
    only: 'stored',
    name: 'a copy that is not allowed any more names an earlier try that was stored',
    run: async (make) => {
      const rig = await make();
      await ready(rig);
      const e = entryFor(BOB, 1);
      const copySeq = await stored(rig.handOver, e);
      assert.deepEqual(value(await publishForbidden(rig.handOver, e)), {
        copySeq,
        duplicate: true,
      });
      assert.equal(value(await rig.handOver.readCopy(copySeq))?.entryId, e.entryId);
      await rig.handOver.close();
    },
  },
  {
    only: 'sent',
    name: 'a copy that is not allowed any more is refused',
    run: async (make) => {
      const rig = await make();
      await ready(rig);
      assert.equal((await publishForbidden(rig.handOver, entryFor(BOB, 1))).kind, 'refused');
      await rig.handOver.close();
    },
  },
  {
    only: 'stored',
    name: 'a duplicate of a copy that was taken back cannot be read: no proof',
    run: async (make) => {
      const rig = await make();
      await ready(rig);
      const e = entryFor(BOB, 1);
      const copySeq = await stored(rig.handOver, e);
      assert.equal(value(await rig.handOver.removeCopy(copySeq)), true);
      const o = await publish(rig.handOver, e);
      assert.ok(o.kind === 'done' && o.value.duplicate);
      assert.equal(o.value.copySeq, copySeq);
      assert.equal(value(await rig.handOver.readCopy(copySeq)), undefined);
      await rig.handOver.close();
    },
  },
  {
    only: 'stored',
    name: 'one copy can be taken away, and again says that it was not there',
    run: async (make) => {
      const rig = await make();
      await ready(rig);
      const a = await stored(rig.handOver, entryFor(BOB, 1));
      const b = await stored(rig.handOver, entryFor(BOB, 2));
      assert.equal(value(await rig.handOver.removeCopy(a)), true);
      assert.equal(value(await rig.handOver.removeCopy(a)), false);
      assert.equal(value(await rig.handOver.readCopy(a)), undefined);
      assert.equal(value(await rig.handOver.readCopy(b))?.copySeq, b);
      await rig.handOver.close();
    },
  },
  {
    only: 'stored',
    name: 'copies below a sequence go at once, of all or of one, and the fence and what a durable has to give stay',
    run: async (make) => {
      const rig = await make();
      await ready(rig);
      const { handOver } = rig;
      value(await handOver.ensureDurable(BOB));
      const first = await stored(handOver, entryFor(BOB, 1));
      await stored(handOver, entryFor(EVE, 1));
      const stays = await stored(handOver, entryFor(BOB, 2));
      assert.equal(value(await handOver.removeCopiesBelow(1)), 0);
      assert.equal(value(await handOver.removeCopiesBelow(first)), 0);
      await rig.ackNext(BOB, 1);
      assert.equal(value(await handOver.removeCopiesBelow(stays)), 2);
      const next = await stored(handOver, entryFor(EVE, 2));
      const listed = value(await handOver.list())?.map((c) => c.copySeq);
      assert.deepEqual(listed, [stays, next]);
      const seen = value(await handOver.floorOf(BOB));
      assert.ok(seen !== undefined && seen.floor < stays, `floor ${seen?.floor} of ${stays}`);
      assert.equal(seen.unanswered + seen.unpulled, 1);
      assert.equal(value(await handOver.removeCopiesBelow(next + 1, EVE)), 1);
      assert.equal(value(await handOver.readCopy(stays))?.copySeq, stays);
      assert.deepEqual(value(await handOver.floorOf(BOB)), seen);
      await handOver.close();
    },
  },
  {
    only: 'stored',
    name: 'where copies of a member lie is found from any place on, and all are listed once more',
    run: async (make) => {
      const rig = await make();
      await ready(rig);
      const { handOver } = rig;
      assert.equal(value(await handOver.nextCopy(BOB, 1)), undefined);
      const a = await stored(handOver, entryFor(BOB, 1));
      const hers = await stored(handOver, entryFor(EVE, 1));
      const b = await stored(handOver, entryFor(BOB, 2));
      const found = [1, a, a + 1, b, b + 1].map(async (from) =>
        value(await handOver.nextCopy(BOB, from)),
      );
      assert.deepEqual(await Promise.all(found), [a, a, b, b, undefined]);
      const listed = async () => value(await handOver.list())?.map((c) => c.copySeq);
      assert.deepEqual(await listed(), [a, hers, b]);
      await handOver.removeCopy(a);
      assert.equal(value(await handOver.nextCopy(BOB, 1)), b);
      assert.deepEqual(await listed(), [hers, b]);
      const { stamp } = await handedOver(handOver, entryFor(BOB, 3));
      assert.match(stamp ?? '', /^\d{16,20}$/);
      await handOver.close();
    },
  },
  {
    only: 'stored',
    name: 'a durable is made once, and its floor is where the member acked',
    run: async (make) => {
      const rig = await make();
      await ready(rig);
      assert.equal(value(await rig.handOver.floorOf(BOB)), undefined);
      const asked: boolean[] = [];
      const say = (answer: boolean) => async () => asked.push(answer) > 0 && answer;
      assert.equal((await rig.handOver.ensureDurable(BOB, say(false))).kind, 'unknown');
      assert.equal(value(await rig.handOver.ensureDurable(BOB, say(true))), 'made');
      assert.equal(value(await rig.handOver.ensureDurable(BOB, say(true))), 'present');
      assert.deepEqual(asked, [false, true]);
      const seqs: number[] = [];
      for (let n = 1; n <= 3; n++) seqs.push(await stored(rig.handOver, entryFor(BOB, n)));
      await rig.ackNext(BOB, 2);
      const floor = value(await rig.handOver.floorOf(BOB))?.floor ?? 0;
      assert.ok(floor >= (seqs[1] ?? 0) && floor < (seqs[2] ?? 0), `floor ${floor} of ${seqs}`);
      const behind = await stored(rig.handOver, entryFor(BOB, 4));
      for (const body of ['+WPI', '+ACK']) await rig.ackNext(BOB, 1, body);
      const seen = value(await rig.handOver.floorOf(BOB));
      assert.deepEqual(seen, { ...seen, floor, givenThrough: behind, unanswered: 1 });
      await rig.handOver.close();
    },
  },
  {
    only: 'stored',
    name: 'what a member said of each copy is kept, though nobody listened, and of no other copy',
    run: async (make) => {
      const rig = await make();
      await ready(rig);
      await rig.handOver.ensureDurable(BOB);
      for (let n = 1; n <= 5; n++) await stored(rig.handOver, entryFor(BOB, n));
      const copies = value(await rig.handOver.list()) ?? [];
      for (const body of ['+OK', '+TERM no such tool', '+TERM', '+ACK'])
        await rig.ackNext(BOB, 1, body);
      const said = async (copy: StoredCopy) => {
        const ack = value(await rig.handOver.keptAckOf(copy));
        return ack && `${ack.payload} ${ack.detail ?? ''}`.trim();
      };
      // A stream has it a moment after the durable.
      for (let n = 0; n < 100 && (await said(copies[3] as StoredCopy)) === undefined; n++)
        await new Promise((ok) => setTimeout(ok, 20));
      const wanted = ['ack', 'term no such tool', 'term', 'ack', undefined];
      assert.deepEqual(await Promise.all(copies.map(said)), wanted);
      for (const copy of copies) assert.equal(await said({ ...copy, storedNs: '1' }), undefined);
      await rig.handOver.close();
    },
  },
  {
    name: 'an ack is heard with its member, the number of the copy and its stamp',
    run: async (make) => {
      const rig = await make();
      await ready(rig);
      const acks: AckSeen[] = [];
      const opened = await rig.confirmations.open((a) => acks.push(a));
      assert.ok(opened.kind === 'done');
      await rig.handOver.ensureDurable(BOB);
      const { copySeq, stamp } = await handedOver(rig.handOver, entryFor(BOB, 1));
      await rig.ackNext(BOB, 1);
      const [a] = acks;
      assert.deepEqual([a?.seq, a?.storedNs, a?.payload], [copySeq, stamp, 'ack']);
      assert.equal(rig.confirmations.memberOf(a?.durable ?? ''), BOB);
      assert.equal(rig.confirmations.memberOf('svc_role'), undefined);
      opened.value();
      await rig.handOver.close();
    },
  },
  {
    only: 'stored',
    name: 'a member gets neither what was taken back nor the copy of another, be it of the same principal',
    run: async (make) => {
      const rig = await make();
      await ready(rig);
      const { handOver } = rig;
      const got: number[] = [];
      const stop = value(await rig.confirmations.open((a) => got.push(a.seq)));
      value(await handOver.ensureDurable(BOB));
      await stored(handOver, entryFor(EVE, 1));
      await stored(handOver, entryFor(`local.bob.${'c'.repeat(26)}`, 1));
      await stored(handOver, entryFor(BOB, 1));
      const second = await stored(handOver, entryFor(BOB, 2));
      const stays = await stored(handOver, entryFor(BOB, 3));
      assert.equal(value(await handOver.removeCopiesBelow(second, BOB)), 1);
      value(await handOver.removeCopy(second));
      value(await handOver.followed(BOB));
      await rig.ackNext(BOB, 1);
      assert.deepEqual(got, [stays]);
      stop?.();
      await handOver.close();
    },
  },
  {
    only: 'stored',
    name: 'more copies than a page of many stores are listed: a start takes back only what it finds',
    run: async (make) => {
      const rig = await make();
      await ready(rig);
      const many = Array.from({ length: 300 }, (_, i) => entryFor(BOB, i + 1));
      await Promise.all(many.map((e) => stored(rig.handOver, e)));
      assert.equal(value(await rig.handOver.list())?.length, many.length);
      assert.equal((await ready(rig)).length, many.length);
      await rig.handOver.close();
    },
  },
  {
    name: 'the incarnation stays the same while what it hands over by does',
    run: async (make) => {
      const { handOver } = await make();
      const a = value(await handOver.incarnation());
      assert.equal(value(await handOver.incarnation()), a);
    },
  },
  {
    only: 'sent',
    name: 'nothing lies anywhere: nothing to adopt, to read back or to take away',
    run: async (make) => {
      const rig = await make();
      assert.deepEqual(await ready(rig), []);
      const copySeq = await stored(rig.handOver, entryFor(BOB, 1));
      assert.equal(value(await rig.handOver.readCopy(copySeq)), undefined);
      assert.equal(value(await rig.handOver.removeCopy(copySeq)), false);
      assert.equal(value(await rig.handOver.nextCopy(BOB, 1)), undefined);
      assert.deepEqual(value(await rig.handOver.list()), []);
      assert.equal(value(await rig.handOver.floorOf(BOB)), undefined);
      assert.equal(value(await rig.handOver.ensureDurable(BOB)), 'present');
      assert.deepEqual(await ready(rig), []);
      await rig.handOver.close();
    },
  },
  {
    only: 'sent',
    name: 'repeating a copy is another copy, numbered upwards and apart from all of a stream',
    run: async (make) => {
      const rig = await make();
      await ready(rig);
      const a = await stored(rig.handOver, entryFor(BOB, 1));
      const b = await stored(rig.handOver, entryFor(BOB, 1));
      assert.ok(isDirectCopy(a) && b > a && Number.isSafeInteger(b), `${a} ${b}`);
      await rig.handOver.close();
    },
  },
];
