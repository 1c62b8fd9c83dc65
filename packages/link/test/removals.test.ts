import { done, refused } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { JetStreamApi } from '../src/api.ts';
import { NO_LEADER } from '../src/api-answers.ts';
import { API_CODE } from '../src/api-codes.ts';
import { deletedDespite } from '../src/removals.ts';

const NONE = done(undefined);
const DENIED = refused('permission-denied', 'a read');
const NOBODY_LEADS = { code: 503, err_code: API_CODE.noLeader, description: '' };

const apiOf = (at: unknown, next: unknown, hasAny: boolean) =>
  ({
    purge: JetStreamApi.prototype.purge,
    call: async () => NO_LEADER,
    atSeq: async () => at,
    nextOf: async () => next,
    lastOf: async () => next,
    hasSubject: async () => done(hasAny),
  }) as unknown as JetStreamApi;

test.each([
  ['is gone', 'done', NONE, done({ seq: 6 })],
  ['is there', 'unknown', done({ seq: 5 }), done({ seq: 5 })],
  ['cannot be asked for', 'unknown', NO_LEADER, NO_LEADER],
  ['may not be read', 'unknown', DENIED, DENIED],
  ['is counted and not given', 'unknown', NONE, NONE],
])('a removal is told "no leader", and its message %s: %s', async (_, kind, at, next) => {
  const api = apiOf(at, next, true);
  expect(await deletedDespite(api, 'S', 5, NOBODY_LEADS)).toMatchObject({ kind });
  expect(await api.purge('S', { subject: 's', upToSeq: 6 })).toMatchObject({ kind });
});

test('an empty subject needs no right to read, and proves only a purge with a bound', async () => {
  const api = apiOf(DENIED, DENIED, false);
  expect(await api.purge('S', { subject: 's', upToSeq: 6 })).toEqual(done(0));
  expect(await api.purge('S', { subject: 's' })).toBe(NO_LEADER);
});
