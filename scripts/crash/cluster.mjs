// Three brokers on loopback that keep the mesh's space together, and what may happen to them. Their
// connections with each other go through relays, two for each pair, so that one can be cut off.
import { execFile, spawn } from 'node:child_process';
import { mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { locateBroker } from '../../packages/broker/dist/index.js';
import { JetStreamApi } from '../../packages/link/dist/index.js';
import { mountDisk, startRelay } from '../../packages/testkit/dist/index.js';

const run = promisify(execFile);
const CLI = path.resolve(import.meta.dirname, '../../apps/cotal/bundle/main.js');
const NODES = 3;
/** `cotal cluster-config` puts the brokers' own port so far above that of the clients. */
export const ROUTES_ABOVE = 2_000;
/** Until every copy of every stream is where it belongs again. */
const WHOLE_MAX_MS = 90_000;
const LOOK_MS = 200;
const COMPARISONS_MAX = 100;

export const ended = (child) =>
  child.exitCode !== null || child.signalCode !== null
    ? Promise.resolve()
    : new Promise((ok) => child.once('exit', ok));

const logOf = (node) => `${node.home}.stderr`;

/** What a broker says of itself, not what a leader says of it. */
const ask = async (node, page) => (await fetch(`http://127.0.0.1:${node.monitor}/${page}`)).json();

const isFree = (port) =>
  new Promise((ok) => {
    const server = createServer();
    server.once('error', () => ok(false));
    server.listen(port, '127.0.0.1', () => server.close(() => ok(true)));
  });

/** Ports of which the one for routes is free too; below those that the system lends. */
export async function freePorts(count) {
  const ports = [];
  while (ports.length < count) {
    const port = 12_000 + Math.floor(Math.random() * 16_000);
    if (ports.every((p) => Math.abs(p - port) !== ROUTES_ABOVE && p !== port))
      if ((await isFree(port)) && (await isFree(port + ROUTES_ABOVE))) ports.push(port);
  }
  return ports;
}

export class Cluster {
  constructor(mesh) {
    this.mesh = mesh;
    this.folder = path.join(mesh.root, 'brokers');
    this.nodes = [];
    /** `from-to` of each pair. */
    this.relays = new Map();
    this.killed = 0;
    this.isDown = false;
  }

  /**
   * `disk`: the type of a file system that each broker gets for its store and its resolver.
   * `hasRelays` false: none can be cut off, and none waits for this process.
   */
  async start({ disk, hasRelays = true } = {}) {
    const { root, space, sync = 'interval' } = this.mesh;
    const ports = await freePorts(2 * NODES);
    const monitors = ports.splice(NODES);
    for (const [i, monitor] of monitors.entries()) {
      const name = `node-${i + 1}`;
      const home = path.join(this.folder, name);
      mkdirSync(home, { recursive: true });
      this.nodes.push({ home, name, monitor, disk: disk && (await mountDisk(home, disk)) });
    }
    const where = ports.map((p) => `127.0.0.1:${p}`).join(',');
    const args = [CLI, 'cluster-config', this.folder, '--node', where, '--root', root];
    args.push('--space', space, '--sync', sync, '--json');
    const { stdout } = await run(process.execPath, args);
    this.mesh.server = JSON.parse(stdout).server;
    this.bin = (await locateBroker({ log: () => {} })).bin;
    if (hasRelays)
      for (const [i, { home }] of this.nodes.entries()) await this.#throughRelays(i, home, ports);
    for (const node of this.nodes) this.#spawn(node);
  }

  async #throughRelays(i, home, ports) {
    const file = path.join(home, 'nats-server.conf');
    let config = readFileSync(file, 'utf8');
    for (const [j, port] of ports.entries()) {
      if (i === j) continue;
      const relay = await startRelay(port + ROUTES_ABOVE);
      this.relays.set(`${i}-${j}`, relay);
      config = config.replace(`@127.0.0.1:${port + ROUTES_ABOVE}"`, `@127.0.0.1:${relay.port}"`);
    }
    // Nobody is told a way around the relays: nothing listens there.
    config = config.replace('cluster {\n', 'cluster {\n  advertise: "127.0.0.1:1"\n');
    writeFileSync(file, config, { flush: true });
  }

  #spawn(node) {
    const log = openSync(logOf(node), 'a');
    const args = ['-c', 'nats-server.conf', '-m', String(node.monitor)];
    node.child = spawn(this.bin, args, { cwd: node.home, stdio: ['ignore', log, log] });
  }

  get logs() {
    return this.nodes.map(logOf);
  }

  async stop(node, signal) {
    if (signal === 'SIGKILL') this.killed++;
    node.child.kill(signal);
    await ended(node.child);
  }
  again(node) {
    if (!this.isDown) this.#spawn(node);
  }

  /** Of one that is stopped. */
  wipe(node) {
    rmSync(path.join(node.home, 'store'), { recursive: true });
    node.wasWiped = true;
  }

  /** The broker that leads the stream of all copies. */
  async leader() {
    const { link } = await this.mesh.linkAs('delivery-vault');
    try {
      const info = await new JetStreamApi(link).streamInfo(this.mesh.names.streams.inbox);
      const name = info.kind === 'done' ? info.value.cluster?.leader : undefined;
      return this.nodes.find((n) => n.name === name) ?? this.nodes[0];
    } finally {
      await link.close();
    }
  }

  /** The broker at which a client of that name is connected. */
  async brokerOf(client) {
    const all = await Promise.all(this.nodes.map((node) => ask(node, 'connz')));
    return this.nodes.find((_, i) => all[i].connections.some((c) => c.name === client));
  }

  /** Cuts one broker off from the others; its clients keep their connections. */
  cutOff(node, isCut) {
    const i = this.nodes.indexOf(node);
    for (const [pair, relay] of this.relays) {
      if (!pair.split('-').includes(String(i))) continue;
      relay.refuse(isCut);
      if (isCut) relay.cut();
    }
  }

  /** Until every stream has a leader and all its copies are current. */
  async whole() {
    const untilMs = performance.now() + WHOLE_MAX_MS;
    let why = '';
    while (performance.now() < untilMs) {
      why = await this.#lacking().catch((e) => String(e));
      if (why === '') return;
      await sleep(LOOK_MS);
    }
    throw new Error(`the cluster is not whole again: ${why}`);
  }

  async #lacking() {
    // After a power cut or a wipe any stream or durable may be behind, and its leader need not know.
    for (const node of this.nodes.filter((n) => n.disk || n.wasWiped)) {
      if (node.child.exitCode !== null) return `${node.name} has ended: ${logOf(node)}`;
      const { error } = await ask(node, 'healthz');
      if (error !== undefined) return `${node.name}: ${error}`;
    }
    const { streams } = this.mesh.names;
    for (const [profile, of] of [
      ['delivery', [streams.chat, streams.dlv]],
      ['delivery-vault', [streams.inbox, streams.dead]],
    ]) {
      const { link } = await this.mesh.linkAs(profile);
      try {
        for (const stream of of) {
          const info = await new JetStreamApi(link).streamInfo(stream);
          if (info.kind !== 'done') return `${stream} ${info.kind}`;
          const { leader, replicas = [] } = info.value.cluster ?? {};
          const current = replicas.filter((r) => r.current && r.offline !== true).length;
          if (!leader || current < NODES - 1) return `${stream} has ${current} current copies`;
        }
      } finally {
        await link.close();
      }
    }
    return '';
  }

  /** Streams of which the brokers hold different things at every look, with what each holds. */
  async differing() {
    let found;
    for (let n = 0; n < COMPARISONS_MAX && found?.size !== 0; n++) {
      await sleep(LOOK_MS);
      const held = new Map();
      for (const said of await Promise.all(this.nodes.map((b) => ask(b, 'jsz?streams=true'))))
        for (const { id, stream_detail: streams = [] } of said.account_details)
          for (const { name, state } of streams) {
            const key = `${name} of ${id.slice(0, 8)}`;
            const has = `${state.messages} up to ${state.last_seq}, ${state.bytes} bytes`;
            held.set(key, [...(held.get(key) ?? []), has]);
          }
      const differs = (all) => all.length < NODES || new Set(all).size > 1;
      found = new Map([...held].filter(([key, all]) => differs(all) && (found?.has(key) ?? true)));
    }
    return Object.fromEntries(found);
  }

  async down() {
    this.isDown = true;
    for (const { child } of this.nodes) child?.kill('SIGKILL');
    await Promise.all(this.nodes.map(({ child }) => child && ended(child)));
    await Promise.all([...this.relays.values()].map((r) => r.stop()));
    await Promise.all(this.nodes.map(({ disk }) => disk?.remove()));
  }
}

