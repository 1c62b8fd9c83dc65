import { Plane3Error } from '@plane3/protocol';
import { type Command, InvalidArgumentError } from 'commander';
import type { Context, MeshContext } from '../context.ts';

/** Options of every verb. */
export interface Globals {
  readonly space?: string;
  readonly root?: string;
  readonly json?: boolean;
  readonly quiet?: boolean;
}

/** Adds a verb with the options of all. */
type Verb = (parent: Command, usage: string, about: string, isDefault?: boolean) => Command;

/** What the actions of verbs are given. */
export interface Tools {
  readonly verb: Verb;
  /** For verbs that begin or follow a mesh, and say themselves which one once they know it. */
  readonly context: (o: Globals) => Context;
  /** For verbs that need no mesh: there may be none yet. */
  readonly place: (o: Globals) => Context;
  readonly mesh: (o: Globals) => MeshContext;
  readonly setExit: (code: number) => void;
}

export const list = (text: string, before: string[] = []): string[] => [
  ...before,
  ...text
    .split(',')
    .map((s) => s.trim())
    .filter((s) => s !== ''),
];

export const whole =
  (min: number, max = Number.MAX_SAFE_INTEGER) =>
  (text: string): number => {
    const n = Number(text);
    if (!Number.isSafeInteger(n) || n < min || n > max)
      throw new InvalidArgumentError(
        max === Number.MAX_SAFE_INTEGER
          ? `not a whole number from ${min} on`
          : `not a whole number from ${min} to ${max}`,
      );
    return n;
  };

/** A number among the words of a line. Only those of options are read, and refused, by the parser. */
export function numbered(text: string): number {
  const n = Number(text);
  if (Number.isSafeInteger(n) && n > 0) return n;
  throw new Plane3Error('usage', { detail: `not a whole number from 1 on: ${text}` });
}

/** Of a broker, or of several with commas between. Other tools take `HOST:PORT`, so this one does too. */
export function servers(text: string): string {
  // No broker is sent it, and every command would print it. So would the parser, with its own error.
  if (/[@?#]|\/[^,]/.test(text.replace(/(^|,)\w+:\/\//g, '$1')))
    throw new Plane3Error('usage', {
      detail: '--server takes no user, password, token or path',
      help: 'name the address alone, nats://HOST:PORT: a mesh signs its own credentials, and an open one has none',
    });
  return text
    .split(',')
    .map((one) => {
      const url = one.includes('://') ? one : `nats://${one}`;
      if (URL.canParse(url) && new URL(url).hostname !== '') return url;
      throw new InvalidArgumentError('not an address such as nats://HOST:PORT');
    })
    .join(',');
}

const UNITS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 };

/** `3s`, `250ms`, `2m`; a bare number is seconds. */
export const duration = (text: string): number => {
  const m = /^(\d+(?:\.\d+)?)(ms|s|m|h)?$/.exec(text);
  if (m === null) throw new InvalidArgumentError('not a duration such as 3s, 250ms or 2m');
  return Math.round(Number(m[1]) * (UNITS[m[2] ?? 's'] as number));
};
