import { randomUUID } from 'node:crypto';
import {
  type Msg,
  type MsgHdrs,
  type NatsConnection,
  PermissionViolationError,
  type Status,
} from '@nats-io/nats-core';
import {
  done,
  type Outcome,
  Plane3Error,
  refused,
  shownSubject,
  thrownText,
  unbarred,
  unknown,
} from '@plane3/protocol';
import { abandonDial, dropUnsent, isGreetedUnproved } from './client-internals.ts';
import { type Dialler, dial, isRefusal } from './dial.ts';
import type { Denial, LinkEvent, LinkOptions, LinkSubscription } from './link-types.ts';
import { StrayDeliveries } from './stray-deliveries.ts';
import { within } from './waits.ts';

const FLUSH_TIMEOUT_MS = 2_000;
const DRAIN_MAX_MS = 2_000;
const CLOSE_MAX_MS = 1_000;
const REDIAL_MAX_MS = 5_000;

/**
 * One connection to a broker that keeps its word.
 *
 * - The transport is demanded on every dial; what a listener greets with decides nothing.
 * - It never gives up by itself: it reconnects for ever, with the credential read anew each time.
 *   An expired, unreadable or missing one is never put on the wire.
 * - Permission errors are awaited and matched to the call, not missed.
 */
export class Link {
  readonly nc: NatsConnection;
  /** Public key of the user; empty without authentication. */
  readonly userKey: string;
  /** `_INBOX_<user key>`, the only place where answers reach this connection (wire contract 1). */
  readonly inboxPrefix: string;
  /** Where JetStream answers calls that destroy, see `apiSubject`. */
  readonly privateHead: string;
  /** By the credential. The broker tells it only some moments after the connect. */
  readonly #payloadBytesMax: number;
  readonly #dialler: Dialler;
  readonly #events = new Set<(e: LinkEvent) => void>();
  readonly #denials = new Set<(d: Denial) => void>();
  readonly #losses = new Set<() => void>();
  readonly #restorations = new Set<() => void>();
  /** Every accepted subscription that its owner has not ended. */
  readonly #subscriptions = new Set<LinkSubscription>();
  readonly #strays = new StrayDeliveries();
  #generation = 1;
  #brokerRun: string;
  #connected = true;
  #maxPayload = 0;
  #serverVersion = '';
  #isClustered = false;
  #closing: Promise<void> | undefined;
  #disconnectedMs = 0;
  /** From a `redial` to the next connection. */
  #planned = false;
  /** The generation that was last given up for unanswered pings. */
  #silent: number | undefined;

  /**
   * Bounded; throws what the credential source threw, `credential-unreadable`,
   * `credential-expired`, `credential-refused`, `transport-refused` or `broker-unreachable`.
   */
  static async open(options: LinkOptions): Promise<Link> {
    const { nc, dialler, ...facts } = await dial(options);
    return new Link(nc, dialler, { ...facts, onEvent: options.onEvent });
  }

  private constructor(
    nc: NatsConnection,
    dialler: Dialler,
    o: {
      readonly userKey: string;
      readonly inboxPrefix: string;
      readonly privateHead: string;
      readonly payloadBytesMax: number;
      readonly onEvent: ((e: LinkEvent) => void) | undefined;
    },
  ) {
    this.nc = nc;
    this.userKey = o.userKey;
    this.inboxPrefix = o.inboxPrefix;
    this.privateHead = o.privateHead;
    this.#payloadBytesMax = o.payloadBytesMax;
    this.#dialler = dialler;
    this.#brokerRun = brokerRunOf(nc);
    if (o.onEvent !== undefined) this.#events.add(o.onEvent);
    dialler.onUnavailable = (e) => this.#emit('credential-unavailable', { detail: e.message });
    dialler.onTlsFailed = (detail) => this.#emit('transport-refused', { detail });
    this.#readServerInfo();
    void this.#followStatus();
    this.#emit('connected');
  }

