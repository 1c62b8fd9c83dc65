import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { spacePaths } from '@plane3/space';
import { eventually } from '@plane3/testkit';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { Mesh } from './cli.ts';

interface Status {
  readonly state: string;
  readonly daemon: { readonly incarnation: string; readonly pid: number };
  readonly broker: { readonly pid: number };
}

const TELLS_SYNCS = `const fs = require('node:fs');
const { fsyncSync, rmSync } = fs;
fs.fsyncSync = (fd) => (console.error('synced', fs.readlinkSync('/proc/self/fd/' + fd)), fsyncSync(fd));
fs.rmSync = (file, o) => (console.error('removed', file), rmSync(file, o));`;

/** A mistake on top of a mesh that is there must cost nothing of it. */
describe('an up on a mesh that was made before', () => {
  const mesh = new Mesh();
  const paths = spacePaths(mesh.root, 'main');
  let before: Status;
  const expectUntouched = async () => {
    const now = await mesh.ok<Status>('status');
    expect(now.daemon.incarnation).toBe(before.daemon.incarnation);
  };
  beforeAll(async () => {
    await mesh.ok('up', '--lease-ttl', '20s');
    for (const name of ['amy', 'ben'])
      await mesh.ok('agent', 'add', name, '--read', 'team', '--write', 'team');
    await mesh.ok('join', 'team', '--as', 'ben');
    await mesh.ok('post', 'team', 'kept', '--as', 'amy');
    before = await mesh.ok<Status>('status');
  });
  afterAll(() => mesh.end());

  it('flags that contradict it stop nothing, in the foreground either', async () => {
    for (const flags of [
      ['--shards', '4'],
      ['--tls-key', 'another.key'],
      ['--listen', '127.0.0.2'],
      ['--foreground', '--listen', '127.0.0.2'],
      ['--foreground', '--sync', 'always'],
      ['--foreground', '--lease-ttl', '60s'],
    ]) {
      expect((await mesh.run('up', ...flags)).code).toBe(9);
      await expectUntouched();
    }
  });

  it('a lease time that the running daemon would not know is refused', async () => {
    const up = await mesh.run('up', '--lease-ttl', '60s');
    expect([up.code, up.stderr]).toEqual([9, expect.stringContaining('at its start only')]);
    await expectUntouched();
    await mesh.ok('down');
    await mesh.ok('up', '--lease-ttl', '30s');
  });

  it('has another address after a pause, as on another machine', async () => {
    const { daemon, broker: old } = await mesh.ok<Status>('status');
    for (const { pid } of [daemon, old]) process.kill(pid, 'SIGKILL');
    // What is left would look for the broker where it was.
    await eventually(async () => {
      const up = await mesh.run('up', '--listen', '127.0.0.2');
      expect([up.code, up.stderr]).toEqual([9, expect.stringContaining('cotal down')]);
      return up.stderr.includes('the manager runs with --listen');
    });
    await mesh.ok('down');
    const { broker } = await mesh.ok<{ broker: { url: string } }>('up', '--listen', '127.0.0.2');
    expect(new URL(broker.url).hostname).toBe('127.0.0.2');
    await mesh.ok('status');
  });

  it.each([
    ['keys', paths.authFolder, 7, 'the keys of space main are not here'],
    ['store', paths.jetStreamFolder, 3, 'is its disk mounted?'],
  ])('without its %s it is refused, not begun anew', async (_, folder, code, why) => {
    await mesh.ok('down');
    renameSync(folder, `${folder}.away`);
    mkdirSync(folder, { mode: 0o700 }); // where a disk would be mounted
    const up = await mesh.run('up');
    expect([up.code, up.stderr]).toEqual([code, expect.stringContaining(why)]);
    expect(existsSync(paths.brokerPid)).toBe(false);
    rmSync(folder, { recursive: true });
    renameSync(`${folder}.away`, folder);
    await mesh.ok('up');
    expect((await mesh.mail('ben', '--peek', '--wait', '5s')).map((m) => m.text)).toEqual(['kept']);
  });

  it('so it is where the broker has its folders and no stream, as after a power cut', async () => {
    await mesh.ok('down');
    const store = paths.jetStreamFolder;
    renameSync(store, `${store}.away`);
    mkdirSync(path.join(store, 'jetstream'), { recursive: true });
    const up = await mesh.run('up');
    expect([up.code, up.stderr]).toEqual([3, expect.stringContaining('is its disk mounted?')]);
    rmSync(store, { recursive: true });
    renameSync(`${store}.away`, store);
    await mesh.ok('up');
  });

  it('its keys come back with the last backup, beside a store that is newer', async () => {
    const folder = path.join(mesh.root, 'backup');
    for (const name of ['dan', 'eve']) await mesh.ok('agent', 'add', name, '--read', 'team');
    await mesh.ok('agent', 'retire', 'dan');
    await mesh.ok('backup', folder);
    await mesh.ok('post', 'team', 'later', '--as', 'amy');
    await mesh.ok('agent', 'retire', 'eve');
    await mesh.ok('down');
    rmSync(paths.authFolder, { recursive: true });
    // Cut off before all revoked keys are there, it is as if nothing had come back.
    mkdirSync(paths.authFolder, { mode: 0o700 });
    writeFileSync(paths.revokedFolder, '');
    expect((await mesh.run('restore', folder)).code).toBe(9);
    expect(existsSync(paths.trustFile)).toBe(false);
    rmSync(paths.revokedFolder);
    const back = await mesh.run('restore', folder); // of the store nothing is needed
    expect([back.code, back.stdout]).toEqual([0, expect.stringContaining('back the keys as of')]);
    expect(readdirSync(paths.revokedFolder)).toHaveLength(2); // dan by the backup, eve by her row
    await mesh.ok('up');
    // Her credential came back with the rest, and is refused as before.
    const eve = await mesh.run('history', 'team', '--as', 'eve');
    expect([eve.code, eve.stderr]).toEqual([7, expect.stringContaining('[credential-refused]')]);
    const mail = await mesh.mail('ben', '--peek', '--wait', '5s');
    expect(mail.map((m) => m.text)).toEqual(['kept', 'later']);
  });

  it('what a restore has brought back is on the disk before it says so', async () => {
    const other = new Mesh();
    onTestFinished(() => other.end());
    const restore = other.startAfter(TELLS_SYNCS, 'restore', path.join(mesh.root, 'backup'));
    expect(await restore.exit()).toMatchObject({ code: 0 });
    const { jetStreamFolder, restoreMark } = spacePaths(other.root, 'main');
    const [before = '', after] = restore.stderr.split(`removed ${restoreMark}\n`);
    const kept = readdirSync(jetStreamFolder, { recursive: true, encoding: 'utf8' }).filter((f) =>
      /streams.[^/]+(.msgs(.1\.blk)?|.meta\.inf)?$/.test(f),
    );
    expect([kept.length > 40, after]).toEqual([true, expect.any(String)]);
    expect(kept.filter((f) => !before.includes(`synced ${jetStreamFolder}/${f}\n`))).toEqual([]);
  });
});
