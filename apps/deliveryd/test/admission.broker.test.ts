import { existsSync, readdirSync, readFileSync, renameSync } from 'node:fs';
import path from 'node:path';
import { Bucket } from '@plane3/link';
import { MemorySecrets } from '@plane3/observer-check/memory';
import { leaseKey } from '@plane3/protocol';
import {
  ensureSecretFolder,
  mint,
  PROFILES,
  type ProfileName,
  readMeshRecord,
  type StandingCredential,
  spacePaths,
  TrustStore,
  writeMeshRecord,
  writeSecretFile,
} from '@plane3/space';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  createLogger,
  resolveMesh,
  resolveSettings,
  runDeliveryd,
  startDelivery,
} from '../src/index.ts';
import { must, NAMES, World } from './world.ts';

let world: World;
beforeAll(async () => {
  world = await World.start({ leaseTtlMs: 10_000 });
});
afterAll(() => world.stop());

const file = (name: StandingCredential): string => spacePaths(world.root, 'main').credential(name);
const leaseRow = async () => {
  const link = await world.links.get('delivery-vault');
  return must(await new Bucket(link, undefined, NAMES.buckets.lease).get(leaseKey(0)));
};
const plain = <P extends 'membership-observer' | 'connection-evictor'>(
  profile: P,
  o: { readonly trust?: typeof world.trust; readonly lifetimeMs?: number } = {},
) => mint({ trust: world.trust, names: NAMES, profile, args: {}, ...o });

/** Puts another credential into the daemon's store while `act` runs. */
async function having(name: StandingCredential, creds: string, act: () => Promise<void>) {
  const good = readFileSync(file(name));
  writeSecretFile(file(name), creds);
  try {
    await act();
  } finally {
    writeSecretFile(file(name), good);
  }
}

test('S46 a foreign observer is refused before the lease is touched, and the right daemon serves at once', async () => {
  const other = await new TrustStore(path.join(world.root, 'other')).create('main');
  const { creds } = await plain('membership-observer', { trust: other });
  await having('membership-observer', creds, async () => {
    await expect(world.daemon({ shards: 2 })).rejects.toMatchObject({
      code: 'observer-foreign',
      exitCode: 6,
      message: expect.stringContaining(other.accountKey('space')),
    });
    expect(await leaseRow()).toBeUndefined();
  });
  await expect(world.daemon({ shards: 3, shard: [3] })).rejects.toThrow('shard 3');
  // Neither of the refused starts has fixed the number of shards.
  const daemon = await world.daemon({ shards: 1 });
  expect((await leaseRow())?.value).toBeDefined();
  await daemon.stop();
});

test('S52 started inside the root of another mesh it names both accounts and claims nothing; with its own root it serves', async () => {
  const here = process.cwd();
  const elsewhere = path.join(world.root, 'elsewhere');
  const other = await new TrustStore(elsewhere).create('main');
  const paths = spacePaths(elsewhere, 'main');
  const record = readMeshRecord(world.root, 'main');
  if (record !== undefined) writeMeshRecord(elsewhere, record);
  ensureSecretFolder(paths.credentialsFolder);
  const { creds } = await plain('membership-observer', { trust: other });
  writeSecretFile(paths.credential('membership-observer'), creds);
  const argv = ['--space', 'main', '--creds', file('delivery')];
  process.chdir(elsewhere);
  try {
    expect(await runDeliveryd([...argv, '--vault-creds', file('delivery-vault')])).toBe(6);
  } finally {
    process.chdir(here);
  }
  const said = readFileSync(paths.deliveryLog, 'utf8');
  for (const trust of [world.trust, other]) expect(said).toContain(trust.accountKey('space'));
  expect(said).toContain(paths.credential('membership-observer'));
  expect(await leaseRow()).toBeUndefined();
  const daemon = await world.daemon();
  expect(daemon.delivery.status()).toMatchObject({ state: 'serving' });
  await daemon.stop();
});

test('S55 an expired observer is refused with its file, its end and the repair', async () => {
  const expired = await plain('membership-observer', { lifetimeMs: -60_000 });
  await having('membership-observer', expired.creds, async () => {
    const refused = expect(world.daemon()).rejects;
    await refused.toMatchObject({
      code: 'observer-expired',
      help: expect.stringContaining('cotal up'),
      message: expect.stringContaining(new Date(expired.expiresAtMs).toISOString()),
    });
    await expect(world.daemon()).rejects.toThrow(file('membership-observer'));
  });
});

