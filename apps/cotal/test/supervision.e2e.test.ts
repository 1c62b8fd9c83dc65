import { spawn } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { readPidFile } from '@plane3/broker';
import { Bucket } from '@plane3/link';
import { leaseKey, spaceNames } from '@plane3/protocol';
import {
  mint,
  readMeshRecord,
  type SpacePaths,
  spacePaths,
  TrustStore,
  userKeyOf,
  writeSecretFile,
} from '@plane3/space';
import { AdminLinks } from '@plane3/space/nats';
import { eventually } from '@plane3/testkit';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Mesh } from './cli.ts';

interface Part {
  readonly state: string;
  readonly since: string | null;
  readonly reason: string | null;
  readonly pid: number;
}
interface Status {
  readonly state: string;
  readonly daemon: Part & { readonly incarnation: string };
  readonly broker: Part & { readonly url: string };
  readonly manager: Part;
  readonly supervision: { readonly state: string; readonly at_boot: boolean };
}
interface Up {
  readonly broker: { readonly started: boolean };
  readonly manager: { readonly pid: number; readonly started: boolean };
  readonly daemon: { readonly pid: number; readonly started: boolean; readonly state: string };
}

interface Diagnosis {
  readonly findings: {
    readonly id: string;
    readonly level: string;
    readonly repair: string | null;
  }[];
}

const findingsOf = async (mesh: Mesh) =>
  (await mesh.runIn(mesh.elsewhere, 'doctor', '--json')).json<Diagnosis>().findings;

/** There nobody makes a folder, and the system says that the one above it is missing. */
const NOT_WRITABLE = '/proc/backups/today';
const TTL = ['--lease-ttl', '20s'];
const pathsOf = (mesh: Mesh): SpacePaths => spacePaths(mesh.root, 'main');
const statusOf = async (mesh: Mesh) => {
  const s = await mesh.run('status', '--json');
  return { code: s.code, ...s.json<Status>() };
};
const logOf = (mesh: Mesh) =>
  readFileSync(pathsOf(mesh).deliveryLog, 'utf8')
    .trimEnd()
    .split('\n')
    .map((l) => JSON.parse(l) as Record<string, unknown>);
const leftovers = (mesh: Mesh): string[] =>
  readdirSync(path.join(mesh.root, '.cotal')).filter((f) => /\.(pid|lock|ports)/.test(f));
const isGone = async (file: string): Promise<boolean> => {
  const found = await readPidFile(file);
  return found.kind === 'absent' || (found.kind === 'record' && found.standing === 'gone');
};

