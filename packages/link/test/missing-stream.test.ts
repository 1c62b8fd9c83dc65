import { done, refused, unknown } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { doubtMissing, type ListingApi } from '../src/missing-stream.ts';

const [NOT_FOUND, DENIED] = [refused('not-found'), refused('permission-denied')];
const listOf = (streams: string[] | null, total = streams?.length ?? 0) => done({ streams, total });

test.each([
  ['it is listed', listOf(['A', 'S']), NOT_FOUND, 'unknown'],
  ['others are listed', listOf(['A', 'SS']), undefined, 'refused'],
  ['none is listed', listOf(null), undefined, 'refused'],
  ['nobody leads the cluster', unknown('timeout'), NOT_FOUND, 'unknown'],
  ['it is on a later page', listOf(['A'], 2), done(undefined), 'unknown'],
  ['it is on no page', listOf(['A'], 2), NOT_FOUND, 'refused'],
  ['the list is denied, and a read finds it', DENIED, done(undefined), 'unknown'],
  ['the list is denied, and a read is not answered', DENIED, unknown('timeout'), 'unknown'],
  ['the list is denied, and a read misses it', DENIED, NOT_FOUND, 'refused'],
  ['both are denied', DENIED, DENIED, 'refused'],
])('a broker of a cluster finds no stream, and %s', async (_, list, read, kind) => {
  const api = { isClustered: true, call: async () => list, atSeq: async () => read } as ListingApi;
  const o = await doubtMissing(api, 'S', NOT_FOUND);
  expect(o).toMatchObject(kind === 'refused' ? NOT_FOUND : { kind });
});

test('a single broker is believed', () => {
  expect(doubtMissing({ isClustered: false } as ListingApi, 'S', NOT_FOUND)).toBe(NOT_FOUND);
});