const healed = async (mesh) => {
  await mesh.cluster.whole();
  await mesh.serves();
};

/** Faults of a cluster, each ending in one that is whole and serves. */
export const CLUSTER_FAULTS = {
  async 'leader-kill'(mesh, random) {
    const node = await mesh.cluster.leader();
    await mesh.cluster.stop(node, 'SIGKILL');
    await sleep(1_000 + random() * 3_000);
    mesh.cluster.again(node);
    await healed(mesh);
  },
  /** Longer than the lease lives: whoever is connected there is alone. */
  async partition(mesh, random) {
    const { cluster } = mesh;
    const any = cluster.nodes[Math.floor(random() * NODES)];
    const node = random() < 0.5 ? await cluster.leader() : any;
    cluster.cutOff(node, true);
    await sleep(mesh.leaseTtlMs + random() * 5_000);
    cluster.cutOff(node, false);
    await healed(mesh);
  },
  /** One after the other, as for a new version. */
  async 'rolling-restart'(mesh) {
    for (const node of mesh.cluster.nodes) {
      await mesh.cluster.stop(node, 'SIGTERM');
      mesh.cluster.again(node);
      await mesh.cluster.whole();
    }
    await mesh.serves();
  },
  /** Two of three are gone: nothing is acknowledged until one is back. */
  async 'quorum-loss'(mesh, random) {
    const two = mesh.cluster.nodes.toSpliced(Math.floor(random() * NODES), 1);
    await Promise.all(two.map((node) => mesh.cluster.stop(node, 'SIGKILL')));
    await sleep(1_000 + random() * 2_000);
    for (const node of two) mesh.cluster.again(node);
    await healed(mesh);
  },
};

