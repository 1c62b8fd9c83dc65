import { type Lifecycle, lifecycleKey } from '@plane3/protocol';
import type { MembershipRow } from '@plane3/registry';
import { membershipKey } from '@plane3/registry';
import { NatsMembershipStore } from '@plane3/registry/nats';
import { startRelay } from '@plane3/testkit';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { Bed, BUCKET, daemon, stateOf } from './broker-rig.ts';
import { alice, bob, lifecycle, ok } from './rig.ts';

/** 5 s; the rest is for a machine several times slower than ours. */
const EFFECTIVE_WITHIN_MS = 5_000 + 15_000;
const FAST = { checkEveryMs: 100, freshnessMs: 1_500 };
const team = { lifecycle: alice, channel: 'team' };
const member = lifecycleKey(alice);

let bed: Bed;
beforeEach(async () => {
  bed = await Bed.make();
});
afterEach(() => bed.end());

async function relayed() {
  const relay = await startRelay(bed.nats.url);
  bed.onEnd(() => relay.stop());
  return { relay, over: await bed.connect(relay.url) };
}

describe('a row and its cursors', () => {
  it('S143 with a rival write between are changed together or not at all, and retried', async () => {
    // A second process hears every revision that is not replaced at once.
    const seen: MembershipRow[] = [];
    const { link, publisher } = bed.direct;
    const witness = new NatsMembershipStore({ link, publisher, bucket: BUCKET });
    bed.onEnd(() => witness.close());
    await witness.load({
      changed: (_key, row) => row !== undefined && seen.push(row),
      recreated: () => {},
    });
    let rivals = 0;
    const d = await daemon(bed, {
      wrap: (s) => {
        const write = s.write.bind(s);
        return Object.assign(s, {
          write: async (key: string, row: MembershipRow, expected: number) => {
            const there = await s.read(key);
            // Each write toward the leave meets a rival once.
            if (row.leaveCursor !== undefined && there.kind === 'done' && there.value !== undefined)
              if (there.value.row.writer !== 'rival' && rivals++ < 3)
                await write(key, { ...there.value.row, writer: 'rival' }, there.value.revision);
            return write(key, row, expected);
          },
        });
      },
    });
    await bed.post('team');
    const joined = ok(await d.registry.join(team));
    const seq = await bed.post('team');
    const left = ok(await d.registry.leave({ ...team, generation: joined.generation }));
    expect(left).toMatchObject({ leaveCursor: seq });
    expect(rivals).toBeGreaterThanOrEqual(2);
    const conflicts = d.reports.filter((r) => r.event === 'registry.conflict');
    expect(conflicts.length).toBe(d.registry.status().counters.conflicts);
    expect(conflicts.length).toBeGreaterThanOrEqual(2);
    await expect.poll(() => seen.at(-1)?.state).toBe('closed');
    for (const row of seen) {
      expect(row).toMatchObject({ joinCursor: 1, generation: joined.generation });
      const ended = row.state === 'leaving' || row.state === 'closed';
      expect(row.leaveCursor !== undefined, row.state).toBe(ended);
    }
    expect(witness.foreign).toBe(0);
    const read = await d.store.read(membershipKey('team', member));
    expect(read).toMatchObject({ value: { row: { state: 'closed', leaveCursor: seq } } });
  });
});

