import type { StatusPart } from '@plane3/endpoint';
import {
  Bucket,
  BucketView,
  JetStreamApi,
  type Link,
  Publisher,
  pause,
  readBucket,
} from '@plane3/link';
import { type ListingPage, type SubscribedConnection, sweep } from '@plane3/observer-check';
import { bucketStream, codedText, parsePrincipal, type SpaceNames } from '@plane3/protocol';
import { decodeRow, type MembershipRow } from '@plane3/registry';
import { type FeedRow, feedRows } from './feed-rows.ts';
import { fingerprintOf } from './fingerprint.ts';
import { logLink } from './link-log.ts';
import type { Logger } from './log.ts';
import { dial, type Mesh } from './mesh.ts';
import { must } from './must.ts';
import type { Observation, ObserverWatch } from './observation.ts';
import type { StandingLinks } from './standing-links.ts';

/** A look may take this share of the time at most: a listing of a large mesh costs its broker. */
const BUSY_SHARE_MAX = 0.1;
/** Looks may be far apart; a short credential does not wait for them. */
const ADOPT_EVERY_MS = 1_000;
/** For a display it is enough to know so often that no membership was missed. */
const PROOF_EVERY_MS = 5_000;
const BACK_OFF_MS_MIN = 500;
const BACK_OFF_MS_MAX = 30_000;
/** Of a display that is read whole: a broker cuts off a connection for which 64 MiB wait (ADR 151). */
const RECALL_BYTES_MAX = 32 << 20;
/** Key of the row that tells how old the feed is. */
const FEED_KEY = '=feed';
const encode = (value: object): Uint8Array => new TextEncoder().encode(JSON.stringify(value));

export interface FeedParts {
  readonly mesh: Mesh;
  readonly names: SpaceNames;
  readonly standing: StandingLinks;
  readonly observation: Observation;
  readonly log: Logger;
  /** Between two looks, at least. */
  readonly everyMs: number;
}

/**
 * Who is a member of what, live and durable apart, for displays only: nothing here decides anything.
 * A lodger like the schedule writer, with connections of its own. Whatever breaks ends the session;
 * the next one begins with back-off, and until it has looked the feed shows its age.
 */
