import { Plane3Error } from '@plane3/protocol';

const STRING_OR_NUMBER = /"(?:[^"\\]|\\.)*"|\d[\d.e+-]*/gi;

/** A long whole number is mostly an id. Of a fraction nobody expects every digit. */
const isChanged = (token: string): boolean =>
  /^\d+$/.test(token) ? String(Number(token)) !== token : Number(token) === Infinity;

/** The value of `--data`. Throws `usage` for what is no JSON, or would not be sent as it was typed. */
export function parseData(text: string): unknown {
  let data: unknown;
  try {
    data = JSON.parse(text);
  } catch {
    throw new Plane3Error('usage', { detail: '--data is not JSON' });
  }
  const changed = text.match(STRING_OR_NUMBER)?.find(isChanged);
  if (changed === undefined) return data;
  throw new Plane3Error('usage', {
    detail: `--data: ${changed} would become ${Number(changed)}`,
    help: 'put it in quotes',
  });
}
