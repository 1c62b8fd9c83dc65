import {
  createPrivateKey,
  createPublicKey,
  type KeyObject,
  randomBytes,
  sign,
  verify,
} from 'node:crypto';

/** What stands before the 32 bytes of a private Ed25519 key in its DER form. */
const PRIVATE_HEAD = Buffer.from('302e020100300506032b657004220420', 'hex');
const KEY_BYTES = 32;
const KIND = { kty: 'OKP', crv: 'Ed25519' };

const textOf = (key: Uint8Array): string => Buffer.from(key).toString('base64url');

/** Not as a JWK: that must hold the public half too. */
export const privateKeyOf = (seed: Uint8Array): KeyObject =>
  createPrivateKey({ key: Buffer.concat([PRIVATE_HEAD, seed]), format: 'der', type: 'pkcs8' });

const publicKeyOf = (key: Uint8Array): KeyObject =>
  createPublicKey({ key: { ...KIND, x: textOf(key) }, format: 'jwk' });

/**
 * What the token library uses of `tweetnacl`, by the platform's own signatures. The programs are
 * bundled with it in that place (tsup.app.config.ts): the pure JavaScript takes 10 ms for each of
 * the dozens of keys and tokens that a start looks at.
 */
export default {
  randomBytes: (length: number): Uint8Array => new Uint8Array(randomBytes(length)),
  sign: {
    detached: Object.assign(
      (message: Uint8Array, secretKey: Uint8Array): Uint8Array =>
        new Uint8Array(sign(null, message, privateKeyOf(secretKey.subarray(0, KEY_BYTES)))),
      {
        verify: (message: Uint8Array, signature: Uint8Array, publicKey: Uint8Array): boolean =>
          verify(null, message, publicKeyOf(publicKey), signature),
      },
    ),
    keyPair: {
      /** As there, the secret key is the seed and the public key. */
      fromSeed: (seed: Uint8Array): { publicKey: Uint8Array; secretKey: Uint8Array } => {
        const { x = '' } = privateKeyOf(seed).export({ format: 'jwk' });
        const publicKey = new Uint8Array(Buffer.from(x, 'base64url'));
        return { publicKey, secretKey: Buffer.concat([seed, publicKey]) };
      },
    },
  },
};
