import type { StreamCopy } from '@plane3/space';
import { expect, test } from 'vitest';
import { requireTaken } from '../src/backup/needs.ts';

const [large, small, earlier] = ['LARGE', 'SMALL', 'EARLIER'].map((name) => ({ name })) as [
  StreamCopy,
  StreamCopy,
  StreamCopy,
];
const needs = new Map([
  [large, { versionMin: '2.15.0', payloadBytesMin: 3_000_000 }],
  [small, { versionMin: '2.15.0', payloadBytesMin: 10 }],
  [earlier, undefined],
]);
const on = (serverVersion: string, maxPayload: number, copies: StreamCopy[]) => () =>
  requireTaken({ serverVersion, maxPayload }, 'external', needs, copies);

test('a broker is refused for what it would refuse of the copies that it is to get', () => {
  expect(on('2.14.0', 4e6, [earlier, small])).toThrow('2.14.0 cannot read the copy of SMALL');
  expect(on('2.15.1', 2_999_999, [small, large])).toThrow('LARGE has a message of 3000000 bytes');
  expect(on('2.14.0', 10, [earlier])).not.toThrow();
  expect(on('2.15.1', 10, [earlier, small])).not.toThrow();
  expect(on('2.100.0', 3_000_000, [large])).not.toThrow();
});