describe('a mesh whose parts die', () => {
  const mesh = new Mesh();
  beforeAll(async () => {
    await mesh.ok('up', ...TTL);
  });
  afterAll(() => mesh.end());

  it('S74, S76: a dead daemon and a dead broker show with their time; up starts only those', async () => {
    const before = await statusOf(mesh);
    expect(before).toMatchObject({ code: 0, supervision: { state: 'not supervised' } });
    const killedMs = Date.now();
    process.kill(before.daemon.pid, 'SIGKILL');
    await eventually(() => isGone(pathsOf(mesh).deliveryPid));
    const dead = await statusOf(mesh);
    expect(dead).toMatchObject({ code: 3, state: 'down', daemon: { state: 'down' } });
    expect(dead.daemon.reason).toContain('killed');
    expect(Math.abs(Date.parse(dead.daemon.since ?? '') - killedMs)).toBeLessThan(15_000);
    utimesSync(pathsOf(mesh).brokerLog, 0, 0); // a quiet broker logs nothing for days
    process.kill(before.broker.pid, 'SIGKILL');
    await eventually(() => isGone(pathsOf(mesh).brokerPid));
    const both = await statusOf(mesh);
    expect(both).toMatchObject({ code: 3, broker: { state: 'down', reason: 'killed or crashed' } });
    expect(Date.parse(both.broker.since ?? '')).toBeGreaterThan(killedMs - 60_000);
    const up = await mesh.ok<Up>('up');
    expect(up.broker.started).toBe(true);
    expect(up.daemon).toMatchObject({ started: true, state: 'serving' });
    expect(up.manager).toMatchObject({ started: false, pid: before.manager.pid });
    expect((await statusOf(mesh)).broker.url).toBe(before.broker.url);
  });

  it('S64, S84: what the doctor names repairs it as it stands, wherever it is typed', async () => {
    const { daemon } = await statusOf(mesh);
    process.kill(daemon.pid, 'SIGKILL');
    await eventually(() => isGone(pathsOf(mesh).deliveryPid));
    const faults = (await findingsOf(mesh)).filter((f) => f.level === 'fault');
    expect(faults.map((f) => f.id)).toEqual([expect.stringMatching(/no-daemon|lease-of-dead/)]);
    expect(await mesh.type(faults[0]?.repair ?? '')).toBe(0);
    // Once more there is nothing to do, and it says so.
    expect((await mesh.run('up')).stdout).toContain('nothing to do');
    rmSync(pathsOf(mesh).credential('connection-evictor'));
    expect((await mesh.run('up')).stdout).not.toContain('nothing to do');
    const unread = `DELIVERYD_HTTP=127.0.0.1:0 cotal up --root ${mesh.root} 2>&1`;
    expect(await mesh.type(`${unread} | grep -e '^warning: DELIVERYD_HTTP.*--keep-broker'`)).toBe(
      0,
    );
    // What others say in passing is typed as it stands, too.
    const { stdout } = await mesh.runIn(mesh.elsewhere, 'status');
    const named = /\((cotal service status.*)\)/.exec(stdout)?.[1] ?? '';
    expect(await mesh.type(named)).toBe(3);
  });

  it('S85: a broker that somebody started by hand is alive and not ours, to status and to down', async () => {
    await mesh.ok('down');
    const { brokerConfig } = pathsOf(mesh);
    const { server } = readMeshRecord(mesh.root, 'main') ?? { server: '' };
    const port = new URL(server).port;
    const byHand = spawn(process.env['PLANE3_TEST_NATS_BIN'] ?? '', [
      '-c',
      brokerConfig,
      '-p',
      port,
    ]);
    try {
      await eventually(async () => (await statusOf(mesh)).broker.state === 'degraded');
      expect((await statusOf(mesh)).broker.reason).toBe(`not ours, alive at ${server}`);
      const down = await mesh.run('down', '--json');
      expect([down.code, down.json()]).toMatchObject([3, { broker: 'not-ours' }]);
      expect(down.stderr).toContain(server);
      const found = (await findingsOf(mesh)).find((f) => f.id === 'broker-not-ours');
      expect(found?.repair).toContain(`kill ${byHand.pid}`);
      expect(await mesh.type(found?.repair ?? '')).toBe(0);
      expect((await statusOf(mesh)).state).toBe('serving');
    } finally {
      byHand.kill('SIGKILL');
    }
  });

  it('a backup brings back a lost store, with what was posted since, and outlives a start of the broker', async () => {
    const folder = path.join(mesh.root, 'backup');
    for (const name of ['amy', 'ben'])
      await mesh.ok('agent', 'add', name, '--read', 'team', '--write', 'team');
    await mesh.ok('join', 'team', '--as', 'ben');
    await mesh.ok('post', 'team', 'kept', '--as', 'amy');
    const both = await Promise.all([mesh.run('backup', folder), mesh.run('backup', folder)]);
    expect(both.map((b) => b.code).sort()).toEqual([0, 1]); // neither takes the other's copy away
    const nowhere = await mesh.run('backup', NOT_WRITABLE);
    expect(nowhere.code).toBe(9);
    expect(nowhere.stderr).toContain('choose a folder that you may write');
    for (const taken of [folder, pathsOf(mesh).meshRecord])
      expect((await mesh.run('backup', taken)).stderr).toContain('[already-exists]');
    await mesh.ok('post', 'team', 'later', '--as', 'amy');
    expect((await mesh.run('restore', folder)).stderr).toContain('cotal down'); // it runs
    await mesh.ok('down');
    const { jetStreamFolder } = pathsOf(mesh);
    const { inbox } = spaceNames('main').streams;
    const lost = readdirSync(jetStreamFolder, { recursive: true, encoding: 'utf8' }).find(
      (f) => path.basename(f) === inbox,
    );
    rmSync(path.join(jetStreamFolder, lost ?? 'none'), { recursive: true });
    const { streams } = await mesh.ok<{ streams: { name: string; result: string }[] }>(
      'restore',
      folder,
    );
    expect(streams.filter((s) => s.result === 'restored').map((s) => s.name)).toEqual([inbox]);
    expect((await mesh.run('restore', folder, '--dry-run')).code).toBe(1); // nothing to do
    // Neither leaves a broker behind.
    expect(await mesh.ok('down')).toMatchObject({ broker: 'was-gone' });
    await mesh.ok('up');
    const mail = await mesh.mail('ben', '--wait', '5s');
    expect(mail.map((m) => m.text)).toEqual(['kept', 'later']);
  });

  it('S78: a daemon that is alive and answers nobody is said to be that, by status, up and doctor', async () => {
    const { daemon } = await statusOf(mesh);
    process.kill(daemon.pid, 'SIGSTOP');
    try {
      const s = await statusOf(mesh);
      expect(s).toMatchObject({ code: 3, daemon: { state: 'down', pid: daemon.pid } });
      expect(s.daemon.reason).toContain('alive, not serving');
      const up = await mesh.run('up', '--timeout', '1s');
      expect(up.code).toBe(3);
      expect(up.stderr).toContain('alive, not serving');
      const doctor = await mesh.run('doctor');
      expect([doctor.code, doctor.stdout]).toEqual([
        3,
        expect.stringContaining('alive, not serving'),
      ]);
    } finally {
      process.kill(daemon.pid, 'SIGCONT');
    }
    await mesh.ok('up');
  });

  it('two at once: the second waits and finds what the first has started', async () => {
    await mesh.ok('down');
    const both = await Promise.all([mesh.ok<Up>('up'), mesh.ok<Up>('up')]);
    expect(both.map((u) => u.daemon.started).sort()).toEqual([false, true]);
    expect(both[0]?.daemon.pid).toBe(both[1]?.daemon.pid);
  });

  it('S80: the daemon writes its own record, a losing one never does, and down finds it', async () => {
    const paths = pathsOf(mesh);
    await mesh.ok('up');
    const { daemon } = await statusOf(mesh);
    const record = readFileSync(paths.deliveryPid, 'utf8');
    const loser = mesh.start('deliver', '--space', 'main');
    expect((await loser.exit()).code).toBe(4);
    expect(readFileSync(paths.deliveryPid, 'utf8')).toBe(record);
    process.kill(daemon.pid, 'SIGKILL'); // its record stays, and names a dead process
    await eventually(() => isGone(paths.deliveryPid));
    const direct = mesh.start('deliver', '--space', 'main');
    await direct.waitFor(/daemon\.ready/);
    const own = JSON.parse(readFileSync(paths.deliveryPid, 'utf8')) as { pid: number };
    expect(own.pid).toBe(direct.pid);
    expect(await mesh.ok('down')).toMatchObject({ daemon: 'stopped', broker: 'stopped' });
    expect((await direct.exit()).code).toBe(0);
    expect(leftovers(mesh)).toEqual([]);
  });

  it('an upgrade that changes rights issues the standing credentials anew', async () => {
    await mesh.ok('down');
    const file = pathsOf(mesh).credential('delivery-vault');
    const userKey = await userKeyOf(readFileSync(file, 'utf8'));
    const trust = new TrustStore(mesh.root).open('main');
    const names = spaceNames('other');
    // As an older release may have made it: fresh, of the same key, with other rights.
    const old = await mint({ trust, names, profile: 'delivery-vault', args: {}, userKey });
    writeSecretFile(file, old.creds);
    expect(await mesh.ok<Up>('up')).toMatchObject({ daemon: { state: 'serving' } });
    expect((await userKeyOf(readFileSync(file, 'utf8'))).publicKey).toBe(userKey.publicKey);
  });

  it('S37, S82: up and down, again and again, leave nothing and find a free lease', async () => {
    for (let round = 0; round < 3; round++) {
      await mesh.ok('up');
      await mesh.ok('down');
      expect(leftovers(mesh)).toEqual([]);
      const acquired = logOf(mesh).filter((l) => l['event'] === 'lease.acquired');
      expect(acquired.at(-1)?.['how']).toBe('created');
    }
  });
});

