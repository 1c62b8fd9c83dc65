import { createHash, createPublicKey, generateKeyPairSync, verify } from 'node:crypto';
import { Bucket, JetStreamApi, type Link, openLink, Publisher } from '@plane3/link';
import { bucketStream, signedText } from '@plane3/protocol';
import { type NatsProc, startNats } from '@plane3/testkit';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { AHEAD, loadServeKey, ServeKey } from '../src/serve-key.ts';
import { must } from './world.ts';

const BUCKET = 'cotal_state_main';
let nats: NatsProc;
let link: Link;
let publisher: Publisher;
beforeAll(async () => {
  nats = await startNats();
  link = await openLink({ name: 'test', servers: [nats.url], transport: { kind: 'plain' } });
  publisher = new Publisher(link);
});
afterAll(async () => {
  publisher.close();
  await link.close();
  await nats.stop();
});
beforeEach(async () => {
  const api = new JetStreamApi(link);
  const name = bucketStream(BUCKET);
  await api.call(`STREAM.DELETE.${name}`);
  const subjects = [`$KV.${BUCKET}.>`];
  must(await api.call(`STREAM.CREATE.${name}`, { name, subjects, storage: 'file' }));
});

const load = () => loadServeKey({ link, publisher, bucket: BUCKET });

test('daemons that start together and later have one key between them', async () => {
  const keys = await Promise.all([load(), load(), load()]);
  const later = must(await load());
  expect(new Set(keys.map((k) => must(k).publicText))).toEqual(new Set([later.publicText]));
  expect(later.publicText).toMatch(/^ed25519:[A-Za-z0-9_-]{43}$/);
});

test('a signature verifies over channel, sequence and body, and over nothing else', async () => {
  const key = must(await load());
  const body = new TextEncoder().encode('{"version":1}');
  const entry = { member: 'local.bob.b', incarnation: 'c', seq: 7, generation: 1 };
  const signature = Buffer.from(key.sign({ channel: 'team', body, entry }), 'base64');
  const jwk = { kty: 'OKP', crv: 'Ed25519', x: key.publicText.slice('ed25519:'.length) };
  const publicKey = createPublicKey({ key: jwk, format: 'jwk' });
  const sha = createHash('sha256').update(body).digest('hex');
  const verifies = (channel: string, seq: number, hash = sha): boolean =>
    verify(null, Buffer.from(signedText(channel, seq, hash)), publicKey, signature);
  expect(verifies('team', 7)).toBe(true);
  expect(verifies('team', 8)).toBe(false);
  expect(verifies('team2', 7)).toBe(false);
  expect(
    verifies(
      'team',
      7,
      sha.replace(/./, (c) => (c === '0' ? '1' : '0')),
    ),
  ).toBe(false);
});

const newKey = () => new ServeKey(generateKeyPairSync('ed25519').privateKey);
const POST = { channel: 'team', seq: 7, frame: Buffer.from('{}') };

test('a signature that was made ahead is used by its own key, and by no other', () => {
  const [key, other] = [newKey(), newKey()];
  const entry = { member: 'local.bob.b', incarnation: 'c', seq: POST.seq, generation: 1 };
  const bare = { channel: POST.channel, body: POST.frame, entry };
  const signature = String(key.signAhead(POST, 1, 0));
  expect(key.sign({ ...bare, signature, body: Buffer.from('not read') })).toBe(key.sign(bare));
  expect(other.sign({ ...bare, signature })).toBe(other.sign(bare));
});

test('of a flood only a part is signed ahead, also after a rest, and no large post', () => {
  const key = newKey();
  const { postsMax, withinMs, bytesMax } = AHEAD;
  expect(key.signAhead({ ...POST, frame: Buffer.alloc(bytesMax + 1) }, 1, 0)).toBeUndefined();
  const signedAt = (ms: number, copies = 1) =>
    Array.from({ length: 3 * postsMax }).filter(() => key.signAhead(POST, copies, ms)).length;
  expect([0, withinMs - 1, 100 * withinMs].map((ms) => signedAt(ms))).toEqual([
    postsMax,
    0,
    postsMax,
  ]);
  expect(signedAt(200 * withinMs, 1_000)).toBe(1);
});

test('what is no key is refused and never replaced', async () => {
  const bucket = new Bucket(link, publisher, BUCKET);
  for (const text of ['', '{}', '{"v":1,"alg":"ed25519","privateKey":"AAAA"}']) {
    const revision = must(await bucket.put('serve-key', new TextEncoder().encode(text)));
    await expect(load()).rejects.toMatchObject({ code: 'defect' });
    expect(must(await bucket.get('serve-key'))?.revision).toBe(revision);
  }
});
