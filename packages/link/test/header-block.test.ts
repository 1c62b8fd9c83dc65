import { SharedHeaders } from '@plane3/link';
import { keptBytesEach } from '@plane3/testkit';
import { expect, test } from 'vitest';
import { headerBlock, type MessageHeaders, messageHeaders } from '../src/header-block.ts';

test('shared headers keep nothing of the bodies that were made between them', () => {
  const bodyBytes = 2_000;
  const bytes = keptBytesEach(4_000, (seq) => {
    Buffer.allocUnsafe(bodyBytes);
    return SharedHeaders.of([['Cotal-Seq', String(seq)]]);
  });
  expect(bytes).toBeLessThan(bodyBytes / 4);
});

test.each([
  ['a', 'b'],
  ['é€😀', 'b'],
  ['a', 'é€😀'],
  ['ÿ', 'é'],
])('a block is UTF-8 and as long as it says: %s, %s', (shared, own) => {
  const headers = messageHeaders(SharedHeaders.of([['S', shared]]), [['O', own]]) as MessageHeaders;
  const block = Buffer.from(`NATS/1.0\r\nS: ${shared}\r\nO: ${own}\r\n\r\n`);
  expect(headerBlock(headers)).toEqual(block);
  expect(headers.bytes).toBe(block.length);
});
