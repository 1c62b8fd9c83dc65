import type { Link } from '@plane3/link';
import { done, type Outcome, refused, unknown } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { onceFormed, onceReady } from '../src/once-ready.ts';

const LATE = unknown('timeout');

test.each([
  ['answers late', true, [LATE, LATE, done(1)], 3],
  ['does not answer', true, [LATE, LATE, LATE, done(1)], 3],
  ['refuses', true, [refused('rejected'), done(1)], 1],
  ['is away', false, [LATE, done(1)], 1],
])('how often a single broker is asked that %s', async (_, connected, answers, times) => {
  for (const once of [onceReady, onceFormed]) {
    let asked = 0;
    const ask = async () => answers[asked++] as Outcome<number>;
    expect(await once({ connected, isClustered: false } as Link, ask)).toBe(answers[times - 1]);
    expect(asked).toBe(times);
  }
});
