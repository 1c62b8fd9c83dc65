// Three brokers on loopback that keep the mesh's space together, and what may happen to them. Their
// connections with each other go through relays, two for each pair, so that one can be cut off.
import { execFile, spawn } from 'node:child_process';
import { mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { locateBroker } from '../../packages/broker/dist/index.js';
import { JetStreamApi } from '../../packages/link/dist/index.js';
import { startRelay } from '../../packages/testkit/dist/index.js';

const run = promisify(execFile);
const CLI = path.resolve(import.meta.dirname, '../../apps/cotal/bundle/main.js');
const NODES = 3;
/** `cotal cluster-config` puts the brokers' own port so far above that of the clients. */
export const ROUTES_ABOVE = 2_000;
/** Until every copy of every stream is where it belongs again. */
const WHOLE_MAX_MS = 90_000;
const LOOK_MS = 200;

export const ended = (child) =>
  child.exitCode !== null || child.signalCode !== null
    ? Promise.resolve()
    : new Promise((ok) => child.once('exit', ok));

const logOf = (node) => path.join(node.home, 'stderr');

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

  async start() {
    const { root, space } = this.mesh;
    const ports = await freePorts(NODES);
    const where = ports.map((p) => `127.0.0.1:${p}`).join(',');
    const args = [CLI, 'cluster-config', this.folder, '--node', where, '--root', root];
    const { stdout } = await run(process.execPath, [...args, '--space', space, '--json']);
    this.mesh.server = JSON.parse(stdout).server;
    this.bin = (await locateBroker({ log: () => {} })).bin;
    for (const [i, port] of ports.entries()) {
      const home = path.join(this.folder, `node-${i + 1}`);
      mkdirSync(home, { recursive: true });
      await this.#throughRelays(i, home, ports);
      this.nodes.push({ home, name: `node-${i + 1}`, port, child: undefined });
    }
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
    writeFileSync(file, config);
  }

  #spawn(node) {
    const log = openSync(logOf(node), 'a');
    const args = ['-c', 'nats-server.conf'];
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

  async down() {
    this.isDown = true;
    for (const { child } of this.nodes) child?.kill('SIGKILL');
    await Promise.all(this.nodes.map(({ child }) => child && ended(child)));
    await Promise.all([...this.relays.values()].map((r) => r.stop()));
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
    const two = mesh.cluster.nodes.filter((_, i) => i !== Math.floor(random() * NODES)).slice(0, 2);
    await Promise.all(two.map((node) => mesh.cluster.stop(node, 'SIGKILL')));
    await sleep(1_000 + random() * 2_000);
    for (const node of two) mesh.cluster.again(node);
    await healed(mesh);
  },
};