describe('a daemon that is stopped while it starts', () => {
  const mesh = new Mesh();
  beforeAll(async () => {
    await mesh.ok('up', '--lease-ttl', '30s');
    const { daemon } = await statusOf(mesh);
    process.kill(daemon.pid, 'SIGTERM');
    await eventually(() => !existsSync(pathsOf(mesh).deliveryPid));
  });
  afterAll(() => mesh.end());

  const start = () => mesh.start('deliver', '--space', 'main');
  const expectFreeLease = async () => {
    const next = start();
    await next.waitFor(/daemon\.ready/);
    // `superseded` would say that a row of the one before was still there.
    expect(next.lines.find((l) => l.includes('lease.acquired'))).toContain('"how":"created"');
    next.signal('SIGTERM');
    expect((await next.exit()).code).toBe(0);
  };

  it.each([0, 30, 100])('S38: %i ms after it wrote its row: the row is released', async (ms) => {
    const d = start();
    await d.waitFor(/lease\.acquired/);
    await new Promise((ok) => setTimeout(ok, ms));
    d.signal('SIGTERM');
    expect((await d.exit()).code).toBe(0);
    expect(d.lines.at(-1)).toContain('daemon.exit');
    await expectFreeLease();
  });

  it('S38: what is thrown in between releases the row too, and is the last line', async () => {
    const { deliveryPid } = pathsOf(mesh);
    mkdirSync(deliveryPid); // its record cannot be written
    const d = start();
    expect((await d.exit()).code).not.toBe(0);
    expect(d.lines.join('\n')).toContain('lease.acquired');
    expect(d.lines.at(-1)).toContain('daemon.exit');
    rmSync(deliveryPid, { recursive: true });
    await expectFreeLease();
  });
});

