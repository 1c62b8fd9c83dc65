import { readFileSync, renameSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Bucket, credentialFacts, JetStreamApi } from '@plane3/link';
import { bucketStream, leaseKey } from '@plane3/protocol';
import { mint, spacePaths, writeSecretFile } from '@plane3/space';
import { eventually } from '@plane3/testkit';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { must, NAMES, SHORT_LEASE_MS, World } from './world.ts';

let world: World;
beforeEach(async () => {
  world = await World.start({ leaseTtlMs: SHORT_LEASE_MS });
});
afterEach(() => world.stop());

test('S94 a daemon that was closed while the broker was away never dials again', async () => {
  const daemon = await world.daemon();
  const { relay } = daemon;
  // Beside it on the same way: shows when everybody who wants to come back has done so.
  const other = await world.link(await world.agent('other'), relay);
  await world.nats.kill();
  await eventually(() => !other.connected);
  await daemon.delivery.close();
  await world.nats.restart();
  await eventually(() => other.connected);
  const dials = relay.accepted;
  await sleep(1_500); // a dozen of its reconnect delays
  expect(relay.connections).toBe(1);
  expect(relay.accepted).toBe(dials);
  await other.close();
  await eventually(() => relay.connections === 0);
});

test('a daemon that reconnects with fewer rights ends and names what it does not hear any more', async () => {
  const daemon = await world.daemon();
  const file = spacePaths(world.root, 'main').credential('delivery');
  const before = readFileSync(file);
  const { userKey: publicKey } = await credentialFacts(before);
  const seed = /SEED-----\s*(\S+)/.exec(before.toString())?.[1] ?? '';
  const userKey = { publicKey, seed };
  const less = await mint({
    trust: world.trust,
    names: NAMES,
    profile: 'operator',
    args: {},
    userKey,
  });
  writeSecretFile(file, less.creds);
  daemon.relay.cut();
  const ended = await daemon.delivery.ended;
  expect(ended).toMatchObject({ code: 'permission-denied' });
  expect(ended.message).toContain(`${NAMES.prefix}.ep.one.delivery.`);
});

test('a broker that is away for longer than the limit ends the daemon with its address', async () => {
  const daemon = await world.daemon({ brokerGoneMs: 1_500 });
  await world.nats.kill();
  const ended = await daemon.delivery.ended;
  expect(ended).toMatchObject({ code: 'broker-unreachable' });
  expect(ended.message).toContain(daemon.relay.url);
  await world.nats.restart();
});

test('a broker that is there and answers nothing is waited for as long, and no longer', async () => {
  const daemon = await world.daemon({ brokerGoneMs: 1_000 });
  daemon.relay.hold('toClient');
  const ended = await daemon.delivery.ended;
  expect(ended).toMatchObject({ code: 'lease-lost' });
  expect(ended.message).toContain('unreachable');
});

test('S152 a daemon that stays without a credential for longer than the limit ends with that reason, not with the broker', async () => {
  const daemon = await world.daemon({ brokerGoneMs: 1_500 });
  const file = spacePaths(world.root, 'main').credential('delivery');
  renameSync(file, `${file}.away`);
  daemon.relay.cut();
  const ended = await daemon.delivery.ended;
  expect(ended).toMatchObject({ code: 'credential-missing', exitCode: 7 });
  expect(ended.message).toContain(file);
});

test('a credential of another user, as of a file that was removed and made anew, ends the daemon at its next connect', async () => {
  const daemon = await world.daemon();
  const { trust } = world;
  const other = await mint({ trust, names: NAMES, profile: 'delivery', args: {} });
  writeSecretFile(spacePaths(world.root, 'main').credential('delivery'), other.creds);
  daemon.relay.cut();
  expect(await daemon.delivery.ended).toMatchObject({ code: 'credential-unreadable' });
  await daemon.stop();
  await world.daemon();
});

