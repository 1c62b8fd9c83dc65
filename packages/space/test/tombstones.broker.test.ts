import { Bucket, JetStreamApi } from '@plane3/link';
import { handOverDurableConfig, lifecycleKey } from '@plane3/protocol';
import { type AdminLinks, type Agent, Agents, expireTombstones } from '@plane3/space/nats';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { SpaceBroker } from './support/broker.ts';

const DAY_MS = 86_400_000;

let broker: SpaceBroker;
let links: AdminLinks;
let agents: Agents;
beforeAll(async () => {
  broker = await SpaceBroker.provisioned();
  links = broker.adminLinks();
  agents = new Agents(links);
});
afterAll(async () => {
  await links.close();
  await broker.stop();
});

const value = <T>(o: { kind: string } & Partial<{ value: T }>): T => {
  if (o.kind !== 'done') throw new Error(JSON.stringify(o));
  return o.value as T;
};
const add = async (actor: string) =>
  value(await agents.add({ owner: 'local', actor, read: ['team'], write: [] }));
const known = async () => value(await agents.list()).map((a) => a.lifecycle.actor);

/** As if it had been that long ago. */
async function retired(actor: string, days: number): Promise<number> {
  await add(actor);
  const [gone] = value(await agents.retire({ owner: 'local', actor })) as [Agent];
  const row = { ...gone.row, retiredAt: Date.now() - days * DAY_MS };
  const rights = new Bucket(await links.get('operator-vault'), undefined, broker.names.buckets.acl);
  const body = new TextEncoder().encode(JSON.stringify(row));
  return value(await rights.put(lifecycleKey(gone.lifecycle), body, gone.revision));
}

test('the row of a retired agent goes after 30 days, once a daemon has cleaned up after it', async () => {
  await add('alive');
  await retired('lately', 29);
  const settled = await retired('long_ago', 31);
  await retired('unsettled', 31);
  expect(value(await expireTombstones(links, settled))).toBe(2);
  expect(value(await expireTombstones(links, settled))).toBe(0);
  await expect.poll(known).toEqual(['alive', 'lately', 'unsettled']);
});

test('rows of one day go together, none before its time: every view loads anew then', async () => {
  const today = (Date.now() % DAY_MS) / DAY_MS;
  await retired('morning', today + 0.75);
  value(await expireTombstones(links, await retired('evening', today + 0.25)));
  const [evening, morning] = value(await agents.list()).filter((a) => /ning$/.test(a.row.name));
  expect(morning?.row.goesAt).toBe(evening?.row.goesAt);
  expect(evening?.row.goesAt).toBeGreaterThan(Number(evening?.row.retiredAt) + 30 * DAY_MS);
});

test('S102 a durable that a daemon made anew before it saw the retirement goes then', async () => {
  const { lifecycle } = await add('repaired');
  const [gone] = value(await agents.retire(lifecycle)) as [Agent];
  const api = new JetStreamApi(await links.get('provisioner'));
  const config = handOverDurableConfig(broker.names, lifecycle);
  const { dlv } = broker.names.streams;
  value(await api.consumerCreate(dlv, config));
  value(await expireTombstones(links, gone.revision));
  expect(await api.consumerInfo(dlv, config.durable_name)).toMatchObject({ reason: 'not-found' });
});

test('calls at once all succeed, and each row is counted by one of them', async () => {
  await retired('first', 1);
  const settled = await retired('second', 1);
  const calls = [1, 2, 3].map(() => expireTombstones(links, settled));
  const counts = (await Promise.all(calls)).map((o) => value(o));
  expect(counts.reduce((sum, n) => sum + n)).toBe(2);
});
