import { setTimeout as sleep } from 'node:timers/promises';
import { hostProbe } from '@plane3/broker';
import type { DeliveryHandlers, StatusPart } from '@plane3/endpoint';
import type { Trials } from '@plane3/fan-out';
import { type Acquired, type LeaseNotice, LeaseRuntime, refusalError } from '@plane3/lease';
import { NatsFence, NatsLeaseRow } from '@plane3/lease/nats';
import { within } from '@plane3/link';
import {
  ERRORS,
  inboxFenceSubject,
  isPlane3Error,
  leaseKey,
  Plane3Error,
  type SpaceNames,
  thrownText,
} from '@plane3/protocol';
import type { EntryFacts, EntryState, Unremoved } from '@plane3/reader';
import { newUid } from '@plane3/space';
import type { Admitted } from './admission.ts';
import { startEngine } from './compose.ts';
import type { Connections } from './connections.ts';
import type { Engine } from './engine.ts';
import { fenceThatMakesRoom } from './hand-over-fence.ts';
import { clock, type Time } from './host.ts';
import { hostHandlers } from './host-handlers.ts';
import { LeaseDisplay } from './lease-display.ts';
import type { Logger } from './log.ts';
import { MembershipFeed } from './membership-feed.ts';
import type { Mesh } from './mesh.ts';
import { whyNot } from './must.ts';
import { Observation } from './observation.ts';
import { type DeliveryReport, leaseReport, startingReport } from './report.ts';
import { ScheduleLodger } from './schedule-lodger.ts';
import type { Settings } from './settings.ts';
import type { Shard } from './shard.ts';
import { WITH_SHARD_0 } from './shard-report.ts';
import { AGAIN_MS, termPatienceMs, withPatience } from './start-patience.ts';
import { StartSteps } from './start-steps.ts';
import type { OrStopped } from './stoppable.ts';
import type { StreamsWatch } from './streams-watch.ts';
import { termWrites } from './term-writes.ts';
import type { Totals } from './totals.ts';
import type { Recollection } from './witness.ts';

/** The daemon's principal, as its lease row and its credential name it. */
const HOLDER = 'local.delivery';
/** A daemon that is stopping has given its lease back by then; one that is not keeps it. */
const PREDECESSOR_MAX_MS = 1_500;
/** Longer than an election among brokers, and than the tries of a view beside a silent one. */
const LEASE_START_MAX_MS = 15_000;
/** For taking back what is unconfirmed; past it the lease is released without. */
const ENGINE_STOP_MAX_MS = 900;
/** A feed that waits for a broker writes nothing any more, and closes its connections when that wait is over. */
const FEED_STOP_MAX_MS = 2_000;
/** What older terms have sent has landed long ago. */
const FENCES_KEPT_MAX = 16;

export interface Closed {
  /** No row of this daemon is left. False: nobody could tell, and the row ends by itself. */
  readonly leaseReleased: boolean;
}

export interface DaemonParts {
  readonly settings: Settings;
  readonly log: Logger;
  readonly time: Time;
  readonly mesh: Mesh;
  /** Of the space. */
  readonly names: SpaceNames;
  readonly shard: Shard;
  /** Whoever opened them closes them, after this has stopped. */
  readonly connections: Connections;
  readonly streams: StreamsWatch;
  readonly trials: Trials;
  readonly observer: Admitted;
  readonly totals: Totals;
  /** Of this shard, also from earlier daemons of the process. */
  readonly recollection: Recollection;
  /** It does not begin with its process. */
  readonly isTakenOver: boolean;
  /** Called whenever the lease is taken, before anything is served; what it throws ends the daemon. */
  readonly onHeld?: ((incarnation: string) => Promise<void>) | undefined;
  /** An operator wants the process to finish within that time. */
  readonly onDrain: (waitMs: number) => void;
}

/**
 * Serves one shard of a space under its lease. What the space has once (timers, the display of
 * memberships) goes with shard 0.
 */
export class ShardDaemon {
  readonly incarnation = newUid();
  readonly ended: Promise<Plane3Error>;
  readonly #p: DaemonParts;
  readonly #sinceMs = Date.now();
  readonly #display: LeaseDisplay;
  readonly #steps: StartSteps;
  readonly #lodger: ScheduleLodger;
  readonly #observation: Observation;
  readonly #feed: MembershipFeed;
  readonly #host: DeliveryHandlers;
  readonly #unremoved: Unremoved = new Map();
  #lease!: LeaseRuntime;
  #engine: Engine | undefined;
  /** Of the hand-over stream in the last terms. */
  #fences: readonly { dlv: number; leaseRevision: number }[] = [];
  /** How often the lease came into doubt. */
  #doubts = 0;
  #fencesLost = 0;
  /** At least one term began to serve. */
  #served = false;
  /** Time in vain of the last terms that a broker which is there did not answer. */
  #unansweredMs = 0;
  /** One change of the engine at a time: start, quiesce, start again. */
  #turn: Promise<void> = Promise.resolve();
  #end: (e: Plane3Error) => void = () => {};
  #unlisten: () => void = () => {};
  #closing: Promise<Closed> | undefined;

