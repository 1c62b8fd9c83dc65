import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  hash,
  type KeyObject,
  sign,
} from 'node:crypto';
import type { SoundPost } from '@plane3/fan-out';
import { Bucket, type Link, type Publisher } from '@plane3/link';
import { type Outcome, Plane3Error, parseRecord, signedText, unknown } from '@plane3/protocol';
import type { StoredEntry } from '@plane3/reader';
import * as z from 'zod';

/** Key of the state bucket, which lies in the vault: no agent credential reaches it. */
const SERVE_KEY = 'serve-key';
const CREATE_ATTEMPTS_MAX = 3;
/** So many posts in so long are signed as they are stored, none larger: less than a tenth of a core. */
export const AHEAD = { postsMax: 100, withinMs: 100, bytesMax: 16 << 10 };
/** To store a signature with so many copies counts as much as to make it. */
const COPIES_AS_ONE_POST = 10;
/** Of the public key, before a signature that is kept: 48 bits. */
const TAG_LENGTH = 8;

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
  readonly #tag: string;
  #ahead = { left: 0, untilMs: Number.NEGATIVE_INFINITY };

  constructor(privateKey: KeyObject) {
    this.#privateKey = privateKey;
    const { x = '' } = createPublicKey(privateKey).export({ format: 'jwk' });
    this.publicText = `ed25519:${x}`;
    this.#tag = x.slice(0, TAG_LENGTH);
  }

  /** Base64 of the signature over channel, sequence and the body's SHA-256. */
  sign(e: Pick<StoredEntry, 'channel' | 'body' | 'entry' | 'signature'>): string {
    // An entry can outlive the key of its time.
    if (e.signature?.startsWith(this.#tag)) return e.signature.slice(TAG_LENGTH);
    return this.#sign(e.channel, e.entry.seq, e.body);
  }

  /** For the post's entries to keep, so that {@link sign} has no work; nothing in a flood (ADR 57). */
  signAhead(
    post: Pick<SoundPost, 'channel' | 'seq' | 'frame'>,
    copies: number,
    nowMs: number,
  ): string | undefined {
    if (nowMs >= this.#ahead.untilMs)
      this.#ahead = { left: AHEAD.postsMax, untilMs: nowMs + AHEAD.withinMs };
    if (post.frame.length > AHEAD.bytesMax || this.#ahead.left <= 0) return undefined;
    this.#ahead.left -= 1 + Math.floor(copies / COPIES_AS_ONE_POST);
    return this.#tag + this.#sign(post.channel, post.seq, post.frame);
  }

  #sign(channel: string, seq: number, body: Uint8Array): string {
    const text = signedText(channel, seq, hash('sha256', body));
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
