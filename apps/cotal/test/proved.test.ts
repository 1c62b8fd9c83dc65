import { refused } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { proved } from '../src/proved.ts';

test.each([
  ['store-full', 'store-full'],
  ['conflict', 'conflict'],
  ['not-found', 'stream-missing'],
  ['rejected', 'failed-precondition'],
])('the refusal %s is told as %s, with the advice for that', (reason, code) => {
  expect(() => proved(refused(reason))).toThrow(expect.objectContaining({ code }));
});
