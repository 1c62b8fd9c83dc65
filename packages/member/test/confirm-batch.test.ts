import { done } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { ConfirmBatch } from '../src/confirm-batch.ts';
import { ALICE } from './world.ts';

test.each([
  { bound: "an untrusted agent's", maxPayload: 16 << 10, letter: 'я' },
  { bound: "the daemon's", maxPayload: 1 << 20, letter: '\u0001' },
])('refusals with long reasons stay within $bound bound', async ({ maxPayload, letter }) => {
  const bodies: Buffer[] = [];
  const publish = (_: string, body: Uint8Array) => {
    bodies.push(Buffer.from(body));
    return () => {};
  };
  const link = { maxPayload, flush: async () => done(undefined) };
  const batch = new ConfirmBatch({ link, inbox: { publish }, prefix: 'p', member: ALICE } as never);
  const said = Array.from({ length: 300 }, (_, n) => ({
    token: `t${n}`,
    refuse: letter.repeat(160),
  }));
  await Promise.all(said.map((s) => batch.refuse(s.token, s.refuse)));
  expect(bodies.flatMap((b) => JSON.parse(b.toString()))).toEqual(said);
  for (const { length } of bodies)
    expect(length).toBeLessThanOrEqual(Math.min(maxPayload, 128 << 10));
});
