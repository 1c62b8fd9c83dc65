import { setTimeout as sleep } from 'node:timers/promises';
import { queryObjects } from 'node:v8';
import { LeaseRuntime } from '@plane3/lease';
import { Bucket, NO_STREAM, openLink } from '@plane3/link';
import { leaseKey, refused } from '@plane3/protocol';
import { Reader } from '@plane3/reader';
import { NatsMembershipStore } from '@plane3/registry/nats';
import { eventually, startRelay } from '@plane3/testkit';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import {
  createLogger,
  resolveMesh,
  resolveSettings,
  type SettingsInput,
  startDelivery,
} from '../src/index.ts';
import { untakenWrites } from './untaken.ts';
import { must, NAMES, SHORT_LEASE_MS, World } from './world.ts';

let world: World;
beforeEach(async () => {
  world = await World.start({ leaseTtlMs: SHORT_LEASE_MS });
});
afterEach(() => world.stop());

/** A daemon with one connection through a relay of its own, and that waits where it is told to. */
async function start(through: 'lease' | 'vault' = 'lease', o: SettingsInput = {}) {
  const events: string[] = [];
  const write = (line: string): void => void events.push(JSON.parse(line).event);
  const settings = resolveSettings({ flags: { ...o, space: 'main', root: world.root }, env: {} });
  const relay = await startRelay(world.nats.port);
  /** Once, when the endpoint of a term begins to listen. */
  let onOpened: (() => Promise<void>) | undefined;
  const delivery = await startDelivery({
    settings,
    log: createLogger({ space: 'main', level: 'info', destination: { write } }),
    mesh: {
      ...resolveMesh(settings),
      connect: async (o) => {
        const link = await openLink(
          o.name === `deliveryd-${through}` ? { ...o, servers: [relay.url] } : o,
        );
        const subscribe = link.subscribe.bind(link);
        link.subscribe = async (subject, ...rest) => {
          const accepted = await subscribe(subject, ...rest);
          const wait = subject.includes('.ep.one.delivery.') ? onOpened : undefined;
          if (wait !== undefined) onOpened = undefined;
          await wait?.();
          return accepted;
        };
        return link;
      },
    },
  });
  const rows = new Bucket(await world.links.get('delivery-vault'), undefined, NAMES.buckets.lease);
  const count = (event: string): number => events.filter((e) => e === event).length;
  return {
    delivery,
    relay,
    count,
    nextOpened: (wait: () => Promise<void>) => {
      onOpened = wait;
    },
    /** The row is gone, and the daemon has noticed. */
    doubt: async (): Promise<void> => {
      const doubts = count('lease.doubt');
      must(await rows.remove(leaseKey(0)));
      await eventually(() => count('lease.doubt') > doubts);
    },
    end: async (): Promise<void> => {
      await delivery.close();
      await relay.stop();
    },
  };
}

test('S49 a broker that says nothing for longer than the lease lasts does not end the daemon', async () => {
  const daemon = await world.daemon();
  daemon.relay.hold();
  const ended = await Promise.race([daemon.delivery.ended, sleep(SHORT_LEASE_MS + 6_000)]);
  daemon.relay.release();
  expect(ended).toBeUndefined();
  await expect.poll(() => world.ask('status', {})).toMatchObject({ state: 'serving' });
});

test('a lease that comes into doubt while the endpoint opens leaves nobody deaf among those who are asked', async () => {
  const d = await start();
  d.nextOpened(d.doubt);
  await d.doubt();
  await expect.poll(() => d.count('daemon.ready')).toBe(2);
  for (let n = 0; n < 20; n++)
    expect(await world.askAs('operator', 'status', {}, 3_000)).toMatchObject({ ok: true });
  await d.end();
});

test('a lease that is in doubt for the third time while the first restart is not through is waited for', async () => {
  const d = await start();
  let goOn = (): void => {};
  const held = new Promise<void>((ok) => {
    goOn = ok;
  });
  d.nextOpened(async () => {
    await d.doubt();
    await eventually(() => d.count('lease.regained') === 2);
    d.relay.hold();
    await eventually(() => d.count('lease.doubt') === 3);
    goOn();
  });
  await d.doubt();
  await held;
  expect(await Promise.race([d.delivery.ended, sleep(1_000)])).toBeUndefined();
  d.relay.release();
  await expect.poll(() => world.ask('status', {})).toMatchObject({ state: 'serving' });
  await d.end();
});

test('a daemon that is closed while a restart takes long stops the engine of that restart', async () => {
  const d = await start();
  const stop = vi.spyOn(Reader.prototype, 'stop');
  const markReady = vi.spyOn(LeaseRuntime.prototype, 'markReady');
  for (const spy of [stop, markReady]) onTestFinished(() => spy.mockRestore());
  // The engine runs, and the renewal that says so is not answered.
  const answer = await new Promise<(isReady: boolean) => void>((asked) => {
    markReady.mockImplementationOnce(() => new Promise(asked));
    void d.doubt();
  });
  stop.mockClear(); // of the term before
  await d.end();
  answer(false);
  await expect.poll(() => stop.mock.calls.length).toBe(1);
  expect(d.count('term.cut-off')).toBe(0);
});

