import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { identify, ownIdentity, type ProcessIdentity, writePidRecord } from '@plane3/broker';
import { Plane3Error } from '@plane3/protocol';
import { afterAll, afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { type Context, type MeshContext, openContext } from '../src/context.ts';
import { ensureDaemon } from '../src/daemon-step.ts';
import { claim, inForeground, keepUp } from '../src/foreground.ts';
import { Output } from '../src/output.ts';
import { RESTARTS_MAX } from '../src/restart-policy.ts';
import { serviceStatus } from '../src/service.ts';

let root: string;
let ctx: Context;
beforeEach(() => {
  root = mkdtempSync(path.join(tmpdir(), 'followed-'));
  ctx = openContext({ root, space: 'main' }, new Output({ json: false, quiet: true }));
});
afterEach(() => {
  vi.restoreAllMocks();
  rmSync(root, { recursive: true });
});

// The files of a worker share what is loaded: one before may have the real spawn in it, one after must not get ours.
vi.hoisted(() => vi.resetModules());
afterAll(() => void vi.resetModules());
const child = vi.hoisted(() => ({ pid: 1, exitCode: null, signalCode: null, kill: vi.fn() }));
vi.mock('../src/spawn.ts', async (real) => ({
  ...(await real<object>()),
  spawnSelf: () => child,
  requireOwnMesh: () => {},
}));

it('of two that begin at once one follows the mesh', async () => {
  const both = await Promise.allSettled([claim(ctx), claim(ctx)]);
  expect(both.map((b) => b.status).sort()).toEqual(['fulfilled', 'rejected']);
});

it.each([
  ['a lost end of the stream, which the start repairs', 'end-lost'],
  ['a store that people have to look at first', 'store-recreated'],
])('a daemon that ended for %s is started again', async (_, code) => {
  const { deliveryLog } = ctx.paths;
  mkdirSync(path.dirname(deliveryLog), { recursive: true });
  writeFileSync(deliveryLog, JSON.stringify({ event: 'daemon.exit', code, exit: 3 }));
  const stop = new AbortController();
  let minutes = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => 60_000 * minutes++);
  await keepUp(ctx, async () => stop.abort(), stop.signal);
  expect(stop.signal.aborted).toBe(true);
});

it('broker and manager go on where the first start finds a store that people have to look at', async () => {
  vi.spyOn(ctx.out, 'note').mockImplementation(() => void process.emit('SIGHUP'));
  await inForeground(ctx, async () => {
    throw new Plane3Error('store-recreated');
  });
  expect(ctx.out.note).toHaveBeenCalledOnce();
});

it('a first start that is refused stops nothing that another has started while it waited for its turn', async () => {
  const other = spawn(process.execPath, ['-e', 'process.stdin.resume()']);
  onTestFinished(() => void other.kill());
  const refused = inForeground(ctx, async (_, onTurn) => {
    await writePidRecord(ctx.paths.brokerPid, (await identify(other.pid)) as ProcessIdentity);
    await onTurn?.();
    throw new Plane3Error('settings-invalid');
  });
  await expect(refused).rejects.toMatchObject({ code: 'settings-invalid' });
  expect(await identify(other.pid)).toBeDefined();
});

it.each([
  ['the store', new Plane3Error('disk-unfit')],
  ['the root', Object.assign(new Error('full'), { syscall: 'write', code: 'ENOSPC' })],
])('a start is tried for as long as the disk of %s is full', async (_, refusal) => {
  const { setTimeout: real } = globalThis;
  vi.spyOn(globalThis, 'setTimeout').mockImplementation((then) => real(then, 1));
  const stop = new AbortController();
  let tries = 0;
  await keepUp(
    ctx,
    async () => {
      if (++tries < 3 * RESTARTS_MAX) throw refusal;
      stop.abort();
    },
    stop.signal,
  );
  expect(tries).toBe(3 * RESTARTS_MAX);
});

