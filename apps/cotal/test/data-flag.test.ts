import { expect, test } from 'vitest';
import { parseData } from '../src/data-flag.ts';

test.each(['{"id":1234567890123456789}', '["\\\\",-9007199254740993]', '-1E999', '{'])(
  '--data %s is refused',
  (text) => expect(() => parseData(text)).toThrow(expect.objectContaining({ code: 'usage' })),
);

test.each(['"\\"1234567890123456789"', '[9007199254740992,0,6e23,0.1234567890123456789]'])(
  '--data %s is taken',
  (text) => expect(parseData(text)).toEqual(JSON.parse(text)),
);
