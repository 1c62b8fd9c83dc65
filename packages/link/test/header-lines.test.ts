import { headers } from '@nats-io/nats-core';
import { MsgHdrsImpl } from '@nats-io/nats-core/internal';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import '../src/client-internals.ts';
import { readHeaderLines } from '../src/header-lines.ts';

const blockOf = (lines: readonly string[], status = 'NATS/1.0'): Buffer =>
  Buffer.from([status, ...lines, '', ''].join('\r\n'));

test('what the client writes is read as it was', async () => {
  const name = fc.constantFrom('A', 'a', 'Nats-Msg-Id', '__proto__', '~');
  const value = fc.string({ unit: fc.constantFrom('x', ' ', ':', 'ü', '\u2028'), maxLength: 30 });
  const pairs = fc.array(fc.tuple(name, value), { minLength: 1, maxLength: 128, size: 'max' });
  await fc.assert(
    fc.property(pairs, fc.boolean(), (all, isStatus) => {
      const written = (isStatus ? headers(409, 'Consumer Deleted') : headers()) as MsgHdrsImpl;
      for (const [k, v] of all) written.append(k, v);
      expect(MsgHdrsImpl.decode(written.encode())).toEqual(written);
      expect(readHeaderLines(written.encode()).isWhole).toBe(true);
    }),
  );
});

test.each([129, 130, 100_000])('of %i lines 64 are read at each end', (count) => {
  const names = Array.from({ length: count }, (_, n) => `Name-${n}`);
  const { values, isWhole } = readHeaderLines(blockOf(names.map((name) => `${name}: x`)));
  expect([...values.keys()]).toEqual([...names.slice(0, 64), ...names.slice(-64)]);
  expect(isWhole).toBe(false);
});

test.each(['no colon', ': no name', 'a b: c', 'ü: c', 'a: b\nc: d', 'a: b\rc'])(
  'a line that no client writes is left out, and that is said: %j',
  (line) => {
    const { values, isWhole } = readHeaderLines(blockOf(['A: 1', line, 'B: 2']));
    expect([[...values.keys()], isWhole]).toEqual([['A', 'B'], false]);
  },
);

test('whatever a sender has written, what the broker adds behind it is read', async () => {
  const piece = fc.constantFrom('\r\n', '\r', '\n', 'a:', ' ', '\xff', '1', '\r\n'.repeat(200));
  await fc.assert(
    fc.property(fc.array(piece, { size: 'large' }), (pieces) => {
      const block = Buffer.from(`NATS/1.0${pieces.join('')}\r\nNats-Stream: S\r\n\r\n`, 'latin1');
      expect(MsgHdrsImpl.decode(block).last('Nats-Stream')).toBe('S');
    }),
  );
});
