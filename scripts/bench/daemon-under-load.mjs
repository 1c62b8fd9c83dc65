// The real daemon of `cotal up` with a crowd of members, and what a load costs it and its broker.
import { mkdtempSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Caller } from '../../packages/endpoint/dist/nats/index.js';
import { Publisher } from '../../packages/link/dist/index.js';
import { cleanUpAtAnyEnd } from '../crash/clean-up.mjs';
import { Cluster } from '../crash/cluster.mjs';
import { Mesh, usage } from '../crash/mesh.mjs';
import { Crowd } from './crowd.mjs';

const OPEN_MAX = 256;
/** The channel stream keeps 1,000 posts of a sender and channel: with these none is pushed out. */
const POSTERS = 32;
const WAIT_MS_MAX = 120_000;
const LOOK_MS = 20;
/** A status costs the daemon as much as dozens of copies, so it is asked seldom while members still wait. */
const EARLY_LOOK_MS = 1_000;

/**
 * One pause of the machine holds up five posts in a row, which alone are more than a hundredth of 100.
 * The bare loop takes a second for each post to 1,000 durables with files.
 */
export const idlePostsOf = (members) => (members === 1 ? 1_000 : members < 1_000 ? 100 : 10);
const IDLE_WARM = 5;
/** From one post to the next, so that the one before it is long through. */
export const spaceMsOf = (members) => Math.max(5, members / 5);

export const percentiles = (latencies) => {
  const all = [...latencies].sort((a, b) => a - b);
  // The smallest that so large a part does not exceed: of 100 the 99th, not the last.
  const at = (part) => +(all[Math.ceil(all.length * part) - 1] ?? 0).toFixed(2);
  return { p50_ms: at(0.5), p99_ms: at(0.99) };
};

export class DaemonUnderLoad {
  stop = cleanUpAtAnyEnd(() => this.#stop());

  static async start(count, channels, { sync, isCluster = false } = {}) {
    const load = new DaemonUnderLoad();
    load.root = mkdtempSync(path.join(os.tmpdir(), 'plane3-bench-'));
    load.mesh = new Mesh(load.root, { leaseTtlMs: 30_000, sync, settings: {} });
    try {
      if (isCluster) load.mesh.cluster = new Cluster(load.mesh);
      await load.mesh.cluster?.start({ hasRelays: false });
      await load.mesh.up();
      load.crowd = await Crowd.of(load.mesh, count, channels);
      load.publisher = new Publisher(load.crowd.link);
      const operator = await load.mesh.linkAs('operator');
      load.operator = operator.link;
      const { prefix } = load.mesh.names;
      const caller = { link: operator.link, prefix, caller: operator.lifecycle };
      load.asking = (await Caller.open(caller)).value;
      return load;
    } catch (e) {
      await load.stop();
      throw e;
    }
  }

  async #stop() {
    await this.operator?.close();
    await this.crowd?.link.close();
    await this.mesh.end();
  }

  async #counters() {
    const s = await this.asking.call('status', {}, { deadlineMs: 20_000 });
    if (!s.ok) throw new Error(JSON.stringify(s));
    const { fan_out: fanOut, reader } = s.data.parts;
    return { stored: fanOut.counters.copies, confirmed: reader.counters.confirmed ?? 0 };
  }

  async #until(what, least, isEarly) {
    const end = performance.now() + WAIT_MS_MAX;
    for (let seen = -1; seen < least; seen = (await this.#counters())[what]) {
      if (performance.now() > end) throw new Error(`${what}: ${seen} of ${least}`);
      const lookAtMs = performance.now() + EARLY_LOOK_MS;
      do await sleep(LOOK_MS);
      while (isEarly() && performance.now() < lookAtMs);
    }
  }

  /** Posts of about so many bytes, in turn on each of the channels. */
  async post(channels, count, { bytes = 300, spaceMs = 0 } = {}) {
    const { names } = this.mesh;
    const open = new Set();
    for (let i = 0; i < count; i++) {
      const id = `local.poster${i % POSTERS}`;
      const channel = channels[i % channels.length];
      const parts = [{ kind: 'data', data: { t: performance.now() } }];
      const message = {
        id: '',
        ts: 1,
        space: 'main',
        from: { id, name: 'poster' },
        channel,
        parts,
      };
      const text = 'x'.repeat(Math.max(1, bytes - JSON.stringify(message).length - 26));
      parts.push({ kind: 'text', text });
      const body = new TextEncoder().encode(JSON.stringify(message));
      const subject = `${names.prefix}.chat.${id}.${channel}`;
      const one = this.publisher.publish(subject, body, undefined).then((o) => {
        open.delete(one);
        if (o.kind !== 'done') throw new Error(JSON.stringify(o));
      });
      open.add(one);
      if (spaceMs > 0) await sleep(spaceMs);
      while (open.size >= OPEN_MAX) await Promise.race(open);
    }
    await Promise.all(open);
  }

  /** Until `copies` more are `stored` or `confirmed` after `run`. */
  async measured(what, copies, run) {
    const had = (await this.#counters())[what];
    const { tally } = this.crowd;
    const all = tally.received + copies;
    const brokers = this.mesh.cluster?.nodes.map((n) => n.child.pid) ?? [this.mesh.brokerPid()];
    const pids = [this.mesh.daemonPid(), ...brokers];
    const before = pids.map(usage);
    const began = performance.now();
    await run();
    await this.#until(what, had + copies, () => what === 'confirmed' && tally.received < all);
    const ms = performance.now() - began;
    const after = pids.map(usage);
    const [daemonMs, ...brokersMs] = after.map(({ cpuMs }, i) => cpuMs - before[i].cpuMs);
    const us = (cpuMs) => +((cpuMs * 1_000) / copies).toFixed(1);
    return {
      copies_per_s: Math.round((copies / ms) * 1_000),
      daemon_cpu_us: us(daemonMs),
      broker_cpu_us: us(brokersMs.reduce((sum, cpuMs) => sum + cpuMs)),
      rss_mib: after[0].rssMib,
    };
  }

  /** Of posts that come one by one; all of them are confirmed then. */
  async latency(crowd, channel) {
    const members = crowd.members.length;
    const spaceMs = spaceMsOf(members);
    const some = (count) => () => this.post([channel], count, { spaceMs });
    await this.measured('confirmed', IDLE_WARM * members, some(IDLE_WARM));
    crowd.latencies = [];
    const posts = idlePostsOf(members);
    await this.measured('confirmed', posts * members, some(posts));
    return percentiles(crowd.latencies);
  }
}