it('the lease of a silent holder elsewhere: 5 with the seconds left, and --wait takes it over', async () => {
  const mesh = new Mesh();
  await mesh.ok('up', '--lease-ttl', '20s');
  await mesh.ok('down', '--keep-broker');
  const names = spaceNames('main');
  const links = new AdminLinks({
    trust: new TrustStore(mesh.root).open('main'),
    names,
    servers: [readMeshRecord(mesh.root, 'main')?.server ?? ''],
    transport: { kind: 'plain' },
  });
  const host = { boot: 'another/1', pid: 1, start: '1' };
  const row = { holder: 'local.delivery', incarnation: 'gone', since: 1, ready: true, host };
  const bucket = new Bucket(await links.get('delivery-vault'), undefined, names.buckets.lease);
  await bucket.put(leaseKey(0), new TextEncoder().encode(JSON.stringify(row)));
  await links.close();
  const refused = mesh.start('deliver', '--space', 'main');
  expect((await refused.exit()).code, refused.stderr).toBe(5);
  expect(refused.stderr).toMatch(/silent since, ends in \d+ s.*cotal up --wait/);
  expect(await mesh.ok('up', '--wait')).toMatchObject({ daemon: { state: 'serving' } });
  await mesh.end();
});

it('down stops the broker of an up that was interrupted before it recorded the mesh', async () => {
  const mesh = new Mesh();
  await mesh.ok('up', '--open');
  rmSync(pathsOf(mesh).meshRecord);
  expect(await mesh.ok('down')).toMatchObject({ broker: 'stopped' });
  expect(leftovers(mesh)).toEqual([]);
  const again = await mesh.run('down');
  expect([again.code, again.stderr]).toEqual([2, expect.stringContaining('[space-unknown]')]);
  await mesh.end();
});

