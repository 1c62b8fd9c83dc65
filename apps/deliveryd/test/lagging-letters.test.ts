import type { JetStreamApi, ProvingApi } from '@plane3/link';
import { deadPostSubject, done } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { DeadLetterBook } from '../src/dead-letters.ts';
import { NAMES } from './world.ts';

test('a list of dead letters ends where the leader says, not where a replica that lags does', async () => {
  const letters = [1, 2].map((seq) => ({
    subject: deadPostSubject(NAMES.prefix),
    seq,
    time: new Date(0).toISOString(),
    body: new Uint8Array(1),
    header: () => undefined,
    bytes: 0,
    headerNames: () => [],
  }));
  const api: Pick<JetStreamApi, 'batchOf'> & ProvingApi = {
    isClustered: false,
    streamInfo: () => expect.unreachable(),
    hasSubject: async () => done(true),
    lastOf: async () => done(letters.at(-1)),
    batchOf: async (_stream, _subject, fromSeq) =>
      done({ messages: letters.slice(fromSeq - 1, 1), complete: true }),
    nextOf: async (_stream, _subject, fromSeq) => done(letters[fromSeq - 1]),
  };
  const parts = { api, names: NAMES } as ConstructorParameters<typeof DeadLetterBook>[0];
  expect(await new DeadLetterBook(parts).list({}, 0, 10)).toMatchObject(
    done({ letters: [{ id: 1 }, { id: 2 }] }),
  );
});

test('letters that the disk does not give back are neither "not found" nor gone with a leave', async () => {
  const none = async () => done(undefined);
  const api = { atSeq: none, nextOf: none, lastOf: none, hasSubject: async () => done(true) };
  const parts = { api, names: NAMES, reader: { dispose: async () => done(0) } };
  const book = new DeadLetterBook(parts as never);
  const left = book.dispose({ member: 'local.bob.u', reason: 'retired' });
  expect([(await book.drop(1)).kind, (await left).kind]).toEqual(['unknown', 'unknown']);
});
