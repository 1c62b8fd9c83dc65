import type { StreamInfo } from '@nats-io/jetstream';
import { done, unknown } from '@plane3/protocol';
import { expect, test, vi } from 'vitest';
import { NO_LEADER, ofLeader, outcomeOfError, untilLeaderAnswers } from '../src/api-answers.ts';

test.each([
  { denials: 3, eachMs: 1, last: done(7), reads: 4 },
  { denials: 0, eachMs: 1, last: unknown('timeout'), reads: 1 },
  { denials: 99, eachMs: 1, last: NO_LEADER, reads: 10 },
  { denials: 99, eachMs: 500, last: NO_LEADER, reads: 1 },
])('$denials denials of a leader, of $eachMs ms each, cost $reads reads', async (c) => {
  let reads = 0;
  using _now = vi.spyOn(performance, 'now').mockImplementation(() => reads * c.eachMs);
  const answer = await untilLeaderAnswers(async () => (reads++ < c.denials ? NO_LEADER : c.last));
  expect([answer, reads]).toEqual([c.last, c.reads]);
});

test.each([
  [10118, 'stream is offline'],
  [10119, 'consumer is offline'],
  [10167, 'too many requests'],
])('%d, %s, refuses nothing: that may pass', (err_code, description) => {
  expect(outcomeOfError({ code: 500, err_code, description }).kind).toBe('unknown');
});

// The last one came from a broker with an empty disk: by its end, 0, a join would be owed posts of before it.
test.each([
  ['n0', true],
  [undefined, false],
  ['n1', false],
])('the info of n0 that names %s as leader is believed: %s', (leader, isBelieved) => {
  const cluster = { leader, replicas: [{ name: 'n1' }, { name: 'n2' }] };
  const answer = done({ config: { num_replicas: 3 }, cluster } as StreamInfo);
  expect(ofLeader(answer)).toBe(isBelieved ? answer : NO_LEADER);
});
