import type { Outcome } from '@plane3/protocol';

/** Throws whatever is not done. */
export async function value<T>(asked: Promise<Outcome<T>>): Promise<T> {
  const o = await asked;
  if (o.kind !== 'done') throw new Error(JSON.stringify(o));
  return o.value;
}
