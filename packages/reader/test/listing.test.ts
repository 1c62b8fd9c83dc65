import type { Msg } from '@plane3/link';
import { type AckSubject, done } from '@plane3/protocol';
import { expect, test, vi } from 'vitest';
import { JUNK_MAX } from '../src/nats/junk.ts';
import { FULL_OF_JUNK, listCopies } from '../src/nats/listing.ts';
import type { Tap } from '../src/nats/tap.ts';

/** Without headers, as the client tells it. */
const JUNK = { subject: 'cotal.main.dlv.a.b.c', _msg: { hdr: -1 } } as unknown as Msg;

test.each([
  { junk: 2_000, tookMs: 4_000, isFull: true },
  { junk: 2_000, tookMs: 1_000, isFull: false },
  { junk: 900, tookMs: 20_000, isFull: false },
])('$junk messages of junk in $tookMs ms are too many: $isFull', async (c) => {
  let nowMs = 0;
  using _now = vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  const tap: Pick<Tap, 'open' | 'close'> = {
    async open(onCopy) {
      for (let seq = 1; seq <= c.junk; seq++) {
        nowMs += c.tookMs / c.junk;
        onCopy(JUNK, { seq } as AckSubject);
      }
      return done(undefined);
    },
    close() {},
  };
  const from = { tap: tap as Tap, prefix: 'cotal.main', isClosed: () => false };
  expect(await listCopies(from, { junkMax: JUNK_MAX })).toEqual(
    c.isFull ? FULL_OF_JUNK : done({ copies: [], bytes: 0 }),
  );
});
