import { done, spaceNames, unknown } from '@plane3/protocol';
import { streamSpecs } from '@plane3/space';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { changedFields } from '../src/streams.ts';
import { StreamsWatch, type StreamsWatchParts } from '../src/streams-watch.ts';

const SAME = done([]);
const CHANGED = done(['max_msgs']);

let watch: StreamsWatch;
let ofHandOver: Awaited<ReturnType<StreamsWatchParts['changesOf']>>;
let told: string[];
beforeEach(() => {
  vi.useFakeTimers();
  told = [];
  watch = new StreamsWatch({
    specs: streamSpecs(spaceNames('main')).slice(0, 4), // the last is DLV: it has every fourth turn
    changesOf: async ({ role }) => (role === 'dlv' ? ofHandOver : SAME),
    onChanged: (text) => told.push(text),
  });
  watch.start();
});
afterEach(() => void vi.useRealTimers());

async function after(ms: number, answer: typeof ofHandOver) {
  ofHandOver = answer;
  await vi.advanceTimersByTimeAsync(ms);
  return watch.trouble;
}

test('a change is told once, stands while nobody answers, and is soon over when it is undone', async () => {
  expect(await after(60_000, CHANGED)).toMatchObject({ kind: 'stream-changed' });
  expect(await after(5_000, undefined)).toMatchObject({ kind: 'stream-changed' });
  expect(await after(2_000, SAME)).toBeUndefined();
  expect(told).toEqual(['somebody has changed DLV_main (max_msgs)']);
});

test('a stream without an answer is named, but not for an election or a lost connection', async () => {
  expect(await after(25_000, unknown('no leader'))).toBeUndefined();
  expect(await after(60_000, undefined)).toBeUndefined();
  expect(await after(33_000, unknown('no leader'))).toEqual({
    kind: 'stream-unanswered',
    text: 'the broker does not answer for DLV_main',
  });
  expect(await after(2_000, SAME)).toBeUndefined();
});

test('nothing is looked at after the stop', async () => {
  watch.stop();
  expect(await after(60_000, CHANGED)).toBeUndefined();
});

test.each([
  [3, 1, ['num_replicas']],
  [3, 5, []],
  [1, 1, []],
])('of a stream that had %i replicas and has %i, changed is %j', (had, has, fields) => {
  for (const spec of streamSpecs(spaceNames('main'))) {
    const config = { ...spec.config, num_replicas: has };
    expect(changedFields(spec, config, { isReplicated: had > 1 })).toEqual(fields);
  }
});
