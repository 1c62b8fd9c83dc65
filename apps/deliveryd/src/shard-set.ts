import { setTimeout as sleep } from 'node:timers/promises';
import { Trials } from '@plane3/fan-out';
import { isOfOtherUser, racing } from '@plane3/link';
import { type ErrorCode, isPlane3Error, Plane3Error, thrownText } from '@plane3/protocol';
import type { EntryFacts, EntryState } from '@plane3/reader';
import { BrokerWatch } from './broker-watch.ts';
import { DisconnectWatch } from './disconnect-watch.ts';
import { ANSWER_SLACK_MS } from './handler-results.ts';
import { clock } from './host.ts';
import type { HttpSurface } from './http/server.ts';
import { Identity } from './identity.ts';
import { DRAIN_WAIT_MS } from './pausing.ts';
import { type DeliveryReport, standbyReport, startingReport } from './report.ts';
import { sharesSpace } from './settings.ts';
import { makeShard } from './shard.ts';
import { type Closed, type DaemonParts, ShardDaemon } from './shard-daemon.ts';
import { reportOfAll } from './shard-report.ts';
import { type OrStopped, stoppable } from './stoppable.ts';
import { Vacancies } from './vacancies.ts';
import type { Recollection } from './witness.ts';

/** From one look at the connections, and at the leases of shards that this process waits for, to the next. */
const LOOK_MS = 500;
const READY_LOOK_MS = 50;
/** Refusals that no further try of a running process gets past. */
const FOR_A_START: readonly ErrorCode[] = ['end-lost', 'rights-lost', 'store-recreated'];

export interface ShardSetParts
  extends Omit<DaemonParts, 'shard' | 'recollection' | 'trials' | 'isTakenOver' | 'onDrain'> {
  /** How many shards the space has. */
  readonly count: number;
  readonly http: HttpSurface | undefined;
  /** After everything else has ended. */
  readonly onClosed: () => void;
}

/** Somebody has the lease, alive or not long dead: the shard may be had later. */
const isHeld = (e: unknown): boolean =>
  isPlane3Error(e) && (e.code === 'lease-held' || e.code === 'lease-not-expired');

/**
 * The shards that one process serves, each under a lease of its own. A shard that somebody else
 * holds is waited for, unless there is nothing else to do: then the start is refused, as a second
 * daemon always is.
 */
export class ShardSet {
  readonly http: HttpSurface | undefined;
  readonly ended: Promise<Plane3Error>;
  readonly drained: Promise<void>;
  readonly #p: ShardSetParts;
  readonly #serve: readonly number[];
  readonly #standby: readonly number[];
  readonly #vacancies: Vacancies;
  readonly #daemons = new Map<number, ShardDaemon>();
  readonly #trials = new Trials();
  readonly #recollections = new Map<number, Recollection>();
  /** Not among those yet: their start is not through. */
  readonly #beginning = new Set<ShardDaemon>();
  /** Shards that are being started. */
  readonly #starting = new Map<number, Promise<void>>();
  /** Since when nobody was seen to hold a shard that this process waits for. */
  readonly #freeSinceMs = new Map<number, number>();
  /** Shards that somebody else held at the last look. */
  readonly #elsewhere = new Set<number>();
  readonly #identity: Identity;
  /** For take-overs, which nobody waits for but `close`. */
  readonly #orClosed: OrStopped;
  #endTakeOvers: () => void = () => {};
  readonly #brokerWatch: BrokerWatch;
  readonly #disconnects: DisconnectWatch;
  /** Why the last take-over has failed, until one succeeds or is needless. */
  #notTaken: string | undefined;
  #watch: NodeJS.Timeout | undefined;
  readonly #orEnded: (wait: Promise<undefined>) => Promise<Plane3Error | undefined>;
  #end: (e: Plane3Error) => void = () => {};
  #drained: () => void = () => {};
  /** Nothing new is handed over, nor any shard taken over: the process is about to end. */
  #isDraining = false;
  #closing: Promise<Closed> | undefined;

