import { once } from 'node:events';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import fsp from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import path from 'node:path';
import {
  hostProbe,
  identify,
  type ProcessIdentity,
  readPidFile,
  removePidRecord,
  stillRunning,
  stopProcess,
  takeStartLock,
  writePidRecord,
} from '@plane3/broker';
import { pauseProcess } from '@plane3/testkit';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { tempDir } from './support/fakes.ts';
import { isAlive, sleeper } from './support/processes.ts';

let temp: ReturnType<typeof tempDir>;
beforeEach(() => {
  temp = tempDir();
});
afterEach(() => temp.remove());

const self = async (): Promise<ProcessIdentity> => {
  const id = await identify();
  if (id === undefined) return expect.fail('no identity');
  return id;
};

describe('a record is proved against the process, not against the pid', () => {
  it('knows itself', async () => {
    expect(await stillRunning(await self())).toBe('proved-ours');
  });

  it('proves with what a lease row keeps: pid, boot and start', async () => {
    const { pid, boot, start } = await self();
    expect(await stillRunning({ pid, boot, start })).toBe('proved-ours');
  });

  it('says gone after the process ended', async () => {
    const s = await sleeper();
    await s.end();
    expect(await stillRunning(s.identity)).toBe('gone');
    expect(await identify(s.identity.pid)).toBeUndefined();
  });

  it('says other-process when the pid was given to another one', async () => {
    const s = await sleeper();
    const forged = { ...s.identity, start: String(Number(s.identity.start) - 1000) };
    expect(await stillRunning(forged)).toBe('other-process');
    await s.end();
  });

  it('knows a process whose program was renamed, where its start is told exactly', async () => {
    expect(await stillRunning({ ...(await self()), executable: '/bin/as-it-was' })).toBe(
      process.platform === 'linux' ? 'proved-ours' : 'other-process',
    );
  });

  it('says gone for an earlier boot of this host, and nothing about another host', async () => {
    const id = await self();
    const old = { ...id, boot: `00000000-0000-0000-0000-000000000000/${id.boot.split('/')[1]}` };
    expect(await stillRunning(old)).toBe('gone');
    expect(await stillRunning({ ...old, host: 'elsewhere' })).toBe('unprovable');
    const { host: _, ...lease } = old;
    expect(await stillRunning(lease)).toBe('unprovable');
  });

  it('says nothing about another pid namespace of the same boot', async () => {
    const id = await self();
    const boot = `${id.boot.split('/')[0]}/1`;
    expect(await stillRunning({ ...id, boot })).toBe('unprovable');
  });
});

it('a lease is told whether the holder of a row still runs, where anybody can tell', async () => {
  const probe = await hostProbe();
  const me = probe.self();
  expect(Object.keys(me).sort()).toEqual(['boot', 'pid', 'start']);
  expect(await probe.judge(me)).toBe('alive');
  expect(await probe.judge({ ...me, start: '1' })).toBe('dead');
  expect(await probe.judge({ ...me, boot: 'another/1' })).toBe('unknown');
  expect(await probe.judge({ ...me, boot: me.boot.replace(/\d+$/, '1') })).toBe('unknown');
});

describe('stopping', () => {
  it('asks first, and is idempotent', async () => {
    const s = await sleeper();
    const gone = once(s.child, 'exit');
    expect(await stopProcess(s.identity)).toBe('stopped');
    expect((await gone)[1]).toBe('SIGTERM');
    expect(await stopProcess(s.identity)).toBe('was-gone');
  });

  it('kills what does not answer within the grace', async () => {
    const s = await sleeper();
    // A stopped process cannot take SIGTERM; SIGKILL works on it.
    pauseProcess(s.child);
    expect(await stopProcess(s.identity, { graceMs: 50 })).toBe('killed');
    await s.end();
  });

  it('never signals a process that has the pid by now', async () => {
    const s = await sleeper();
    const forged = { ...s.identity, start: '1' };
    expect(await stopProcess(forged)).toBe('was-gone');
    expect(isAlive(s.identity.pid)).toBe(true);
    await s.end();
  });

  it('never signals what it cannot prove', async () => {
    const s = await sleeper();
    const foreign = { ...s.identity, boot: 'other/1', host: 'elsewhere' };
    await expect(stopProcess(foreign)).rejects.toMatchObject({ code: 'not-ours' });
    expect(isAlive(s.identity.pid)).toBe(true);
    await s.end();
  });
});

