import { type KeyObject, sign } from 'node:crypto';
import { createRequire } from 'node:module';

/** What is used of the package `sodium-native`, which has no types. */
export interface Sodium {
  crypto_sign_seed_keypair(publicKey: Buffer, secretKey: Buffer, seed: Buffer): void;
  crypto_sign_detached(signature: Buffer, text: Buffer, secretKey: Buffer): void;
}

export interface FrameSigner {
  readonly by: 'libsodium' | 'node';
  /** Ed25519 of the text's UTF-8, in base64. */
  sign(text: string): string;
}

const PUBLIC_KEY_BYTES = 32;
const SECRET_KEY_BYTES = 64;
const SIGNATURE_BYTES = 64;
const TRIAL = 'plane3';

/** An optional dependency: a bundle that was copied elsewhere has none, and some platforms have no build. */
const installedSodium = (): Sodium => createRequire(import.meta.url)('sodium-native');

/**
 * Signs by libsodium where that is there and gives the signature that Node gives, and else by Node,
 * which takes twice as long (ADR 118). Ed25519 has one signature for a key and a text.
 */
export function frameSignerOf(privateKey: KeyObject, sodium = installedSodium): FrameSigner {
  const byNode: FrameSigner = {
    by: 'node',
    sign: (text) => sign(null, Buffer.from(text), privateKey).toString('base64'),
  };
  try {
    const fast = bySodium(privateKey, sodium());
    return fast.sign(TRIAL) === byNode.sign(TRIAL) ? fast : byNode;
  } catch {
    return byNode;
  }
}

function bySodium(privateKey: KeyObject, sodium: Sodium): FrameSigner {
  const seed = Buffer.from(privateKey.export({ format: 'jwk' }).d ?? '', 'base64url');
  const secretKey = Buffer.alloc(SECRET_KEY_BYTES);
  sodium.crypto_sign_seed_keypair(Buffer.alloc(PUBLIC_KEY_BYTES), secretKey, seed);
  seed.fill(0); // it lies in Node's pool, beside what is sent
  const signature = Buffer.alloc(SIGNATURE_BYTES);
  return {
    by: 'libsodium',
    sign(text) {
      sodium.crypto_sign_detached(signature, Buffer.from(text), secretKey);
      return signature.toString('base64');
    },
  };
}