test('a broker that is back and does not answer everything yet is asked again', async () => {
  const d = await start('vault');
  d.relay.hold('toClient');
  await d.doubt();
  await eventually(() => d.count('term.cut-off') > 0);
  d.relay.release('toClient');
  await expect.poll(() => d.count('daemon.ready')).toBe(2);
  await expect.poll(() => world.ask('status', {})).toMatchObject({ state: 'serving' });
  await d.end();
});

test('a broker that is there and does not answer it for too long ends it, which says what it had asked', async () => {
  const d = await start('vault', { brokerGoneMs: 1_000 });
  d.relay.hold('toClient');
  await d.doubt();
  expect(await d.delivery.ended).toMatchObject({
    code: 'broker-unreachable',
    message: expect.not.stringContaining(world.nats.url),
  });
  await d.end();
});

test('of a term that is over the daemon keeps nothing in memory', async () => {
  // No spy, which would keep them; and no count of all, for other files of the worker leave theirs.
  const stores: WeakRef<NatsMembershipStore>[] = [];
  const { load } = NatsMembershipStore.prototype;
  NatsMembershipStore.prototype.load = function (sink) {
    if (!stores.some((s) => s.deref() === this)) stores.push(new WeakRef(this));
    return load.call(this, sink);
  };
  onTestFinished(() => {
    NatsMembershipStore.prototype.load = load;
  });
  const kept = (): boolean[] => {
    queryObjects(NatsMembershipStore); // collects
    return stores.map((s) => s.deref() !== undefined);
  };
  const d = await start();
  await d.doubt();
  await expect.poll(() => d.count('daemon.ready')).toBe(2);
  await expect.poll(kept).toEqual([false, true]);
  await d.end();
});

/** A daemon whose lease is doubted and regained while its host is told of it for the `nth` time. */
async function regainedWhileTold(nth: number) {
  const events: string[] = [];
  const write = (line: string): void => void events.push(JSON.parse(line).event);
  const count = (event: string): number => events.filter((e) => e === event).length;
  const rows = new Bucket(await world.links.get('delivery-vault'), undefined, NAMES.buckets.lease);
  const regain = async (): Promise<void> => {
    const before = count('lease.regained');
    must(await rows.remove(leaseKey(0)));
    await eventually(() => count('lease.regained') > before);
  };
  let told = 0;
  const starting = startDelivery({
    settings: resolveSettings({ flags: { space: 'main', root: world.root }, env: {} }),
    log: createLogger({ space: 'main', level: 'info', destination: { write } }),
    onHeld: async () => (++told === nth ? regain() : undefined),
  });
  return { starting, regain, count, told: () => told };
}

test('a lease that is regained while the host is told of the term before gets one engine', async () => {
  const d = await regainedWhileTold(2);
  const delivery = await d.starting;
  await d.regain();
  await eventually(() => d.told() === 3 && delivery.status().state === 'serving');
  await delivery.close();
  expect(d.count('registry.loaded')).toBe(2);
});

test('a start in which that happens is refused like any that is in doubt, and no term follows it', async () => {
  const d = await regainedWhileTold(1);
  await expect(d.starting).rejects.toMatchObject({ code: 'lease-lost' });
  expect([d.told(), d.count('registry.loaded')]).toEqual([1, 0]);
});

test.each([
  ['an election', NO_STREAM],
  ['a full store', refused('store-full')],
] as const)('a term is begun anew whichever of its writes meets %s', async (_, answer) => {
  const d = await start();
  const untaken = new Set<string>();
  untakenWrites((subject) => {
    if (untaken.has(subject) || subject.endsWith(leaseKey(0))) return false;
    untaken.add(subject);
    return true;
  }, answer);
  await d.doubt();
  const isReady = eventually(() => d.count('daemon.ready') === 2);
  expect(await Promise.race([isReady, d.delivery.ended])).toBe(true);
  expect(d.count('term.cut-off')).toBeGreaterThan(0);
  await d.end();
});

test.each(['shards', leaseKey(0)])('a start repeats an untaken write of %s', async (key) => {
  const { put } = Bucket.prototype;
  const puts = vi.spyOn(Bucket.prototype, 'put');
  onTestFinished(() => puts.mockRestore());
  puts.mockImplementation(async function (this: Bucket, ...a) {
    if (a[0] !== key) return put.apply(this, a);
    puts.mockRestore();
    return NO_STREAM;
  });
  expect((await world.daemon()).isRunning).toBe(true);
});
