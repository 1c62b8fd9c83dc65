import { existsSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { Bucket, openLink } from '@plane3/link';
import { leaseKey } from '@plane3/protocol';
import { pathsBelow, startRelay } from '@plane3/testkit';
import { pino } from 'pino';
import { Gauge, Registry } from 'prom-client';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import {
  createLogger,
  type HostTime,
  resolveMesh,
  resolveSettings,
  startDelivery,
} from '../src/index.ts';
import { World } from './world.ts';

// A host that is neither `cotal up` nor `deliveryd`: what it gives is what is used, and nothing else
// of it is touched.

let main: World;
let other: World;
beforeAll(async () => {
  [main, other] = await Promise.all([
    World.start({ leaseTtlMs }),
    World.start({ leaseTtlMs, space: 'other' }),
  ]);
});
afterAll(() => Promise.all([main.stop(), other.stop()]));

/** The lease is renewed at a third of it. */
const leaseTtlMs = 6_000;
const HOUR_MS = 3_600_000;
const SIGNALS = ['SIGTERM', 'SIGINT', 'SIGHUP', 'SIGUSR2', 'uncaughtException', 'beforeExit'];
const listeners = (): number[] => SIGNALS.map((s) => process.listenerCount(s));
const without = (world: World): string[] =>
  [...readdirSync('.'), ...pathsBelow(path.join(world.root, '.cotal'))].filter(
    (f) => !f.includes('jetstream'),
  );

function hostOf({ space, root }: World) {
  const events: string[] = [];
  const write = (line: string): void => void events.push(JSON.parse(line).event);
  const settings = resolveSettings({ flags: { space, root }, env: {} });
  const log = createLogger({ space, level: 'info', destination: { write } });
  return { events, options: { settings, log } };
}

test('one process serves several spaces, and each ends by itself', async () => {
  const metrics = new Registry();
  const start = (world: World) => startDelivery({ ...hostOf(world).options, metrics });
  const [one, two] = await Promise.all([start(main), start(other)]);
  for (const world of [main, other]) {
    const member = await world.member(await world.agent('alice'));
    expect(await member.join('team')).toMatchObject({ durable: true });
  }
  const serving = async () => (await metrics.metrics()).match(/deliveryd_serving\{.*/g);
  expect((await serving())?.sort()).toEqual([
    'deliveryd_serving{space="main"} 1',
    'deliveryd_serving{space="other"} 1',
  ]);
  await one.close();
  expect(await serving()).toEqual(['deliveryd_serving{space="other"} 1']);
  expect(two.status()).toMatchObject({ space: 'other', state: 'serving' });
  await two.close();
});

test('by the clock of the host a lease ends; ready tells when it serves again, drain what is still unconfirmed, close that the lease is free', async () => {
  let skewMs = 0;
  const time: HostTime = {
    monotonicMs: () => performance.now() + skewMs,
    wallMs: () => Date.now() + skewMs,
    after: (ms, run) => {
      const timer = setTimeout(run, ms);
      return () => clearTimeout(timer);
    },
  };
  const host = hostOf(other);
  const delivery = await startDelivery({ ...host.options, time });
  await delivery.ready();
  skewMs = HOUR_MS;
  await expect.poll(() => host.events).toContain('lease.doubt');
  await delivery.ready();
  expect(host.events.slice(host.events.indexOf('lease.doubt'))).toContain('daemon.ready');

  const ops = { read: ['ops'] };
  const bob = await other.member(await other.agent('bob', ops));
  await bob.join('ops');
  const carol = await other.member(await other.agent('carol', ops));
  expect(await carol.post('ops', 'for bob')).toMatchObject({ kind: 'done' });
  await expect
    .poll(() => delivery.status().parts['reader']?.counters)
    .toMatchObject({ handed_over: 1 });
  expect(await delivery.drain({ waitMs: 10 })).toEqual({ unconfirmed: 1 });
  expect(delivery.status().state).toBe('closing');
  await delivery.drained;
  expect(await delivery.close()).toEqual({ leaseReleased: true });
  await expect(delivery.ready()).rejects.toMatchObject({ code: 'cancelled' });
  const rows = new Bucket(
    await other.links.get('delivery-vault'),
    undefined,
    other.names.buckets.lease,
  );
  expect(await rows.get(leaseKey(0))).toEqual({ kind: 'done', value: undefined });
});

test('a log of the host that throws ends nothing', async () => {
  const write = (): never => {
    throw new Error('no room');
  };
  const delivery = await startDelivery({ ...hostOf(main).options, log: pino({}, { write }) });
  await expect.poll(() => delivery.status().parts['membership_feed']?.state).toBe('serving');
  expect(await delivery.close()).toEqual({ leaseReleased: true });
});

test('nor do its secrets, whatever they throw', async () => {
  const { options, events } = hostOf(main);
  const mesh = resolveMesh(options.settings);
  const read = vi.fn(mesh.secrets.read.bind(mesh.secrets));
  const secrets = { where: String, read };
  const delivery = await startDelivery({ ...options, mesh: { ...mesh, secrets } });
  read.mockImplementation(() => {
    throw Object.create(null);
  });
  await expect.poll(() => events, { timeout: 60_000 }).toContain('disconnects.unheard');
  expect(await delivery.close()).toEqual({ leaseReleased: true });
});

test('a start that is stopped waits for no secret', async () => {
  const { options } = hostOf(main);
  let stop = (): void => {};
  const stopRequested = new Promise<void>((ok) => {
    stop = ok;
  });
  const secrets = { where: String, read: () => new Promise<never>(() => stop()) };
  const mesh = { ...resolveMesh(options.settings), secrets };
  await expect(startDelivery({ ...options, mesh, stopRequested })).rejects.toMatchObject({
    code: 'cancelled',
  });
});

test('a start whose metrics are refused leaves no listener', async () => {
  const listening = () => process.getActiveResourcesInfo().filter((r) => r === 'TCPServerWrap');
  const before = listening();
  const metrics = new Registry();
  new Gauge({ name: 'deliveryd_serving', help: 'taken', registers: [metrics] });
  const flags = { space: main.space, root: main.root, http: '127.0.0.1:0' };
  const settings = resolveSettings({ flags, env: {} });
  await expect(startDelivery({ ...hostOf(main).options, settings, metrics })).rejects.toThrow(
    'deliveryd_serving',
  );
  await expect.poll(listening).toEqual(before);
});

test('a host gives the ways to the broker, the secrets, the log and the registry of metrics; it gets no file, no signal handler and no exit', async () => {
  const dialled = new Set<string>();
  const metrics = new Registry();
  const host = hostOf(main);
  const before = { listeners: listeners(), files: without(main) };
  const nowhere = path.join(main.root, 'never-made');
  const relay = await startRelay(main.nats.port);
  const delivery = await startDelivery({
    ...host.options,
    metrics,
    settings: { ...host.options.settings, root: nowhere, brokerGoneMs: 1_000 },
    mesh: {
      ...resolveMesh(host.options.settings),
      servers: ['nats://nobody.invalid:1'], // who goes round the host gets nowhere
      connect: (o) => {
        dialled.add(o.name);
        return openLink({ ...o, servers: [relay.url] });
      },
    },
  });
  await expect.poll(() => delivery.status().parts['membership_feed']?.state).toBe('serving');
  await expect.poll(() => delivery.status().parts['schedule_writer']?.state).toBe('serving');
  expect([...dialled].sort()).toEqual([
    'deliveryd-feed',
    'deliveryd-feed-vault',
    'deliveryd-lease',
    'deliveryd-membership-observer',
    'deliveryd-presence',
    'deliveryd-space',
    'deliveryd-timers-space',
    'deliveryd-timers-vault',
    'deliveryd-vault',
  ]);
  expect(host.events).toContain('daemon.ready');
  expect(await metrics.metrics()).toContain('deliveryd_serving{space="main"} 1');

  relay.refuse(true);
  relay.cut();
  expect(await delivery.ended).toMatchObject({ code: 'broker-unreachable' });
  expect(await delivery.close()).toEqual({ leaseReleased: false });
  await relay.stop();
  expect(listeners()).toEqual(before.listeners);
  expect(without(main)).toEqual(before.files);
  expect(existsSync(nowhere)).toBe(false);
});
