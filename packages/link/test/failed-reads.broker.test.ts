// A broker whose disk fails a read answers that there is no such message (ADR 101).
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import {
  Bucket,
  JetStreamApi,
  provedLastOf,
  provedNextOf,
  readBucket,
  readPage,
} from '@plane3/link';
import { done } from '@plane3/protocol';
import { failReads } from '@plane3/testkit';
import { expect, onTestFinished, test, vi } from 'vitest';
import { broker, createBucket, createStream, link, text, utf8 } from './support/links.ts';

const PAGE = { entries: 10, bytes: 1 << 20 };

async function unreadable() {
  const nats = await broker();
  const first = await link(nats.url);
  await createBucket(first, 'b');
  for (const key of 'xy') await new Bucket(first, undefined, 'b').put(key, utf8(key));
  await nats.kill('SIGTERM');
  await nats.restart();
  const mend = failReads(nats.store, 'KV_b');
  const l = await link(nats.url);
  const api = new JetStreamApi(l);
  for (const seq of [1, 2]) await api.atSeq('KV_b', seq);
  expect(await api.atSeq('KV_b', 1)).toEqual(done(undefined));
  return { l, api, mend, bucket: new Bucket(l, undefined, 'b') };
}

test('no row, page or view takes a failed read for absence, and each has it all afterwards', async () => {
  const { l, api, mend, bucket } = await unreadable();
  const page = (subject: string) => readPage(api, { stream: 'KV_b', subject, seq: 1 }, PAGE);
  const reads = () =>
    Promise.all([
      bucket.get('x'),
      provedNextOf(api, 'KV_b', '>', 2),
      page('$KV.b.x'),
      page('>'),
      readBucket(l, 'b', { parse: text }),
      readBucket(l, 'b', { parse: text, keyFilter: 'y' }),
    ]);
  expect((await reads()).map((o) => o.kind)).toEqual(Array(6).fill('unknown'));
  expect(await bucket.get('z')).toEqual(done(undefined));
  mend();
  expect((await reads()).map((o) => o.kind === 'done' && o.value)).toMatchObject([
    { revision: 1 },
    { seq: 2 },
    { nextSeq: 2, complete: true },
    { nextSeq: 3, complete: true },
    { size: 2 },
    { size: 1 },
  ]);
  expect(await provedNextOf(api, 'KV_b', '>', 3)).toEqual(done(undefined));
});

test('a removal that fails so does not say that the message was not there', async () => {
  const { api } = await unreadable();
  for (const seq of [1, 2]) expect((await api.deleteSeq('KV_b', seq)).kind).not.toBe('done');
});

test('a damaged message, which is counted and not given either, holds up nobody', async () => {
  const nats = await broker();
  const first = await link(nats.url);
  await createStream(first, 'S', { subjects: ['s.>'] });
  const bodies = ['s.a.x whole', 's.a.x flipped', 's.b flipped', 's.a.x.y whole', 's.c whole'];
  for (const body of bodies)
    await first.nc.request(body.split(' ')[0] ?? '', body, { timeout: 30_000 });
  await nats.kill('SIGTERM');
  const file = path.join(nats.store, 'jetstream/$G/streams/S/msgs/1.blk');
  writeFileSync(file, readFileSync(file, 'latin1').replaceAll('flipped', 'flopped'), 'latin1');
  await nats.restart();
  const api = new JetStreamApi(await link(nats.url));
  expect(await api.hasSubject('S', 's.b')).toEqual(done(true));
  expect(await provedLastOf(api, 'S', 's.b')).toEqual(done(undefined));
  expect(await provedLastOf(api, 'S', 's.*.x')).toMatchObject(done({ seq: 1 }));
  expect(await provedNextOf(api, 'S', 's.a.x', 2)).toEqual(done(undefined));
  const page = await readPage(api, { stream: 'S', subject: 's.b', seq: 1 }, PAGE);
  expect(page).toMatchObject(done({ complete: true }));
  expect(await api.deleteSeq('S', 3)).toEqual(done(false));
});

test('a row that reads as absent, and is not, is replaced all the same', async () => {
  const l = await link((await broker()).url);
  await createBucket(l, 'b');
  const bucket = new Bucket(l, undefined, 'b');
  await bucket.put('x', utf8('old'));
  const reads = vi.spyOn(JetStreamApi.prototype, 'lastOf').mockResolvedValue(done(undefined));
  onTestFinished(() => reads.mockRestore());
  expect(await bucket.replace('x', utf8('new'))).toEqual(done(2));
});