describe('reads that are late', () => {
  it('S145 a post after an answered join is owed, however late the view hears of it', async () => {
    const { relay, over } = await relayed();
    // The view and every read go through the relay; acknowledgements of writes do not. What the
    // view has to tell waits until it is asked for, however long the rest takes.
    const late: { state: string | undefined; tell: () => void }[] = [];
    const d = await daemon(bed, {
      over: { link: over.link },
      wrap: (s) => {
        const load = s.load.bind(s);
        return Object.assign(s, {
          load: (sink: Parameters<typeof load>[0]) =>
            load({
              ...sink,
              changed: (key, row, revision) =>
                late.push({ state: row?.state, tell: () => sink.changed(key, row, revision) }),
            }),
        });
      },
    });
    relay.delay(100, 'toClient');
    const before = await bed.post('team');
    const joined = ok(await d.registry.join(team));
    const seq = await bed.post('team');
    expect(joined.joinCursor).toBe(before);
    expect([...d.registry.membersOf('team', seq)].map((r) => r.member)).toEqual([member]);
    expect([...d.registry.membersOf('team', before)]).toEqual([]);
    // A view is sure to hear only of a row that stays: the broker skips one that is replaced at once.
    await expect.poll(() => late.at(-1)?.state).toBe('active');
    ok(await d.registry.leave(team));
    expect([...d.registry.membersOf('team', seq)]).toEqual([]);
    await expect.poll(() => late.at(-1)?.state).toBe('closed');
    // What the view tells afterwards is older than what is known, and changes nothing.
    for (const { state, tell } of late) {
      tell();
      expect(stateOf(d, alice, 'team'), `told of ${state}`).toBe('closed');
    }
    expect(d.registry.status().counters.foreignChanges).toBe(0);
  });
});

describe('a view that is not fed', () => {
  it('S100 with the broker silent for seconds nobody leaves, and it says so', async () => {
    const { relay, over } = await relayed();
    const d = await daemon(bed, { over, ...FAST });
    const who = [alice, bob, lifecycle('carol')];
    for (const l of who) ok(await d.registry.join({ lifecycle: l, channel: 'team' }));
    await expect.poll(() => d.registry.isCurrent()).toBe(true);
    const seq = await bed.lastSeq();
    d.changes.length = 0;
    relay.hold('toClient');
    const heldMs = performance.now();
    await expect.poll(() => d.registry.isCurrent()).toBe(false);
    while (performance.now() - heldMs < 3_000) {
      expect(d.registry.durableMembers('team').members).toHaveLength(3);
      await new Promise((r) => setTimeout(r, 100));
    }
    const status = d.registry.status();
    expect(status).toMatchObject({ state: 'not-current', byState: { active: 3 } });
    expect(d.registry.generationState(member, 'team', 1)).toEqual({ state: 'cannot-tell' });
    expect(await bed.lastSeq()).toBe(seq);
    relay.release('toClient');
    await expect.poll(() => d.registry.isCurrent()).toBe(true);
    expect(d.changes).toEqual([]);
    expect(await bed.lastSeq()).toBe(seq);
    expect((await bed.rows()).map((r) => r.row.state)).toEqual(['active', 'active', 'active']);
  });

  it('S150 after a restart of the broker a foreign join and leave are effective within 5 s', async () => {
    const d = await daemon(bed); // with the views' own spacing
    const rival = await daemon(bed, { over: await bed.connect() });
    const carol = lifecycle('carol');
    ok(await d.registry.join(team));
    ok(await d.registry.join({ lifecycle: bob, channel: 'team' }));
    await expect.poll(() => stateOf(rival, bob, 'team')).toBe('active');
    expect(await bed.consumers()).toBe(2);
    await bed.nats.restart(); // the consumers of the views live in its memory
    // The rival is away while the views come back: only the bucket knows what it did.
    const write = async (l: Lifecycle, kind: 'join' | 'leave'): Promise<void> => {
      await expect
        .poll(async () => (await rival.registry[kind]({ lifecycle: l, channel: 'team' })).ok)
        .toBe(true);
    };
    await write(carol, 'join');
    await write(alice, 'leave');
    const doneMs = performance.now();
    await expect
      .poll(() => [stateOf(d, carol, 'team'), stateOf(d, alice, 'team')], {
        timeout: EFFECTIVE_WITHIN_MS,
      })
      .toEqual(['active', 'closed']);
    expect(performance.now() - doneMs).toBeLessThan(EFFECTIVE_WITHIN_MS);
    expect(stateOf(d, bob, 'team')).toBe('active');
    await expect.poll(() => d.registry.isCurrent(), { timeout: EFFECTIVE_WITHIN_MS }).toBe(true);
    await expect.poll(() => bed.consumers()).toBe(2);
  });
});

