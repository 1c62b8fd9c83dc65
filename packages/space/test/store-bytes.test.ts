import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type Account, decode } from '@nats-io/jwt';
import { expect, test } from 'vitest';
import { serverConfig, spacePaths, TrustStore } from '../src/index.ts';
import { agentsBytesMax, vaultBytesMax } from '../src/store-bytes.ts';
import { newRoot } from './support/broker.ts';

const MAX = 10_000;

test('however the store is filled at a start, agents get room, and with copies never all of it', () => {
  for (let all = 0; all < MAX; all += 50)
    for (let agents = 0; agents <= all; agents += 50) {
      const bytesMax = agentsBytesMax(MAX, { all, agents });
      const vault = vaultBytesMax(MAX, { bytes: agents, bytesMax });
      expect(bytesMax).toBeGreaterThan(agents);
      expect(bytesMax + Math.max(vault, all - agents)).toBeLessThan(MAX);
      if (all < 0.9 * MAX) expect(vault).toBeGreaterThan(all - agents);
    }
});

test('an account that is signed again keeps the limit of the start', async () => {
  const root = newRoot();
  const trust = await new TrustStore(root).create('main');
  const paths = spacePaths(root, 'main');
  const settings = { port: -1, storeBytesMax: MAX, usedBytes: { all: 7_500, agents: 7_000 } };
  mkdirSync(path.dirname(paths.brokerConfig), { recursive: true });
  writeFileSync(paths.brokerConfig, await serverConfig(paths, trust, settings));
  expect(decode<Account>(await trust.accountJwt('space')).nats.limits?.disk_storage).toBe(8_000);
});