it('open mode: live only, without a daemon; a durable join there says so', async () => {
  const mesh = new Mesh();
  expect(await mesh.ok('up', '--open')).toMatchObject({ mode: 'open', daemon: null });
  const join = await mesh.run('join', 'team', '--as', 'bob', '--json');
  expect(join.code).toBe(3);
  expect(join.json()).toMatchObject({ live: true, durable: false });
  const none = { state: 'down', reason: expect.stringContaining('open mode') };
  expect(await mesh.ok('status')).toMatchObject({ state: 'serving', daemon: none, manager: none });
  for (const verb of [
    ['leave', 'team'],
    ['receipt', 'team', '1'],
  ]) {
    const told = await mesh.run(...verb, '--as', 'bob');
    expect([told.code, told.stderr]).toEqual([3, expect.stringContaining('is in open mode')]);
  }
  const follower = mesh.start('inbox', '--as', 'bob', '--follow', '--join', 'team', '--max', '1');
  await follower.waitFor(/^team: joined live/);
  await mesh.ok('post', 'team', 'anybody there?', '--as', 'alice');
  await follower.waitFor(/^team - +local.alice: anybody there\?$/);
  expect((await follower.exit()).code).toBe(0);
  expect(existsSync(pathsOf(mesh).deliveryLog)).toBe(false);
  await mesh.end();
});

describe('up in the foreground', () => {
  const mesh = new Mesh();
  afterAll(() => mesh.end());

  it('S74: starts a dead daemon again, and ends with its reason when that is refused', async () => {
    const follower = mesh.start('up', '--foreground', ...TTL);
    await follower.waitFor(/^daemon +serving/);
    const first = await statusOf(mesh);
    expect(first.supervision).toMatchObject({ state: 'supervised', pid: follower.pid });
    process.kill(first.daemon.pid, 'SIGKILL');
    await eventually(
      async () => {
        const s = await statusOf(mesh);
        return s.code === 0 && s.daemon.pid !== first.daemon.pid;
      },
      { timeoutMs: 60_000 },
    );
    expect((await mesh.run('up', '--foreground')).code).toBe(1); // one follower
    // No start can succeed from now on: its own settings are refused.
    const { deliveryLog } = pathsOf(mesh);
    rmSync(path.join(mesh.root, '.cotal', 'auth'), { recursive: true });
    writeFileSync(path.join(mesh.root, '.cotal', 'auth'), '');
    process.kill((await statusOf(mesh)).daemon.pid, 'SIGKILL');
    const { code } = await follower.exit();
    expect(code, follower.stderr).not.toBe(0);
    expect(follower.stderr).toContain('the daemon ended');
    expect(readFileSync(deliveryLog, 'utf8')).not.toBe('');
    expect(leftovers(mesh)).toEqual([]);
  });
});

it('a signal to the foreground, and down beside it, stop everything in order', async () => {
  const mesh = new Mesh();
  for (const end of ['SIGINT', 'down'] as const) {
    const follower = mesh.start('up', '--foreground', ...TTL);
    await follower.waitFor(/^daemon +serving/);
    if (end === 'down') {
      expect((await mesh.run('down', '--keep-broker')).code).toBe(3);
      await mesh.ok('down');
    } else follower.signal(end);
    expect((await follower.exit()).code, follower.stderr).toBe(0);
    expect(leftovers(mesh)).toEqual([]);
    expect(logOf(mesh).at(-1)).toMatchObject({ event: 'daemon.exit', exit: 0 });
  }
  await mesh.end();
});