/** Only on demand. */
export const REPLACE_FAULTS = {
  /** Any broker comes back with an empty store. While it fills that, it answers beside the leaders (ADR 113). */
  async replace(mesh, random) {
    const { cluster } = mesh;
    const node = cluster.nodes[Math.floor(random() * NODES)];
    await cluster.stop(node, 'SIGKILL');
    cluster.wipe(node);
    // Before the others have elected, or after.
    await sleep(random() * 12_000);
    cluster.again(node);
    await healed(mesh);
  },
};

/** So many machines, the leader's among them at least half of the time, keep what had reached their disks. */
const powerCut = (count) => async (mesh, random) => {
  const { cluster } = mesh;
  const any = Math.floor(random() * NODES);
  const first = random() < 0.5 ? cluster.nodes.indexOf(await cluster.leader()) : any;
  const nodes = Array.from({ length: count }, (_, n) => cluster.nodes[(first + n) % NODES]);
  for (const { disk } of nodes) if (random() < 0.5) await disk.syncNames();
  await Promise.all(nodes.map((node) => cluster.stop(node, 'SIGKILL')));
  await Promise.all(nodes.map(({ disk }) => disk.cutPower()));
  for (const node of nodes) {
    await sleep(random() * 2_000);
    cluster.again(node);
  }
  await healed(mesh);
};

export const CLUSTER_DISK_FAULTS = {
  'power-cut-one': powerCut(1),
  'power-cut-two': powerCut(2),
  'power-cut-all': powerCut(NODES),
};
