import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { connect } from 'node:net';
import path from 'node:path';
import {
  awaitBroker,
  type BrokerRecord,
  findBroker,
  identify,
  type LocatedBroker,
  locateBroker,
  type RunningBroker,
  reloadBroker,
  type StartOptions,
  startBroker,
  stopBroker,
  stopProcess,
  writePidRecord,
} from '@plane3/broker';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { script, tempDir } from './support/fakes.ts';
import { brokerConfig, isAlive, sleeper } from './support/processes.ts';

let temp: ReturnType<typeof tempDir>;
let located: LocatedBroker;
let started: RunningBroker[];
beforeEach(async () => {
  temp = tempDir();
  started = [];
  located = await locateBroker();
});
afterEach(async () => {
  for (const b of started) await stopProcess(b.record, { graceMs: 1_000 });
  temp.remove();
});

const at = (name: string): string => path.join(temp.dir, name);

const options = (o: Partial<StartOptions> = {}): StartOptions => ({
  bin: located.bin,
  configFile: brokerConfig(temp.dir),
  recordFile: at('broker.pid'),
  output: { kind: 'detached', logFile: at('broker.log') },
  listen: { host: '127.0.0.1', port: -1 },
  ...o,
});

async function start(o: Partial<StartOptions> = {}): Promise<RunningBroker> {
  const b = await startBroker(options(o));
  started.push(b);
  // The next run ends it by this, should this one die.
  writeFileSync(at('pid'), String(b.record.pid));
  return b;
}

async function greeting(port: number): Promise<string> {
  const socket = connect(port, '127.0.0.1');
  const [data] = (await once(socket, 'data')) as [Buffer];
  socket.destroy();
  return data.toString();
}

