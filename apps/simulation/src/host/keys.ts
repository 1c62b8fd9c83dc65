import type { KeyObject } from 'node:crypto';
import { createRequire } from 'node:module';
import { ed25519 } from '@plane3/link';

export type Crypto = typeof import('node:crypto');

/** What stands before the 32 bytes of an Ed25519 key in its DER form (RFC 8410). */
const PRIVATE_DER = Buffer.from('302e020100300506032b657004220420', 'hex');
const SEED_BYTES = 32;

/**
 * Programs make and read keys as ever, but the same ones in each run of a seed. A key that was read
 * once is remembered: reading it takes longer than a message of the broker.
 */
export function simulateKeys(crypto: Crypto, pick: () => number): void {
  const { createPrivateKey, createPublicKey } = crypto;
  const known = new Map<string, KeyObject>();
  const read: Crypto['createPrivateKey'] = (from) => {
    const der = typeof from === 'object' && 'key' in from ? from.key : undefined;
    if (!Buffer.isBuffer(der)) return createPrivateKey(from);
    const text = der.toString('latin1');
    return known.getOrInsertComputed(text, () => createPrivateKey(from));
  };
  const make = (): { readonly privateKey: KeyObject; readonly publicKey: KeyObject } => {
    const der = Buffer.concat([PRIVATE_DER, Buffer.alloc(SEED_BYTES, 1 + pick())]);
    const privateKey = read({ key: der, format: 'der', type: 'pkcs8' });
    return { privateKey, publicKey: createPublicKey(privateKey) };
  };
  Object.assign(crypto, { createPrivateKey: read, generateKeyPairSync: make });
}

/**
 * Tokens are signed and verified as in the bundled programs, by the platform: in pure JavaScript each takes
 * as long as a simulated second. It is set below the key library, of which there may be several copies.
 */
export function signAsTheProgramsDo(): void {
  const nkeys = createRequire(import.meta.url).resolve('@nats-io/nkeys');
  Object.assign(createRequire(nkeys)('tweetnacl'), { sign: ed25519.sign });
}
