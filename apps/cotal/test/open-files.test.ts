import { expect, test } from 'vitest';
import { connectionsMax } from '../src/open-files.ts';

test.each([
  ['Max open files            1024                 4096                 files', 3_072],
  ['Max open files            1024                 1048576              files', 65_536],
  ['', 65_536],
])('“%s” allows %i connections', (line, count) => {
  expect(connectionsMax(`Max processes  10  20  processes\n${line}`)).toBe(count);
});