describe('starting', () => {
  it('answers when the broker greets on the port it picked, and records its identity', async () => {
    const { record } = await start();
    expect(await greeting(record.port)).toMatch(/^INFO \{/);
    expect(record).toMatchObject({ ready: true, listenHost: '127.0.0.1', bin: located.bin });
    expect(record.url).toBe(`nats://127.0.0.1:${record.port}`);
    expect(await findBroker(at('broker.pid'))).toEqual({ kind: 'running', record });
    expect(readFileSync(at('broker.log'), 'utf8')).toContain('Server is ready');
  });

  it('takes the port of the configuration when none is given', async () => {
    const { listen: _, ...asConfigured } = options();
    const b = await startBroker(asConfigured);
    started.push(b);
    expect(await greeting(b.record.port)).toMatch(/^INFO \{/);
  });

  it('hands out the lines of an attached broker and ends with a reason', async () => {
    const lines: string[] = [];
    const b = await start({ output: { kind: 'attached', onLine: (l) => lines.push(l) } });
    expect(await b.stop()).toBe('stopped');
    expect(await b.exited).toMatchObject({ signal: null });
    expect(lines.join('\n')).toContain('Server Exiting');
  });

  it('keeps its logs bounded in size and number', async () => {
    const configFile = at('talks.conf');
    writeFileSync(configFile, 'host: 127.0.0.1\nport: -1\nlogfile_max_num: 2\ndebug: true\n');
    const logs = () => readdirSync(temp.dir).filter((f) => f.startsWith('broker.log'));
    const output = { kind: 'detached', logFile: at('broker.log'), logBytesMax: 4_096 } as const;
    const { record } = await start({ configFile, output });
    const names = new Set<string>();
    for (let i = 0; i < 300 && names.size < 6; i++) {
      await greeting(record.port); // a few lines each
      for (const name of logs()) names.add(name);
    }
    expect(names.size).toBeGreaterThanOrEqual(6); // so many there were
    await expect.poll(() => logs().length).toBeLessThanOrEqual(3);
    for (const f of logs()) expect(statSync(at(f)).size).toBeLessThan(8_192);
  });

  it('refuses a second start of the same record and names the first', async () => {
    const { record } = await start();
    await expect(startBroker(options())).rejects.toMatchObject({
      code: 'already-exists',
      context: { record },
    });
  });

  it('of two at once one starts and the other is told', async () => {
    const both = await Promise.allSettled([startBroker(options()), startBroker(options())]);
    const won = both.flatMap((b) => (b.status === 'fulfilled' ? [b.value] : []));
    started.push(...won);
    expect(won).toHaveLength(1);
    const lost = both.find((b) => b.status === 'rejected');
    expect(lost?.reason).toMatchObject({
      code: expect.stringMatching(/^(conflict|already-exists)$/),
    });
  });

  it('names who holds the port', async () => {
    const { record } = await start();
    const e = await startBroker(
      options({
        recordFile: at('other.pid'),
        listen: { host: '127.0.0.1', port: record.port },
      }),
    ).catch((x: unknown) => x);
    expect(e).toMatchObject({ code: 'port-in-use', exitCode: 1 });
    if (process.platform === 'linux')
      expect(e).toMatchObject({ context: { holder: { pid: record.pid } } });
    expect(await findBroker(at('other.pid'))).toEqual({ kind: 'absent' });
  });

  it.each(['detached', 'attached'] as const)(
    'ended before ready, %s: says so with its last lines and leaves nothing',
    async (kind) => {
      const configFile = at('bad.conf');
      writeFileSync(configFile, 'jetstream { nonsense: \n');
      const output = kind === 'detached' ? { kind, logFile: at('bad.log') } : { kind };
      const e = await startBroker(options({ configFile, output })).catch((x: unknown) => x);
      expect(e).toMatchObject({ code: 'broker-failed' });
      expect(String(e)).toContain('bad.conf');
      expect(await findBroker(at('broker.pid'))).toEqual({ kind: 'absent' });
    },
  );

  it('shows only the lines of this start, not of an earlier one in the same log', async () => {
    writeFileSync(at('broker.log'), 'an old line\n');
    const bin = script(temp.dir, 'echo a new line; exit 1', 'fails');
    const e = await startBroker(options({ bin })).catch((x: unknown) => x);
    expect(e).toMatchObject({ code: 'broker-failed', context: { lines: ['a new line'] } });
  });

  it.each(['detached', 'attached'] as const)(
    '%s: the errors that are meant push no cause out of its last lines',
    async (kind) => {
      const meant = 'Error adding system service import for A: import forms a cycle';
      const bin = script(temp.dir, `echo why; yes ${meant} | head -20; exit 1`, 'noisy');
      const output = kind === 'detached' ? { kind, logFile: at('noisy.log') } : { kind };
      const e = await startBroker(options({ bin, output })).catch((x: unknown) => x);
      expect(e).toMatchObject({ context: { lines: ['why'] } });
    },
  );

  it('a program that cannot be started is a failure with its code', async () => {
    const e = await startBroker(options({ bin: at('nothing') })).catch((x: unknown) => x);
    expect(e).toMatchObject({ code: 'broker-failed', context: { spawnError: 'ENOENT' } });
  });

  it('one that never gets ready is ended again', async () => {
    const bin = script(temp.dir, `echo $$ > ${at('hung')}; exec sleep 60`, 'hangs');
    const e = await startBroker(options({ bin, readyTimeoutMs: 2_000 })).catch((x: unknown) => x);
    expect(e).toMatchObject({ code: 'timed-out' });
    expect(isAlive(Number(readFileSync(at('hung'), 'utf8')))).toBe(false);
    expect(await findBroker(at('broker.pid'))).toEqual({ kind: 'absent' });
  });
});

describe('records that are not what they say', () => {
  it('after kill -9 the record is stale and the next start replaces it on the same store', async () => {
    const first = await start();
    process.kill(first.record.pid, 'SIGKILL');
    await first.exited;
    expect((await findBroker(at('broker.pid'))).kind).toBe('stale');
    const second = await start();
    expect(second.record.pid).not.toBe(first.record.pid);
    expect((await findBroker(at('broker.pid'))).kind).toBe('running');
  });

  it('a record whose pid belongs to another process is stale; that process is left alone', async () => {
    const s = await sleeper();
    const { record } = await start();
    await stopProcess(record);
    const forged: BrokerRecord = { ...record, pid: s.identity.pid };
    await writePidRecord(at('broker.pid'), forged);
    expect((await findBroker(at('broker.pid'))).kind).toBe('stale');
    expect(await stopBroker(at('broker.pid'))).toBe('was-gone');
    await writePidRecord(at('broker.pid'), forged);
    await start();
    expect(isAlive(s.identity.pid)).toBe(true);
    await s.end();
  });

  it('a broker whose starter was killed before it was ready is ended, not doubled', async () => {
    const first = await start();
    await writePidRecord(at('broker.pid'), { ...first.record, ready: false });
    const second = await start();
    expect(isAlive(second.record.pid)).toBe(true);
    expect(isAlive(first.record.pid)).toBe(false);
  });

  it('a broker whose starter was killed while it read its store is waited for', async () => {
    const { record } = await start();
    const draft = { ...record, ready: false, port: 0, url: '' };
    await writePidRecord(at('broker.pid'), draft);
    const o = { handshakeFirst: false };
    expect(await awaitBroker(at('broker.pid'), o)).toEqual({ kind: 'running', record });
    await writePidRecord(at('broker.pid'), draft);
    rmSync(`${at('broker.pid')}.ports`, { recursive: true }); // it is not ready yet
    const handshakeFirst = vi.fn(() => false); // asked for once the broker was seen running
    const watched = Object.defineProperty({ ...o }, 'handshakeFirst', { get: handshakeFirst });
    const waiting = expect(awaitBroker(at('broker.pid'), watched)).rejects.toMatchObject({
      code: 'broker-failed',
    });
    await expect.poll(() => handshakeFirst).toHaveBeenCalled();
    await stopBroker(at('broker.pid'));
    await waiting;
  });

  it.runIf(process.platform === 'linux')(
    'a broker whose starter was killed before it wrote it down is ended, not doubled',
    async () => {
      const first = await start();
      for (const gone of ['broker.pid', 'broker.pid.ports']) rmSync(at(gone), { recursive: true });
      const second = await start();
      expect(isAlive(second.record.pid)).toBe(true);
      expect(isAlive(first.record.pid)).toBe(false);
    },
  );

  it('a file that is no record is refused, never removed', async () => {
    writeFileSync(at('broker.pid'), '4711\n');
    await expect(startBroker(options())).rejects.toMatchObject({ code: 'not-ours' });
    await expect(stopBroker(at('broker.pid'))).rejects.toMatchObject({ code: 'not-ours' });
    expect(readFileSync(at('broker.pid'), 'utf8')).toBe('4711\n');
  });
});

it('a broker that serves has time to write its store down, one that only reads it has less', async () => {
  const bin = script(temp.dir, 'trap "" TERM; echo deaf; read never');
  /** Until it is killed, by a clock that goes on with each look at it and then stands. */
  const graceMs = async (ready: boolean): Promise<number> => {
    const child = spawn(bin);
    await once(child.stdout, 'data'); // before that a SIGTERM would end it
    const record = { ...(await identify(child.pid)), ready } as BrokerRecord;
    await writePidRecord(at('broker.pid'), record);
    let nowMs = 0;
    using kill = vi.spyOn(process, 'kill');
    using _clock = vi.spyOn(performance, 'now').mockImplementation(() => {
      if (!kill.mock.calls.some(([, signal]) => signal === 'SIGKILL')) nowMs += 500;
      return nowMs;
    });
    expect(await stopBroker(at('broker.pid'))).toBe('killed');
    return nowMs;
  };
  expect(await graceMs(true)).toBeGreaterThan(30_000);
  expect(await graceMs(false)).toBeLessThan(9_000);
});

it('stop is idempotent and leaves no record', async () => {
  const { record } = await start();
  expect(await stopBroker(at('broker.pid'))).toBe('stopped');
  expect(isAlive(record.pid)).toBe(false);
  expect(await stopBroker(at('broker.pid'))).toBe('was-gone');
  expect(await findBroker(at('broker.pid'))).toEqual({ kind: 'absent' });
});

it.runIf(process.platform === 'linux')(
  'a broker that cannot write its ports file is found ready by its port',
  async () => {
    const first = await start();
    await first.stop();
    const { port } = first.record;
    const line = `exec "${located.bin}" "$@" --ports_file_dir "${at('nowhere')}"`;
    const bin = script(at('without-ports-file'), line);
    const listen = { host: '127.0.0.1', port };
    const { record } = await start({ bin, listen, readyTimeoutMs: 60_000 });
    expect(record).toMatchObject({ ready: true, port, url: first.record.url });
  },
);

it('a reload is taken for done by the word of the broker, not by what that quotes', async () => {
  const configFile = brokerConfig(temp.dir);
  const { record } = await start({ configFile });
  appendFileSync(configFile, `\nlog_size_limit: ${16 << 20}\n`); // as by its flag: no reload changes it
  await reloadBroker(record);
  const quote = '[1] 2027/01/02 08:00:00.0 [INF] Reloaded server configuration';
  appendFileSync(configFile, `\n"${quote}": 1\n`);
  await expect(reloadBroker(record)).rejects.toMatchObject({
    code: 'failed-precondition',
    message: expect.stringContaining(quote),
  });
});
