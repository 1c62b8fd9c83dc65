import { done, type Outcome } from '@plane3/protocol';
import { type ProvingApi, provedNextOf } from './proved-reads.ts';

/**
 * The last message up to `seq` that is kept and was stored at `atMs` (since the epoch) or before; 0: none.
 * Takes times to be in order, and asks once for each bit of `seq`.
 */
export async function lastStoredBy(
  api: ProvingApi,
  stream: string,
  seq: number,
  atMs: number,
): Promise<Outcome<number>> {
  let [old, young] = [0, seq + 1];
  while (young - old > 1) {
    const middle = Math.floor((old + young) / 2);
    const next = await provedNextOf(api, stream, '>', middle);
    if (next.kind !== 'done') return next;
    const m = next.value;
    if (m !== undefined && m.seq < young && Date.parse(m.time) <= atMs) old = m.seq;
    else young = middle;
  }
  return done(old);
}
