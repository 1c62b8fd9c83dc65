import { expect, test } from 'vitest';
import { KeysLetIn } from '../src/keys-let-in.ts';

/** Behind looks, each of which finds these keys revoked and these brokers away. */
function after(...looks: (readonly [keys: string, away: string])[]): KeysLetIn {
  const letIn = new KeysLetIn();
  for (const [keys, away] of looks) {
    letIn.away([...away], [...keys]);
    letIn.revoked([...keys]);
  }
  return letIn;
}

// biome-ignore format: a table
test.each([
  ['no broker is away', '', [['a', ''], ['a', ''], ['ab', '']]],
  ['one stays away', '', [['a', ''], ['a', ''], ['ab', '1']]],
  ['one was away, and nothing was revoked then', '', [['a', ''], ['a', ''], ['a', '1'], ['a', '']]],
  ['one was away at a revocation', 'b', [['a', ''], ['a', ''], ['ab', '1'], ['ab', '']]],
  ['it was missed only at the next look', 'b', [['a', ''], ['ab', ''], ['ab', '1'], ['ab', '']]],
  ['the key came just before its return', 'b', [['a', ''], ['a', ''], ['a', '1'], ['ab', '']]],
  ['one is back and another away', 'b', [['a', ''], ['a', ''], ['ab', '1'], ['ab', '2']]],
  ['one was away at the first look', 'ab', [['ab', '1'], ['ab', '']]],
] as const)('where %s, pulls are ended for “%s”', (_, keys, looks) => {
  expect(after(...looks).take()).toEqual([...keys]);
});

test('each is taken once, and a new one a look later', () => {
  const letIn = after(['a', '']);
  letIn.add(['a', 'b']);
  expect([letIn.take(), letIn.take(), letIn.isAny]).toEqual([['a'], [], true]);
  letIn.revoked(['a', 'b']);
  expect([letIn.take(), letIn.isAny]).toEqual([['b'], false]);
});
