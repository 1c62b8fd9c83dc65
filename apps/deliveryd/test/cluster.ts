import { cpSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { JetStreamApi, type Link, openLink } from '@plane3/link';
import type { Lifecycle, Outcome } from '@plane3/protocol';
import {
  mint,
  prepareStore,
  serverConfig,
  spacePaths,
  streamSpecs,
  type Trust,
  TrustStore,
} from '@plane3/space';
import { AdminLinks, Agents, provisionStreams, requireWhole } from '@plane3/space/nats';
import {
  type EventuallyOptions,
  eventually,
  type NatsProc,
  startCluster,
  startNats,
} from '@plane3/testkit';
import { onTestFinished } from 'vitest';
import { resolveSettings } from '../src/index.ts';
import { ForeignAgent } from './foreign-agent.ts';
import { must, NAMES as names, writeRoot } from './world.ts';

const PLAIN = { kind: 'plain' } as const;
const STORES = ['n0', 'n1', 'n2'];
/** Longer than an election among brokers, which takes up to nine seconds. */
const LEASE_TTL_MS = 20_000;

/** Asks until the brokers have elected one that answers. */
export async function answered<T>(
  ask: () => Promise<Outcome<T, string>>,
  wait: EventuallyOptions = {},
): Promise<T> {
  const look = async () => ({ value: must(await ask()) }); // a failure tells the last answer
  return (await eventually(look, wait)).value;
}

/** A space with three replicas on the brokers `n0` to `n2`, and a `hub` that joins them and keeps no store. */
export class Cluster {
  /** All that `present` has added. */
  readonly everybody: Lifecycle[] = [];
  readonly #root = mkdtempSync(join(tmpdir(), 'plane3-cluster-'));
  readonly #nodes = new Map<string | undefined, NatsProc>();
  readonly #leaseTtlMs: number;
  trust!: Trust;
  links!: AdminLinks;

  constructor(leaseTtlMs = LEASE_TTL_MS) {
    this.#leaseTtlMs = leaseTtlMs;
  }

  async start(): Promise<void> {
    this.trust = await new TrustStore(this.#root).create('main');
    await startCluster(({ name, cluster, hasStore }) => this.#add(name, cluster, hasStore));
    this.links = new AdminLinks({
      trust: this.trust,
      names,
      servers: this.#urls(),
      transport: PLAIN,
    });
    const specs = streamSpecs(names, { replicas: STORES.length, leaseTtlMs: this.#leaseTtlMs });
    for (const account of ['space', 'vault'] as const) {
      const own = specs.filter((s) => s.account === account);
      const link = await this.links.provisionerOf(account);
      requireWhole(await answered(() => provisionStreams(link, own), { timeoutMs: 120_000 }));
    }
  }

  async stop(): Promise<void> {
    await this.links?.close();
    for (const n of this.#nodes.values()) await n.stop();
    rmSync(this.#root, { recursive: true, force: true, maxRetries: 5 });
  }

  node(name: string | undefined): NatsProc {
    const found = this.#nodes.get(name);
    if (found === undefined) throw new Error(`no broker is called ${name}`);
    return found;
  }

  folderOf(broker: string): string {
    return join(this.#root, broker);
  }

  get stores(): NatsProc[] {
    return STORES.map((name) => this.node(name));
  }

  /** Of a daemon that dials `broker`; without one, whichever it reaches. */
  async settings({
    broker,
    ...flags
  }: {
    broker?: string;
    ackWaitMs?: number;
    timersCompareMs?: number;
  } = {}) {
    const [root, server] = [this.#root, this.#urls(broker).join(',')];
    await writeRoot({ root, trust: this.trust, server, leaseTtlMs: this.#leaseTtlMs, port: 1 });
    return resolveSettings({ flags: { space: 'main', root, ...flags }, env: {} });
  }

  /** Ends with the test. */
  async daemonLinkAt(broker: string | undefined): Promise<Link> {
    const { creds } = await mint({ trust: this.trust, names, profile: 'delivery', args: {} });
    return dial('daemon', [this.node(broker).url], creds);
  }

  /** An agent of any language, until the end of the test. */
  async present(
    actor: string,
    { channel = 'team', broker }: { channel?: string; broker?: string } = {},
  ): Promise<ForeignAgent> {
    const asked = { owner: 'local', actor, read: [channel], write: [channel] };
    const { lifecycle, minted } = await answered(() => new Agents(this.links).add(asked));
    this.everybody.push(lifecycle);
    return new ForeignAgent(await dial(actor, this.#urls(broker), minted.creds), lifecycle);
  }

  /** Notes streams, without their consumers, as all disks have them now. Answers a power cut after which they have just that. */
  async synced(...streams: string[]): Promise<() => Promise<void>> {
    const api = new JetStreamApi(await this.links.get('provisioner'));
    const ends: string[] = [];
    for (const s of streams)
      ends.push(`/${s}/msgs`, `/${must(await api.streamInfo(s)).cluster?.raft_group}`);
    const [root, stores] = [this.#root, this.stores];
    for (const n of stores) n.pause();
    const places = readdirSync(root, { recursive: true, encoding: 'utf8' })
      .filter((f) => ends.some((end) => f.endsWith(end)))
      .map((f, i) => ({ folder: join(root, f), copy: join(root, `synced-${i}`) }));
    for (const { folder, copy } of places) cpSync(folder, copy, { recursive: true });
    for (const n of stores) n.resume();
    return async () => {
      await Promise.all(stores.map((n) => n.kill()));
      for (const { folder, copy } of places) {
        rmSync(folder, { recursive: true });
        renameSync(copy, folder);
      }
      await Promise.all(stores.map((n) => n.restart()));
    };
  }

  #urls(broker?: string): string[] {
    return (broker === undefined ? this.stores : [this.node(broker)]).map((n) => n.url);
  }

  async #add(name: string, cluster: string, hasStore: boolean): Promise<NatsProc> {
    const folder = this.folderOf(name);
    const own = {
      ...spacePaths(this.#root, 'main'),
      jetStreamFolder: join(folder, 'store'),
      resolverFolder: join(folder, 'resolver'),
    };
    const text = await serverConfig(own, this.trust, { port: -1 });
    if (hasStore) prepareStore(own.jetStreamFolder, this.trust);
    const kept = hasStore ? text : text.replace(/^jetstream \{[^}]*\}\n/m, '');
    const config = `${kept.replace(/^server_name:.*$/m, `server_name: ${name}`)}${cluster}`;
    this.#nodes.set(name, await startNats({ config, jetstream: false }));
    return this.node(name);
  }
}

async function dial(name: string, servers: string[], creds: string): Promise<Link> {
  const link = await openLink({
    name,
    servers,
    transport: PLAIN,
    credentials: () => Buffer.from(creds),
  });
  onTestFinished(() => link.close());
  return link;
}
