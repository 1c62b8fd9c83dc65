import { request } from 'node:http';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CATALOGUE } from '../src/http/metrics.ts';
import type { ForeignAgent } from './foreign-agent.ts';
import type { RunningDaemon } from './running-daemon.ts';
import { World } from './world.ts';

const TOKEN = 'let-me-look-at-it';
let world: World;
let daemon: RunningDaemon;
let poster: ForeignAgent;
beforeAll(async () => {
  world = await World.start();
  daemon = await world.daemon({ http: '127.0.0.1:0', httpToken: TOKEN });
  poster = await world.foreign(await world.agent('poster', { read: ['team'] }));
  await world.joinAs(await world.agent('away', { read: ['team'] }), 'team');
  await poster.post('team', 'waits');
});
afterAll(() => world.stop());

const at = (path: string): URL => new URL(path, daemon.delivery.http?.url);
const ask = (path: string, token = TOKEN): Promise<Response> =>
  fetch(at(path), { headers: { Authorization: `Bearer ${token}` } });

test('live and ready are for everybody, facts for those with the token alone', async () => {
  expect((await fetch(at('/livez'))).status).toBe(200);
  expect(await (await fetch(at('/readyz'))).text()).toBe('ready\n');
  for (const path of ['/statusz', '/metrics']) {
    expect((await fetch(at(path))).status).toBe(401);
    expect((await ask(path, `${TOKEN}x`)).status).toBe(401);
    expect((await ask(path)).status).toBe(200);
  }
});

const HOSTS_RESPONSE = Response;

test('the classes of its host are left alone', () => {
  expect(Response).toBe(HOSTS_RESPONSE);
});

test('a request that names another host is not answered: a page elsewhere cannot look in', async () => {
  const { hostname, port } = at('/');
  const status = await new Promise((ok) => {
    const headers = { host: `evil.example:${port}`, authorization: `Bearer ${TOKEN}` };
    request({ hostname, port, path: '/statusz', headers }, (r) => ok(r.resume().statusCode)).end();
  });
  expect(status).toBe(421);
});

test('status says what waits, for whom, and since when', async () => {
  await expect
    .poll(async () => (await ask('/statusz')).json())
    .toMatchObject({
      v: 1,
      space: 'main',
      state: 'serving',
      not_ready: [],
      incarnation: daemon.incarnation,
      parts: { fan_out: { state: 'serving' }, reader: { state: 'serving' } },
      store: { entries: 1, members: 1, dead_letters: 0 },
      withheld: { looked_at: 1, reasons: {} },
    });
  const { store } = (await (await ask('/statusz')).json()) as {
    store: { most: { member: string; entries: number }[]; oldest_age_ms: number };
  };
  expect(store.most).toEqual([{ member: expect.stringMatching(/^local\.away\./), entries: 1 }]);
  expect(store.oldest_age_ms).toBeGreaterThan(0);
});

test('every metric of the catalogue is there, and none names a channel or a member', async () => {
  const text = await (await ask('/metrics')).text();
  const named = new Set([...text.matchAll(/^# TYPE (\S+)/gm)].map((m) => m[1]));
  expect(CATALOGUE.map((m) => m.name).filter((name) => !named.has(name))).toEqual([]);
  expect(text).toMatch(/^deliveryd_serving 1$/m);
  expect(text).toMatch(/^deliveryd_store_entries 1$/m);
  expect(text).toMatch(/^deliveryd_disposed_total\{reason="left"\} 0$/m);
  expect(text).toMatch(/^deliveryd_process_resident_memory_bytes/m);
  expect(text).not.toMatch(/team|away/);
});

test('the page loads nothing from elsewhere and bears no fact', async () => {
  const page = await fetch(at('/'));
  expect(page.headers.get('content-security-policy')).toMatch(/default-src 'none'/);
  const html = await page.text();
  expect(html).not.toMatch(/https?:|team|away|poster/i);
  for (const [, file] of html.matchAll(/(?:src|href)="([^":]+)"/g))
    expect((await fetch(at(`/${file}`))).status).toBe(200);
});

test('when the store is full fan-out stops and says so, drops nothing, and goes on by itself', async () => {
  await world.limitInbox(2);
  const before = (await world.footprint()).entries;
  for (let i = 0; i < 6; i++) await poster.post('team', `post ${i}`);
  await expect
    .poll(async () => (await ask('/statusz')).json())
    .toMatchObject({
      state: 'degraded',
      parts: { fan_out: { state: 'degraded', facts: { trouble: 'store-full' } } },
    });
  await expect.poll(async () => (await fetch(at('/readyz'))).status).toBe(503);
  await world.limitInbox(undefined);
  await expect.poll(async () => (await world.footprint()).entries).toBe(before + 6);
  await expect.poll(async () => (await fetch(at('/readyz'))).status).toBe(200);
});

test('without its broker it lives, is not ready, and says why', async () => {
  daemon.relay.refuse(true);
  daemon.relay.cut();
  await expect.poll(async () => (await fetch(at('/readyz'))).status).toBe(503);
  expect(await (await fetch(at('/readyz'))).text()).toMatch(/^not ready: .+/);
  expect((await fetch(at('/livez'))).status).toBe(200);
  // A look at the store serves for two seconds, with its time.
  await expect.poll(async () => (await ask('/statusz')).json()).toMatchObject({ store: null });
  daemon.relay.refuse(false);
  await expect.poll(async () => (await fetch(at('/readyz'))).status).toBe(200);
});