  constructor(p: DaemonParts) {
    this.#p = p;
    this.ended = new Promise((ok) => {
      this.#end = ok;
    });
    this.#display = new LeaseDisplay(p.connections.spaceWrites, p.names, p.shard.index);
    const { mesh, names, log, settings, time } = p;
    this.#steps = new StartSteps(log);
    const { standing } = p.connections;
    this.#lodger = new ScheduleLodger({
      links: standing,
      names,
      log,
      compareMs: settings.timersCompareMs,
      time,
      guard: (publisher) => termWrites(publisher, this.#lease),
    });
    const observation = new Observation(mesh, p.observer);
    this.#observation = observation;
    this.#feed = new MembershipFeed({
      mesh,
      names,
      standing,
      observation,
      log,
      everyMs: settings.feedEveryMs,
    });
    this.#host = hostHandlers({
      mesh,
      standing,
      observation,
      isReady: () => this.#lease.status().ready,
      log,
    });
  }

  /** Whatever goes wrong from the moment on at which a row may be written gives it back. */
  async start(orStopped: OrStopped): Promise<void> {
    const { names, connections } = this.#p;
    const shard = this.#p.shard.index;
    const probe = await hostProbe();
    this.#lease = new LeaseRuntime(
      {
        row: new NatsLeaseRow({ link: connections.lease, bucket: names.buckets.lease, shard }),
        fences: {
          inbox: new NatsFence({
            link: connections.lease,
            stream: names.streams.inbox,
            subject: inboxFenceSubject(names.prefix, shard),
          }),
          dlv: fenceThatMakesRoom(this.#p, () => this.#lease.trusted()),
        },
        hostProbe: probe,
        host: { arm: () => {}, quiesce: (reason) => this.#quiesce(reason) },
        ...this.#p.time,
      },
      {
        holder: HOLDER,
        incarnation: this.incarnation,
        // For a broker that is there and answers nothing: one that is away is noticed before.
        timing: { doubtMaxMs: 2 * this.#p.settings.brokerGoneMs, startMaxMs: LEASE_START_MAX_MS },
      },
    );
    this.#lease.on((n) => this.#notice(n));
    const serving = this.#acquireAndServe();
    this.#turn = serving.catch(() => {}); // whoever starts it hears why
    try {
      await orStopped(serving);
      // Direct copies on it may arrive behind a leave: members drop those of an earlier term.
      this.#unlisten = connections.space.onEvent((e) => e.silent && this.#lease.writesAstray());
      this.#startLodgers();
    } catch (e) {
      await within(
        ENGINE_STOP_MAX_MS,
        this.#engine?.stop().catch(() => {}),
      );
      await this.#lease.release();
      // An engine that was still being built finds the lease gone, and must not outlive this.
      void serving.catch(() => this.#engine?.quiesce());
      throw e;
    }
  }

  /** They go by the lease alone: a term that cannot begin holds up no timer. */
  #startLodgers(): void {
    if (this.#p.shard.index !== 0 || !this.#served || this.#closing !== undefined) return;
    if (this.#lease.status().phase !== 'held') return;
    this.#lodger.start();
    this.#feed.start();
  }

  async #acquireAndServe(): Promise<void> {
    const { incarnation } = this;
    const acquired = await this.#lease.acquire({ giveBackMs: PREDECESSOR_MAX_MS });
    if (acquired.kind === 'refused') throw this.#refusal(acquired);
    const { how, ttlMs } = acquired;
    this.#p.log.info(
      { event: 'lease.acquired', component: 'lease', incarnation, how, ttlMs },
      'holds the lease',
    );
    const isHeldSince = () => this.#doubts === 0 && this.#lease.status().phase === 'held';
    await withPatience(this.#p, () => this.#serveTerm(), isHeldSince);
  }

  /** `undefined`: another shard's, or nobody can tell now. */
  stateOf(entry: EntryFacts): EntryState | undefined {
    return this.#p.shard.serves(entry.entry.member) ? this.#engine?.stateOf(entry) : undefined;
  }

  readonly disconnected: Engine['disconnected'] = async (...of) =>
    this.#engine?.disconnected(...of);

  status(): DeliveryReport {
    const lease = (this.#lease as LeaseRuntime | undefined)?.status();
    const engine = this.#engine?.look();
    return {
      ...startingReport(this.#p.settings.space),
      ...(engine === undefined
        ? this.#notServing()
        : {
            state: engine.state,
            reason: engine.reason ?? null,
            parts: engine.parts,
          }),
      incarnation: this.incarnation,
      lease: lease === undefined ? null : leaseReport(lease),
    };
  }

  #notServing(): Pick<DeliveryReport, 'state' | 'reason'> {
    if (this.#closing !== undefined) return { state: 'closing', reason: 'it was told to stop' };
    const { lease, space } = this.#p.connections;
    const awaySince = lease.awaySince ?? space.awaySince;
    const why = awaySince === undefined ? '' : `: the broker is unreachable ${awaySince}`;
    return this.#served
      ? { state: 'in-doubt', reason: `the lease is in doubt${why}` }
      : { state: 'starting', reason: this.#steps.reason ?? 'the start is not through' };
  }

  /** Nothing new is handed over; answers how many copies were not confirmed in time. */
  async drain(waitMs: number): Promise<number> {
    const drained = await this.#engine?.drain(waitMs);
    if (drained?.kind !== 'done')
      throw new Plane3Error('not-serving', { detail: 'it does not hand over at this moment' });
    return drained.value;
  }

  /** Stops intake, takes back what is unconfirmed, releases the lease; bounded. */
  close(): Promise<Closed> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<Closed> {
    this.#unlisten();
    const feed = within(FEED_STOP_MAX_MS, this.#feed.stop());
    await within(
      ENGINE_STOP_MAX_MS,
      Promise.allSettled([this.#turn.then(() => this.#engine?.stop()), this.#lodger.stop()]),
    );
    // A restart that is not through has left no time for an orderly stop; one that has begun goes on.
    void this.#engine?.quiesce();
    this.#engine = undefined;
    const { rowLeft } = await this.#lease.release();
    if (rowLeft)
      this.#p.log.warn({ event: 'lease.left', component: 'lease' }, 'the row is left to expire');
    await feed;
    return { leaseReleased: !rowLeft };
  }

  /** Fence, engine, ready; everything is new in each term. */
  async #serveTerm(): Promise<void> {
    const { log, settings, shard, connections, mesh, time } = this.#p;
    const doubts = this.#doubts;
    await this.#p.onHeld?.(this.incarnation); // another one may have served since the last time
    // The fence would be that of the next term, which starts an engine of its own.
    if (this.#doubts !== doubts)
      throw new Plane3Error('lease-lost', { detail: 'in doubt while its host was told of it' });
    const fence = await this.#steps.run('fence', () => this.#lease.establishFence());
    if (fence.kind === 'refused') throw whyNot('fence', fence);
    this.#requireUnused(fence);
    let begun: Engine | undefined;
    await startEngine({
      settings,
      log,
      time,
      shard,
      names: shard.names,
      connections,
      streams: this.#p.streams,
      trials: this.#p.trials,
      mesh,
      lease: this.#lease,
      termWrites: termWrites(connections.vaultWrites, this.#lease),
      holder: HOLDER,
      incarnation: this.incarnation,
      epoch: String(fence.leaseRevision),
      fence: { inbox: fence.inbox, dlv: fence.dlv },
      // Whoever started it has looked at what was lost until then, not at what is lost later.
      acceptsLosses: settings.onRecreated === 'restart' && !this.#served && !this.#p.isTakenOver,
      fencesLost: this.#fencesLost,
      recollection: this.#p.recollection,
      unremoved: this.#unremoved,
      observer: this.#p.observer,
      observerTrouble: () => this.#observation.trouble,
      schedules: () => this.#ofSpace(() => this.#lodger.part()),
      feed: () => this.#ofSpace(() => this.#feed.part()),
      host: this.#host,
      onBegun: (engine) => {
        begun = engine;
        this.#engine = engine;
        this.#p.totals.follow(shard.index, () => engine.look().parts);
      },
      // What one of an earlier term had under way says nothing of this one.
      onFenceLost: (detail) => {
        if (this.#engine === begun) this.#fenceRefused(detail);
      },
      onFatal: (e) => this.#end(e),
      onDrain: this.#p.onDrain,
    });
    if (!(await this.#lease.markReady()))
      throw new Plane3Error('lease-lost', { detail: 'before the daemon was ready' });
    this.#served = true;
    this.#unansweredMs = 0;
    log.info(
      { event: 'daemon.ready', component: 'daemon', incarnation: this.incarnation, ready: true },
      'serves',
    );
  }

  /**
   * A hand-over stream that was made anew by hand gives its sequences a second time. Copies that an earlier
   * term still has on their way would pass a fence with the sequence of its own, so the next term puts another.
   */
  #requireUnused({ dlv, leaseRevision }: { dlv: number; leaseRevision: number }): void {
    const isUsed = this.#fences.some((f) => f.dlv === dlv && f.leaseRevision !== leaseRevision);
    this.#fences = [...this.#fences, { dlv, leaseRevision }].slice(-FENCES_KEPT_MAX);
    if (!isUsed) return;
    const detail = `hand-over: the fence has sequence ${dlv} a second time`;
    this.#fenceRefused(detail);
    throw new Plane3Error('lease-lost', { detail });
  }

  #ofSpace(part: () => StatusPart): StatusPart {
    if (this.#p.shard.index === 0) return part();
    return { state: 'serving', since: this.#sinceMs, reason: WITH_SHARD_0 };
  }

  /** Called by the lease before it asks anything: nothing is consumed, written or answered after. */
  async #quiesce(reason: string): Promise<void> {
    this.#p.log.warn({ event: 'lease.doubt', component: 'lease', reason }, 'quiesced');
    this.#doubts++;
    // They take nothing new from here on. Their connections may need long to close.
    void this.#lodger.stop();
    void this.#feed.stop();
    const engine = this.#engine;
    this.#engine = undefined;
    await engine?.quiesce();
  }

  #notice(n: LeaseNotice): void {
    const { log } = this.#p;
    if (n.kind === 'renewed') this.#display.show(this.#lease.identity, n.ready);
    else if (n.kind === 'regained') {
      log.info({ event: 'lease.regained', component: 'lease', how: n.how }, 'mine again');
      this.#startLodgers();
      const doubts = this.#doubts; // there may be another one before its turn comes
      this.#turn = this.#turn.then(() => this.#restart(doubts));
    } else if (n.kind === 'lost')
      this.#end(new Plane3Error('lease-lost', { detail: `${n.reason}: ${n.detail}` }));
    else if (n.kind === 'expiry' && n.verdict === 'broken')
      this.#end(new Plane3Error('lease-expiry-broken'));
  }

  /**
   * The lease may be mine again before all connections are back, and before each stream has a leader;
   * a term needs them all. One that was cut off or not answered is begun anew. `doubts`: after how many
   * it was mine again.
   */
  async #restart(doubts: number): Promise<void> {
    if (!this.#served) return; // the start has failed, and gives the lease back
    const { connections, log, settings } = this.#p;
    const unansweredMsMax = termPatienceMs(settings);
    let told = '';
    for (;;) {
      await connections.allStand();
      // In doubt again: the lease will say whether it is lost or mine.
      if (this.#doubts !== doubts || this.#closing !== undefined) return;
      const { losses } = connections;
      const begunMs = clock.monotonicMs();
      try {
        return await this.#serveTerm();
      } catch (e) {
        if (this.#doubts !== doubts || this.#closing !== undefined) return;
        const isCutOff = connections.losses !== losses;
        if (!isCutOff) this.#unansweredMs += clock.monotonicMs() - begunMs + AGAIN_MS;
        const mayCome = isPlane3Error(e) && ERRORS[e.code].disposition === 'retry';
        if (!isCutOff && (!mayCome || this.#unansweredMs >= unansweredMsMax)) {
          this.#end(isPlane3Error(e) ? e : new Plane3Error('defect', { cause: e }));
          return;
        }
        const reason = thrownText(e);
        if (reason !== told)
          log.warn({ event: 'term.cut-off', component: 'daemon', reason }, 'begun anew');
        told = reason;
        if (!isCutOff) await sleep(AGAIN_MS);
      }
    }
  }

  /**
   * The broker refused a write for the fence: a successor's mark, or a message that somebody made
   * the broker plant there. The lease tells the two apart: it quiesces, asks, and is lost or mine.
   */
  #fenceRefused(detail: string): void {
    this.#p.log.warn({ event: 'fence.refused', component: 'fence', detail }, 'a write was refused');
    this.#fencesLost++;
    this.#lease.fenceRefused();
  }

  #refusal(acquired: Extract<Acquired, { kind: 'refused' }>): Plane3Error {
    return refusalError(acquired.refusal, leaseKey(this.#p.shard.index));
  }
}
