import type { Agent } from '@plane3/space/nats';
import { expect, test } from 'vitest';
import { changedSince } from '../src/backup/keys.ts';

const lifecycle = { owner: 'local', actor: 'lee', uid: 'u'.repeat(26) };
const NOW_MS = 100;

test.each([
  ['nothing has happened', { a: 200 }, 'a', [], undefined],
  ['its key has expired, and was renewed', { a: 50 }, 'a', [], undefined],
  ['that too, behind a change before the backup', { a: 200, b: 50 }, 'b', ['a'], undefined],
  ['it got another key for a lost file', { a: 200 }, 'b', [], undefined],
  ['it was retired', { a: 200 }, undefined, ['a'], []],
  ['it was changed', { a: 200 }, 'b', ['a'], ['b']],
  ['it was changed, and had an expired key too', { a: 50, b: 200 }, 'c', ['b'], ['c']],
  ['it was changed once its key had expired', { a: 50 }, 'b', [], ['b']],
])('which keys a restore revokes where %s', (_, ends, filed, revoked, newer) => {
  const keys = Object.entries(ends).map(([key, expiresAt]) => ({ key, expiresAt }));
  const agent = { lifecycle, row: { keys } } as unknown as Agent;
  const issued = filed === undefined ? [] : [{ lifecycle, publicKey: filed, expiresAtMs: 300 }];
  const until = Object.fromEntries(revoked.map((key) => [key, 1]));
  const [found] = changedSince([agent], issued, until, NOW_MS);
  expect(found?.newer.map((k) => k.publicKey)).toEqual(newer);
});
