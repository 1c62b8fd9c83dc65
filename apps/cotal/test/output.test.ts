import { expect, it, onTestFinished, vi } from 'vitest';
import { Output, printable, widthOf } from '../src/output.ts';

it('shows what others wrote without letting it steer the terminal', () => {
  expect(printable('plain, \u00e4 \u4f60\tand\nlines')).toBe('plain, \u00e4 \u4f60\tand\nlines');
  expect(printable('\u001b[31mred\u001b]0;title\u0007')).toBe('\\x1b[31mred\\x1b]0;title\\x07');
  expect(printable('\r\u009b2J')).toBe('\\x0d\\x9b2J');
});

it.each(['data', 'line'] as const)(
  '--json (%s) keeps every character, and none of them steers a terminal or ends a line',
  (way) => {
    const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
    onTestFinished(() => write.mockRestore());
    const all = Array.from({ length: 0x10000 }, (_, code) => String.fromCharCode(code)).join('');
    const value = { '\u009b': all, behindBackslash: '\\\u0085' };
    void new Output({ json: true, quiet: false })[way](value, () => '');
    const text = String(write.mock.calls[0]?.[0]);
    expect(JSON.parse(text)).toEqual(value);
    expect(text.match(/[\p{Cc}\u2028\u2029]/gu)).toEqual(['\n']);
  },
);

it('a terminal without a size is none: nothing turns there, and no table is cut', () => {
  expect(widthOf({ isTTY: true, columns: 80 })).toBe(80);
  expect(widthOf({ isTTY: true, columns: 0 })).toBeUndefined();
  expect(widthOf({ isTTY: false, columns: 80 })).toBeUndefined();
  expect(widthOf({})).toBeUndefined();
});
