import { type JetStreamApi, NO_LEADER } from '@plane3/link';
import { done, type LifecycleKey, spaceNames } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { NatsEntryStore } from '../src/nats/entry-store.ts';

const MEMBER = `local.mia.${'a'.repeat(26)}` as LifecycleKey;
const NONE = done(undefined);

test.each([
  ['is gone', 'done', NONE, done({ seq: 6 })],
  ['is there', 'unknown', done({ seq: 5 }), done({ seq: 5 })],
  ['cannot be asked for', 'unknown', NO_LEADER, NO_LEADER],
  ['is counted and not given', 'unknown', NONE, NONE],
])('a removal is told "no leader", and its entry %s: %s', async (_, kind, at, next) => {
  const api = {
    deleteSeq: async () => NO_LEADER,
    purge: async () => NO_LEADER,
    atSeq: async () => at,
    nextOf: async () => next,
    lastOf: async () => next,
    hasSubject: async () => done(true),
  } as unknown as JetStreamApi;
  const store = new NatsEntryStore({ api, names: spaceNames('main') });
  expect([await store.remove(5), await store.removeBelow(MEMBER, 6)]).toMatchObject([
    { kind },
    { kind },
  ]);
});
