import type { StatusData } from '@plane3/endpoint';
import { DELIVERY_ENDPOINT } from '@plane3/endpoint';
import { type EndpointServer, serve } from '@plane3/endpoint/nats';
import type { FanOut, FanOutEvent } from '@plane3/fan-out';
import { done, type Outcome, Plane3Error } from '@plane3/protocol';
import type { EntryFacts, Reader } from '@plane3/reader';
import type { Registry } from '@plane3/registry';
import { ChannelClasses } from './channel-classes.ts';
import { DeadLetterBook } from './dead-letters.ts';
import type { Engine, EngineParts } from './engine.ts';
import { fanOutLog } from './fan-out-log.ts';
import { fanOutOf, requireCopiesOfMembers } from './fan-out-part.ts';
import { forgottenByCursor, SeenRevisions, tellHollowEnds } from './forgotten-rows.ts';
import { HandOverFence, holdsStoreFence, isReplaced } from './hand-over-fence.ts';
import { deliveryHandlers } from './handlers.ts';
import { goesInStep, keepInStep } from './in-step.ts';
import { recordInstance, tellContracts } from './instance-record.ts';
import { must } from './must.ts';
import { Progress } from './progress.ts';
import { readerOf } from './reader-part.ts';
import { Receipts } from './receipts/receipts.ts';
import { registryOf } from './registry-part.ts';
import { askForRepair } from './repair-wanted.ts';
import { RightsSettler } from './rights-settler.ts';
import { proveSendRights, unlessStoreDenied } from './send-rights.ts';
import { loadServeKey, type ServeKey } from './serve-key.ts';
import { railOf } from './shard.ts';
import { holdersOf } from './shard-holders.ts';
import { StartSteps } from './start-steps.ts';
import { type ConditionFacts, overallState, statusParts } from './status-parts.ts';
import { type Stores, storesOf } from './stores.ts';
import { Witness } from './witness.ts';

/**
 * The composition: the only place where the six domain packages meet. One engine is one term of
 * the lease; it is thrown away when the term is in doubt, and a new one starts from the store. Throws
 * the reason when it cannot serve; what it had started is stopped then.
 */
export async function startEngine(p: EngineParts): Promise<Engine> {
  const engine = new DeliveryEngine(p);
  p.onBegun(engine);
  try {
    await engine.start();
    return engine;
  } catch (e) {
    await engine.quiesce();
    throw e;
  }
}

class DeliveryEngine implements Engine {
  readonly #p: EngineParts;
  readonly #stores: Stores;
  readonly #classes: ChannelClasses;
  readonly #registry: Registry;
  readonly #fanOut: FanOut;
  readonly #reader: Reader;
  readonly #letters: DeadLetterBook;
  readonly #receipts: Receipts;
  readonly #settler: RightsSettler;
  readonly #handOverFence: HandOverFence;
  readonly #progress: Progress;
  readonly #revisions: SeenRevisions;
  readonly #witness: Witness;
  readonly #steps: StartSteps;
  readonly #endsLost = new Set<string>();
  readonly #sinceMs = Date.now();
  readonly #writeFanOut: (e: FanOutEvent) => void;
  #server: EndpointServer | undefined;
  #serveKey: ServeKey | undefined;
  #stopped = false;

