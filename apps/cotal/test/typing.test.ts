import type { Command, Option } from 'commander';
import { expect, test } from 'vitest';
import { duration, numbered } from '../src/commands/verb.ts';
import { candidates } from '../src/completion.ts';
import { EXAMPLES } from '../src/examples.ts';
import { program } from '../src/program.ts';
import { unknownCommands } from './command-lines.ts';

const WHOLE = program(() => {});
const names = () => ['alice', 'bob'];
const complete = (line: string): string[] => candidates(WHOLE, line.split(' ').slice(1), names);

const verbsOf = (c: Command, words: string[] = []): string[] =>
  c.commands.length === 0
    ? [words.join(' ')]
    : c.commands.flatMap((sub) => verbsOf(sub, [...words, sub.name()]));

test('every verb shows examples that can be typed', () => {
  const verbs = verbsOf(WHOLE).filter((v) => v !== 'complete');
  expect(verbs.filter((v) => !(v in EXAMPLES))).toEqual([]);
  expect(Object.keys(EXAMPLES).filter((v) => !verbs.includes(v))).toEqual([]);
  for (const [verb, lines] of Object.entries(EXAMPLES))
    for (const line of lines) {
      expect(line).toMatch(new RegExp(`^cotal ${verb}\\b`));
      const typed = line.replace(/ > .*$/, '').replaceAll('"', '');
      expect(unknownCommands(typed), line).toEqual([]);
    }
});

test('the default of a duration is shown as one would type it', () => {
  const optionsOf = (c: Command): readonly Option[] => [
    ...c.options,
    ...c.commands.flatMap(optionsOf),
  ];
  const timed = optionsOf(WHOLE).filter(
    (o) => o.parseArg === duration && o.defaultValue !== undefined,
  );
  expect(timed.length).toBeGreaterThan(0);
  for (const o of timed) {
    expect(o.defaultValueDescription, o.flags).toMatch(/[smh]$/);
    expect(duration(o.defaultValueDescription ?? '')).toBe(o.defaultValue);
  }
});

test('a word that is no number is refused by name', () => {
  expect(numbered('12')).toBe(12);
  for (const text of ['abc', '', '0', '-1', '1.5', '1e99'])
    expect(() => numbered(text)).toThrow(expect.objectContaining({ code: 'usage' }));
});

test('an inbox that is followed confirms what it shows', async () => {
  const typed = ['inbox', '--as', 'bob', '--follow', '--peek'];
  await expect(program(() => {}).parseAsync(typed, { from: 'user' })).rejects.toMatchObject({
    code: 'commander.conflictingOption',
  });
});

test.each(WHOLE.commands.filter((c) => c.commands.length > 0).map((c) => c.name()))(
  'a mistyped verb of %s is refused as such, also where there is a default',
  async (group) => {
    await expect(program(() => {}).parseAsync([group, 'rotate'], { from: 'user' })).rejects.toThrow(
      "unknown command 'rotate'",
    );
  },
);

test('words complete to what may stand there', () => {
  expect(complete('cotal age')).toEqual(['agent']);
  expect(complete('cotal agent re')).toEqual(['renew', 'retire']);
  expect(complete('cotal agent retire b')).toEqual(['bob']);
  expect(complete('cotal inbox --as a')).toEqual(['alice']);
  expect(complete('cotal inbox --as alice --pe')).toEqual(['--peek']);
  expect(complete('cotal channel set lobby --class ')).toEqual(['live', 'durable']);
  expect(complete('cotal backup ')).toEqual([]); // a folder: the shell's own affair
  expect(complete('cotal ')).not.toContain('complete');
});
