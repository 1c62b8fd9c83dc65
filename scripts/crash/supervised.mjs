// A mesh whose processes are started again the moment they end, by this very process: what is
// waited for between two faults is the product, not a command line that looks at everything first.
import { spawn } from 'node:child_process';
import { closeSync, openSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  identify,
  locateBroker,
  stopProcess,
  writePidRecord,
} from '../../packages/broker/dist/index.js';
import { Caller } from '../../packages/endpoint/dist/nats/index.js';
import { Mesh, signal } from './mesh.mjs';

const DAEMON = path.resolve(import.meta.dirname, '../../apps/deliveryd/bundle/main.js');
const LOOK_MS = 25;
const ASK_MS = 500;
/** One that is refused, say because the lease of a stopped one lives, tries again after this. */
const AGAIN_MS = 100;
/** Of what it takes a daemon to start, faults look at this much. */
const START_MAX_MS = 3_000;
/** On a machine with ten times the work it can do a start takes half a minute. */
const SERVES_MAX_MS = 180_000;

export class SupervisedMesh extends Mesh {
  /** Daemons that run or are stopped; the youngest is the last. */
  #daemons = [];
  #isStopping = false;
  /** While above zero nobody starts anything. */
  #away = 0;
  #links = [];
  /** Exit code or signal → how many daemons ended so. */
  ends = {};
  /** By a failed write, as the broker has told. */
  streamsStopped = 0;
  #brokersKilled = 0;

  /** Processes that were ended by `SIGKILL`: a fault may strike several times, a stall kills none. */
  get killed() {
    return (this.ends.SIGKILL ?? 0) + this.#brokersKilled + (this.cluster?.killed ?? 0);
  }

  /** After the first `up`: its daemon makes room for one that this process follows. */
  async takeOver() {
    signal(super.daemonPid(), 'SIGTERM');
    while (super.daemonPid() !== undefined) await sleep(LOOK_MS);
    this.bin = (await locateBroker({ log: () => {} })).bin;
    this.#start();
    const { link, lifecycle } = await this.linkAs('operator');
    this.#links.push(link);
    const opened = await Caller.open({ link, prefix: this.names.prefix, caller: lifecycle });
    if (opened.kind !== 'done') throw new Error(`caller: ${opened.kind}`);
    this.caller = opened.value;
    const sinceMs = performance.now();
    await this.serves();
    /** How long a daemon takes until it serves, about. */
    this.startMs = Math.min(START_MAX_MS, performance.now() - sinceMs);
  }

  #start() {
    const fd = openSync(this.paths.deliveryLog, 'a');
    const args = [DAEMON, '--root', this.root, '--space', this.space];
    // In a session of its own, as `cotal up` starts it.
    const options = { env: this.env, stdio: ['ignore', 'ignore', fd], detached: true };
    const child = spawn(process.execPath, args, options);
    closeSync(fd);
    this.#daemons.push(child);
    child.once('exit', (code, by) => {
      this.ends[by ?? code] = (this.ends[by ?? code] ?? 0) + 1;
      this.#daemons = this.#daemons.filter((d) => d !== child);
      if (by === 'SIGKILL') this.#ensure();
      else setTimeout(() => this.#ensure(), AGAIN_MS);
    });
    return child;
  }

  #ensure() {
    if (!this.#isStopping && this.#away === 0 && this.#daemons.length === 0) this.#start();
  }

  /** The youngest daemon, whether or not it serves yet. */
  daemonPid() {
    return this.bin === undefined ? super.daemonPid() : this.#daemons.at(-1)?.pid;
  }

  /** A second daemon, in competition with the first. */
  rival() {
    return this.#start();
  }

  /** No daemon is started before `forMs` are over. */
  async daemonAway(forMs) {
    this.#away++;
    await sleep(forMs);
    this.#away--;
    this.#ensure();
  }

  /** Kills the broker and starts it again, as it was started first. */
  async killBroker(awayMs, meanwhile = () => {}, by = 'SIGKILL') {
    const { brokerPid: recordFile, brokerConfig, brokerLog } = this.paths;
    const known = JSON.parse(readFileSync(recordFile, 'utf8'));
    await stopProcess(known, { signal: by });
    if (by === 'SIGKILL') this.#brokersKilled++;
    await Promise.all([sleep(awayMs), meanwhile()]);
    if (this.#isStopping) return;
    const where = ['-a', '127.0.0.1', '-p', String(this.record.ports.client)];
    const args = ['-c', brokerConfig, ...where, '-l', brokerLog];
    const child = spawn(this.bin, args, { detached: true, stdio: 'ignore' });
    // The command line finds it by its record.
    await writePidRecord(recordFile, { ...known, ...(await identify(child.pid)) });
  }

  /** Until a daemon that runs now says itself that all of it serves. */
  async serves() {
    const untilMs = performance.now() + SERVES_MAX_MS;
    let said = 'nobody holds the lease';
    while (performance.now() < untilMs) {
      const held = this.#holder();
      if (held !== undefined) {
        const options = { deadlineMs: ASK_MS, instanceId: held.incarnation };
        const answer = await this.caller.call('status', {}, options);
        if (answer.ok && answer.data.state === 'serving') return;
        said = answer.ok ? `${answer.data.state}: ${answer.data.reason}` : answer.message;
      }
      await sleep(LOOK_MS);
    }
    throw new Error(`no daemon serves: ${said}; ended so far: ${JSON.stringify(this.ends)}`);
  }

  /** The record of the daemon that took the lease last, if it is one that runs. */
  #holder() {
    try {
      const held = JSON.parse(readFileSync(this.paths.deliveryPid, 'utf8'));
      return this.#daemons.some((d) => d.pid === held.pid) ? held : undefined;
    } catch {
      return undefined;
    }
  }

  async down() {
    this.#isStopping = true;
    this.caller?.close();
    await Promise.all(this.#links.map((l) => l.close()));
    for (const d of this.#daemons) d.kill('SIGCONT');
    await super.down();
    for (const d of this.#daemons) d.kill('SIGKILL');
  }
}
