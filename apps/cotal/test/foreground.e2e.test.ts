import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { spacePaths } from '@plane3/space';
import { eventually } from '@plane3/testkit';
import { expect, it } from 'vitest';
import { Mesh } from './cli.ts';

interface Status {
  readonly daemon: { readonly pid: number; readonly verdict: string; readonly incarnation: string };
  readonly broker: { readonly pid: number };
}

const leftovers = (mesh: Mesh): string[] =>
  readdirSync(path.join(mesh.root, '.cotal')).filter((f) => /\.(pid|lock|ports)/.test(f));

it("another machine's daemon takes the lease over: the broker goes on, for it and for everybody", async () => {
  const mesh = new Mesh();
  const other = new Mesh();
  const follower = mesh.start('up', '--foreground', '--lease-ttl', '6s');
  await follower.waitFor(/^daemon +serving/);
  const before = await mesh.ok<Status>('status');
  const { deliveryPid } = spacePaths(mesh.root, 'main');
  const record = readFileSync(deliveryPid);
  cpSync(path.join(mesh.root, '.cotal'), path.join(other.root, '.cotal'), {
    recursive: true,
    filter: (file) => /\.cotal$|\.cotal\/(mesh|space)\.[^/]*(\.json$|$|\/)/.test(file),
  });
  process.kill(before.daemon.pid, 'SIGSTOP');
  await eventually(
    async () => (await mesh.run('status', '--json')).json<Status>().daemon.verdict === 'nobody',
  );
  const taker = other.start('deliver', '--space', 'main');
  await taker.waitFor(/daemon\.ready/);
  process.kill(before.daemon.pid, 'SIGCONT');
  await follower.waitFor(/\[lease-held\]/);
  const after = await mesh.ok<Status>('status');
  expect(after.broker.pid).toBe(before.broker.pid);
  expect(after.daemon.incarnation).not.toBe(before.daemon.incarnation);
  // Whoever followed it and the daemon were killed, as with the machine: the next one follows it too.
  await follower.sigkill();
  writeFileSync(deliveryPid, record);
  const next = mesh.start('up', '--foreground');
  await next.waitFor(/\[lease-held\]/);
  expect((await mesh.ok<Status>('status')).broker.pid).toBe(before.broker.pid);
  expect(next.stderr).not.toContain('started again');
  // Of its machine it is the daemon that counts: broker and manager are looked at where they run.
  expect(await other.ok('status')).toMatchObject({ state: 'serving', manager: { pid: null } });
  expect(await other.ok('down')).toMatchObject({ daemon: 'stopped', broker: 'not-ours' });
  await taker.exit();
  next.signal('SIGTERM');
  expect((await next.exit()).code, next.stderr).toBe(0);
  for (const m of [mesh, other]) await m.end();
});

it('a first start that is refused leaves no manager behind', async () => {
  const mesh = new Mesh();
  const up = `DELIVERYD_NONSENSE=1 cotal up --foreground --root ${mesh.root}`;
  const said = path.join(mesh.root, 'said');
  expect(await mesh.type(`${up} 2>${said}`)).toBe(9);
  expect(readFileSync(said, 'utf8')).toMatch(/the daemon said: .*nonsense/i);
  expect(readFileSync(spacePaths(mesh.root, 'main').managerLog, 'utf8')).toContain('manager.exit');
  expect(leftovers(mesh)).toEqual([]);
  await mesh.end();
});

it('a manager that is told to stop while it writes its record ends in order', async () => {
  const mesh = new Mesh();
  await mesh.ok('up');
  await mesh.ok('down', '--keep-broker');
  const signalAtRecord = `
const fs = require('node:fs');
const { rename } = fs;
fs.rename = (from, to, done) =>
  rename(from, to, (error) => {
    process.kill(process.pid, 'SIGTERM');
    setTimeout(done, 200, error); // not at the signal: one more listener would hide the fault
  });`;
  const manager = mesh.startAfter(signalAtRecord, 'manager');
  expect(await manager.exit(), manager.stderr).toMatchObject({ code: 0 });
  await mesh.ok('down');
  expect(leftovers(mesh)).toEqual([]);
  await mesh.end();
});

it('a broker that reads its store is waited for, and ended where nobody wants it any more', async () => {
  const mesh = new Mesh();
  const slow = path.join(mesh.root, 'slow-nats-server');
  // It is never ready, and tells whoever waits for it to stop.
  const body = 'case "$*" in *.conf*) kill $PPID; while sleep 1; do :; done;; esac';
  const real = process.env['PLANE3_TEST_NATS_BIN'];
  writeFileSync(slow, `#!/bin/sh\n${body}\nexec "${real}" "$@"\n`, { mode: 0o755 });
  const up = `NATS_SERVER_BIN=${slow} cotal up --foreground --root ${mesh.root}`;
  expect(await mesh.type(up)).toBe(0);
  expect(leftovers(mesh)).toEqual([]);

  await mesh.ok('up');
  const { brokerPid, meshRecord } = spacePaths(mesh.root, 'main');
  const { broker } = await mesh.ok<Status>('status');
  // As an interrupted start leaves it.
  const record = { ...JSON.parse(readFileSync(brokerPid, 'utf8')), ready: false };
  writeFileSync(brokerPid, JSON.stringify(record));
  const starting = (await mesh.run('status', '--json')).json<Status>();
  expect(starting.broker).toMatchObject({ state: 'starting', pid: broker.pid });
  await mesh.ok('up');
  expect((await mesh.ok<Status>('status')).broker.pid).toBe(broker.pid);

  await mesh.ok('down');
  writeFileSync(slow, readFileSync(slow, 'utf8').replace('kill', 'sleep 2; kill -9'));
  await mesh.type(`NATS_SERVER_BIN=${slow} cotal up --sync always --root ${mesh.root}`);
  // Whoever takes it over has to know what it was started with.
  const { broker: slowOne } = (await mesh.run('status', '--json')).json<Status>();
  expect(slowOne).toMatchObject({ state: 'starting' });
  expect(JSON.parse(readFileSync(meshRecord, 'utf8'))).toMatchObject({ sync: 'always' });
  await mesh.end();
});

it('a follower keeps its record, and an `up` waits while it stops', async () => {
  const mesh = new Mesh();
  const { deliveryPid, managerPid, supervisorPid } = spacePaths(mesh.root, 'main');
  const follower = mesh.start('up', '--foreground');
  await follower.waitFor(/^daemon +serving/);
  // Without its record `down` would not stop it, and it would start all again.
  rmSync(supervisorPid);
  await eventually(() => existsSync(supervisorPid));
  // The stop hangs on it, between daemon and broker.
  process.kill(JSON.parse(readFileSync(managerPid, 'utf8')).pid, 'SIGSTOP');
  follower.signal('SIGTERM');
  await eventually(() => !existsSync(deliveryPid));
  await mesh.ok('up');
  expect((await follower.exit()).code, follower.stderr).toBe(0);
  expect(await mesh.ok('status')).toMatchObject({ state: 'serving' });
  await mesh.end();
});
