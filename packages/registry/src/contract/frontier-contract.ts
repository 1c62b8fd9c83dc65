import assert from 'node:assert/strict';
import type { FrontierReader } from '../ports.ts';
import { type Case, caseOf, doneOf } from './case.ts';

export interface FrontierHarness {
  readonly frontier: FrontierReader;
  /** Stores a post in the channel stream, answers its sequence. */
  post(): Promise<number>;
  /** Lets at least this much time pass for the stream. */
  pass(ms: number): Promise<void>;
  /** The stream is deleted and made anew. */
  recreate(): Promise<void>;
  end(): Promise<void>;
}

const one = caseOf<FrontierHarness>;

export const frontierContract: readonly Case<FrontierHarness>[] = [
  one('an empty stream ends at 0', async ({ frontier }) => {
    const at = doneOf(await frontier.read());
    assert.equal(at.seq, 0);
    assert.match(at.incarnation, /^[0-9a-z]+$/);
  }),

  one('the frontier is the last post', async ({ frontier, post }) => {
    await post();
    const last = await post();
    assert.equal(doneOf(await frontier.read()).seq, last);
  }),

  one('the age behind a cursor is that of the oldest post kept there', async (h) => {
    const first = await h.post();
    await h.pass(200);
    const second = await h.post();
    // In this order what the second question takes adds to the difference.
    const behindFirst = doneOf(await h.frontier.ageBehind(first)) ?? -1;
    const behindAll = doneOf(await h.frontier.ageBehind(0)) ?? -1;
    assert.ok(behindAll - behindFirst >= 150, `${behindAll} and ${behindFirst}`);
    assert.equal(doneOf(await h.frontier.ageBehind(second)), undefined);
  }),

  one('a cursor above the frontier has no age', async ({ frontier, post }) => {
    const last = await post();
    assert.equal(doneOf(await frontier.ageBehind(last + 10)), undefined);
  }),

  one('of the place of a join the posts are left that the frontier has seen', async (h) => {
    await h.post();
    await h.post();
    const { seq, atMs = 0 } = doneOf(await h.frontier.read());
    const leftOf = async (seq: number) => doneOf(await h.frontier.lastLeftOf({ seq, atMs }));
    assert.deepEqual(await leftOf(seq + 1), { seq, isLost: true });
    await h.pass(5);
    await h.post();
    await h.post();
    for (let at = 1; at < seq + 4; at++)
      assert.deepEqual(await leftOf(at), { seq: Math.min(at, seq), isLost: at > seq });
  }),

  one('a recreated stream is another incarnation', async ({ frontier, post, recreate }) => {
    await post();
    const before = doneOf(await frontier.read());
    await recreate();
    const after = doneOf(await frontier.read());
    assert.equal(after.seq, 0);
    assert.notEqual(after.incarnation, before.incarnation);
  }),
];
