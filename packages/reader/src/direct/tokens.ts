import { parseJson } from '@plane3/protocol';

/**
 * Numbers of direct copies lie above all sequences of a stream, so that a copy's number tells how
 * it was handed over.
 */
export const DIRECT_COPY_FROM = 2 ** 52;

export const isDirectCopy = (copySeq: number): boolean => copySeq >= DIRECT_COPY_FROM;

/** Its number and its random part, of which 22 characters of base64url hold 128 bits. */
const TOKEN = /^(?:0|[1-9a-z][0-9a-z]{0,9})\.[A-Za-z0-9_-]{22,44}$/;

/**
 * What confirms one direct copy (wire contract section 5, opaque to the member): its number, so
 * that no table of tokens is needed, and what cannot be guessed.
 */
export const tokenOf = (copySeq: number, secret: string): string =>
  `${(copySeq - DIRECT_COPY_FROM).toString(36)}.${secret}`;

/** The number in a token; `undefined` for every text that {@link tokenOf} would not have made. */
export function copySeqOf(token: string): number | undefined {
  if (!TOKEN.test(token)) return undefined;
  const copySeq = DIRECT_COPY_FROM + Number.parseInt(token, 36); // up to the dot
  return Number.isSafeInteger(copySeq) ? copySeq : undefined;
}

/** One message of confirmations: tokens at most, and bytes at most. */
export const TOKENS_MAX = 1_024;
export const CONFIRMATION_BYTES_MAX = 128 << 10;

/** What a member says of one copy: it surfaced it, or will not take it and why. */
export interface SaidOfCopy {
  readonly token: string;
  readonly refuse?: string;
}

/**
 * What a body says, copy by copy: a token alone confirms, `{token, refuse}` refuses. `undefined` for
 * what is no JSON array of these within the bounds.
 */
export function saidIn(body: Uint8Array): readonly SaidOfCopy[] | undefined {
  if (body.length === 0 || body.length > CONFIRMATION_BYTES_MAX) return undefined;
  const json = parseJson(body);
  if (!json.ok || !Array.isArray(json.value)) return undefined;
  const list: readonly unknown[] = json.value;
  if (list.length > TOKENS_MAX) return undefined;
  const said: SaidOfCopy[] = [];
  for (const element of list) {
    const one = typeof element === 'string' ? { token: element } : refusalOf(element);
    if (one === undefined) return undefined;
    said.push(one);
  }
  return said;
}

function refusalOf(element: unknown): SaidOfCopy | undefined {
  if (typeof element !== 'object' || element === null) return undefined;
  const { token, refuse } = element as Partial<Record<keyof SaidOfCopy, unknown>>;
  return typeof token === 'string' && typeof refuse === 'string' ? { token, refuse } : undefined;
}
