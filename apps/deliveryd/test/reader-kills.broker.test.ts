import { eventually } from '@plane3/testkit';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { copiesOf } from './behind.ts';
import type { ForeignAgent } from './foreign-agent.ts';
import type { RunningDaemon } from './running-daemon.ts';
import { confirmAll, MODES, type Taken, takerOf, textsOf } from './taker.ts';
import { SHORT_LEASE_MS, World } from './world.ts';

const POSTS = 120;
/** Nothing is repeated for its age. */
const SETTINGS = { ackWaitMs: 60_000, detachGraceMs: 60_000, windowEntries: 16 };

let world: World;
let daemon: RunningDaemon;
let poster: ForeignAgent;
beforeEach(async () => {
  world = await World.start({ leaseTtlMs: SHORT_LEASE_MS });
  daemon = await world.daemon(SETTINGS);
  poster = await world.foreign(await world.agent('poster'));
});
afterEach(() => world.stop());

async function seats() {
  const all = [];
  for (const mode of MODES) {
    const agent = await world.agent(mode);
    await world.joinAs(agent, 'team');
    all.push({ mode, agent, taker: await takerOf(world, agent, mode) });
  }
  return all;
}

test('killed at any point of the hand-over, again and again: no post is lost, and each kill costs one hand-over at most', async () => {
  const members = await seats();
  const seqs: number[] = [];
  const texts = Array.from({ length: POSTS }, (_, n) => `${n}`);
  for (const text of texts) seqs.push(await poster.post('team', text));
  const seen = members.map(() => new Set<string>());
  /** Terms that ended in the midst: by a kill, or as a slow machine did not renew in time. */
  let ends = 0;
  const doubts = (): number => daemon.logged('lease.doubt');
  const reading = Promise.all(
    members.map(async ({ agent, taker }, n) => {
      const untilMs = performance.now() + 70_000;
      while (performance.now() < untilMs) {
        const taken = await taker.take(5, 500);
        await Promise.allSettled(taken.map((t) => t.confirm()));
        for (const text of textsOf(taken)) seen[n]?.add(text);
        if (seen[n]?.size === POSTS && (await world.pending(agent).catch(() => 1)) === 0) return;
      }
    }),
  );
  for (const share of [0.2, 0.6]) {
    await eventually(() => seen.some((s) => s.size >= share * POSTS));
    ends += 1 + doubts();
    daemon.kill();
    daemon = await world.daemon(SETTINGS);
  }
  await reading;
  ends += doubts();
  for (const s of seen) expect(s).toEqual(new Set(texts));
  for (const { taker } of members)
    for (const seq of seqs) expect(taker.handOversOf(seq)).toBeLessThanOrEqual(1 + ends);
  await expect.poll(() => world.footprint()).toMatchObject({ entries: 0, copies: 0 });
});

test('an orderly stop takes every copy back before it ends, and the next daemon hands the same over', async () => {
  const members = await seats();
  for (const text of ['a', 'b', 'c']) await poster.post('team', text);
  const held: Taken[] = [];
  for (const { taker } of members) held.push(...(await taker.take(3)));
  expect(textsOf(held)).toEqual(['a', 'b', 'c', 'a', 'b', 'c']);
  await daemon.stop();
  for (const { agent } of members) expect(await copiesOf(world, agent)).toBe(0);
  daemon = await world.daemon(SETTINGS);
  for (const { taker, agent, mode } of members) {
    // Our client does not surface again what its host still has.
    if (mode === 'dlv') {
      const again = await taker.take(3);
      expect(textsOf(again)).toEqual(['a', 'b', 'c']);
      await confirmAll(again);
    } else
      await eventually(async () => {
        await Promise.allSettled(held.slice(3).map((t) => t.confirm()));
        return (await world.pending(agent)) === 0;
      });
    await expect.poll(() => world.pending(agent)).toBe(0);
  }
});
