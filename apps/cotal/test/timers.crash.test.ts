import { readdirSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { Bucket, type Link, openLink } from '@plane3/link';
import { checkpointStatusKey, spaceNames, timerSubject } from '@plane3/protocol';
import {
  mint,
  newUid,
  type ProfileArguments,
  type ProfileName,
  readMeshRecord,
  spacePaths,
  TrustStore,
} from '@plane3/space';
import { eventually } from '@plane3/testkit';
import { EndpointTimers, type Expiry } from '@plane3/timers';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { Mesh } from './cli.ts';

/** `PLANE3_TIMERS=1000` for the full number. */
const TIMERS = Number(process.env['PLANE3_TIMERS'] ?? 200);
const AT_ONCE = 50;
const names = spaceNames('main');

let mesh: Mesh;
let links: Link[];
beforeEach(async () => {
  mesh = new Mesh();
  links = [];
  await mesh.ok('up', '--lease-ttl', '20s');
});
afterEach(async () => {
  for (const l of links) await l.close();
  await mesh.end();
});

async function link<P extends ProfileName>(profile: P, args: ProfileArguments[P]): Promise<Link> {
  const trust = new TrustStore(mesh.root).open('main');
  const minted = await mint({ trust, names, profile, args });
  const bytes = new TextEncoder().encode(minted.creds);
  const opened = await openLink({
    name: profile,
    servers: [readMeshRecord(mesh.root, 'main')?.server ?? ''],
    transport: { kind: 'plain' },
    credentials: () => bytes,
  });
  links.push(opened);
  return opened;
}

const kill = (file: string): void => {
  const { pid } = JSON.parse(readFileSync(file, 'utf8')) as { pid: number };
  process.kill(pid, 'SIGKILL');
};

test('S119 every armed timer expires its run once when daemon and broker are killed together', async () => {
  const [endpoint, instanceId] = ['flow', newUid()];
  const space = await link('endpoint-author', { endpoint, instanceId });
  const records = await link('record-writer', { endpoint });
  const timers = new EndpointTimers({ names, endpoint, instanceId, epoch: '1', space, records });
  const heard: Expiry[] = [];
  expect((await timers.onExpired((e) => void heard.push(e))).kind).toBe('done');

  // Some fire before the kill, some while nobody is there, some after.
  const beganMs = Date.now();
  const all = Array.from({ length: TIMERS }, (_, i) => `t${i}`);
  for (let i = 0; i < all.length; i += AT_ONCE)
    await Promise.all(
      all.slice(i, i + AT_ONCE).map(async (id, n) => {
        const asked = await timers.request(id, beganMs + 4_000 + ((i + n) % 80) * 100);
        expect(asked.kind).toBe('done');
      }),
    );
  const at = { endpoint, instanceId, epoch: '1', timerId: 'bad', verb: 'schedule' } as const;
  space.publish(timerSubject(names.prefix, at), new TextEncoder().encode('no request'));
  await eventually(() => heard.length > 0);
  const refused = () => mesh.ok<{ reason: string }[]>('timers', 'refused');
  await eventually(async () => (await refused()).some((r) => r.reason === 'body'));
  const paths = spacePaths(mesh.root, 'main');
  kill(paths.brokerPid);
  kill(paths.deliveryPid);
  await eventually(async () => (await mesh.run('up')).code === 0, { timeoutMs: 60_000 });

  const expired = () => new Set(heard.map((e) => e.timerId)).size;
  await eventually(() => expired() === TIMERS, { timeoutMs: 60_000 });
  const rows = new Bucket(records, undefined, names.buckets.records);
  for (const id of all) {
    const row = await rows.get(checkpointStatusKey(endpoint, id));
    const status = row.kind === 'done' ? Buffer.from(row.value?.value ?? '').toString() : row.kind;
    expect(JSON.parse(status)).toMatchObject({ state: 'expired', deadlineGeneration: 1 });
  }
  // What was settled and not acknowledged comes again, and says so; nothing else comes twice.
  const first = heard.filter((e) => !e.again).map((e) => e.timerId);
  expect(new Set(first).size).toBe(first.length);
  expect(await mesh.ok('timers', 'list')).toEqual([]);
  expect(await refused()).toMatchObject([{ reason: 'body' }]);
  await timers.close();
});

test('checkpoints that are lost, or put back behind later requests, are warned of', async () => {
  const backup = path.join(mesh.root, 'backup');
  await mesh.ok('backup', backup);
  const at = {
    endpoint: 'flow',
    instanceId: newUid(),
    epoch: '1',
    timerId: 't',
    verb: 'schedule',
  } as const;
  await (await link('endpoint-author', at)).nc.request(timerSubject(names.prefix, at), '', {
    timeout: 30_000,
  });
  await mesh.ok('down');
  const all = readdirSync(mesh.root, { recursive: true, encoding: 'utf8' });
  for (const f of all.filter((f) => f.endsWith(`streams/KV_${names.buckets.records}`)))
    rmSync(path.join(mesh.root, f), { recursive: true });
  expect((await mesh.run('restore', backup, '--dry-run')).stderr).toContain('timers go back');
  expect((await mesh.run('up')).stderr).toContain('no timer that waited will expire');
});