  constructor(p: ShardSetParts) {
    const { settings, count, connections, names } = p;
    this.#p = p;
    this.http = p.http;
    const all = Array.from({ length: count }, (_, i) => i);
    this.#serve = settings.shard ?? all.filter((i) => !settings.standby.includes(i));
    this.#standby = settings.standby.filter((i) => !this.#serve.includes(i));
    this.#identity = new Identity(async (incarnation) => p.onHeld?.(incarnation));
    this.#brokerWatch = new BrokerWatch({ everyMs: LOOK_MS, goneMs: settings.brokerGoneMs });
    this.#vacancies = new Vacancies(connections.lease, names.buckets.lease);
    this.#disconnects = new DisconnectWatch(p, async (member, wasLast) => {
      for (const daemon of this.#inOrder()) await daemon.disconnected(member, wasLast);
    });
    this.ended = new Promise((ok) => {
      this.#end = ok;
    });
    this.#orEnded = racing(this.ended);
    this.drained = new Promise((ok) => {
      this.#drained = ok;
    });
    this.#orClosed = stoppable(
      new Promise<void>((ok) => {
        this.#endTakeOvers = ok;
      }),
    );
  }

  get incarnation(): string {
    return this.#identity.incarnation;
  }

  /** Throws why none of its shards can be served; nothing of it is left then. */
  async start(orStopped: OrStopped): Promise<void> {
    const starts = this.#serve.map((index) => this.#startOne(index, orStopped));
    const refusals = (await Promise.allSettled(starts)).flatMap((r) =>
      r.status === 'rejected' ? [r.reason] : [],
    );
    const fatal = refusals.find((e) => !isHeld(e));
    const nothingToDo = this.#daemons.size === 0 && this.#standby.length === 0;
    if (fatal !== undefined || (nothingToDo && refusals.length > 0)) {
      await Promise.all([...this.#daemons.values()].map((d) => d.close()));
      throw fatal ?? refusals[0];
    }
    if (this.#daemons.size === 0) {
      const at = { event: 'shard.standby', component: 'shards' };
      this.#p.log.info(at, 'it serves no shard, and stands by');
      await orStopped(this.#identity.standsBy());
    }
    this.#disconnects.start();
    this.#watch = setInterval(() => {
      this.#lookAtBroker();
      void this.#lookAtShards();
    }, LOOK_MS);
  }

  stateOf(entry: EntryFacts): EntryState | undefined {
    for (const daemon of this.#daemons.values()) {
      const state = daemon.stateOf(entry);
      if (state !== undefined) return state;
    }
    return undefined;
  }

  status(reports = this.reports()): DeliveryReport {
    const { space } = this.#p.settings;
    const standsBy = [...this.#serve, ...this.#standby].every((i) => this.#elsewhere.has(i));
    const all = reportOfAll(reports) ?? (standsBy ? standbyReport(space) : this.#startReport());
    return this.#isDraining ? { ...all, state: 'closing', reason: 'it was told to drain' } : all;
  }

  #startReport(): DeliveryReport {
    const report = startingReport(this.#p.settings.space);
    const [first] = this.#beginning;
    return { ...report, reason: this.#notTaken ?? first?.status().reason ?? report.reason };
  }

  get heldShare(): number {
    return this.#daemons.size / this.#p.count;
  }

  /** Of each shard by itself. */
  reports(): DeliveryReport[] {
    return this.#inOrder().map((d) => d.status());
  }

  async ready(): Promise<void> {
    while (!['serving', 'degraded'].includes(this.status().state)) {
      const why = await this.#orEnded(sleep(READY_LOOK_MS));
      if (why !== undefined) throw why;
      if (this.#closing !== undefined)
        throw new Plane3Error('cancelled', { detail: 'it was closed' });
    }
  }

  async drain(o: { readonly waitMs?: number } = {}): Promise<{ readonly unconfirmed: number }> {
    this.#isDraining = true;
    const waitMs = o.waitMs ?? DRAIN_WAIT_MS;
    const answers = await Promise.allSettled(this.#inOrder().map((d) => d.drain(waitMs)));
    const refusals = answers.filter((a) => a.status === 'rejected');
    // Nobody serves the members of a shard that is drained: the process ends, whatever became of others.
    this.#isDraining = refusals.length === 0 || refusals.length < answers.length;
    if (this.#isDraining) setTimeout(this.#drained, ANSWER_SLACK_MS);
    if (refusals[0] !== undefined) throw refusals[0].reason;
    return { unconfirmed: answers.reduce((n, a) => n + ('value' in a ? a.value : 0), 0) };
  }

  close(): Promise<Closed> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<Closed> {
    clearInterval(this.#watch);
    this.#p.streams.stop();
    this.#endTakeOvers();
    const disconnects = this.#disconnects.stop();
    await Promise.all([...this.#daemons.values()].map((d) => d.close()));
    // What was just being taken over is given back too.
    await Promise.allSettled(this.#starting.values());
    const closed = await Promise.all([...this.#daemons.values()].map((d) => d.close()));
    await Promise.all([this.#p.connections.close(), disconnects]);
    await this.http?.close();
    this.#p.onClosed();
    return { leaseReleased: closed.every((c) => c.leaseReleased) };
  }

  #inOrder(): ShardDaemon[] {
    return [...this.#daemons].sort(([a], [b]) => a - b).map(([, daemon]) => daemon);
  }

  async #startOne(index: number, orStopped: OrStopped, isTakenOver = false): Promise<void> {
    const { names, count } = this.#p;
    const shard = makeShard(index, count, names);
    const log = count === 1 ? this.#p.log : this.#p.log.child({ shard: index });
    const daemon = new ShardDaemon({
      ...this.#p,
      log,
      shard,
      recollection: this.#recollections.getOrInsert(index, {}),
      trials: this.#trials,
      isTakenOver,
      onHeld: (incarnation) => this.#identity.held(index, incarnation),
      // An operator asks each shard; the first who hears it finishes for the whole process.
      onDrain: (waitMs) => {
        if (!this.#isDraining) this.drain({ waitMs }).catch(() => {}); // its own shard answers why
      },
    });
    this.#beginning.add(daemon);
    await daemon.start(orStopped).finally(() => this.#beginning.delete(daemon));
    this.#daemons.set(index, daemon);
    this.#notTaken = undefined;
    void daemon.ended.then((e) => this.#ended(index, daemon, e));
  }

  /** A lease that another took is no reason to give up the rest. */
  async #ended(index: number, daemon: ShardDaemon, e: Plane3Error): Promise<void> {
    const others = this.#daemons.size > 1 || this.#standby.length > 0;
    if (e.code !== 'lease-lost' || !others || this.#closing !== undefined) {
      this.#end(e);
      return;
    }
    this.#p.log.warn({ event: 'shard.lost', component: 'shards', shard: index }, e.message);
    // Out at once: those that are lost together are no others to each other.
    this.#daemons.delete(index);
    const closing = daemon.close().then(() => void this.#starting.delete(index));
    this.#starting.set(index, closing);
    await closing;
    this.#p.totals.end(index);
    if (this.#closing !== undefined) return;
    void this.#identity.lost(index);
  }

  /** A blip is ridden out; a broker that stays away for longer than the window ends the process. */
  #lookAtBroker(): void {
    const { connections, log, mesh, settings } = this.#p;
    const { broken } = connections;
    const isInTheWay =
      sharesSpace(settings) && this.#daemons.size > 0 && connections.lease.connected;
    const seen = this.#brokerWatch.look({ nowMs: clock.monotonicMs(), broken, isInTheWay });
    if (seen.kind === 'starved')
      log.warn(
        { event: 'daemon.starved', component: 'daemon', lagMs: Math.round(seen.lagMs) },
        'this process did not run for a while; the broker is not to blame',
      );
    const trouble = connections.credentialTrouble();
    // A connection is of one user for good, and a new process takes the new file at once.
    if (trouble !== undefined && isOfOtherUser(trouble)) this.#end(trouble);
    else if (seen.kind === 'gone')
      this.#end(
        trouble ??
          new Plane3Error('broker-unreachable', {
            detail: `${mesh.servers.join(', ')} for ${Math.round(seen.forMs)} ms`,
          }),
      );
    const deafTo = connections.deafTo();
    if (deafTo.length > 0)
      this.#end(
        new Plane3Error('permission-denied', {
          detail: `the broker has ended subscriptions: ${deafTo.join(', ')}`,
          help: 'issue the credential of the daemon anew: remove its file in .cotal/space.KEY, then: cotal up',
        }),
      );
  }

  async #lookAtShards(): Promise<void> {
    for (const index of new Set([...this.#serve, ...this.#standby])) {
      if (this.#daemons.has(index) || this.#starting.has(index)) continue;
      const isVacant = await this.#vacancies.isVacant(index);
      if (this.#closing !== undefined || this.#isDraining) return;
      if (isVacant !== false) this.#elsewhere.delete(index);
      else if (!this.#elsewhere.has(index)) {
        this.#elsewhere.add(index);
        this.#notTaken = undefined;
      }
      if (!isVacant) {
        this.#freeSinceMs.delete(index);
        continue;
      }
      const nowMs = performance.now();
      const since = this.#freeSinceMs.getOrInsert(index, nowMs);
      const patienceMs = this.#serve.includes(index) ? 0 : this.#p.settings.standbyMs;
      if (nowMs - since >= patienceMs && !this.#starting.has(index)) this.#takeOver(index);
    }
  }

  #takeOver(index: number): void {
    const { log } = this.#p;
    const at = { component: 'shards', shard: index };
    const work = this.#startOne(index, this.#orClosed, true)
      .then(
        () => log.warn({ event: 'shard.taken', ...at }, 'nobody served it'),
        (e: unknown) => {
          this.#p.totals.end(index);
          if (this.#closing !== undefined) return;
          void this.#identity.lost(index);
          // The next start repairs that. Who only stands in for another goes on with its own shards.
          const isOwn = this.#serve.length === 0 || this.#serve.includes(index);
          if (isPlane3Error(e) && FOR_A_START.includes(e.code) && isOwn) this.#end(e);
          else if (!isHeld(e)) {
            // No detail: anybody may ask whether it is ready.
            this.#notTaken = `shard ${index} could not be taken over: ${isPlane3Error(e) ? e.code : 'defect'}`;
            log.warn({ event: 'shard.not-taken', ...at, why: thrownText(e) }, 'tried again');
          }
        },
      )
      .finally(() => {
        this.#starting.delete(index);
        this.#freeSinceMs.delete(index);
      });
    this.#starting.set(index, work);
  }
}