  constructor(p: EngineParts) {
    const { names, connections, shard } = p;
    const stores = storesOf(p);
    this.#p = p;
    this.#stores = stores;
    this.#steps = new StartSteps(p.log);
    this.#writeFanOut = fanOutLog(p.log);
    this.#progress = new Progress(() => ({
      fanOut: this.#fanOut,
      registry: this.#registry,
      letters: this.#letters,
    }));
    this.#classes = new ChannelClasses({
      link: connections.vault,
      publisher: p.termWrites,
      names,
      channels: stores.channels,
      cursor: stores.cursor,
      frontier: stores.stream.frontier,
      isAnyPlaceLost: stores.isAnyPlaceLost,
      isCursorLost: stores.isCursorLost,
      onRowLost: p.onFenceLost,
    });
    const holdsFence = () => holdsStoreFence(p, stores.inbox);
    this.#registry = registryOf(p, {
      ...stores,
      // Made after it, and asked only once all of them run.
      fanOut: () => this.#fanOut,
      reader: () => this.#reader,
      letters: () => this.#letters,
      keepReceipts: () => this.#receipts.keep(),
      decided: () => this.#progress.decided(),
      holdsFence,
    });
    this.#fanOut = fanOutOf(p, {
      ...stores,
      losses: stores.gaps,
      classes: this.#classes,
      registry: this.#registry,
      decided: () => this.#progress.decided(),
      revisions: () => this.#revisions.look(),
      confirmedOf: (member) => this.#reader.confirmedOf(member),
      sign: (post, copies) => this.#serveKey?.signAhead(post, copies, p.time.clock.monotonicMs()),
    });
    const revisions = () => ({
      acl: stores.rights.view.revision,
      channels: stores.channels.view.revision,
      members: stores.memberships.revision,
    });
    this.#revisions = new SeenRevisions(revisions, p.onFenceLost);
    this.#witness = new Witness({
      link: connections.vault,
      publisher: p.termWrites,
      names,
      rights: stores.rights.view,
      members: () => stores.memberships.facts(),
      log: p.log,
      accepts: p.acceptsLosses,
      isReplaced: () => isReplaced(p, stores.inbox),
      recollection: p.recollection,
      onLoss: p.onFenceLost,
    });
    const mayWrite = () => !this.#stopped && p.lease.trusted();
    this.#handOverFence = new HandOverFence(p, {
      mayWrite,
      holds: holdsFence,
    });
    this.#reader = readerOf(p, {
      ...stores,
      registry: this.#registry,
      mayWrite,
      sign: (e) => this.#serveKey?.sign(e) ?? '',
      renewFence: (refused) => this.#handOverFence.renew(refused),
      holdsFence,
      progress: {
        mayLeaveStore: (e) => this.#progress.mayLeaveStore(e),
        storedBelow: (member) => this.#progress.storedBelow(member),
        missed: (facts) => this.#fanOut.roomFound(facts.entry.member, facts.bodyBytes),
        removed: (facts, cause) => {
          const mentionSeq = facts.kind === 'mention' ? facts.entry.seq : undefined;
          this.#fanOut.roomMade(facts.entry.member, facts.bodyBytes, mentionSeq);
          this.#receipts.removed(facts, cause);
        },
      },
    });
    this.#receipts = new Receipts({
      ...stores,
      link: connections.vault,
      publisher: p.termWrites,
      names,
      fanOut: this.#fanOut,
      reader: this.#reader,
      shard,
      mayWrite: () => p.lease.trusted(),
    });
    this.#letters = new DeadLetterBook({
      api: stores.inbox,
      publisher: stores.watch.guardPutBacks(connections.vaultWrites),
      names,
      shard,
      fenceSeq: p.fence.inbox,
      mayWrite,
      reader: this.#reader,
      registry: this.#registry,
      cursor: () => this.#fanOut.cursor(),
      onPutBack: (entry) => {
        stores.watch.putBack(entry);
        this.#fanOut.roomTaken(entry.entry.member, entry.body.length);
        this.#receipts.putBack(entry);
      },
    });
    this.#settler = new RightsSettler({
      ...stores,
      letters: this.#letters,
      reader: this.#reader,
      registry: this.#registry,
      fanOut: this.#fanOut,
      serves: shard.serves,
      onRestored: (listener) => connections.vault.onRestored(listener),
      log: p.log,
    });
    this.#connect();
  }

  async start(): Promise<void> {
    const { fence, incarnation, connections, names, shard } = this.#p;
    const { rights, channels, stream, gaps, holds, leaves, watch } = this.#stores;
    await this.#step('rights to send', () => proveSendRights(this.#p));
    await this.#step('rights', () => rights.view.start());
    this.#witness.recall();
    await this.#step('channels', () => channels.start());
    void connections.presence.follow();
    if (shard.index === 0) this.#stores.display.start();
    await this.#step('classes', async () => this.#classes.start(await stream.read()));
    await this.#step('notices', () => gaps.load());
    await this.#step('pauses', () => holds.load());
    await this.#step('leaves', () => leaves.load());
    await this.#step('forgotten leaves', () => this.#stores.forgotten.load());
    this.#serveKey = await this.#step('serve key', () =>
      loadServeKey({
        link: connections.vault,
        publisher: connections.vaultWrites,
        bucket: names.buckets.state,
      }),
    );
    await this.#step('memberships', () => this.#registry.start());
    await this.#step('copies', () => requireCopiesOfMembers(this.#p, this.#stores, this.#registry));
    await this.#step('receipts', async () => done(await this.#receipts.load()));
    await this.#step('memberships and rights', () => this.#judgeBuckets());
    // Without a cursor (a space's first start) every post that is kept is decided.
    const from = { fenceSeq: fence.inbox, incarnation, onRecreated: this.#p.settings.onRecreated };
    await this.#step('member store', async () => done(await watch.start()));
    await this.#step('fan-out', () => unlessStoreDenied(this.#p, this.#fanOut.start(from)));
    await this.#step('witness', () => this.#witness.start());
    const judgedBy = rights.view.revision;
    await this.#step('reader', () => this.#reader.start({ fenceSeq: fence.dlv, incarnation }));
    await this.#step('changed rights', () => this.#settler.start(judgedBy));
    await tellContracts(this.#p);
    const { publicText } = this.#serveKey;
    await this.#step('instance record', () => recordInstance(this.#p, publicText, this.#sinceMs));
    await this.#step('endpoint', () => this.#open());
    if (shard.count > 1 && !this.#stopped) stream.follow();
  }

  /** By the cursor and by the witness: a power cut may have left either. */
  async #judgeBuckets(): Promise<Outcome<void, string>> {
    const { names, shard, log } = this.#p;
    const { rights, channels, memberships, inbox: api } = this.#stores;
    const buckets = { acl: rights.view, channels: channels.view, members: memberships.facts() };
    const look = { api, names, shard: shard.index, log, endsLost: this.#endsLost };
    void tellHollowEnds(look, buckets);
    const found = await forgottenByCursor(look, buckets);
    return found.kind === 'done' ? this.#witness.judge(found.value) : found;
  }

  /** The lease may come into doubt during a start: what began since then ends too, and no more does. */
  async #step<T>(what: string, begin: () => Promise<Outcome<T, string>>): Promise<T> {
    if (!this.#stopped) {
      const answer = await this.#steps.run(what, begin);
      if (answer.kind === 'refused' && answer.reason === 'end-lost')
        await askForRepair(this.#p, this.#stores.stream.lives[0]);
      if (!this.#stopped) return must(what, answer);
      await this.#endParts(true);
    }
    const detail = `in doubt while it started: ${what}`;
    throw new Plane3Error('lease-lost', { detail, help: 'start it again: cotal up' });
  }

  look(): ReturnType<Engine['look']> {
    return { ...this.#state(), parts: this.#parts() };
  }

  stateOf(entry: EntryFacts): ReturnType<Engine['stateOf']> {
    return this.#reader.stateOf(entry);
  }

  readonly disconnected: Engine['disconnected'] = (...of) => this.#reader.disconnected(...of);

  drain(waitMs: number): ReturnType<Engine['drain']> {
    return this.#reader.drain(waitMs);
  }

  async quiesce(): Promise<void> {
    await this.#end(true);
  }

  async stop(): Promise<void> {
    await this.#end(false);
  }

  async #end(inDoubt: boolean): Promise<void> {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#steps.end();
    await this.#endParts(inDoubt);
  }

  async #endParts(inDoubt: boolean): Promise<void> {
    const { rights, channels, display, stream, watch } = this.#stores;
    stream.stop();
    display.stop();
    this.#settler.stop();
    this.#witness.stop();
    this.#classes.stop();
    const server = this.#server?.stop({ refuses: !inDoubt && this.#p.lease.trusted() });
    // In doubt at once: the endpoint waits for what it has taken on, and none of that may go on.
    if (inDoubt) void this.#registry.stop();
    const reader = this.#reader.stop({ retract: !inDoubt });
    const fanOut = this.#fanOut.stop();
    await Promise.all([server, reader, fanOut]);
    watch.stop(); // not before: the reader removes what is confirmed to the last
    await this.#receipts.stop();
    // From here on they only say good-bye to the broker, one call after the other. The lease waits
    // for none of it: a broker that is silent would take longer than a holder in doubt may.
    const closed = Promise.all([this.#registry.stop(), rights.view.stop(), channels.view.stop()]);
    if (!inDoubt) await closed;
  }

  #connect(): void {
    const { log, onFenceLost } = this.#p;
    this.#fanOut.onStored((copy) => this.#reader.noteStored(copy));
    this.#fanOut.onFound((found) => this.#reader.noteUntold(found.member, found.fromStoreSeq));
    this.#fanOut.onCursor(() => this.#reader.progressed());
    if (goesInStep(this.#p)) keepInStep(this.#fanOut, this.#reader);
    this.#registry.onChange((_channel, member) => {
      this.#reader.progressed();
      this.#witness.membershipChanged();
      void this.#reader.membershipChanged(member);
    });
    this.#stores.rights.view.onState(() => this.#revisions.look());
    this.#fanOut.onEvent((e) => this.#fanOutEvent(e));
    this.#reader.onEvent((e) => {
      if (e.kind === 'fence-lost') onFenceLost(`hand-over: ${e.detail}`);
      else if (e.kind === 'hand-over-recreated')
        // The new stream has no fence yet, and whoever holds the lease may put one there.
        onFenceLost(`hand-over: the stream was made anew (${e.detail})`);
      else log.info({ event: `reader.${e.kind}`, component: 'reader', ...e }, e.kind);
    });
  }

  #fanOutEvent(e: FanOutEvent): void {
    const { onFenceLost, onFatal } = this.#p;
    if (e.kind === 'fence-lost') onFenceLost(`store: ${e.detail}`);
    else if (e.kind === 'store-recreated' && e.refused) {
      const code = e.recreated.why === 'incarnation' ? 'store-recreated' : 'end-lost';
      if (code === 'end-lost') void askForRepair(this.#p, e.recreated.found.incarnation);
      onFatal(new Plane3Error(code, { detail: 'CHAT', context: { ...e } }));
    } else this.#writeFanOut(e);
    if (e.kind === 'store-recreated' && !e.refused)
      this.#stores.stream.met(e.recreated.found.incarnation);
  }

  /** Known before the step is judged, so that a doubt meanwhile ends it: it would swallow requests. */
  async #open(): ReturnType<typeof serve> {
    const served = await this.#serve();
    if (served.kind === 'done') this.#server = served.value;
    return served;
  }

  #serve() {
    const { names, connections, incarnation, epoch, lease, log } = this.#p;
    return serve({
      link: connections.space,
      prefix: names.prefix,
      endpoint: DELIVERY_ENDPOINT,
      ...railOf(this.#p.shard),
      instances: holdersOf(connections.vault, names, this.#p.shard.count),
      instanceId: incarnation,
      epoch,
      ...(this.#serveKey === undefined ? {} : { serveKey: this.#serveKey.publicText }),
      gate: () => !this.#stopped && lease.trusted(),
      onFault: (fault) =>
        log.error({ event: 'endpoint.fault', component: 'endpoint', ...fault }, fault.kind),
      commands: {
        ...this.#p.host,
        ...deliveryHandlers({
          ...this.#stores,
          shardIndex: this.#p.shard.index,
          names,
          registry: this.#registry,
          reader: this.#reader,
          fanOut: this.#fanOut,
          log,
          letters: this.#letters,
          receipts: this.#receipts,
          classes: this.#classes,
          decided: () => this.#progress.decided(),
          lease,
          holder: this.#p.holder,
          incarnation,
          sinceMs: this.#sinceMs,
          frontier: this.#stores.stream.frontier,
          answerBytesMax: () => connections.space.maxPayload,
          onDrain: this.#p.onDrain,
          settledRights: async (revision, timeoutMs) => {
            const isSettled = await this.#settler.settled(revision, timeoutMs);
            if (isSettled) await this.#witness.noted();
            return isSettled;
          },
          state: () => this.#state(),
          parts: () => this.#parts(),
        }),
      },
    });
  }

  #state(): ReturnType<typeof overallState> {
    const { reason } = this.#steps;
    if (reason !== undefined) return { state: 'starting', reason };
    return overallState(this.#p.lease.status().ready, this.#condition());
  }

  #condition(): ConditionFacts {
    const { rights, channels, memberships, watch } = this.#stores;
    return {
      fanOut: this.#fanOut.status(),
      classTrouble: this.#classes.trouble,
      reader: this.#reader.condition(),
      store: watch,
      streams: this.#p.streams.trouble,
      registry: this.#registry.status(),
      endpoint: this.#server?.stats(),
      views: {
        rights: rights.view.facts(),
        channels: channels.view.facts(),
        presence: this.#p.connections.presence.view.facts(),
        memberships: memberships.facts(),
      },
      credentials: this.#p.connections.standing.part(),
    };
  }

  #parts(): StatusData['parts'] {
    return statusParts({
      ...this.#condition(),
      reader: this.#reader.status(),
      stuck: this.#registry.stuck(),
      lossNotices: this.#stores.gaps.status().notices,
      fencesLost: this.#p.fencesLost,
      fenceRepairs: this.#handOverFence.repairs,
      endsLost: this.#endsLost,
      schedules: this.#p.schedules(),
      feed: this.#p.feed(),
      observerTrouble: this.#p.observerTrouble(),
      evictor: this.#p.observer.evictor,
      roster: this.#p.mesh.roster,
      sinceMs: this.#sinceMs,
    });
  }
}