  /**
   * 1 after the first connect, one more after each reconnect: handles of an earlier one are
   * suspect.
   */
  get generation(): number {
    return this.#generation;
  }
  /** The id of the broker that it spoke to last, which is another one after each start. */
  get brokerRun(): string {
    return this.#brokerRun;
  }
  /** `since <time of the loss>` while the broker is away, for the detail of a refusal. */
  get awaySince(): string | undefined {
    return this.#connected ? undefined : `since ${new Date(this.#disconnectedMs).toISOString()}`;
  }
  /** False from the moment on that `close` was called: what is on its way still ends. */
  get connected(): boolean {
    return this.#connected && this.#closing === undefined;
  }
  /**
   * Why there is no connection although a broker may well be there: no credential can be had, or it
   * refuses the one there is.
   */
  get credentialTrouble(): Plane3Error | undefined {
    return this.#connected ? undefined : this.#dialler.trouble;
  }
  /** Bytes of headers and body together that the broker takes from this user. */
  get maxPayload(): number {
    return this.#maxPayload;
  }
  get serverVersion(): string {
    return this.#serverVersion;
  }
  /**
   * The stores may lie in a cluster: the broker that it spoke to last names one, or has no stores. A single one
   * can name one too, so this is for added care only; a stream's replicas tell for certain.
   */
  get isClustered(): boolean {
    return this.#isClustered;
  }

  /**
   * Subscribes and waits until the broker has accepted it. `unknown` (timeout, disconnect) leaves
   * nothing behind. An accepted subscription survives reconnects; if it is denied on a later one
   * it becomes inactive and `onDenied` tells. A handler that throws is reported as an event.
   */
  async subscribe(
    subject: string,
    handler: (m: Msg) => void,
    o: { readonly queue?: string } = {},
  ): Promise<Outcome<LinkSubscription, 'permission-denied'>> {
    if (!this.connected) return unknown('disconnected');
    let denied = false;
    const isInbox = subject.startsWith(`${this.inboxPrefix}.`);
    const subscription = this.nc.subscribe(subject, {
      ...o,
      callback: (error, message) => {
        if (error !== null) denied = true;
        else {
          if (!isInbox) this.#noteStray(message);
          this.guard(subject, handler, message);
        }
      },
    });
    // The broker answers a ping only after it has refused what came before it.
    const flushed = await this.flush();
    if (denied) return refused('permission-denied', subject);
    if (flushed.kind !== 'done') {
      subscription.unsubscribe();
      return unknown(flushed.kind === 'unknown' ? flushed.cause : 'not flushed');
    }
    const accepted: LinkSubscription = {
      subject,
      get active() {
        return !subscription.isClosed();
      },
      unsubscribe: () => {
        this.#subscriptions.delete(accepted);
        if (!subscription.isClosed()) subscription.unsubscribe();
      },
      drain: async () => {
        this.#subscriptions.delete(accepted);
        // Its own wait has no bound.
        if (this.connected) subscription.drain().catch(() => {});
        await this.flush();
        accepted.unsubscribe();
      },
    };
    this.#subscriptions.add(accepted);
    return done(accepted);
  }

