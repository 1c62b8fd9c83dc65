import { decode, type User } from '@nats-io/jwt';
import type { Auth } from '@nats-io/nats-core';
import { Plane3Error, privateHeadOf } from '@plane3/protocol';
import { type Signer, signerOf } from './signer.ts';

/** A credential that ends within this time counts as expired: it must not expire on the wire. */
const EXPIRY_MARGIN_MS = 500;

/** Checking one costs 10 ms of pure JavaScript, and each dial reads it twice: the latest are kept. */
const KEPT_MAX = 32;

class Kept<T> {
  readonly #byText = new Map<string, T>();

  get(bytes: Uint8Array, read: () => T): T {
    const text = Buffer.from(bytes).toString('latin1');
    const value = this.#byText.get(text) ?? read();
    this.#byText.delete(text);
    this.#byText.set(text, value);
    const [oldest] = this.#byText.keys();
    if (this.#byText.size > KEPT_MAX && oldest !== undefined) this.#byText.delete(oldest);
    return value;
  }
}

/** Bytes of a credentials file, read anew at every connect. Throws when there is none. */
export type CredentialSource = () => Uint8Array;

export interface Credential {
  /** Public key of the user; keys the reply inbox (wire contract section 1). */
  readonly userKey: string;
  /** Wall clock; `Infinity` where the token has no end. */
  readonly expiresMs: number;
  /** Where JetStream answers calls that destroy, see `apiSubject`. */
  readonly privateHead: string;
  /** Of what its user sends; `Infinity` where the token sets no limit. */
  readonly payloadBytesMax: number;
  /** Signs the broker's challenge. */
  authenticate(nonce: string | undefined): Auth;
}

const credentials = new Kept<Omit<Credential, 'authenticate'> & { readonly signer: Signer }>();

/**
 * Reads a credential from its source. Throws what the source throws, `credential-unreadable` for
 * bytes that are none (an empty file too), `credential-expired` for one that is over.
 */
export function readCredential(source: CredentialSource): Credential {
  const bytes = bytesOf(source);
  const { signer, ...facts } = credentials.get(bytes, () => checked(bytes));
  const { userKey, expiresMs } = facts;
  if (expiresMs - EXPIRY_MARGIN_MS <= Date.now())
    throw new Plane3Error('credential-expired', {
      detail: `since ${new Date(expiresMs).toISOString()}`,
      context: { userKey },
    });
  return { authenticate: (nonce) => signer.authenticate(nonce), ...facts };
}

function bytesOf(source: CredentialSource): Uint8Array {
  let bytes: Uint8Array;
  try {
    bytes = source();
  } catch (cause) {
    throw cause instanceof Plane3Error
      ? cause
      : new Plane3Error('credential-unreadable', { cause });
  }
  if (bytes instanceof Promise) {
    bytes.catch(() => {}); // nobody else would hear of it
    throw new Plane3Error('credential-unreadable', {
      detail: 'its source answers a promise, not bytes',
    });
  }
  if (!bytes?.length) throw new Plane3Error('credential-unreadable', { detail: 'empty' });
  return bytes;
}

function checked(bytes: Uint8Array): Omit<Credential, 'authenticate'> & { signer: Signer } {
  try {
    const signer = signerOf(bytes);
    const claims = decode<{ tags?: string[]; payload?: number }>(signer.jwt);
    const { payload = -1 } = claims.nats;
    if (signer.userKey !== claims.sub) throw new TypeError('of two users');
    return {
      signer,
      userKey: claims.sub,
      expiresMs: claims.exp === undefined || claims.exp === 0 ? Infinity : claims.exp * 1000,
      privateHead: privateHeadOf(claims.nats.tags),
      payloadBytesMax: payload < 0 ? Infinity : payload,
    };
  } catch {
    // The cause's message may quote the content, and the content is secret.
    throw new Plane3Error('credential-unreadable', { detail: 'not a credentials file' });
  }
}

export interface CredentialFacts {
  readonly userKey: string;
  /** The user's account, whichever key of it signed. */
  readonly account: string;
  readonly name: string;
  /** The key that signed the token. */
  readonly issuer: string;
  /** Wall clock, whole seconds. */
  readonly issuedAtMs: number;
  /** Wall clock; `undefined` where the token has no end. */
  readonly expiresAtMs: number | undefined;
  readonly tags: readonly string[];
  readonly rights: {
    readonly [direction in 'pub' | 'sub']: {
      readonly allow: readonly string[];
      readonly deny: readonly string[];
    };
  };
}

const parsed = new Kept<Promise<CredentialFacts>>();

/** What a credentials file says about itself, expired or not; `credential-unreadable` for none. */
export const credentialFacts = (bytes: Uint8Array): Promise<CredentialFacts> =>
  parsed.get(bytes, () => factsOf(bytes));

/** By the same reader as a dial: a file that a connection was accepted with is one here too. */
async function factsOf(bytes: Uint8Array): Promise<CredentialFacts> {
  const uc = decode<User>(checked(bytes).signer.jwt);
  const listsOf = (direction: 'pub' | 'sub') => {
    const { allow = [], deny = [] } = uc.nats[direction] ?? {};
    return { allow, deny };
  };
  return {
    userKey: uc.sub,
    account: uc.nats.issuer_account ?? uc.iss,
    name: uc.name,
    issuer: uc.iss,
    issuedAtMs: (uc.iat ?? 0) * 1_000,
    expiresAtMs: uc.exp === undefined ? undefined : uc.exp * 1_000,
    tags: uc.nats.tags ?? [],
    rights: { pub: listsOf('pub'), sub: listsOf('sub') },
  };
}
