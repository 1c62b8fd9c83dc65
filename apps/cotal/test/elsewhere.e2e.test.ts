import { cpSync, existsSync, rmSync } from 'node:fs';
import path from 'node:path';
import { stopBroker } from '@plane3/broker';
import {
  readBackupSet,
  readMeshRecord,
  serverConfig,
  spacePaths,
  TrustStore,
  writeBackupSet,
} from '@plane3/space';
import { eventually, startNats, startRelay } from '@plane3/testkit';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { Mesh } from './cli.ts';

/** One that this root neither starts nor stops; several of a cluster stand in one text. */
describe('a mesh on a broker elsewhere', () => {
  const mesh = new Mesh();
  const paths = spacePaths(mesh.root, 'main');
  let address: string;
  beforeAll(async () => {
    const { broker } = await mesh.ok<{ broker: { url: string } }>('up');
    address = new URL(broker.url).host;
    await mesh.ok('down', '--keep-broker');
    rmSync(paths.meshRecord);
  });
  afterAll(async () => {
    await stopBroker(paths.brokerPid);
    await mesh.end();
  });

  it('was started by `up` on a store that made it load the accounts first (ADR 130)', () => {
    const agents = new TrustStore(mesh.root).open('main').accountKey('space');
    const folder = path.join(paths.jetStreamFolder, 'jetstream', agents, 'load-first');
    expect(existsSync(folder)).toBe(true);
  });

  it('is not recorded before it has answered: a mistyped address can be corrected', async () => {
    expect((await mesh.run('up')).code).toBe(9); // nothing says where it was
    const taken = await mesh.run('up', '--server', 'nats://127.0.0.1:1');
    expect([taken.code, taken.stderr]).toEqual([3, expect.stringContaining('127.0.0.1:1')]);
    expect(taken.stderr).toContain('repair: start it where it runs'); // a bare `up` would make one here
    await mesh.ok('up', '--server', `nats://${address}`);
    await mesh.ok('down');
    rmSync(paths.meshRecord);
  });

  it('is not recorded as an open one where it wants credentials', async () => {
    const open = new Mesh();
    expect((await open.run('up', '--open', '--server', address)).code).toBe(7);
    expect(existsSync(spacePaths(open.root, 'main').meshRecord)).toBe(false);
    rmSync(open.root, { recursive: true });
  });

  it('is named as other tools name it, and everything that looks at it understands', async () => {
    const wrong = await mesh.run('up', '--server', 'nats://');
    expect([wrong.code, wrong.stderr]).toEqual([2, expect.stringContaining('nats://HOST:PORT')]);
    await mesh.ok('up', '--server', `${address},${address}`);
    expect(await mesh.ok('status')).toMatchObject({ broker: { reason: 'not ours' } });
    await mesh.ok('agent', 'add', 'amy', '--read', 'team');
    const file = path.join(mesh.root, 'amy.json');
    await mesh.ok('agent', 'export', 'amy', '--server', address, '--to', file);
    const there = new Mesh();
    const exportedAt = Date.now();
    await there.ok('agent', 'import', file);
    await mesh.ok('agent', 'set', 'amy', '--read', 'team.b');
    await expect.poll(() => Date.now() - exportedAt).toBeGreaterThan(1_000); // tokens count seconds
    await mesh.ok('agent', 'export', 'amy', '--server', address, '--to', `${file}.2`);
    await there.ok('agent', 'import', `${file}.2`);
    expect((await there.run('agent', 'import', file)).stderr).toContain('a newer credential');
    expect((await there.run('history', 'team.b', '--as', 'amy')).code).toBe(0);
    // It has no keys to look with: a monitor is told so in its own format.
    expect(await there.run('check', 'delivery', '--format', 'nagios')).toMatchObject({
      code: 2,
      stdout: expect.stringContaining('CRITICAL'),
    });
    rmSync(there.root, { recursive: true });
  });

  it('gets no more replicas beside a daemon, nor from a single broker, which would take them', async () => {
    const running = await mesh.run('up', '--replicas', '3');
    expect([running.code, running.stderr]).toEqual([9, expect.stringContaining('cotal down')]);
    await mesh.ok('down');
    expect((await mesh.run('up', '--replicas', '3')).stderr).toContain('take as many brokers');
    expect((await mesh.run('up')).stderr).not.toMatch(/error|repaired/);
  });

  it('is told other addresses while nothing runs here, if those are of this mesh', async () => {
    const recorded = () => readMeshRecord(mesh.root, 'main')?.server;
    const before = recorded();
    const upAt = async (server: string) => (await mesh.run('up', '--server', server)).stderr;
    const other = `nats://localhost:${address.split(':')[1]}`;
    expect(await upAt(other)).toContain('cotal down, then cotal up --server');
    await mesh.ok('down');
    const ofCopy = spacePaths(path.join(mesh.root, 'copy'), 'main');
    cpSync(paths.jetStreamFolder, ofCopy.jetStreamFolder, { recursive: true });
    const config = await serverConfig(ofCopy, new TrustStore(mesh.root).open('main'), { port: -1 });
    const copy = await startNats({ config, jetstream: false });
    onTestFinished(() => copy.stop());
    for (const wrong of [copy.url, `${address},${copy.url}`, `${other},127.0.0.1:1`])
      expect(await upAt(wrong)).toContain('not proved a broker of this mesh');
    expect(recorded()).toBe(before);
    await mesh.ok('up', '--server', `${other},${address}`);
    await mesh.ok('up', '--server', `${address},${other}`); // the same, also beside a daemon
    await mesh.ok('down');
    await mesh.ok('up', '--server', address);
    expect(recorded()).toBe(`nats://${address}`);
  });

  it('comes back from a backup into another folder, also where its broker has another address now', async () => {
    const folder = path.join(mesh.root, 'backup');
    await mesh.ok('backup', folder);
    expect(await mesh.ok('down')).toMatchObject({ broker: 'not-ours' });
    const other = new Mesh();
    const restoreAt = (server: string) => other.run('restore', folder, '--server', server);
    expect((await restoreAt(`tls://${address}`)).stderr).toContain('keeps its transport');
    expect((await restoreAt('127.0.0.1:1')).stderr).toContain('cotal cluster-config');
    const back = await restoreAt(address);
    expect([back.code, back.stderr]).toEqual([0, expect.not.stringContaining('error')]);
    await other.run('restore', folder, '--server', '127.0.0.1:1'); // is not recorded
    const open = await startNats();
    onTestFinished(() => open.stop());
    expect((await restoreAt(open.url)).stderr).toContain('no broker of this mesh');
    const moved = `nats://localhost:${address.split(':')[1]}`;
    const tried = await other.run('restore', folder, '--server', moved, '--dry-run');
    expect(tried.stdout).toMatch(new RegExp(`--older .*--server ${moved}`));
    expect(readMeshRecord(other.root, 'main')?.server).toBe(`nats://${address}`);
    expect(await restoreAt(moved)).toMatchObject({
      code: 0,
      stderr: expect.stringContaining(`now at ${moved}`),
    });

    // What finishes a restore that is cut off goes to the brokers at which that began.
    const [set, spoiled] = [readBackupSet(folder), readBackupSet(folder)];
    for (const s of spoiled.streams) s.head.config['retention'] = 'unheard-of';
    writeBackupSet(folder, spoiled);
    expect((await other.run('restore', folder, '--older', '--server', address)).code).toBe(3);
    expect(readMeshRecord(other.root, 'main')?.server).toBe(`nats://${address}`);
    writeBackupSet(folder, set);
    await other.ok('restore', folder);
    await other.ok('up');
    await other.end();
  });
});

it.each(['$JS.API.STREAM.INFO.', '$JS.API.STREAM.CREATE.', 'PUB $KV.'])(
  'an open mesh starts although a busy disk holds up the answer to its first %s',
  async (request) => {
    const [mesh, nats] = [new Mesh(), await startNats()];
    const relay = await startRelay(nats.port);
    onTestFinished(async () => void (await Promise.all([mesh.end(), relay.stop(), nats.stop()])));
    let wasHeld = false;
    relay.onceSeen('toServer', request, async () => {
      relay.hold('toClient');
      wasHeld = true;
      const sent = relay.captured('toServer').length;
      await eventually(() => relay.captured('toServer', sent).includes('PUB ')).catch(() => {});
      relay.release();
    });
    await mesh.ok('up', '--open', '--server', relay.url);
    expect(wasHeld).toBe(true);
  },
);
