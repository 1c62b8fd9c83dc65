import { done, type Presence, unknown } from '@plane3/protocol';
import { startNats, startRelay } from '@plane3/testkit';
import { expect, onTestFinished, test, vi } from 'vitest';
import { presenceLooks, withSecondOpinion } from '../src/presence-look.ts';
import { NAMES, openTestLink, provision } from './world.ts';

test.each([
  ['a record', ['here'], 'here'],
  ['the absence at a single broker', ['none'], 'none'],
  ['the absence at two of a cluster', ['n0', 'n0', 'n1'], 'none'],
  ['a record behind an absence', ['n0', 'n0', 'here'], 'here'],
  ['no answer behind an absence', ['n0', 'unknown'], 'unknown'],
  ['the absence at the only one that is ever chosen', Array(5).fill('n0'), 'none'],
])('%s ends the looks', async (_, answers: string[], believed) => {
  const left = [...answers];
  const seen = await withSecondOpinion(async () => {
    const answer = left.shift() ?? expect.unreachable('one look too many');
    if (answer === 'unknown') return unknown('late');
    if (answer === 'here') return done({} as Presence);
    return { ...done(undefined), absentAt: answer === 'none' ? undefined : answer };
  });
  expect(seen.kind === 'done' ? (seen.value ? 'here' : 'none') : seen.kind).toBe(believed);
  expect(left).toEqual([]);
});

test('a look that nobody waits for any more is in nobody’s way', async () => {
  const broker = await startNats();
  const relay = await startRelay(broker.port);
  const link = await openTestLink(relay, 'looks');
  onTestFinished(async () => {
    await link.close();
    await relay.stop();
    await broker.stop();
  });
  await provision(link);
  const look = presenceLooks(link, NAMES.buckets.presence);
  relay.hold('toClient');
  const old = Array.from({ length: 100 }, (_, n) => look(`local.old${n}`));
  await expect.poll(() => relay.heldBytes('toClient')).toBeGreaterThan(0);
  const now = performance.now.bind(performance);
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now() + 6_000);
  onTestFinished(() => clock.mockRestore());
  relay.release();
  await Promise.all(old);
  expect(await look('local.new')).toMatchObject({ kind: 'done' });
  expect(relay.captured('toServer')).not.toContain('local.old99');
});