/** As a daemon of this root writes it; here it is the process of the tests. */
const daemonRuns = async (incarnation: string, facts = {}): Promise<void> => {
  const { deliveryPid: file } = ctx.paths;
  mkdirSync(path.dirname(file), { recursive: true });
  await writePidRecord(file, { ...(await ownIdentity()), incarnation, space: 'main', ...facts });
};

it('a daemon that was started by hand for some shards is not taken for the one that is followed', async () => {
  await daemonRuns('other', { isAside: true });
  const wishes = { wait: false, acceptRecreated: false, serveTimeoutMs: 0, follows: true };
  const started = ensureDaemon(ctx as MeshContext, wishes);
  await expect(started).rejects.toThrow(`process ${child.pid} did not answer`);
});

it.each([
  ['was killed', { event: 'daemon.ready' }, /the daemon ended: without a word/],
  ['said why', { event: 'daemon.exit', code: 'end-lost', msg: 'mine' }, /the daemon ended: mine/],
])('the end of the followed daemon, which %s, is seen beside another', async (_, last, said) => {
  await daemonRuns('other', { isAside: true });
  const { deliveryLog, deliveryStartingPid } = ctx.paths;
  const gone = { ...(await ownIdentity()), pid: spawnSync('true').pid };
  await writePidRecord(deliveryStartingPid, gone);
  const others = { event: 'daemon.exit', code: 'end-lost', msg: 'not mine', pid: 1 };
  const lines = [{ ...last, pid: gone.pid }, others];
  writeFileSync(deliveryLog, lines.map((l) => JSON.stringify(l)).join('\n'));
  const stop = new AbortController();
  const note = vi.spyOn(ctx.out, 'note').mockImplementation(() => stop.abort());
  await keepUp(ctx, async () => {}, stop.signal);
  expect(note.mock.lastCall?.[0]).toMatch(said);
});

it('a daemon whose first start takes longer than anybody waits is followed, not begun anew', async () => {
  await daemonRuns('slow');
  const starts: boolean[] = [];
  await inForeground(ctx, async (isFirst) => {
    starts.push(isFirst);
    if (isFirst) throw new Plane3Error('not-serving');
    rmSync(ctx.paths.deliveryPid); // or this process would be stopped with the mesh
    process.emit('SIGHUP');
  });
  expect(starts).toEqual([true, false]); // the second for the manager, which is not there
});

it('a daemon that is slower than anybody waits is not ended', async () => {
  mkdirSync(path.dirname(ctx.paths.deliveryLog), { recursive: true }); // as a real start does
  const wishes = { wait: false, acceptRecreated: false, serveTimeoutMs: 0 };
  const started = ensureDaemon(ctx as MeshContext, wishes);
  await expect(started).rejects.toMatchObject({ code: 'not-serving' });
  expect(child.kill).not.toHaveBeenCalled();
});

it('a daemon that stands by is said to be that, at once', async () => {
  await daemonRuns('');
  const wishes = { wait: false, acceptRecreated: false, serveTimeoutMs: 60_000 };
  const started = ensureDaemon(ctx as MeshContext, wishes);
  await expect(started).rejects.toMatchObject({ code: 'lease-held' });
});

it('I45: the status of a service says that it goes on without a daemon, and why', async () => {
  await claim(ctx);
  const last = { event: 'daemon.exit', code: 'store-recreated', msg: 'CHAT is new' };
  writeFileSync(ctx.paths.deliveryLog, JSON.stringify(last));
  const data = vi.spyOn(ctx.out, 'data').mockImplementation(() => {});
  await serviceStatus(ctx);
  expect(data.mock.lastCall?.[0]).toMatchObject({ no_daemon: { code: 'store-recreated' } });
  expect(data.mock.lastCall?.[1]()).toMatch(/supervised, without a daemon.*CHAT is new/s);
  await daemonRuns('other', { isAside: true });
  await serviceStatus(ctx);
  expect(data.mock.lastCall?.[0]).toMatchObject({ no_daemon: { code: 'not-serving' } });
  await daemonRuns('next');
  await serviceStatus(ctx);
  expect(data.mock.lastCall?.[0]).toMatchObject({ no_daemon: null });
});
