import { Plane3Error } from '@plane3/protocol';
import { expect, test, vi } from 'vitest';
import { clock } from '../src/host.ts';
import { createLogger } from '../src/log.ts';
import { withPatience } from '../src/start-patience.ts';

const TRY_MS = 40_000;
const link = { connected: true };

test.each([
  ['before the lease', false, {}, 2],
  ['under the lease', true, {}, 4],
  ['under a lease that others may stand by for', true, { standby: [0] }, 3],
])('a start whose tries take long, %s', async (_, isHeld, more, triesMax) => {
  let tries = 0;
  using _now = vi.spyOn(clock, 'monotonicMs').mockImplementation(() => tries * TRY_MS);
  const starting = {
    connections: { losses: 0, space: link, vault: link, lease: link },
    settings: { brokerGoneMs: 100_000, standby: [], ...more },
    log: createLogger({ space: 'main', level: 'silent' }),
  } as Parameters<typeof withPatience>[0];
  const part = async () => {
    tries++;
    throw new Plane3Error('broker-unreachable');
  };
  const isHeldSince = isHeld ? () => true : undefined;
  await expect(withPatience(starting, part, isHeldSince)).rejects.toMatchObject({
    code: 'broker-unreachable',
  });
  expect(tries).toBe(triesMax);
});