  /**
   * Subjects that were accepted once and that the broker has ended since, as after a reconnect
   * under a credential with fewer rights: their owners wait for messages that will not come.
   */
  get deafTo(): readonly string[] {
    return [...this.#subscriptions].filter((s) => !s.active).map((s) => s.subject);
  }

  /**
   * Fire and forget. Throws `broker-unreachable` while disconnected and once it is being closed:
   * nothing is kept for later.
   */
  publish(
    subject: string,
    body: Uint8Array,
    o: { readonly headers?: MsgHdrs; readonly reply?: string } = {},
  ): void {
    if (this.#closing !== undefined)
      throw new Plane3Error('broker-unreachable', { detail: 'the connection is being closed' });
    const detail = this.awaySince;
    if (detail !== undefined) throw new Plane3Error('broker-unreachable', { detail });
    this.nc.publish(subject, body, { ...o });
  }

  /** `done` when the broker has processed everything sent before. */
  async flush(timeoutMs = FLUSH_TIMEOUT_MS): Promise<Outcome<void>> {
    if (!this.connected) return unknown('disconnected');
    const { generation } = this;
    const answered = await endWithin(timeoutMs, this.nc.flush());
    // A ping that was queued while the connection went is answered by the next one.
    const same = generation === this.#generation && this.connected;
    if (answered === 'done' && same) return done(undefined);
    return unknown(answered === 'late' ? 'timeout' : 'disconnected');
  }

  /**
   * Dials anew at once, with the credential as its source gives it then. A broker looks at a
   * credential when a connection begins, and ends the connection when that credential does: so a
   * renewed one counts only from a new dial on. `done`: the broker accepted it. `unknown`: no
   * connection in time; the link goes on trying, as after any loss. Of several brokers it is the same one,
   * which has just answered.
   */
  redial(timeoutMs = REDIAL_MAX_MS): Promise<Outcome<void>> {
    return this.#redial(timeoutMs, this.nc.getServer());
  }

  /** As `redial`, with another broker if one answers. The first address may be another of the same. */
  async dialAnother(): Promise<Outcome<void>> {
    const { brokerRun } = this;
    const dialled = await this.#redial(REDIAL_MAX_MS);
    return this.brokerRun === brokerRun ? this.#redial(REDIAL_MAX_MS) : dialled;
  }

  async #redial(timeoutMs: number, broker?: string): Promise<Outcome<void>> {
    const flushed = await this.flush(); // what was sent before has arrived
    if (flushed.kind !== 'done') return flushed;
    let undo = (): void => {};
    const next = new Promise<void>((ok, no) => {
      // Its owner may close it because of the loss.
      undo = this.onEvent((e) => {
        if (e.kind === 'reconnected') ok();
        else if (e.kind === 'closed') no(new Error('closed'));
      });
    });
    this.#planned = true;
    this.#dialler.preferred = broker;
    await this.nc.reconnect();
    const answered = await endWithin(timeoutMs, next);
    undo();
    if (answered === 'done') return done(undefined);
    return unknown(answered === 'late' ? 'not connected again in time' : 'closed');
  }

  /** Every permission error, as the broker tells it. Answers the function that ends it. */
  onDenied(listener: (d: Denial) => void): () => void {
    this.#denials.add(listener);
    return () => void this.#denials.delete(listener);
  }

  onEvent(listener: (e: LinkEvent) => void): () => void {
    this.#events.add(listener);
    return () => void this.#events.delete(listener);
  }

  /** Called at each loss of the connection, before any event of it. */
  onLost(listener: () => void): () => void {
    this.#losses.add(listener);
    return () => void this.#losses.delete(listener);
  }

  onRestored(listener: () => void): () => void {
    this.#restorations.add(listener);
    return () => void this.#restorations.delete(listener);
  }

  /** Drains within a bound, closes, and never comes back, whatever the broker does. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#dialler.closing = true;
    if (this.#connected && (await endWithin(DRAIN_MAX_MS, this.nc.drain())) === 'late')
      dropUnsent(this.nc);
    this.#setLost();
    const closed = endWithin(CLOSE_MAX_MS, this.nc.close());
    abandonDial(this.nc, 'closed'); // a dial under way would otherwise become a connection
    await closed;
    this.#emit('closed');
    for (const set of [this.#events, this.#denials, this.#losses, this.#restorations]) set.clear();
  }

  async #followStatus(): Promise<void> {
    for await (const status of this.nc.status()) this.#onStatus(status);
    if (this.#dialler.closing) return;
    this.#setLost();
    this.#emit('closed', { detail: 'the client closed itself' });
  }

  #onStatus(status: Status): void {
    // The client repeats both: after a failed dial, and once for each dial that shared a success.
    if (status.type === 'disconnect' && this.#connected) {
      this.#setLost();
      const silent = this.#silent === this.#generation;
      this.#emit('disconnected', { planned: this.#planned, silent });
    } else if (status.type === 'staleConnection') {
      this.#silent = this.#generation;
    } else if (status.type === 'reconnect' && !this.#connected && !this.#dialler.closing) {
      this.#connected = true;
      this.#generation++;
      this.#brokerRun = brokerRunOf(this.nc);
      this.#dialler.accepted();
      if (!isGreetedUnproved(this.nc)) this.#readServerInfo();
      // Until then what the last broker said holds. A loss in between brings another try.
      else
        this.nc.flush().then(
          () => this.#readServerInfo(),
          () => {},
        );
      for (const listener of [...this.#restorations]) this.guard('restored', listener, undefined);
      this.#emit('reconnected', { planned: this.#planned });
      this.#planned = false;
    } else if (status.type === 'error') {
      this.#onError(status.error);
    }
  }

  #onError(error: Error): void {
    if (error instanceof PermissionViolationError) {
      const { operation, queue } = error;
      const subject = operation === 'publish' ? unbarred(error.subject) : error.subject;
      const denial: Denial = { operation, subject, ...(queue === undefined ? {} : { queue }) };
      for (const listener of [...this.#denials]) this.guard(subject, listener, denial);
      const shown = { ...denial, subject: shownSubject(subject, this.privateHead) };
      this.#emit('permission-denied', { denial: shown });
    } else if (isRefusal(error)) {
      if (this.#dialler.refused(error)) this.#emit('credential-refused', { detail: error.message });
    }
  }

  #noteStray(m: Msg): void {
    const consumer = this.#strays.flooderOf(m, performance.now());
    if (consumer !== undefined) this.#emit('flooded', { detail: consumer });
  }

  #setLost(): void {
    if (!this.#connected) return;
    this.#disconnectedMs = Date.now();
    this.#connected = false;
    for (const listener of [...this.#losses]) this.guard('lost', listener, undefined);
  }

  #readServerInfo(): void {
    const { info } = this.nc;
    this.#maxPayload = Math.min(info?.max_payload ?? this.#maxPayload, this.#payloadBytesMax);
    this.#serverVersion = info?.version ?? this.#serverVersion;
    if (info !== undefined)
      this.#isClustered = info.cluster !== undefined || info.jetstream !== true;
  }

  /**
   * Calls what others gave. An exception would end the client's read loop: deaf, and still
   * connected.
   */
  guard<T>(where: string, fn: (x: T) => void, x: T): void {
    try {
      fn(x);
    } catch (e) {
      const detail = e instanceof Error ? (e.stack ?? e.message) : thrownText(e);
      this.#emit('handler-failed', { detail: `${where}: ${detail}` });
    }
  }

  #emit(kind: LinkEvent['kind'], facts: Omit<LinkEvent, 'kind' | 'generation'> = {}): void {
    const event: LinkEvent = { kind, generation: this.#generation, ...facts };
    for (const listener of [...this.#events]) {
      if (kind !== 'handler-failed') this.guard(kind, listener, event);
      else
        try {
          listener(event);
        } catch {
          // It was told of a failed handler and failed: there is nobody left to tell.
        }
    }
  }
}

/** How `work` ended, if it did within that time. Never throws. */
async function endWithin(
  timeoutMs: number,
  work: Promise<unknown>,
): Promise<'done' | 'late' | 'failed'> {
  const ended = work.then(
    () => 'done' as const,
    () => 'failed' as const,
  );
  return (await within(timeoutMs, ended)) ?? 'late';
}

export const openLink = (options: LinkOptions): Promise<Link> => Link.open(options);

/** The client forgets it with each dial. One that cannot be had is like no other. */
const brokerRunOf = (nc: NatsConnection): string => nc.info?.server_id ?? randomUUID();
