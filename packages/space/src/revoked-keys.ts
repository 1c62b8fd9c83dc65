import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Plane3Error, parseRecord } from '@plane3/protocol';
import * as z from 'zod';
import { isErrno, readFileIfPresent, writeSecretFile } from './files.ts';

const USER_KEY = /^U[A-Z2-7]{55}$/;
/** Holds seconds since the epoch. Without it what was dropped would be learned again from the broker's token. */
const EXPIRED_BEFORE = 'expired-before';
/** Beyond the end of its credential a revocation stays so long: the brokers of a cluster have a clock each. */
const KEPT_BEYOND_S = 86_400;

const revocationSchema = z.object({
  account: z.enum(['space', 'vault', 'system']),
  /** Seconds since the epoch: until then the key is refused, afterwards its token by its own expiry. */
  expiresAtS: z.number().int(),
  /** Of the lifecycle that had the key, where that is known: its row drops a revoked one. */
  uid: z.string().optional(),
});
type Revocation = z.infer<typeof revocationSchema>;

/** What a damaged record counts as, in every account: its name still tells the key (ADR 114). */
const FOR_EVER: Revocation = { account: 'space', expiresAtS: Date.UTC(9999, 0) / 1000 };

const recorded = (bytes: Uint8Array): Revocation =>
  parseRecord(revocationSchema, bytes) ?? FOR_EVER;

const wellBeforeS = (ms: number): number => Math.floor(ms / 1000) - KEPT_BEYOND_S;

/** How many of `Trust.revocations` a push at that time would keep. */
export const keptRevocations = (all: Readonly<Record<string, number>>, nowMs: number): number =>
  Object.values(all).filter((untilS) => untilS >= wellBeforeS(nowMs)).length;

/** The revocations of a root, a file for each key. The broker judges what has expired, so our clock alone drops none (ADR 77). */
export class RevokedKeys {
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
  }

  add(account: Revocation['account'], userKey: string, expiresAtMs: number, uid?: string): void {
    if (!USER_KEY.test(userKey))
      throw new Plane3Error('defect', { detail: 'not a user key', context: { userKey } });
    const expiresAtS = Math.ceil(expiresAtMs / 1000);
    if (expiresAtS < this.expiredBeforeS()) return; // the broker's token still has it
    const path = join(this.#folder, userKey);
    const known = readRevocation(path);
    // Whoever read the key's end before a renewal must not shorten it.
    if ((known?.expiresAtS ?? 0) > expiresAtS) return;
    const entry: Revocation = { account, expiresAtS, uid: uid ?? known?.uid };
    writeSecretFile(path, JSON.stringify(entry));
  }

  uidOf(userKey: string): string | undefined {
    return readRevocation(join(this.#folder, userKey))?.uid;
  }

  /** What another root has in a file of that name. */
  adopt(name: string, record: Uint8Array): void {
    const { account, expiresAtS, uid } = recorded(record);
    if (this.lacks(name, record)) this.add(account, name, expiresAtS * 1000, uid);
  }

  lacks(name: string, record: Uint8Array): boolean {
    const { expiresAtS } = recorded(record);
    if (!USER_KEY.test(name) || expiresAtS < this.expiredBeforeS()) return false;
    return (readRevocation(join(this.#folder, name))?.expiresAtS ?? 0) < expiresAtS;
  }

  of(account: Revocation['account']): Record<string, number> {
    const own = this.#all().filter(([, entry]) => entry.account === account || entry === FOR_EVER);
    return Object.fromEntries(own.map(([key, entry]) => [key, entry.expiresAtS]));
  }

  /** No later than our clock allows now: both may have been ahead when it was noted. */
  expiredBeforeS(): number {
    return Math.min(this.#notedS(), wellBeforeS(Date.now()));
  }

  forgetExpired(brokerMs: number): void {
    const beforeS = wellBeforeS(Math.min(brokerMs, Date.now()));
    const expired = this.#all().filter(([, entry]) => entry.expiresAtS < beforeS);
    if (expired.length === 0 && this.#notedS() <= beforeS) return;
    try {
      writeSecretFile(join(this.#folder, EXPIRED_BEFORE), String(beforeS));
    } catch {
      return; // as on a full disk: they stay until the next push, and this one has been taken
    }
    for (const [key] of expired) rmSync(join(this.#folder, key), { force: true });
  }

  #notedS(): number {
    return Number(readFileIfPresent(join(this.#folder, EXPIRED_BEFORE))) || 0;
  }

  #all(): (readonly [key: string, entry: Revocation])[] {
    return this.keys().flatMap((key) => {
      const entry = readRevocation(join(this.#folder, key));
      return entry === undefined ? [] : [[key, entry] as const];
    });
  }

  /** Of all accounts, by the names of their files: an unreadable one stands in nobody's way. */
  keys(): string[] {
    return userKeysIn(this.#folder);
  }
}

/** The names in that folder that are keys of users. */
export function userKeysIn(folder: string): string[] {
  try {
    return readdirSync(folder).filter((name) => USER_KEY.test(name));
  } catch (e) {
    if (isErrno(e, 'ENOENT')) return [];
    throw e;
  }
}

function readRevocation(path: string): Revocation | undefined {
  const text = textOf(path);
  if (text === undefined) return undefined; // pruned meanwhile
  return recorded(Buffer.from(text));
}

/** A failed read may pass, and may be that of all files: for ever they would use up the token's room. */
function textOf(path: string): string | undefined {
  try {
    return readFileIfPresent(path);
  } catch (cause) {
    throw new Plane3Error('credential-unreadable', {
      detail: `${path} (${(cause as NodeJS.ErrnoException).code})`,
      context: { path },
      help: 'it revokes the key of its name: make it readable, or put an empty file in its place',
      cause,
    });
  }
}
