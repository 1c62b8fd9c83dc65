import type { SettingsInput } from '@plane3/deliveryd';
import {
  bucketStream,
  bucketSubject,
  type LifecycleKey,
  leaseKey,
  lifecycleKey,
  type RightsRow,
  type SpaceNames,
} from '@plane3/protocol';
import { type Account as AccountName, streamSpecs } from '@plane3/space';
import type { Account } from '../broker/account.ts';
import { Broker } from '../broker/broker.ts';
import type { Connection } from '../broker/connection.ts';
import type { Stored } from '../broker/shelf.ts';
import type { StreamConfig } from '../broker/stream.ts';
import type { Message } from '../broker/wire.ts';
import { Agenda } from '../host/agenda.ts';
import { Chance } from '../host/chance.ts';
import { useMachine } from '../host/host.ts';
import { type Line, Network } from '../host/network.ts';
import { Process, resetPids } from '../host/process.ts';
import { BlackoutLedger } from './blackout-ledger.ts';
import { DirectLedger } from './direct-ledger.ts';
import { Ear } from './ear.ts';
import { Ledger } from './ledger.ts';
import { LossLedger } from './loss-ledger.ts';
import { settingsOf } from './settings.ts';
import { type Actor, CHANNELS, LEASE_TTL_MS, LIVE, type Stage, WINDOW_ENTRIES } from './stage.ts';
import { Timeline } from './timeline.ts';
import type { Violation } from './violation.ts';

export const EPOCH_MS = Date.UTC(2030, 0, 1);

/** In each seed that this divides, all streams lose their ends. */
const BLACKOUT_EVERY_SEEDS = 8;
/** In each seed that this divides, daemons stand still until they are replaced. */
const STANDS_EVERY_SEEDS = 5;
/** Smaller cuts, which such a run is without: each would undo what the other has noted of a disk. */
const NOT_BESIDE_BLACKOUTS = /^power cuts? behind /;

export interface WorldOptions {
  readonly seed: number;
  /** Parts of the run that are left out, by name: a shorter way to the same violation. */
  readonly without?: readonly string[] | undefined;
  readonly stage: Stage;
  /** One line for each thing that happens. */
  readonly trace?: ((line: string) => void) | undefined;
}

/** Everything that one seed plays with: time, broker, network, daemons, auditor. */
export class World {
  readonly stage: Stage;
  readonly names: SpaceNames;
  readonly agenda: Agenda;
  readonly broker: Broker;
  readonly brokerProcess: Process;
  readonly network: Network;
  readonly ledger: Ledger;
  readonly timeline = new Timeline(() => this.agenda.nowMs);
  readonly seats: {
    readonly process: Process | undefined;
    readonly serves: boolean;
    stop(how: 'stopped' | 'drained'): void;
    blackout(lateMs: number): void;
  }[] = [];
  readonly logLevel: 'debug' | 'warn';
  /** All parts of this run that could be left out. */
  readonly parts: string[] = [];
  /** Of all its daemons; some differ between runs. */
  readonly settings: SettingsInput;
  /** Of the space. */
  readonly shards: number;
  /** The broker plays three: streams have replicas, of which one may lag. */
  readonly isClustered: boolean;
  readonly hasBlackouts: boolean;
  /** Most faults hold a write up: what that breaks takes several things to meet. */
  readonly hasLateWrites: boolean;
  readonly hasStands: boolean;
  /** Of runs with blackouts: it takes little else than posts, and the daemons' terms may outlast it. */
  readonly hasMildBlackouts: boolean;
  /** A daemon sees whether another one is dead; else it waits until the lease ends. */
  readonly #seesOthers: boolean;
  violation: Violation | undefined;
  /** No daemon's clock has jumped, so no request is taken behind its date. */
  doDatesHold = true;
  /** While credentials are being written, whoever reads them gets this. */
  torn: ((bytes: Buffer) => Buffer) | undefined;
  /** What the disk had of a store when the power went last. */
  readonly #lastLoss = new Map<string, { readonly messages: Stored[]; readonly last: number }>();
  readonly #granted = new Map<Actor, Partial<RightsRow>>();
  readonly #ambushes = new Set<{ readonly at: RegExp; run(line: Line | undefined): void }>();
  readonly #ear: Ear;
  readonly #seed: number;
  readonly #without: ReadonlySet<string>;
  readonly #trace: ((line: string) => void) | undefined;
  readonly #root: string;
  readonly #conductor: Process;
  #leaseTtlMs = LEASE_TTL_MS;

