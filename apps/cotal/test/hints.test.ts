import { ERRORS } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { located, named } from '../src/hints.ts';
import { unknownCommands } from './command-lines.ts';

test('S84 a printed command names the mesh that it is about, wherever it stands in the text', () => {
  const place = { space: 'main', root: '/srv/a mesh' };
  const told = "--space main --root '/srv/a mesh'";
  for (const [text, runnable] of [
    ['cotal up', `cotal up ${told}`],
    [
      'renew it: cotal up, or: cotal agent renew NAME',
      `renew it: cotal up ${told}, or: cotal agent renew NAME ${told}`,
    ],
    ['cotal down && cotal up --wait', `cotal down ${told} && cotal up --wait ${told}`],
    ['“cotal up” starts it again', `“cotal up ${told}” starts it again`],
    [
      'cotal agent set a --write CH (the whole list)',
      `cotal agent set a --write CH ${told} (the whole list)`,
    ],
    ['cotal up --root /x', 'cotal up --root /x --space main'],
    ['cotal up --server a:1,b:2, or not', `cotal up --server a:1,b:2 ${told}, or not`],
    ['look at its log.', 'look at its log.'],
  ] as const)
    expect(located(text, place)).toBe(runnable);
  expect(located('cotal up', {})).toBe('cotal up');
  expect(located('cotal down && cotal restore DIR --older', { server: 'nats://a,nats://b' })).toBe(
    "cotal down && cotal restore DIR --older --server 'nats://a,nats://b'",
  );
});

test('every command that the error catalogue names can be typed', () => {
  for (const [code, { help }] of Object.entries(ERRORS))
    expect(unknownCommands(located(help, { space: 'main' })), code).toEqual([]);
});

test('only the name of an agent is filled in, and only with one', () => {
  const hint = 'cotal up --space NAME, or: cotal agent renew NAME';
  expect(named(hint, 'local.bob')).toBe('cotal up --space NAME, or: cotal agent renew bob');
  for (const no of [undefined, 'a; b', 'other.bob']) expect(named(hint, no)).toBe(hint);
});