test('S57 half a rotation in a store that a host injects is refused, with no file on disk', async () => {
  const next = new TrustStore(world.root).beginRotation('main', 'system').rotated('system');
  const bytes = async (m: ReturnType<typeof plain>) => new TextEncoder().encode((await m).creds);
  const observer = await bytes(plain('membership-observer', { trust: next }));
  const settings = resolveSettings({ flags: { space: 'main', root: world.root }, env: {} });
  const start = (evictor: Uint8Array) =>
    startDelivery({
      settings,
      log: createLogger({ space: 'main', level: 'error', destination: { write: () => {} } }),
      mesh: {
        ...resolveMesh(settings),
        secrets: new MemorySecrets({
          'membership-observer': observer,
          'connection-evictor': evictor,
        }),
      },
    });
  await expect(start(await bytes(plain('connection-evictor')))).rejects.toMatchObject({
    code: 'observer-torn',
  });
  const delivery = await start(await bytes(plain('connection-evictor', { trust: next })));
  expect(delivery.status()).toMatchObject({ state: 'serving' });
  await delivery.close();
});

/** A credential of the profile that lacks the rights whose subject matches. */
async function lacking(profile: ProfileName & StandingCredential, subject: RegExp) {
  const whole = PROFILES[profile];
  const lines = (...a: Parameters<typeof whole.lines>) =>
    whole.lines(...a).filter((l) => !subject.test(l.subject));
  Object.assign(PROFILES, { [profile]: { ...whole, lines } });
  try {
    return await mint({ trust: world.trust, names: NAMES, profile, args: {} });
  } finally {
    Object.assign(PROFILES, { [profile]: whole });
  }
}

test('S155 without the right to hear its own commands no daemon becomes ready, and it says which', async () => {
  const { creds } = await lacking('delivery', /\.ep\.one\.delivery/);
  await having('delivery', creds, async () => {
    await expect(world.daemon()).rejects.toThrow('.ep.one.delivery.');
    expect(await leaseRow()).toBeUndefined();
  });
});

test('S30 without the right to read the memberships nobody concludes that there are none', async () => {
  const bucket = `KV_${NAMES.buckets.members}`;
  const { creds } = await lacking('delivery-vault', new RegExp(bucket));
  await having('delivery-vault', creds, async () => {
    await expect(world.daemon()).rejects.toThrow(bucket);
    expect(await leaseRow()).toBeUndefined();
  });
});

test('the daemon serves with no path to the keys that sign', async () => {
  const { authFolder } = spacePaths(world.root, 'main');
  const away = path.join(world.root, 'keys-elsewhere');
  renameSync(authFolder, away);
  try {
    const daemon = await world.daemon();
    const bob = await world.member(await world.agent('dora'));
    expect(await bob.join('team')).toMatchObject({ durable: true });
    await daemon.stop();
    expect(existsSync(authFolder)).toBe(false);
  } finally {
    renameSync(away, authFolder);
  }
});

test('S32 a full cycle under the scoped credentials meets no refused subject', async () => {
  const before = world.nats.violations().length; // of the tests above, which were refused
  const daemon = await world.daemon();
  const [ann, bob] = [await world.agent('ann'), await world.agent('bob')];
  const [a, b] = [await world.member(ann), await world.member(bob)];
  expect(await b.join('team')).toMatchObject({ durable: true });
  await a.post('team', 'hello');
  await expect.poll(() => world.pending(bob)).toBe(1);
  daemon.relay.cut();
  await expect.poll(async () => (await world.ask('status', {})).state).toBe('serving');
  await b.leave('team');
  await daemon.stop();
  expect(world.nats.violations().slice(before)).toEqual([]);
});

test('S148 a lost member store beside a registry with members is named, and not made anew', async () => {
  const daemon = await world.daemon();
  const member = await world.member(await world.agent('carol'));
  expect(await member.join('team')).toMatchObject({ durable: true });
  await daemon.stop();
  await world.nats.kill('SIGTERM');
  const { inbox } = NAMES.streams;
  const { jetStreamFolder } = spacePaths(world.root, 'main');
  const folder = readdirSync(jetStreamFolder, { recursive: true, withFileTypes: true }).find(
    (e) => e.isDirectory() && e.name === inbox,
  );
  const store = path.join(folder?.parentPath ?? '', inbox);
  renameSync(store, path.join(world.root, 'moved-away'));
  await world.restartBroker();
  await expect(world.daemon()).rejects.toThrow(
    /INBOX_main is missing, the registry has \d+ member/,
  );
  expect(await leaseRow()).toBeUndefined();
});
