// Our reading of a copy, against what a real broker has packed.
import { randomBytes } from 'node:crypto';
import { JetStreamApi, type Link, openLink, Publisher } from '@plane3/link';
import { failureIn, needsOf } from '@plane3/space';
import { copyOut } from '@plane3/space/nats';
import { failReads, type NatsProc, startNats } from '@plane3/testkit';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { unpackS2 } from '../src/s2.ts';
import { PLAIN } from './support/broker.ts';

/** Of each kind that packs differently; some reach over several blocks. */
const repeated = (bytes: number, period: number) => Buffer.alloc(bytes, randomBytes(period));
const words = Array.from({ length: 3_000 }, (_, i) => randomBytes(2 + (i % 90)));
const BODIES = [
  Buffer.alloc(0),
  randomBytes(1_500_000),
  ...[1, 3, 40, 3_000, 70_000].flatMap((period) =>
    [5, 100, 2_000, 400_000].map((more) => repeated(period + more, period)),
  ),
  Buffer.concat(Array.from({ length: 20_000 }, (_, i) => words[(i * i) % 2_999] as Buffer)),
  Buffer.from(JSON.stringify(Array.from({ length: 9_000 }, (_, i) => ({ id: i, text: 'alike' })))),
  repeated(3_000_000, 7),
];
const HEADER_BLOCK = 'NATS/1.0\r\nA: b\r\n\r\n';

let nats: NatsProc;
let link: Link;
let copy: Buffer;
beforeAll(async () => {
  nats = await startNats({ config: 'max_payload: 4MB' });
  link = await openLink({ name: 'copies', servers: [nats.url], transport: PLAIN });
  const api = new JetStreamApi(link);
  await api.call('STREAM.CREATE.S', { name: 'S', subjects: ['s.>'] });
  await api.consumerCreate('S', { durable_name: 'c' });
  const publisher = new Publisher(link, { timeoutMs: 30_000 });
  for (const body of BODIES) await publisher.publish(`s.${'x'.repeat(200)}`, body, [['A', 'b']]);
  publisher.close();
  const pieces: Uint8Array[] = [];
  await copyOut(link, 'S', (p) => pieces.push(p.slice()));
  copy = Buffer.concat(pieces);
});
afterAll(async () => {
  await link.close();
  await nats.stop();
});

function* cut(bytes: Buffer, size: number): Generator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

test.each([4_099, 1 << 30])('every body is unpacked as it was, from pieces of %i', (size) => {
  const unpacked = Buffer.concat([...unpackS2(cut(copy, size))]);
  expect(BODIES.map((body) => unpacked.includes(body))).not.toContain(false);
});

test('a copy needs room for its largest message, unless it is of a broker before 2.15', () => {
  const needs = { versionMin: '2.15.0', payloadBytesMin: 3_000_000 + HEADER_BLOCK.length };
  const isEarlier = /^2\.1[234]\./.test(link.serverVersion);
  expect(needsOf([copy])).toEqual(isEarlier ? undefined : needs);
});

test('what cannot be read is left to the broker', () => {
  for (const bytes of [copy.subarray(0, copy.length / 2), randomBytes(100_000), Buffer.alloc(0)])
    expect(needsOf([bytes])).toBeUndefined();
});

test('a copy of files that cannot be read fails, or says so in itself; a whole one does not', async () => {
  expect(failureIn([copy])).toBeUndefined();
  await link.close();
  await nats.kill('SIGTERM');
  await nats.restart();
  link = await openLink({ name: 'copies', servers: [nats.url], transport: PLAIN });
  failReads(nats.store, 'S');
  const pieces: Uint8Array[] = [];
  const o = await copyOut(link, 'S', (p) => pieces.push(p.slice()));
  expect(o.kind === 'unknown' ? o.cause : failureIn(pieces)).toContain('.blk');
});
