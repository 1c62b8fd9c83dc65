import { generateKeyPairSync, sign } from 'node:crypto';
import { createRequire } from 'node:module';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { type FrameSigner, frameSignerOf, type Sodium } from '../src/frame-signer.ts';

const { privateKey } = generateKeyPairSync('ed25519');
const sodium: Sodium = createRequire(import.meta.url)('sodium-native');

const signsAsNode = (signer: FrameSigner, key = privateKey): void =>
  fc.assert(
    fc.property(fc.string({ unit: 'binary', maxLength: 5_000, size: 'max' }), (text) => {
      expect(signer.sign(text)).toBe(sign(null, Buffer.from(text), key).toString('base64'));
    }),
    { numRuns: 25 },
  );

test('libsodium signs where it is installed, for each key what Node would', () => {
  const keys = Array.from({ length: 3 }, () => generateKeyPairSync('ed25519').privateKey);
  for (const [key, signer] of keys.map((k) => [k, frameSignerOf(k)] as const)) {
    expect(signer.by).toBe('libsodium');
    signsAsNode(signer, key);
  }
});

const fail = (): never => {
  throw new Error('no');
};

test.each<[string, () => Sodium]>([
  ['is not there', fail],
  ['has other functions', () => ({}) as Sodium],
  ['makes no key', () => ({ ...sodium, crypto_sign_seed_keypair: () => {} })],
  ['fails to sign', () => ({ ...sodium, crypto_sign_detached: fail })],
  ['signs wrongly', () => ({ ...sodium, crypto_sign_detached: (into) => void into.fill(7) })],
])('Node signs where libsodium %s', (_, load) => {
  const signer = frameSignerOf(privateKey, load);
  expect(signer.by).toBe('node');
  signsAsNode(signer);
});