test('a lease that is mine again while another connection is still away is kept, and served when that is back', async () => {
  const daemon = await world.daemon();
  const events = (event: string) => daemon.logged(event);
  const file = spacePaths(world.root, 'main').credential('delivery');
  renameSync(file, `${file}.away`); // the space account's, not that of the lease
  daemon.relay.refuse(true);
  daemon.relay.cut();
  await expect.poll(() => events('lease.doubt')).toBe(1);
  daemon.relay.refuse(false);
  await expect.poll(() => events('lease.regained')).toBeGreaterThan(0);
  const ended = await Promise.race([daemon.delivery.ended, sleep(1_000)]);
  expect(ended).toBeUndefined();
  renameSync(`${file}.away`, file);
  await expect.poll(() => events('daemon.ready')).toBe(2);
  await expect.poll(() => world.ask('status', {})).toMatchObject({ state: 'serving' });
});

test('S96 a lease bucket of an old release, without an age, is refused, repaired by up, and ends rows', async () => {
  const vault = new JetStreamApi(await world.links.get('provisioner-vault'));
  const stream = bucketStream(NAMES.buckets.lease);
  const { config } = must(await vault.streamInfo(stream));
  must(await vault.call(`STREAM.UPDATE.${stream}`, { ...config, max_age: 0 }));
  await expect(world.daemon()).rejects.toMatchObject({
    code: 'stream-mismatch',
    message: expect.stringContaining('rows never end'),
    help: expect.stringContaining('cotal up'),
  });
  await world.provision();
  const daemon = await world.daemon();
  const link = await world.links.get('operator-vault');
  const bucket = new Bucket(link, undefined, NAMES.buckets.lease);
  const row = async () => must(await bucket.get(leaseKey(0)));
  expect(await row()).toBeDefined();
  daemon.kill();
  await eventually(async () => (await row()) === undefined);
});

test('S108 a lease bucket whose markers outlive its rows is refused with both numbers, and repaired by up', async () => {
  const vault = new JetStreamApi(await world.links.get('provisioner-vault'));
  const stream = bucketStream(NAMES.buckets.lease);
  const { config } = must(await vault.streamInfo(stream));
  const marked = { allow_msg_ttl: true, subject_delete_marker_ttl: 60e9, allow_rollup_hdrs: true };
  must(await vault.call(`STREAM.UPDATE.${stream}`, { ...config, ...marked }));
  await expect(world.daemon()).rejects.toMatchObject({
    code: 'stream-mismatch',
    message: expect.stringMatching(/: KV_\S+\.allow_rollup.*_marker_ttl is 60000000000, not 0$/),
    help: expect.stringContaining('cotal up'),
  });
  await world.provision();
  await world.daemon();
});

test('durables of an older release are changed in place, at their position', async () => {
  const poster = await world.foreign(await world.agent('poster'));
  const agent = await world.agent('mia');
  const mia = await world.foreign(agent);
  const first = await world.daemon();
  await world.joinAs(agent, 'team');
  await poster.post('team', 'one');
  for (const f of await mia.take(1)) await f.ack();
  await poster.post('team', 'two');
  await expect.poll(() => world.pending(agent)).toBe(1);
  await first.stop();
  const { streams, durables } = NAMES;
  const api = new JetStreamApi(await world.links.get('delivery'));
  const durable = `dlv_local-mia-${agent.lifecycle.uid}`;
  must(await api.consumerUpdate(streams.dlv, durable, { max_ack_pending: 7 }));
  must(await api.consumerUpdate(streams.timerRequests, durables.timers, { max_ack_pending: 7 }));
  const { ack_floor } = must(await api.consumerInfo(streams.dlv, durable));
  const second = await world.daemon();
  expect((await mia.take(1)).map((f) => f.text)).toEqual(['two']);
  const now = async (stream: string, name: string) => must(await api.consumerInfo(stream, name));
  await expect
    .poll(async () => (await now(streams.dlv, durable)).config.max_ack_pending)
    .not.toBe(7);
  await expect
    .poll(async () => (await now(streams.timerRequests, durables.timers)).config.max_ack_pending)
    .toBe(-1);
  expect((await now(streams.dlv, durable)).ack_floor.stream_seq).toBeGreaterThanOrEqual(
    ack_floor.stream_seq,
  );
  await second.stop();
});