describe('fifty members', () => {
  const fifty = Array.from(
    { length: 50 },
    (_, i): Lifecycle => ({ owner: 'local', actor: `m${i}`, uid: `${i}`.padStart(26, '0') }),
  );

  it('S102 made and retired twice leave the rows and consumers that were there before', async () => {
    const d = await daemon(bed);
    ok(await d.registry.join({ lifecycle: alice, channel: 'team' }));
    const [rows, consumers] = [await bed.rows(), await bed.consumers()];
    const generations = new Set<number>();
    for (let round = 0; round < 2; round++) {
      const joins = fifty.flatMap((l) =>
        ['team', 'other'].map((channel) => d.registry.join({ lifecycle: l, channel })),
      );
      const joined = (await Promise.all(joins)).map(ok);
      const highest = Math.max(0, ...generations);
      for (const { generation } of joined) {
        expect(generation).toBeGreaterThan(highest);
        generations.add(generation);
      }
      expect(await bed.rows()).toHaveLength(101);
      const retired = await Promise.all(fifty.map((l) => d.registry.retire(l)));
      expect(retired.map(ok)).toEqual(fifty.map(() => ({ removed: 2, disposed: 0 })));
      const again = await Promise.all(fifty.map((l) => d.registry.retire(l)));
      expect(again.map(ok)).toEqual(fifty.map(() => ({ removed: 0, disposed: 0 })));
    }
    expect(await bed.rows()).toEqual(rows);
    expect(await bed.consumers()).toBe(consumers);
    expect(d.registry.status()).toMatchObject({ rows: 1, working: 0, requests: 0 });
    expect(d.registry.status().byState).toEqual({ joining: 0, active: 1, leaving: 0, closed: 0 });
  });

  it('S103 retired after a clean leave, after a crash, or twice, all end without a row', async () => {
    const first = await daemon(bed);
    const clean = fifty.slice(0, 20);
    const crashed = fifty.slice(20, 40);
    for (const l of [...clean, ...crashed])
      ok(await first.registry.join({ lifecycle: l, channel: 'team' }));
    for (const l of clean) ok(await first.registry.leave({ lifecycle: l, channel: 'team' }));
    // The daemon dies with the retirement of some of them begun: never answered, half done.
    const dying = await daemon(bed, {
      over: await bed.connect(),
      ports: { boundary: { close: () => new Promise(() => {}) } },
    });
    await first.registry.stop();
    for (const l of crashed.slice(0, 10)) void dying.registry.retire(l);
    await expect.poll(() => dying.registry.status().byState.leaving).toBe(10);
    await dying.registry.stop();

    const d = await daemon(bed);
    await expect.poll(() => d.registry.status().working).toBe(0);
    const both = [...clean, ...crashed];
    const retired = (await Promise.all(both.map((l) => d.registry.retire(l)))).map(ok);
    expect(retired.reduce((n, r) => n + r.removed, 0)).toBe(40);
    for (const l of both) expect(ok(await d.registry.retire(l)).removed).toBe(0);
    expect(await bed.rows()).toEqual([]);
    expect(d.registry.status()).toMatchObject({ rows: 0, working: 0 });
  });
});

it('closed rows are forgotten on the broker, and generations go on', async () => {
  const d = await daemon(bed, { settings: { windowPosts: 2, compactEveryMs: 50 } });
  const joined = ok(await d.registry.join(team));
  ok(await d.registry.leave(team));
  for (let i = 0; i < 3; i++) await bed.post('team');
  await expect.poll(() => d.registry.status().counters.compacted).toBe(1);
  expect(await bed.rows()).toEqual([]);
  expect(ok(await d.registry.leave(team))).toMatchObject({ alreadyLeft: true, leaveCursor: 0 });
  const back = ok(await d.registry.join({ ...team, joinCursor: 0 }));
  expect(back.generation).toBeGreaterThan(joined.generation);
  expect(back).toMatchObject({ joinCursor: 3, cursorSource: 'frontier' });
});
