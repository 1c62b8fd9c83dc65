// A mesh of the built command line in a folder of its own; faults go to processes by their own pid.
import { execFile, spawn } from 'node:child_process';
import { existsSync, openSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Bucket, openLink } from '../../packages/link/dist/index.js';
import { leaseKey, spaceNames } from '../../packages/protocol/dist/index.js';
import {
  mint,
  readMeshRecord,
  serversOf,
  spacePaths,
  TrustStore,
} from '../../packages/space/dist/index.js';

const run = promisify(execFile);
const CLI = path.resolve(import.meta.dirname, '../../apps/cotal/bundle/main.js');
const DAEMON = path.resolve(import.meta.dirname, '../../apps/deliveryd/bundle/main.js');
const UP_TIMEOUT_MS = 40_000;
const UP_TRIES_MAX = 6;

export class Mesh {
  constructor(root, { leaseTtlMs, credsLifetimeMs, sync, settings }) {
    this.root = root;
    this.space = 'main';
    this.leaseTtlMs = leaseTtlMs;
    this.credsLifetimeMs = credsLifetimeMs;
    this.sync = sync;
    this.env = { ...process.env, ...settings };
    this.names = spaceNames(this.space);
    this.paths = spacePaths(root, this.space);
    /** Of a cluster: all its brokers' addresses; else `up` starts one. */
    this.server = undefined;
    this.cluster = undefined;
    /** Of the store, where its power is to be cut. */
    this.disk = undefined;
    /** What `up` said when it failed. */
    this.upFailures = [];
    this.rivals = [];
    /** Profile → its credential. */
    this.minted = new Map();
  }

  cli(...args) {
    const all = [CLI, ...args, '--root', this.root, '--space', this.space];
    return run(process.execPath, all, { env: this.env, timeout: UP_TIMEOUT_MS });
  }

  /** Until it serves. */
  async up() {
    for (let n = 1; ; n++) {
      if (this.isEnded) throw new Error('the mesh has ended');
      try {
        this.lastUp = this.cli(
          'up',
          ...['--lease-ttl', `${this.leaseTtlMs}ms`],
          ...(this.server === undefined ? [] : ['--server', this.server, '--replicas', '3']),
          ...(this.sync === undefined ? [] : ['--sync', this.sync]),
          ...(this.credsLifetimeMs === undefined
            ? []
            : ['--creds-lifetime', `${this.credsLifetimeMs}ms`]),
        );
        await this.lastUp;
        return;
      } catch (e) {
        this.upFailures.push(
          String(e.stderr ?? e)
            .trim()
            .split('\n')
            .slice(-3)
            .join(' | '),
        );
        if (n >= UP_TRIES_MAX) throw new Error(`up failed ${n} times: ${this.upFailures.at(-1)}`);
        await sleep(300);
      }
    }
  }

  /** For good, with its folder: an `up` that runs, or follows, would start the broker again. */
  async end() {
    this.isEnded = true;
    await this.lastUp?.catch(() => {});
    await this.down();
    rmSync(this.root, { recursive: true, force: true, maxRetries: 5 });
  }

  async down() {
    for (const r of this.rivals)
      if (r.exitCode === null && r.signalCode === null) r.kill('SIGKILL');
    await this.cli('down').catch((e) => this.upFailures.push(`down: ${e.stderr ?? e}`));
    await this.cluster?.down();
    await this.disk?.remove();
  }

  get record() {
    return readMeshRecord(this.root, this.space);
  }
  get servers() {
    return serversOf(this.record);
  }
  get trust() {
    this.trustState ??= new TrustStore(this.root).open(this.space);
    return this.trustState;
  }
  adminOptions() {
    const { trust, names } = this;
    return {
      trust,
      names,
      servers: this.servers,
      transport: { kind: 'plain' },
      replicas: this.record.replicas,
    };
  }

  /** Minted once: it is asked for several times a second, and signed in pure JavaScript. */
  credentials(profile) {
    const known = this.minted.get(profile);
    const minted = known ?? mint({ trust: this.trust, names: this.names, profile, args: {} });
    this.minted.set(profile, minted);
    return minted;
  }
  link(name, credentials) {
    const { servers } = this;
    return openLink({ name, servers, transport: { kind: 'plain' }, credentials });
  }
  async linkAs(profile) {
    const minted = await this.credentials(profile);
    const bytes = new TextEncoder().encode(minted.creds);
    return { link: await this.link(profile, () => bytes), lifecycle: minted.lifecycle };
  }

  /** Incarnations that the lease rows name; throws while a shard has none. */
  async holders(shards) {
    const { link } = await this.linkAs('operator-vault');
    try {
      const bucket = new Bucket(link, undefined, this.names.buckets.lease);
      const rows = Array.from({ length: shards }, (_, shard) => bucket.get(leaseKey(shard)));
      return (await Promise.all(rows)).map((row, shard) => {
        if (row.value === undefined) throw new Error(`nobody holds shard ${shard}`);
        return JSON.parse(new TextDecoder().decode(row.value.value)).incarnation;
      });
    } finally {
      await link.close();
    }
  }

  daemonPid() {
    return pidOf(this.paths.deliveryPid);
  }
  brokerPid() {
    return pidOf(this.paths.brokerPid);
  }

  /** A second daemon, in competition with the first or instead of it. */
  rival() {
    const fd = openSync(path.join(this.root, 'rival.stderr'), 'a');
    const args = [DAEMON, '--root', this.root, '--space', this.space];
    const child = spawn(process.execPath, args, { env: this.env, stdio: ['ignore', 'ignore', fd] });
    this.rivals.push(child);
    return child;
  }

  logLines() {
    if (!existsSync(this.paths.deliveryLog)) return [];
    return readFileSync(this.paths.deliveryLog, 'utf8').trim().split('\n').map(parseLine);
  }
}

const parseLine = (line) => {
  try {
    return JSON.parse(line);
  } catch {
    return { level: 60, event: 'unreadable', msg: line };
  }
};

function pidOf(file) {
  try {
    return JSON.parse(readFileSync(file, 'utf8')).pid;
  } catch {
    return undefined;
  }
}

/** Signals one process; false: it was gone. */
export function signal(pid, name) {
  if (pid === undefined) return false;
  try {
    process.kill(pid, name);
    return true;
  } catch {
    return false;
  }
}

/** Resident memory in MiB and processor time in ms (of it in the kernel) of a process, where told. */
export function usage(pid) {
  try {
    const status = readFileSync(`/proc/${pid}/status`, 'utf8');
    const mibOf = (line) => Math.round(Number(line.exec(status)[1]) / 1024);
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1].split(' ');
    return {
      rssMib: mibOf(/VmRSS:\s+(\d+)/),
      peakMib: mibOf(/VmHWM:\s+(\d+)/),
      cpuMs: (+stat[11] + +stat[12]) * 10,
      kernelMs: +stat[12] * 10,
    };
  } catch {
    return undefined;
  }
}
