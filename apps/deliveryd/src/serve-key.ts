import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  hash,
  type KeyObject,
  sign,
} from 'node:crypto';
import { Bucket, type Link, type Publisher } from '@plane3/link';
import { type Outcome, Plane3Error, parseRecord, signedText, unknown } from '@plane3/protocol';
import type { StoredEntry } from '@plane3/reader';
import * as z from 'zod';

/** Key of the state bucket, which lies in the vault: no agent credential reaches it. */
const SERVE_KEY = 'serve-key';
const CREATE_ATTEMPTS_MAX = 3;

const recordSchema = z.looseObject({
  v: z.literal(1),
  alg: z.literal('ed25519'),
  /** PKCS #8, base64. */
  privateKey: z.string(),
});

/**
 * The key that signs frames (wire contract section 5). Made once for a shard and used by every
 * daemon of it, so that a copy which an earlier one handed over still verifies.
 */
export class ServeKey {
  /** What `describe` tells: `ed25519:` and the 32 bytes of the public half in base64url. */
  readonly publicText: string;
  readonly #privateKey: KeyObject;

  constructor(privateKey: KeyObject) {
    this.#privateKey = privateKey;
    const { x } = createPublicKey(privateKey).export({ format: 'jwk' });
    this.publicText = `ed25519:${x}`;
  }

  /** Base64 of the signature over channel, sequence and the body's SHA-256. */
  sign(post: Pick<StoredEntry, 'channel' | 'body' | 'entry'>): string {
    const text = signedText(post.channel, post.entry.seq, hash('sha256', post.body));
    return sign(null, Buffer.from(text), this.#privateKey).toString('base64');
  }
}

/**
 * Reads the key, or makes it: of two that make one at a time the first one's counts. Throws where
 * what lies there is no key, which nobody replaces by itself: frames signed by it are out.
 */
export async function loadServeKey(o: {
  readonly link: Link;
  readonly publisher: Publisher;
  /** The state bucket. */
  readonly bucket: string;
}): Promise<Outcome<ServeKey>> {
  const bucket = new Bucket(o.link, o.publisher, o.bucket);
  for (let attempt = 0; attempt < CREATE_ATTEMPTS_MAX; attempt++) {
    const found = await bucket.get(SERVE_KEY);
    if (found.kind !== 'done') return found;
    if (found.value !== undefined)
      return { kind: 'done', value: new ServeKey(keyOf(found.value.value)) };
    const { privateKey } = generateKeyPairSync('ed25519');
    const record = {
      v: 1,
      alg: 'ed25519',
      privateKey: privateKey.export({ format: 'der', type: 'pkcs8' }).toString('base64'),
      createdAt: Date.now(),
    };
    const made = await bucket.put(SERVE_KEY, Buffer.from(JSON.stringify(record)), 0);
    if (made.kind === 'done') return { kind: 'done', value: new ServeKey(privateKey) };
    // Somebody else's, or nobody can say: what lies there decides.
    if (made.kind === 'refused' && made.reason !== 'wrong-sequence') return made;
  }
  return unknown('the serve key could not be made');
}

function keyOf(bytes: Uint8Array): KeyObject {
  const record = parseRecord(recordSchema, bytes);
  try {
    if (record === undefined) throw new TypeError('not a serve key record');
    const der = Buffer.from(record.privateKey, 'base64');
    const key = createPrivateKey({ key: der, format: 'der', type: 'pkcs8' });
    if (key.asymmetricKeyType !== 'ed25519') throw new TypeError('not an Ed25519 key');
    return key;
  } catch (cause) {
    throw new Plane3Error('defect', { detail: `${SERVE_KEY} in the state bucket`, cause });
  }
}
