import { DELIVERY_COMMANDS } from '@plane3/endpoint';
import type { CopyStore, ScannedCopy } from '@plane3/fan-out';
import { done, type Lifecycle, lifecycleKey, principalId, spaceNames } from '@plane3/protocol';
import { MEMBER_COMMANDS, OPERATOR_COMMANDS } from '@plane3/space';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { limitsOfShard } from '../src/fan-out-part.ts';
import { makeShard, railOf, SHARDS_MAX } from '../src/shard.ts';
import { copiesOfShard } from '../src/shard-ports.ts';

const names = spaceNames('main');
const UIDS = ['abcdefghijklmnopqrstuvwxyz', 'zyxwvutsrqponmlkjihgfedcba'];
const lifecycle = fc
  .tuple(fc.stringMatching(/^[A-Za-z0-9_]{1,12}$/), fc.constantFrom(...UIDS))
  .map(([actor, uid]): Lifecycle => ({ owner: 'local', actor, uid }));
const request = fc.record({
  command: fc.constantFrom('', ...DELIVERY_COMMANDS.keys()),
  caller: lifecycle,
  args: fc.oneof(
    fc.constant(undefined),
    fc.constant({ member: 7 }),
    lifecycle.map((l) => ({ member: lifecycleKey(l) })),
    lifecycle.map((l) => ({ member: principalId(l) })),
  ),
});

test('each request on the class rail is answered by one shard, whatever it says', async () => {
  await fc.assert(
    fc.property(request, fc.integer({ min: 2, max: 64 }), (r, count) => {
      const rails = Array.from({ length: count }, (_, i) => railOf(makeShard(i, count, names)));
      expect(new Set(rails.map((rail) => rail.queue)).size).toBe(count);
      expect(rails.filter((rail) => rail.answers?.(r) !== 'another')).toHaveLength(1);
    }),
  );
});

test('whatever is about one member is carried out by its shard alone, on any rail', async () => {
  await fc.assert(
    fc.property(lifecycle, lifecycle, fc.integer({ min: 2, max: 8 }), (who, operator, count) => {
      const member = lifecycleKey(who);
      const shards = Array.from({ length: count }, (_, i) => makeShard(i, count, names));
      const own = shards.filter((s) => s.serves(member));
      const taking = (command: string, caller: typeof who, args: object) =>
        shards.filter((s) => !railOf(s).isMisdirected?.({ command, caller, args }));
      const ofAll = ['describe', 'health', 'receipt'];
      for (const c of MEMBER_COMMANDS)
        expect(taking(c, who, { member: lifecycleKey(operator) })).toEqual(
          ofAll.includes(c) ? shards : own,
        );
      for (const c of OPERATOR_COMMANDS.filter((c) => !ofAll.includes(c))) {
        expect(taking(c, operator, { member })).toEqual(own);
        expect(taking(c, operator, {})).toEqual(shards);
      }
    }),
  );
});

test('every lifecycle of a principal is served by the one shard that answers it', async () => {
  await fc.assert(
    fc.property(lifecycle, lifecycle, fc.integer({ min: 1, max: 64 }), (a, b, count) => {
      const shards = Array.from({ length: count }, (_, i) => makeShard(i, count, names));
      const serving = shards.filter((s) => s.serves(lifecycleKey(a)));
      expect(serving).toHaveLength(1);
      const other = { ...a, uid: b.uid };
      expect(serving[0]?.serves(lifecycleKey(other))).toBe(true);
      const join = { command: 'join', caller: a, args: { channel: 'team' } };
      if (count > 1 && serving[0] !== undefined)
        expect(railOf(serving[0]).answers?.(join)).toBe('this');
    }),
  );
});

test('each shard has its own drawer of the state bucket and its own consumer; shard 0 the old ones', () => {
  expect(makeShard(0, 2, names).names).toBe(names);
  const own = makeShard(1, 2, names).names;
  expect(own.buckets.state).toBe(`${names.buckets.state}.shard_1`);
  expect(own.durables.fanout).not.toBe(names.durables.fanout);
});

test('a scan of the member store keeps no copies of other shards', async () => {
  const members = ['ann', 'bob', 'cy', 'dan', 'eve'].map((a) => `local.${a}.${UIDS[0]}`);
  const store = {
    scan: async (_: unknown, onCopy: (copy: ScannedCopy) => void) => {
      for (const member of members) onCopy({ member } as ScannedCopy);
      return done({ storeSeq: members.length });
    },
  } as unknown as CopyStore;
  const seen: string[][] = [];
  for (const index of [0, 1, 2]) {
    const shard = makeShard(index, 3, names);
    const own: string[] = [];
    await copiesOfShard(store, shard).scan({ storeFloor: 0 }, ({ member }) => own.push(member));
    expect(own).toEqual(members.filter((m) => shard.serves(m)));
    seen.push(own);
  }
  expect(seen.flat().sort()).toEqual(members);
});

test('only its own shard counts the entries of a member: no other would hear that it has room again', async () => {
  const member = `local.bob.${UIDS[0]}`;
  const levels = (entries: [string, number][]) => done({ entries: new Map(entries), meanBytes: 1 });
  const store = { levels: async () => levels([[member, 7]]) } as unknown as CopyStore;
  for (const shard of [0, 1].map((index) => makeShard(index, 2, names)))
    expect(await copiesOfShard(store, shard).levels()).toEqual(
      levels(shard.serves(member) ? [[member, 7]] : []),
    );
});

test('all shards of a process together have no more copies open than its publisher takes', () => {
  const WINDOW = 8_192;
  for (let count = 1; count <= SHARDS_MAX; count++) {
    const { copiesOpenMax = Number.POSITIVE_INFINITY } = limitsOfShard({ count });
    expect(count * copiesOpenMax).toBeLessThanOrEqual(WINDOW);
  }
});
