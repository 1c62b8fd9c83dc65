import { readFileSync, renameSync } from 'node:fs';
import { eventually, type Relay } from '@plane3/testkit';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { adoptShort, FILES, fileOf, renewFiles, tokenIn } from './renewing.ts';
import type { RunningDaemon } from './running-daemon.ts';
import { NAMES, World } from './world.ts';

let world: World;
let daemon: RunningDaemon;
beforeAll(async () => {
  world = await World.start({ leaseTtlMs: 10_000 });
  daemon = await world.daemon();
});
afterAll(() => world.stop());

const events = (event: string): number => daemon.logged(event);
const serving = async (): Promise<string> => {
  const answer = await world.askAs('operator', 'status', {}, 5_000);
  return answer.ok ? answer.data.state : answer.code;
};

test('S62 S68 S152 with its source down an expired credential never gets on the wire, and the daemon is back soon after the renewal', async () => {
  const expiring = await adoptShort(world, 5_000);
  // The source goes away before the end: there is nothing to renew with.
  for (const name of FILES) renameSync(fileOf(world, name), `${fileOf(world, name)}.away`);
  await expect.poll(() => events('link.credential-unavailable')).toBeGreaterThanOrEqual(3);
  const sent = daemon.relay.captured('toServer').length;
  const dials = daemon.relay.accepted;
  await expect.poll(() => daemon.relay.accepted).toBeGreaterThan(dials + 3);
  const said = daemon.relay.captured('toServer', sent);
  for (const token of expiring) expect(said).not.toContain(token);
  expect(world.nats.lines.filter((l) => /authentication error/i.test(l))).toEqual([]);

  await renewFiles(world, 3_600_000, (f) => `${f}.away`);
  await expect.poll(serving).toBe('serving');
});

test('S153 after an absence the first handshake carries the credential that was renewed meanwhile', async () => {
  daemon.relay.refuse(true);
  daemon.relay.cut();
  const before = daemon.relay.captured('toServer').length;
  const old = FILES.map((name) => tokenIn(readFileSync(fileOf(world, name), 'utf8')));
  const renewed = await renewFiles(world, 3_600_000);
  daemon.relay.refuse(false);
  await expect.poll(serving).toBe('serving');
  const said = daemon.relay.captured('toServer', before);
  for (const token of renewed) expect(said).toContain(token);
  for (const token of old) expect(said).not.toContain(token);
});

test('S71 a reload that comes while a daemon starts adopts nothing, and is told so', async () => {
  await daemon.stop();
  let relay: Relay | undefined;
  const starting = world.daemon({}, (r) => {
    relay = r;
    // It hears requests from here on, and cannot write yet that it is ready.
    r.onceSeen('toServer', `SUB ${NAMES.prefix}.ep.one.delivery`, () => r.hold('toServer'));
  });
  const reload = () => world.askAs('manager', 'reload-creds', {}, 10_000);
  const answered = eventually(async () => {
    const answer = await reload();
    return answer.ok || answer.code !== 'unavailable' ? answer : undefined;
  });
  await expect.poll(() => relay?.captured('toClient')).toContain('.reload-creds.');
  relay?.release('toServer');
  expect(await answered).toMatchObject({
    code: 'failed-precondition',
    message: 'starting, nothing adopted',
    outcome: 'not-executed',
  });
  daemon = await starting;
  expect(await reload()).toMatchObject({ ok: true });
});

test('S71 asked to reload all the time, each of twenty starts ends in a daemon that serves', async () => {
  const asking = setInterval(() => void world.askAs('manager', 'reload-creds', {}, 300), 100);
  try {
    for (let n = 0; n < 20; n++) {
      await daemon.stop();
      daemon = await world.daemon();
      expect(await serving()).toBe('serving');
    }
  } finally {
    clearInterval(asking);
  }
});