describe('pid records', () => {
  it('is absent, ours and running, or something else', async () => {
    const file = path.join(temp.dir, 'a.pid');
    expect(await readPidFile(file)).toEqual({ kind: 'absent' });
    const record = { ...(await self()), extra: 1 };
    await writePidRecord(file, record);
    expect(await readPidFile(file)).toEqual({ kind: 'record', record, standing: 'proved-ours' });
    for (const text of [
      '',
      '4711',
      '{"pid":1',
      '{"pid":-1,"boot":"","start":"","executable":""}',
    ]) {
      writeFileSync(file, text);
      expect((await readPidFile(file)).kind).toBe('unreadable');
    }
  });

  it('is not written again where it is there already: the disk may be full', async () => {
    const file = path.join(temp.dir, 'a.pid');
    const mine = await self();
    await writePidRecord(file, mine);
    const { ino } = statSync(file);
    await writePidRecord(file, mine);
    expect(statSync(file).ino).toBe(ino);
  });

  it('is removed by its writer alone', async () => {
    const file = path.join(temp.dir, 'a.pid');
    const mine = await self();
    const theirs = { ...mine, pid: mine.pid + 1 };
    await writePidRecord(file, theirs);
    expect(await removePidRecord(file, mine)).toBe(false);
    expect(readFileSync(file, 'utf8')).toContain(`"pid":${theirs.pid}`);
    expect(await removePidRecord(file, theirs)).toBe(true);
    expect(await removePidRecord(file, theirs)).toBe(false);
  });
});

describe('the start lock', () => {
  it('is held by one, then free again', async () => {
    const file = path.join(temp.dir, 'l');
    const lock = await takeStartLock(file);
    await expect(takeStartLock(file)).rejects.toMatchObject({ code: 'conflict' });
    await lock.release();
    await (await takeStartLock(file)).release();
  });

  it('is released though its folder is moved away just then', async () => {
    const folder = path.join(temp.dir, 'root');
    await fsp.mkdir(folder);
    const lock = await takeStartLock(path.join(folder, 'l'));
    const { rename } = fsp;
    const renames = vi.spyOn(fsp, 'rename').mockImplementationOnce(async (from, to) => {
      await rename(from, to);
      await rename(folder, `${folder}.moved`);
    });
    syncBuiltinESMExports();
    onTestFinished(() => {
      renames.mockRestore();
      syncBuiltinESMExports();
    });
    await lock.release();
    expect(renames).toHaveBeenCalledOnce();
  });

  it('of many that want it at once exactly one gets it', async () => {
    const file = path.join(temp.dir, 'l');
    const got = await Promise.allSettled(Array.from({ length: 16 }, () => takeStartLock(file)));
    expect(got.filter((g) => g.status === 'fulfilled')).toHaveLength(1);
  });

  it('of a dead holder is taken over; what nobody can judge is left alone', async () => {
    const file = path.join(temp.dir, 'l');
    const s = await sleeper();
    await s.end();
    await writePidRecord(file, s.identity);
    await (await takeStartLock(file)).release();
    await writePidRecord(file, { ...s.identity, boot: 'x/1', host: 'elsewhere' });
    await expect(takeStartLock(file)).rejects.toMatchObject({ code: 'conflict' });
  });

  it('that a power cut has emptied is taken over; what is no lock is left alone', async () => {
    const file = path.join(temp.dir, 'l');
    writeFileSync(file, '');
    await (await takeStartLock(file)).release();
    writeFileSync(file, 'notes');
    await expect(takeStartLock(file)).rejects.toMatchObject({ code: 'conflict' });
  });
});