  constructor(o: WorldOptions) {
    resetPids();
    this.stage = o.stage;
    this.names = o.stage.names;
    this.#trace = o.trace;
    this.#root = o.stage.root;
    this.logLevel = o.trace === undefined ? 'warn' : 'debug';
    this.#seed = o.seed;
    this.#without = new Set(o.without);
    this.#conductor = new Process('conductor');
    this.agenda = new Agenda(this.#conductor);
    this.brokerProcess = new Process('broker');
    this.hasBlackouts = o.seed % BLACKOUT_EVERY_SEEDS === 0;
    this.hasLateWrites = o.seed % BLACKOUT_EVERY_SEEDS === BLACKOUT_EVERY_SEEDS / 2;
    this.hasStands = o.seed % STANDS_EVERY_SEEDS === 0;
    this.hasMildBlackouts = this.hasBlackouts && this.chanceOf('mild').often(0.35);
    this.settings = settingsOf(this.chanceOf('limits'), this.hasBlackouts);
    this.ledger = new (this.hasBlackouts ? BlackoutLedger : Ledger)({
      losses: new LossLedger(Number(this.settings.memberEntriesMax), () => this.agenda.nowMs),
      direct: new DirectLedger(() => this.agenda.nowMs),
      names: this.names,
      vault: o.stage.trust.accountKey('vault'),
      windowEntries: WINDOW_ENTRIES,
      onViolation: (v) => this.broke(v),
    });
    this.#ear = new Ear(this.names, this.ledger);
    this.#seesOthers = this.chanceOf('hosts').often(0.6);
    this.shards = this.chanceOf('shards').often(0.3) ? 2 : 1;
    this.isClustered = this.chanceOf('cluster').often(0.3);
    const queues = this.chanceOf('queues');
    this.broker = new Broker({
      clock: {
        wallMs: () => this.brokerMs(),
        after: (ms, run) => {
          const turn = this.agenda.at(this.agenda.nowMs + ms, this.brokerProcess, run);
          return () => {
            turn.run = undefined;
          };
        },
      },
      random: () => queues.next(),
      watch: this.ledger,
      isClustered: this.isClustered,
      onPublish: (c, m) => {
        if (o.trace !== undefined) this.#traced(c.name, `${m.subject} ${m.body.length}`);
        this.#heard(c, m);
      },
    });
    const { agenda, broker, brokerProcess } = this;
    this.network = new Network({ agenda, chance: this.chanceOf('network'), broker, brokerProcess });
    useMachine({
      agenda,
      chance: this.chanceOf('programs'),
      connect: this.network.connect,
      epochMs: EPOCH_MS,
      procFile: (path) => this.#procFile(path),
      torn: (path, bytes) => (path.endsWith('.creds') ? (this.torn?.(bytes) ?? bytes) : bytes),
    });
    // The space was made an hour ago: no clock is set back behind that.
    brokerProcess.wallSkewMs = -3_600_000;
    this.#provision();
    brokerProcess.wallSkewMs = 0;
  }

  /** Incarnation that the lease row of a shard names. */
  holderOf(shard: number): string | undefined {
    const body = this.rowOf(this.names.buckets.lease, leaseKey(shard))?.body;
    if (body === undefined || body.length === 0) return undefined;
    return (JSON.parse(body.toString()) as { incarnation?: string }).incarnation;
  }

  chanceOf(name: string): Chance {
    return Chance.of(this.#seed, name);
  }

  /** Whether this part of the run takes place. */
  has(part: string): boolean {
    if (this.hasBlackouts && NOT_BESIDE_BLACKOUTS.test(part)) return false;
    this.parts.push(part);
    return !this.#without.has(part);
  }

  account(name: AccountName): Account {
    return this.broker.account(this.stage.trust.accountKey(name));
  }

  /** Begins something inside a process. */
  within(process: Process, run: () => Promise<void>): void {
    this.agenda.at(this.agenda.nowMs, process, () => void run());
  }

  /** SIGCONT. An event loop goes on with all its timers, or with all that has arrived. */
  resume(process: Process, chance: Chance): void {
    const sign = chance.often(0.5) ? 1 : -1;
    const due = process.resume().sort((a, b) => sign * (+a.isArrival - +b.isArrival));
    for (const turn of due) this.agenda.again(turn);
  }

  /** Of the surroundings themselves: nothing stops it. */
  later(ms: number, run: () => void): void {
    this.agenda.at(this.agenda.nowMs + ms, this.#conductor, run);
  }

  /**
   * Runs when the broker next gets a message on such a subject, before that has any effect, with the
   * line that brought it.
   */
  ambush(at: RegExp, run: (line: Line | undefined) => void): void {
    this.#ambushes.add({ at, run });
  }

  #heard(from: Connection, m: Message): void {
    const { subject } = m;
    const lineOf = () => this.network.lineOf(from);
    this.#ear.heard(m, lineOf, this.agenda.nowMs);
    for (const ambush of this.#ambushes) {
      if (!ambush.at.test(subject)) continue;
      this.#ambushes.delete(ambush);
      ambush.run(lineOf());
    }
  }

  /** What stands in the vault, by a way that no fault reaches. Answers the revision. */
  write(bucket: string, key: string, value: object): number {
    const vault = this.account('vault');
    const body = Buffer.from(JSON.stringify(value));
    const subject = bucketSubject(bucket, key);
    vault.send(subject, { subject, reply: '', headers: undefined, body });
    this.broker.flush();
    return vault.jetstream.streams.get(bucketStream(bucket))?.stream.shelf.last ?? 0;
  }

  /** Whoever has written a row looks whether it is there: a blackout may have taken it. */
  isKept(bucket: string, key: string, revision: number): boolean {
    return this.rowOf(bucket, key)?.seq === revision;
  }

  rowOf(bucket: string, key: string): Stored | undefined {
    const shelf = this.account('vault').jetstream.streams.get(bucketStream(bucket))?.stream.shelf;
    return shelf?.lastOf(bucketSubject(bucket, key));
  }

  /** An operator who is told of `rights-lost` makes all of them as they were meant. */
  grantAgain(): void {
    for (const [actor, but] of this.#granted) this.grant(actor, but);
  }

  /** Writes a rights row: all channels, but for what is named. Answers its revision. */
  grant(actor: Actor, but: Partial<RightsRow> = {}): number {
    const { actor: name } = actor.lifecycle;
    this.#granted.set(actor, but);
    return this.write(this.names.buckets.acl, lifecycleKey(actor.lifecycle), {
      name,
      allowSubscribe: CHANNELS,
      issuedAllowSubscribe: CHANNELS,
      revision: 1,
      mintedAt: EPOCH_MS,
      updatedAt: EPOCH_MS + this.agenda.nowMs,
      ...but,
    });
  }

  /**
   * Notes a store as the disk has it now; answers how it becomes that again. Where a membership or
   * a right has changed meanwhile, or a dead letter has gone, it stays whole: its copies of a join or
   * a retry, and the removals of a leave, are nowhere else, and nobody promises them through a power cut.
   *
   * @param isIndexNewer the sequences of what is lost stay used
   */
  synced(store: 'inbox' | 'dlv', isIndexNewer: boolean): () => void {
    const name = this.names.streams[store];
    const { jetstream } = this.account(store === 'inbox' ? 'vault' : 'space');
    const shelf = jetstream.streams.get(name)?.stream.shelf;
    if (shelf === undefined) return () => {};
    const then = { messages: shelf.all(), last: shelf.last };
    const { ledger } = this;
    const rows = (): string =>
      [
        this.nextGeneration(),
        this.#lastRight(),
        ledger.entries.lettersGone,
        ledger.mentions.leaves,
      ].join();
    const before = rows();
    const lossBefore = this.#lastLoss.get(name);
    return () => {
      if (rows() !== before || jetstream.streams.get(name)?.stream.shelf !== shelf) return;
      // What another power loss took since it was noted is on no disk any more.
      const loss = this.#lastLoss.get(name);
      const disk = loss === undefined || loss === lossBefore ? then : { ...loss };
      this.#lastLoss.set(name, disk);
      shelf.goBack(isIndexNewer ? { ...disk, last: shelf.last } : disk);
      if (isIndexNewer) this.mark('lost sequences stayed used');
      this.ledger.wentBack(name, disk);
      this.mark(`${store} lost its tail`);
    };
  }

  /** An operator puts a bucket back from a copy that was made just now. */
  putBack(bucket: 'acl' | 'channels' | 'presence' | 'state' | 'members'): void {
    const account = bucket === 'presence' ? 'space' : 'vault';
    this.account(account).jetstream.putBack(bucketStream(this.names.buckets[bucket]));
    this.broker.flush();
  }

  brokerMs(): number {
    return Math.floor(EPOCH_MS + this.agenda.nowMs + this.brokerProcess.wallSkewMs);
  }

  stepBrokerClock(skewMs: number): void {
    if (skewMs < this.brokerProcess.wallSkewMs) this.ledger.entries.wasClockSetBack = true;
    else this.ledger.leases.mayEndEarly(this.agenda.nowMs, this.#leaseTtlMs);
    this.brokerProcess.wallSkewMs = skewMs;
    this.note(this.brokerProcess, `clock is off by ${Math.round(skewMs)} ms`);
  }

  /** The last post's sequence. */
  frontier(): number {
    return this.#last('space', this.names.streams.chat);
  }

  /** No membership that begins now has a lower one. */
  nextGeneration(): number {
    return this.#last('vault', bucketStream(this.names.buckets.members));
  }

  #lastRight(): number {
    return this.#last('vault', bucketStream(this.names.buckets.acl));
  }

  /** What is still stored for members that are there. */
  leftovers(members: readonly LifecycleKey[]): string[] {
    const { streams, prefix } = this.names;
    const entries = this.account('vault').jetstream.streams.get(streams.inbox)?.stream.shelf;
    return members.flatMap((member) => {
      const kept = this.ledger.mayKeepEntries(member) ? undefined : entries;
      const stored = kept?.countOf(`${prefix}.dinbox.${member}`) ?? 0;
      const copies = this.ledger.copies.countOn(`${prefix}.dlv.${member}`);
      return stored + copies === 0 ? [] : [`${stored} entries and ${copies} copies of ${member}`];
    });
  }

  lettersOf(members: readonly LifecycleKey[]): string[] {
    const { streams, prefix } = this.names;
    const letters = this.account('vault').jetstream.streams.get(streams.dead)?.stream.shelf;
    return members.filter((member) => letters?.countOf(`${prefix}.dead.${member}`));
  }

  broke(v: Violation): void {
    this.violation ??= v;
    this.#traced('auditor', `VIOLATION ${v.law}: ${v.detail}`);
    this.agenda.stop();
  }

  /** Something happened that every set of runs has to have met. */
  mark(what: string): void {
    this.ledger.saw(what);
    this.timeline.began(what);
    this.#traced('fate', what);
  }

  /** One line of a trace. */
  note(who: Process, what: string): void {
    this.#traced(who.name, what);
  }

  logged(process: Process, line: string): void {
    if (line.includes('"shard.taken"')) this.ledger.saw('shard taken over');
    if (line.includes('"reader.junk"')) this.ledger.saw('junk purged');
    if (line.includes('"fence.room-made"')) this.ledger.saw('room made for a fence');
    if (line.includes('"fan-out.quarantined"') && line.includes('"crashed"'))
      this.ledger.losses.putAside((JSON.parse(line) as { seq: number }).seq);
    if (line.includes('"endpoint.fault"')) this.broke({ law: 'no defects', detail: line });
    if (this.#trace === undefined) return;
    const { time: _, space: __, pid: ___, level: ____, ...rest } = JSON.parse(line);
    this.#traced(process.name, JSON.stringify(rest));
  }

  #traced(who: string, what: string): void {
    if (this.#trace === undefined) return;
    // The folder has another name each time, and a trace is the same each time.
    const text = what.replaceAll(this.#root, '<root>');
    this.#trace(`${this.agenda.nowMs.toFixed(3).padStart(10)} ${who} ${text}`);
  }

  #last(account: AccountName, stream: string): number {
    return this.account(account).jetstream.streams.get(stream)?.stream.shelf.last ?? 0;
  }

  #provision(): void {
    // So that a term can outlast a blackout.
    const isLong =
      this.hasMildBlackouts || (this.hasBlackouts && this.chanceOf('lease').often(0.5));
    if (isLong) this.#leaseTtlMs *= 4;
    const settings = { leaseTtlMs: this.#leaseTtlMs, replicas: this.isClustered ? 3 : 1 };
    for (const { account, config } of streamSpecs(this.names, settings))
      this.account(account).jetstream.add(config as unknown as StreamConfig).stream.shelf.removed =
        [];
    const { channels } = this.names.buckets;
    this.write(channels, '=defaults', { deliveryClass: 'durable' });
    this.write(channels, LIVE, { deliveryClass: 'live' });
    if (this.chanceOf('contracts').often(0.1)) return; // a space that no daemon has served yet
    const space = this.account('space');
    for (const { subject, body } of this.stage.contracts)
      space.send(subject, { subject, reply: '', headers: undefined, body });
  }

  /** Identities of processes, as the programs read them: one host, one boot. */
  #procFile(path: string): string {
    const { pid: ownPid } = this.agenda.current;
    if (path.endsWith('boot_id')) return 'simulated';
    if (path.endsWith('ns/pid')) return 'pid:[4026531836]';
    if (path.endsWith('/exe')) return '/usr/bin/node';
    const [, , of] = path.split('/');
    const pid = of === 'self' ? ownPid : Number(of);
    if (pid !== ownPid && !this.#seesOthers)
      throw Object.assign(new Error('not for you'), { code: 'EACCES' });
    if (pid !== ownPid && !this.seats.some((s) => s.process?.pid === pid && s.process.isAlive))
      throw Object.assign(new Error('no such process'), { code: 'ENOENT' });
    return `${pid} (node) S ${'0 '.repeat(18)}${pid} 0`;
  }
}
