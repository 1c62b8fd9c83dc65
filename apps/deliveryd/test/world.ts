import { cpSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { DeliveryCalls, DeliveryCommand, JoinData } from '@plane3/endpoint';
import { Caller } from '@plane3/endpoint/nats';
import { Bucket, BucketView, JetStreamApi, type Link, openLink } from '@plane3/link';
import { Member, type MemberOptions } from '@plane3/member';
import {
  inboxCursorSubject,
  type Outcome,
  principalId,
  type SpaceNames,
  spaceNames,
} from '@plane3/protocol';
import {
  ensureSecretFolder,
  mint,
  type StandingCredential,
  serverConfig,
  spacePaths,
  streamSpecs,
  type Trust,
  TrustStore,
  writeMeshRecord,
  writeSecretFile,
} from '@plane3/space';
import {
  AdminLinks,
  Agents,
  expireTombstones,
  type IssuedAgent,
  provisionStreams,
  requireWhole,
  setChannel,
  writeDefaults,
} from '@plane3/space/nats';
import {
  eventually,
  makeDir,
  type NatsProc,
  onceKnown,
  pathsBelow,
  type Relay,
  startNats,
  startRelay,
} from '@plane3/testkit';
import { makeShard } from '../src/shard.ts';
import { ForeignAgent } from './foreign-agent.ts';
import { RunningDaemon, type WorldSettings } from './running-daemon.ts';

const SPACE = 'main';
export const NAMES = spaceNames(SPACE);
/** Long enough for a machine that stands still for seconds. */
const LEASE_TTL_MS = 20_000;
/** For tests in which a daemon is killed and its row has to end: twice the least. */
export const SHORT_LEASE_MS = 4_000;
/** What is promised within 5 s takes longer on a machine that is several times slower than ours. */
export const REPAIR_MAX_MS = 5_000 + 20_000;
const STANDING = [
  'delivery',
  'delivery-vault',
  'membership-observer',
  'connection-evictor',
  'membership-rw',
  'operator',
  'operator-vault',
] as const satisfies readonly StandingCredential[];

/** The value of an outcome; anything else fails the test with what was answered. */
export const must = <T>(o: Outcome<T>): T => {
  if (o.kind === 'done') return o.value;
  throw new Error(JSON.stringify(o));
};

/** Names whose members fall into that one of two shards. */
export function* namesIn(index: number, base: string): Generator<string, never> {
  const { serves } = makeShard(index, 2, NAMES);
  for (let i = 0; ; i++)
    if (serves(`local.${base}${i}.abcdefghijklmnopqrstuvwxyz`)) yield `${base}${i}`;
}

type Asker = 'operator' | 'manager';

/**
 * A broker writes the index of a stream now and then, and at an orderly stop. Where that has reached the
 * disk and the last messages have not, they are lost and their sequences stay used.
 */
export const INDEXES_AFTER_CUT = ['as old', 'newer'] as const;
export type IndexAfterCut = (typeof INDEXES_AFTER_CUT)[number];
const INDEX = 'msgs/index.db';

export interface AgentLike {
  readonly read?: readonly string[];
  /** Default: what it may read. */
  readonly write?: readonly string[];
  readonly role?: string;
}

/**
 * An authenticated space on a real broker, in a root of its own: the daemon in this process, agents
 * with our client or without, an operator, and administrative links that look behind the scenes.
 * `stop` ends everything that was started through it.
 */
export class World {
  readonly root: string;
  readonly space: string;
  readonly names: SpaceNames;
  readonly trust: Trust;
  readonly nats: NatsProc;
  /** With whose credential. */
  readonly #linksOpen = new Map<Link, string>();
  #admin: { readonly links: AdminLinks; readonly agents: Agents };
  readonly #leaseTtlMs: number;
  readonly #closers: (() => Promise<unknown>)[] = [];
  readonly #daemons: RunningDaemon[] = [];
  readonly #callers = new Map<Asker, Promise<Caller>>();

  private constructor(o: {
    readonly root: string;
    readonly space: string;
    readonly trust: Trust;
    readonly nats: NatsProc;
    readonly leaseTtlMs: number;
  }) {
    this.#leaseTtlMs = o.leaseTtlMs;
    this.root = o.root;
    this.space = o.space;
    this.names = spaceNames(o.space);
    this.trust = o.trust;
    this.nats = o.nats;
    this.#admin = this.#openAdmin();
  }

  /** Administrative connections, each under the one profile that a step needs. */
  get links(): AdminLinks {
    return this.#admin.links;
  }
  get agents(): Agents {
    return this.#admin.agents;
  }

  static async start(
    o: {
      readonly leaseTtlMs?: number;
      readonly space?: string;
      readonly storeBytesMax?: number;
    } = {},
  ): Promise<World> {
    const space = o.space ?? SPACE;
    const root = makeDir('world');
    const trust = await new TrustStore(root).create(space);
    const config = await serverConfig(spacePaths(root, space), trust, {
      port: -1,
      ...(o.storeBytesMax && { storeBytesMax: o.storeBytesMax }),
    });
    const nats = await startNats({ config, jetstream: false });
    const world = new World({ root, space, trust, nats, leaseTtlMs: o.leaseTtlMs ?? LEASE_TTL_MS });
    await world.provision();
    await writeRoot({
      root,
      space,
      trust,
      server: nats.url,
      port: nats.port,
      leaseTtlMs: world.#leaseTtlMs,
    });
    return world;
  }

  /** What `cotal up` does to the streams; harmless when repeated. */
  async provision(): Promise<void> {
    const specs = streamSpecs(this.names, { leaseTtlMs: this.#leaseTtlMs });
    for (const [account, profile] of [
      ['space', 'provisioner'],
      ['vault', 'provisioner-vault'],
    ] as const) {
      const own = specs.filter((s) => s.account === account);
      const link = await this.links.get(profile);
      requireWhole(must(await onceKnown(() => provisionStreams(link, own))));
    }
    must(await writeDefaults(await this.links.get('provisioner-vault'), this.names, 'durable'));
  }

  /** Starts a daemon in this process behind a relay of its own; waits until it serves. */
  async daemon(
    settings: WorldSettings = {},
    prepare: (relay: Relay) => void = () => {},
  ): Promise<RunningDaemon> {
    const relay = await startRelay(this.nats.port);
    prepare(relay);
    const daemon = new RunningDaemon(this.root, relay, settings);
    this.#closers.push(() => daemon.end());
    this.#daemons.push(daemon);
    await daemon.start();
    return daemon;
  }

  async relay(): Promise<Relay> {
    const relay = await startRelay(this.nats.port);
    this.#closers.push(() => relay.stop());
    return relay;
  }

  /** As `cotal channel set`: the class is in force when this answers. */
  async channel(name: string, deliveryClass: 'live' | 'durable'): Promise<void> {
    const { revision } = must(await setChannel(this.links, name, { deliveryClass }));
    if (this.#daemons.some((daemon) => daemon.isRunning))
      await this.ask('settled', { bucket: this.names.buckets.channels, revision }, 30_000);
  }

  async agent(actor: string, o: AgentLike = {}): Promise<IssuedAgent> {
    const read = o.read ?? ['team'];
    const { role } = o;
    const asked = { owner: 'local', actor, read, write: o.write ?? read };
    return must(await this.agents.add({ ...asked, ...(role === undefined ? {} : { role }) }));
  }

  /** Opens a connection under an agent's credential; `through` a relay, or straight. */
  link(agent: IssuedAgent, through?: Relay): Promise<Link> {
    return this.#connect(agent.lifecycle.actor, agent.minted.creds, through?.url);
  }

  /** One process of the agent with our client. */
  async member(
    agent: IssuedAgent,
    o: Partial<MemberOptions> & { readonly through?: Relay } = {},
  ): Promise<Member> {
    const { through, ...options } = o;
    const { lifecycle } = agent;
    const link = await this.link(agent, through);
    const member = await Member.open({
      space: this.space,
      lifecycle,
      link,
      random: () => 0,
      ...options,
    });
    this.#closers.push(() => member.close());
    return member;
  }

  /** One process of the agent that knows nothing of our client. */
  async foreign(agent: IssuedAgent, through?: Relay): Promise<ForeignAgent> {
    const foreign = new ForeignAgent(await this.link(agent, through), agent.lifecycle);
    this.#closers.push(async () => foreign.close());
    return foreign;
  }

  /** Asks the daemon as an operator. */
  async ask<C extends DeliveryCommand>(
    command: C,
    args: DeliveryCalls[C]['args'],
    deadlineMs = 10_000,
  ): Promise<DeliveryCalls[C]['data']> {
    const answer = await this.askAs('operator', command, args, deadlineMs);
    if (answer.ok) return answer.data;
    throw new Error(`${command}: ${answer.code}: ${answer.message}`);
  }

  /** The whole answer, refusals too. `manager`: the commands of host programs. */
  async askAs<C extends DeliveryCommand>(
    who: Asker,
    command: C,
    args: DeliveryCalls[C]['args'],
    deadlineMs = 30_000,
    instanceId?: string,
  ) {
    const caller = this.#callers.get(who) ?? this.#openCaller(who);
    this.#callers.set(who, caller);
    const to = instanceId === undefined ? {} : { instanceId };
    return (await caller).call(command, args, { deadlineMs, ...to });
  }

  /** A call of the agent on the delivery endpoint, by the wire contract alone. */
  async callAs<C extends DeliveryCommand>(
    agent: IssuedAgent,
    command: C,
    args: DeliveryCalls[C]['args'],
    { repeatsUnknown = false } = {},
  ): Promise<DeliveryCalls[C]['data']> {
    const link = await this.link(agent);
    const caller = must(
      await Caller.open({ link, prefix: this.names.prefix, caller: agent.lifecycle }),
    );
    // Asked again while the daemon cannot tell, as after a lost connection: clients do the same.
    const said = (a: { code: string; message: string }) =>
      new Error(`${command}: ${a.code}: ${a.message}`);
    const answer = await eventually(async () => {
      const a = await caller.call(command, args, { deadlineMs: 10_000 });
      if (!a.ok && a.code === 'unavailable' && a.outcome === 'not-executed') throw said(a);
      if (!a.ok && a.outcome === 'unknown' && repeatsUnknown) throw said(a);
      return a;
    });
    caller.close();
    await link.close();
    if (answer.ok) return answer.data;
    throw said(answer);
  }

  /** A durable join. */
  joinAs(agent: IssuedAgent, channel: string, joinCursor?: number): Promise<JoinData> {
    return this.callAs(agent, 'join', {
      channel,
      ...(joinCursor === undefined ? {} : { joinCursor }),
    });
  }

  /** On a busy machine a leave outlasts the bound of its answer. A refusal is not asked again. */
  async leaveAs(agent: IssuedAgent, channel: string): Promise<void> {
    await this.callAs(agent, 'leave', { channel }, { repeatsUnknown: true });
  }

  /** Entries that wait for the agent, as the daemon counts them. */
  async pending(agent: IssuedAgent): Promise<number> {
    const member = `${principalId(agent.lifecycle)}.${agent.lifecycle.uid}`;
    const { members } = await this.ask('pending', { member });
    return members[0]?.pending ?? 0;
  }

  /** The rights up to `revision` are in force. */
  settled(revision: number): Promise<unknown> {
    return this.ask('settled', { bucket: this.names.buckets.acl, revision }, 30_000);
  }

  /** The fan-out cursor as it is stored. */
  async cursor(): Promise<{ readonly seq?: number; readonly revisions?: Record<string, number> }> {
    const vault = new JetStreamApi(await this.links.get('delivery-vault'));
    const subject = inboxCursorSubject(this.names.prefix, 0);
    const stored = must(await vault.lastOf(this.names.streams.inbox, subject));
    return JSON.parse(Buffer.from(stored?.body ?? '{}').toString());
  }

  /** Every copy of that post is stored. A `cursor_lag` of 0 does not say so: it may not have come yet. */
  async fannedOut(seq: number): Promise<void> {
    await eventually(async () => ((await this.cursor()).seq ?? 0) >= seq);
  }

  /** Retired and, with a daemon, cleaned up after. */
  async retire(agent: IssuedAgent): Promise<void> {
    const gone = must(await this.agents.retire(agent.lifecycle));
    // Its connections never come back.
    for (const [link, name] of this.#linksOpen)
      if (name === agent.lifecycle.actor) this.#linksOpen.delete(link);
    const revision = Math.max(0, ...gone.map((a) => a.revision));
    await this.settled(revision);
    must(await expireTombstones(this.links, revision));
  }

  /** What the broker itself holds: nothing of it is asked of the daemon. */
  async footprint(): Promise<Footprint> {
    const operator = new JetStreamApi(await this.links.get('operator'));
    const vault = new JetStreamApi(await this.links.get('delivery-vault'));
    const { streams, buckets } = this.names;
    const state = async (api: JetStreamApi, stream: string, subjectsFilter?: string) =>
      must(await api.streamInfo(stream, subjectsFilter === undefined ? {} : { subjectsFilter }))
        .state;
    const entries = await state(vault, streams.inbox, `${this.names.prefix}.dinbox.*.*.*`);
    const copies = await state(operator, streams.dlv, `${this.names.prefix}.dlv.*.*.*`);
    const sum = (subjects: Record<string, number> | undefined): number =>
      Object.values(subjects ?? {}).reduce((a, b) => a + b, 0);
    return {
      entries: sum(entries.subjects),
      copies: sum(copies.subjects),
      memberships: await this.#rowsOf(buckets.members),
      dlvConsumers: (await state(operator, streams.dlv)).consumer_count,
      dmConsumers: (await state(operator, streams.dm)).consumer_count,
      chatConsumers: (await state(operator, streams.chat)).consumer_count,
    };
  }

  /** Whether the daemon keeps something under that key of its state bucket. */
  async stateRow(key: string): Promise<boolean> {
    const bucket = new Bucket(
      await this.links.get('delivery-vault'),
      undefined,
      this.names.buckets.state,
    );
    return must(await bucket.get(key)) !== undefined;
  }

  async #rowsOf(bucket: string): Promise<number> {
    const link = await this.links.get('delivery-vault');
    const view = new BucketView<true>(link, bucket, { parse: () => true });
    must(await view.start());
    const { size } = view;
    await view.stop();
    return size;
  }

  /** Leaves room for `more` messages in the member store; `undefined` ends the limit. */
  async limitInbox(more: number | undefined): Promise<void> {
    const link = await this.links.get('provisioner-vault');
    const api = new JetStreamApi(link);
    const { config, state } = must(await api.streamInfo(this.names.streams.inbox));
    const max_msgs = more === undefined ? -1 : state.messages + more;
    must(await api.call(`STREAM.UPDATE.${this.names.streams.inbox}`, { ...config, max_msgs }));
  }

  /**
   * Kills the broker and starts it on the same store and port, after `awayMs`; consumers in memory
   * are lost.
   */
  async restartBroker(how: 'orderly' | 'killed' = 'killed', awayMs = 0): Promise<void> {
    await this.links.close();
    await this.nats.kill(how === 'orderly' ? 'SIGTERM' : 'SIGKILL');
    await sleep(awayMs);
    await this.nats.restart();
    this.#admin = this.#openAdmin();
    await this.#linksAreBack();
    const api = new JetStreamApi(await this.links.get('operator'));
    await eventually(async () => (await api.streamInfo(this.names.streams.dlv)).kind === 'done');
  }

  /** The broker comes back without that stream, which is then made anew, empty. */
  async remakeStream(name: string): Promise<void> {
    await this.links.close();
    await this.nats.kill('SIGTERM');
    rmSync(this.#folderOf(name), { recursive: true });
    await this.nats.restart();
    await eventually(async () => {
      await this.links.close(); // a connection that failed is not tried again
      this.#admin = this.#openAdmin();
      await this.#makeByHand(name);
      await this.provision();
      return true;
    });
    await this.#linksAreBack();
  }

  async #linksAreBack(): Promise<void> {
    await eventually(() =>
      [...this.#linksOpen.keys()].every((l) => l.connected || l.nc.isClosed()),
    );
  }

  /** Notes streams as the disk has them now. Answers a power cut after which it has just that. */
  synced(
    ...names: string[]
  ): (index?: IndexAfterCut, config?: 'as old' | 'as now') => Promise<void> {
    const places = names.map((name) => ({
      folder: this.#folderOf(name),
      copy: path.join(this.root, `then-${name}`),
    }));
    for (const { folder, copy } of places) cpSync(folder, copy, { recursive: true });
    return async (index = 'as old', config = 'as old') => {
      await this.nats.kill(index === 'newer' ? 'SIGTERM' : 'SIGKILL');
      for (const { folder, copy } of places) {
        const keep = (file: string) => cpSync(path.join(folder, file), path.join(copy, file));
        if (index === 'newer') keep(INDEX);
        if (config === 'as now') ['meta.inf', 'meta.sum'].forEach(keep);
        rmSync(folder, { recursive: true });
        renameSync(copy, folder);
      }
      await this.restartBroker();
    };
  }

  /** A bit of each message with that text flips on the disk. The broker goes on counting them. */
  async damage(text: string, ...streams: string[]): Promise<void> {
    await this.nats.kill('SIGTERM');
    for (const stream of streams) {
      const file = path.join(this.#folderOf(stream), 'msgs', '1.blk');
      const bytes = readFileSync(file);
      for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at))
        bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
      writeFileSync(file, bytes);
    }
    await this.restartBroker();
  }

  #folderOf(stream: string): string {
    const folders = [...pathsBelow(this.root)];
    const all = folders.filter((f) => path.basename(f) === stream);
    // The other account has display copies under the same names.
    const folder = all.find((f) => f.includes(this.trust.accountKey('vault'))) ?? all[0];
    if (folder === undefined) throw new Error(`no folder of ${stream}`);
    return path.join(this.root, folder);
  }

  /** What holds the truth is never made anew by `cotal up`; an operator may do it all the same. */
  async #makeByHand(name: string): Promise<void> {
    const specs = streamSpecs(this.names, { leaseTtlMs: this.#leaseTtlMs });
    const spec = specs.find((s) => s.config.name === name && s.truth);
    if (spec === undefined) return;
    const profile = spec.account === 'vault' ? 'provisioner-vault' : 'provisioner';
    must(
      await new JetStreamApi(await this.links.get(profile)).call(
        `STREAM.CREATE.${name}`,
        spec.config,
      ),
    );
  }

  async stop(): Promise<void> {
    for (const close of this.#closers.splice(0).reverse()) await close();
    for (const caller of this.#callers.values()) (await caller).close();
    await this.links.close();
    await this.nats.stop();
    rmSync(this.root, { recursive: true, force: true, maxRetries: 5 });
  }

  #openAdmin(): { readonly links: AdminLinks; readonly agents: Agents } {
    const { trust, nats } = this;
    const transport = { kind: 'plain' } as const;
    const links = new AdminLinks({ trust, names: this.names, servers: [nats.url], transport });
    return { links, agents: new Agents(links) };
  }

  async #connect(name: string, creds: string, server = this.nats.url): Promise<Link> {
    const bytes = new TextEncoder().encode(creds);
    const link = await openLink({
      name,
      servers: [server],
      transport: { kind: 'plain' },
      credentials: () => bytes,
    });
    this.#linksOpen.set(link, name);
    this.#closers.push(() => link.close());
    return link;
  }

  async #openCaller(profile: Asker): Promise<Caller> {
    const minted = await mint({ trust: this.trust, names: this.names, profile, args: {} });
    const link = await this.#connect(profile, minted.creds);
    const { lifecycle: caller } = minted;
    return must(await Caller.open({ link, prefix: this.names.prefix, caller }));
  }
}

/** Credentials and mesh record, so that a daemon finds what it needs. */
export async function writeRoot(o: {
  readonly root: string;
  readonly space?: string;
  readonly trust: Trust;
  /** Several with commas between. */
  readonly server: string;
  readonly port: number;
  readonly leaseTtlMs: number;
}): Promise<void> {
  const { root, space = SPACE, trust, server, port, leaseTtlMs } = o;
  const paths = spacePaths(root, space);
  ensureSecretFolder(paths.credentialsFolder);
  for (const profile of STANDING) {
    const minted = await mint({ trust, names: spaceNames(space), profile, args: {} });
    writeSecretFile(paths.credential(profile), minted.creds);
  }
  writeMeshRecord(root, {
    v: 1,
    space,
    mode: 'auth',
    server,
    broker: 'external',
    transport: { kind: 'plain' },
    ports: { client: port },
    leaseTtlMs,
    replicas: server.split(',').length,
    sync: 'interval',
    created: Date.now(),
  });
}

export interface Footprint {
  readonly entries: number;
  readonly copies: number;
  readonly memberships: number;
  readonly dlvConsumers: number;
  readonly dmConsumers: number;
  readonly chatConsumers: number;
}
