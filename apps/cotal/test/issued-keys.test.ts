import { Plane3Error, unknown } from '@plane3/protocol';
import type { AdminLinks } from '@plane3/space/nats';
import { expect, test } from 'vitest';
import { connectedKeys } from '../src/issued-keys.ts';

test.each([
  ['refuses the observer', () => Promise.reject(new Plane3Error('credential-refused'))],
  [
    'disconnected',
    () =>
      Promise.resolve({
        connected: false,
        onDenied: () => () => {},
        subscribe: async () => unknown('disconnected'),
      }),
  ],
])('connections that cannot be listed are not taken for none: %s', async (why, get) => {
  const links = { get, trust: { accountKey: () => 'A' } } as unknown as AdminLinks;
  const told: string[] = [];
  expect(await connectedKeys(links, (text) => told.push(text))).toEqual([]);
  expect(told).toEqual([expect.stringContaining(why)]);
});