export class MembershipFeed {
  readonly #p: FeedParts;
  /** None while it is stopped. */
  #stopping: AbortController | undefined;
  #running = Promise.resolve();
  #state: Pick<StatusPart, 'state' | 'since' | 'reason'> = {
    state: 'starting',
    since: Date.now(),
  };
  #observedAt: number | undefined;
  #sessions = 0;

  constructor(p: FeedParts) {
    this.#p = p;
  }

  start(): void {
    if (this.#stopping !== undefined) return;
    this.#stopping = new AbortController();
    const { signal } = this.#stopping;
    this.#running = this.#running.then(() => this.#supervise(signal));
  }

  /** It writes nothing from the call on, until it is started again. */
  async stop(): Promise<void> {
    this.#stopping?.abort();
    this.#stopping = undefined;
    await this.#running;
  }

  part(): StatusPart {
    const ageMs = this.#observedAt === undefined ? {} : { age_ms: Date.now() - this.#observedAt };
    return { ...this.#state, counters: { sessions: this.#sessions, ...ageMs } };
  }

  async #supervise(stop: AbortSignal): Promise<void> {
    let backOffMs = BACK_OFF_MS_MIN;
    while (!stop.aborted) {
      const before = this.#observedAt;
      this.#sessions++;
      const session = new Session(this.#p, stop);
      try {
        await session.open();
        while (!stop.aborted) {
          const fromMs = performance.now();
          this.#observedAt = await session.look();
          this.#is('serving', session.unread);
          const tookMs = performance.now() - fromMs;
          await pause(Math.max(this.#p.everyMs, tookMs / BUSY_SHARE_MAX), stop);
        }
      } catch (e) {
        if (!stop.aborted) this.#is('down', codedText(e));
      } finally {
        await session.close();
      }
      if (this.#observedAt !== before) backOffMs = BACK_OFF_MS_MIN;
      await pause(backOffMs, stop);
      backOffMs = Math.min(BACK_OFF_MS_MAX, backOffMs * 2);
    }
  }

  #is(state: 'serving' | 'down', reason?: string): void {
    if (this.#state.state === state && this.#state.reason === reason) return;
    const why = reason === undefined ? {} : { reason: reason.slice(0, 1_024) };
    this.#state = { state, since: Date.now(), ...why };
    this.#p.log.info({ event: `feed.${state}`, component: 'feed', ...why }, 'membership feed');
  }
}

/** From the connections to the first fault. */
class Session {
  /** Why rows of before may stay in the display. */
  unread: string | undefined;
  readonly #p: FeedParts;
  readonly #stop: AbortSignal;
  readonly #links: Link[] = [];
  readonly #written = new Map<string, string>();
  /** The run of a broker of which that holds. */
  #writtenTo: string | undefined;
  #members: BucketView<MembershipRow> | undefined;
  /** Under the feed's own credential. */
  #link: Link | undefined;
  #publisher: Publisher | undefined;
  #feed: Bucket | undefined;
  #credential = '';
  #watch: ObserverWatch | undefined;
  #adopting: Promise<void> | undefined;
  /** The listing under way, which needs its connection to the end. */
  #sweeping: Promise<unknown> = Promise.resolve();
  #timer: NodeJS.Timeout | undefined;
  #closed = false;

  constructor(p: FeedParts, stop: AbortSignal) {
    this.#stop = stop;
    this.#p = p;
  }

  async open(): Promise<void> {
    const { mesh, names, standing, log } = this.#p;
    // First, so that a session without its credential asks the broker nothing.
    const link = await dial(mesh, {
      name: 'deliveryd-feed',
      credentials: () => {
        const bytes = mesh.membershipFeed();
        this.#credential = fingerprintOf(bytes);
        return bytes;
      },
      onEvent: (e) => logLink(log, 'feed', e),
    });
    this.#links.push(link);
    this.#link = link;
    this.#stop.throwIfAborted(); // a stop waits for this, and each dial may take seconds
    const vault = await standing.open('feed-vault', 'vault', [bucketStream(names.buckets.members)]);
    this.#links.push(vault);
    this.#stop.throwIfAborted();
    this.#members = new BucketView(vault, names.buckets.members, {
      parse: (bytes, key) => decodeRow(key, bytes),
      checkEveryMs: PROOF_EVERY_MS,
      freshnessMs: 3 * PROOF_EVERY_MS,
    });
    must('memberships', await this.#members.start());
    // What goes wrong in it ends the session at the next look.
    this.#timer = setInterval(() => void this.#adopt().catch(() => {}), ADOPT_EVERY_MS);
    this.#publisher = new Publisher(link);
    this.#feed = new Bucket(link, this.#publisher, names.buckets.membership);
    await this.#recall(link);
  }

  /** Rows of a daemon before this one go with whoever is in them no more. A broker that was away may have lost any. */
  async #recall(link: Link): Promise<void> {
    if (this.#writtenTo === link.brokerRun) return;
    this.#writtenTo = link.brokerRun;
    this.#written.clear();
    const bucket = this.#p.names.buckets.membership;
    const info = await new JetStreamApi(link).streamInfo(bucketStream(bucket));
    const { bytes } = must('feed', info).state;
    this.unread = undefined;
    if (bytes > RECALL_BYTES_MAX) {
      const mib = Math.round(bytes / 2 ** 20);
      this.unread = `rows of before are not removed: ${bucket} had ${mib} MiB, as of an agent's junk`;
      return;
    }
    const known = await readBucket(link, bucket, { parse: () => true });
    // An agent can have junk stored under keys that we may not write.
    for (const key of must('feed', known).keys())
      if (parsePrincipal(key) !== undefined) this.#written.set(key, '');
  }

  /** One picture of now; answers when it was taken. Throws whatever ends the session. */
  async look(): Promise<number> {
    if (this.#link === undefined || this.#members === undefined) throw new Error('not open');
    await this.#adopt();
    await this.#recall(this.#link);
    if (this.#members.state !== 'current')
      throw new Error(`the memberships are ${this.#members.state}`);
    const observedAt = Date.now();
    const pages = await this.#listedWith(this.#link);
    const memberships = [...this.#members.entries()]
      .map(([, { value }]) => value)
      .filter((row) => row.state === 'joining' || row.state === 'active');
    const rows = feedRows(memberships, pages, this.#p.names.prefix);
    await this.#write(rows, observedAt);
    return observedAt;
  }

  /** A connection ends with the credential that it began with: a renewed one needs a new dial. */
  #adopt(): Promise<void> {
    this.#adopting ??= (async () => {
      if (this.#link === undefined) return;
      if (fingerprintOf(this.#p.mesh.membershipFeed()) !== this.#credential)
        must('feed', await this.#link.redial());
      if (this.#watch !== undefined) await this.#observer();
    })().finally(() => {
      this.#adopting = undefined;
    });
    return this.#adopting;
  }

  /** The one of now: who was renewed or replaced is judged and connected anew. */
  async #observer(): Promise<ObserverWatch> {
    const before = this.#watch;
    const next = await this.#p.observation.watch(before);
    if (next === before) return next;
    this.#watch = next;
    await this.#sweeping;
    await before?.link.close();
    if (this.#closed) await next.link.close();
    return next;
  }

  /**
   * A broker that is cut off lists its own clients alone. The one that takes the feed's writes is with the
   * majority, so it has to be in the listing. Not all have to: the feed would stand while any is down.
   */
  async #listedWith(writer: Link): Promise<readonly ListingPage<SubscribedConnection>[]> {
    const { roster = [] } = this.#p.mesh;
    const counts = (pages: readonly ListingPage[]): boolean =>
      pages.some((p) => p.serverId === writer.brokerRun) ||
      // Nobody else is waited for then, and none of them is cut off.
      (roster.length > 0 && roster.every((name) => pages.some((p) => p.serverName === name)));
    const first = await this.#listed();
    if (counts(first)) return first;
    await this.#watchAtAnother();
    const pages = await this.#listed();
    if (counts(pages)) return pages;
    const heard = [...new Set(pages.map((p) => p.serverName))].sort();
    throw new Error(`the feed's own broker lists no connections, only ${heard.join(', ')}`);
  }

  /** It can take longer than a daemon has for its stop. */
  async #watchAtAnother(): Promise<void> {
    this.#stop.throwIfAborted();
    const link = this.#watch?.link;
    const close = (): void => void link?.close();
    this.#stop.addEventListener('abort', close);
    try {
      await link?.dialAnother();
    } finally {
      this.#stop.removeEventListener('abort', close);
    }
    this.#stop.throwIfAborted();
  }

  async #listed(): Promise<readonly ListingPage<SubscribedConnection>[]> {
    const { listing } = this.#watch ?? (await this.#observer());
    const sweeping = sweep(listing);
    this.#sweeping = sweeping.catch(() => {});
    const swept = await sweeping;
    if (swept.kind === 'whole') return swept.pages;
    throw new Error(swept.why);
  }

  async close(): Promise<void> {
    this.#closed = true;
    clearInterval(this.#timer);
    this.#publisher?.close();
    await this.#members?.stop();
    await Promise.all([...this.#links, this.#watch?.link].map((l) => l?.close()));
  }

  /** Only what changed, and last the row that vouches for all of them. */
  async #write(rows: ReadonlyMap<string, FeedRow>, observedAt: number): Promise<void> {
    const feed = (): Bucket => {
      this.#stop.throwIfAborted();
      return this.#feed as Bucket;
    };
    for (const [principal, row] of rows) {
      const text = JSON.stringify(row);
      if (this.#written.get(principal) === text) continue;
      must('feed', await feed().put(principal, encode({ ...row, observedAt })));
      this.#written.set(principal, text);
    }
    for (const key of [...this.#written.keys()])
      if (!rows.has(key)) {
        must('feed', await feed().remove(key));
        this.#written.delete(key);
      }
    must('feed', await feed().put(FEED_KEY, encode({ live: [], durable: [], observedAt })));
  }
}
