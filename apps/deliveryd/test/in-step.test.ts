import type { FanOut } from '@plane3/fan-out';
import type { Reader } from '@plane3/reader';
import { expect, test, vi } from 'vitest';
import { keepInStep } from '../src/in-step.ts';

test.each([
  [255, 5_000, undefined],
  [256, 1_023, 512],
  [256, 1_024, 64],
])(
  '%d members there and %d spent copies: fan-out has %s open',
  (membersThere, spentCopies, open) => {
    const fanOut = { onCursor: (moved: () => void) => moved(), limitCopies: vi.fn() };
    keepInStep(fanOut as unknown as FanOut, { membersThere, spentCopies } as Reader);
    expect(fanOut.limitCopies).toHaveBeenCalledExactlyOnceWith(open);
  },
);
