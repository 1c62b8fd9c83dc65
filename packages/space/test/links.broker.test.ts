import { setTimeout as sleep } from 'node:timers/promises';
import { PROFILES } from '@plane3/space';
import { AdminLinks, Agents } from '@plane3/space/nats';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { SpaceBroker } from './support/broker.ts';

const LIFETIME_MS = 5_000;

let broker: SpaceBroker;
beforeAll(async () => {
  broker = await SpaceBroker.provisioned();
});
afterAll(() => broker.stop());

test('a host that keeps its links adds and retires agents after their first credentials have ended', async () => {
  for (const name of ['provisioner', 'deprovisioner', 'claims-pusher'] as const) {
    const { lifetimeMs } = PROFILES[name];
    Object.assign(PROFILES[name], { lifetimeMs: LIFETIME_MS });
    onTestFinished(() => void Object.assign(PROFILES[name], { lifetimeMs }));
  }
  const links = broker.adminLinks();
  onTestFinished(() => links.close());
  const agents = new Agents(links);
  const alice = { owner: 'local', actor: 'alice', read: ['team'], write: [] };
  const first = await links.get('provisioner');
  expect(await links.get('provisioner')).toBe(first);
  expect(await agents.add(alice)).toMatchObject({ kind: 'done' });
  expect(await agents.set(alice, { write: ['team'] })).toMatchObject({ kind: 'done' });
  await sleep(LIFETIME_MS + 1_000);
  expect.soft(await agents.retire(alice)).toMatchObject({ kind: 'done' });
  expect.soft(await agents.add({ ...alice, actor: 'bob' })).toMatchObject({ kind: 'done' });
  expect(first.nc.isClosed()).toBe(true);
});

test('a dial that has failed is made anew', async () => {
  const { trust, names } = broker;
  const servers = ['nats://127.0.0.1:1'];
  const links = new AdminLinks({ trust, names, servers, transport: { kind: 'plain' } });
  onTestFinished(() => links.close());
  await expect(links.get('operator')).rejects.toMatchObject({ code: 'broker-unreachable' });
  servers[0] = broker.nats.url;
  expect((await links.get('operator')).connected).toBe(true);
});
