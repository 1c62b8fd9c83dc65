import { pause, within } from '@plane3/link';
import { thrownText } from '@plane3/protocol';
import { brief } from './brief.ts';
import type { Item, Received, ReceiveOptions } from './model.ts';
import type { Notice } from './notices.ts';
import { type Failed, GIVEN_UP_MAX, Retries, type RetryPace } from './retries.ts';

/** One read waits this long; then the next one does. */
const READ_WAIT_MS = 30_000;
const ITEMS_MAX = 32;
/** Where nobody can answer a read it is not repeated at once. */
const UNANSWERED_PAUSE_MS = 500;
/** A call of the handler that is under way may take this long after the stop. */
const STOP_WAIT_MS = 5_000;

/** Surfaces one message, which is confirmed once this has succeeded, unless it has refused it. */
export type Handler = (item: Item) => void | Promise<void>;

export interface HandleOptions {
  /** Told of what is not a message; its errors are counted. */
  readonly onNotice?: (notice: Notice) => void | Promise<void>;
  /** When a message whose handler failed is tried again; default 1 s, doubled up to 60 s, 10 times. */
  readonly pace?: RetryPace;
}

/**
 * A message that its handler could not take. It stays unconfirmed. Once it is given up, a post is
 * refused each time it is handed over, until it is a dead letter, and a direct message waits for the
 * next process.
 */
export interface FailedItem extends Pick<Item, 'channel' | 'seq' | 'id' | 'from'> {
  readonly attempts: number;
  readonly reason: string;
  /** In ms from now; `undefined`: it is not tried again by this process. */
  readonly retryInMs: number | undefined;
}

export interface HandlingPorts {
  /** What it answers is with this handler. */
  readonly receive: (o: ReceiveOptions) => Promise<Received>;
  /** Whether it still is: not once it was answered for, or its channel was left. */
  readonly has: (item: Item) => boolean;
  /** Whether the message is owed and stays with the handler. */
  readonly failed: (item: Item, reason: string, patienceMs: number) => boolean;
  /** It is not tried again here: whoever handed it over is told, and why. */
  readonly givenUp: (item: Item, reason: string) => void;
  /** What the handler has and does not work on is for whoever reads next. */
  readonly stopped: (idle: readonly Item[], underWay: Item | undefined) => void;
  /** Confirms that wait for others to go with leave now. */
  readonly hurry: () => void;
  readonly onFailure: () => void;
}

/**
 * Calls a handler for each message, one after the other, and confirms what it has taken. One that
 * fails delays no other: it is tried again later, by one timer for all.
 */
export class Handling {
  readonly #p: HandlingPorts;
  readonly #handler: Handler;
  readonly #onNotice: HandleOptions['onNotice'];
  readonly #retries: Retries<Item>;
  /** The newest ones, without their content. */
  #givenUp: FailedItem[] = [];
  /** Read, and neither taken nor given up. */
  readonly #has = new Set<Item>();
  #underWay: Item | undefined;
  /** That the broker has yet to answer; the windows bound them. */
  readonly #confirms = new Set<Promise<unknown>>();
  readonly #stop = new AbortController();
  readonly #running: Promise<void>;
  #turn: Promise<void> = Promise.resolve();
  #timer: NodeJS.Timeout | undefined;
  #stopped: Promise<void> | undefined;

  constructor(ports: HandlingPorts, handler: Handler, o: HandleOptions = {}) {
    this.#p = ports;
    this.#handler = handler;
    this.#onNotice = o.onNotice;
    this.#retries = new Retries(o.pace);
    this.#running = this.#run();
  }

  get failed(): readonly FailedItem[] {
    return [...this.#givenUp, ...this.#retries.all.map(failedItem)];
  }

  /** What it has and does not work on. */
  get idle(): readonly Item[] {
    return [...this.#has].filter((item) => item !== this.#underWay);
  }

  /** Waits for the call and the confirms that are under way, within a bound. */
  stop(): Promise<void> {
    this.#stopped ??= this.#end();
    return this.#stopped;
  }

  async #end(): Promise<void> {
    this.#stop.abort();
    clearTimeout(this.#timer);
    const ended = this.#running.then(() => this.#turn);
    await within(
      STOP_WAIT_MS,
      ended.then(() => Promise.all(this.#confirms)),
    );
    this.#leave();
    // A read that ends late may still bring something; a call that does has nothing left to give back.
    void ended.then(() => this.#has.size > 0 && this.#leave());
  }

  #leave(): void {
    const { idle } = this;
    this.#has.clear();
    this.#p.stopped(idle, this.#underWay);
  }

  #over(item: Item): void {
    this.#retries.over(item);
    this.#has.delete(item);
  }

  async #run(): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted) {
      const got = await this.#p.receive({ waitMs: READ_WAIT_MS, maxEntries: ITEMS_MAX, signal });
      for (const item of got.items) this.#has.add(item);
      for (const notice of got.notices) await this.#tell(notice);
      for (const item of got.items) await this.#inTurn(item);
      if (got.mail === 'unknown' && got.items.length === 0)
        await pause(UNANSWERED_PAUSE_MS, signal);
    }
  }

  async #tell(notice: Notice): Promise<void> {
    try {
      await this.#onNotice?.(notice);
      if (notice.reason === 'lost' && this.#onNotice !== undefined) await notice.confirm();
    } catch {
      this.#p.onFailure();
    }
  }

  #inTurn(item: Item): Promise<void> {
    this.#turn = this.#turn.then(() => this.#handle(item));
    return this.#turn;
  }

  async #handle(item: Item): Promise<void> {
    if (this.#stop.signal.aborted) return;
    if (!this.#p.has(item)) {
      this.#over(item);
      return;
    }
    this.#underWay = item;
    let isRefused = false;
    const refuse = (reason: string): ReturnType<Item['refuse']> => {
      isRefused = true;
      return item.refuse(reason);
    };
    try {
      await this.#handler({ ...item, refuse });
      this.#over(item);
      if (!isRefused) await this.#confirm(item);
    } catch (e) {
      this.#p.onFailure();
      const reason = reasonOf(e);
      if (this.#p.failed(item, reason, this.#retries.patienceMs)) this.#failed(item, reason);
      else this.#over(item);
    }
    this.#underWay = undefined;
    this.#schedule();
  }

  /** To wait for the answer would allow one message a round trip. It gets a turn to leave in: the next call may block. */
  async #confirm(item: Item): Promise<void> {
    this.#givenUp = this.#givenUp.filter((f) => !isOf(f, item)); // its dead letter was retried
    const confirm: Promise<unknown> = item
      .confirm()
      .catch(() => this.#p.onFailure())
      .finally(() => this.#confirms.delete(confirm));
    this.#confirms.add(confirm);
    this.#p.hurry();
    await new Promise((ok) => setImmediate(ok));
  }

  #failed(item: Item, reason: string): void {
    this.#givenUp = this.#givenUp.filter((f) => !isOf(f, item)); // it is tried anew
    const failed = this.#retries.failed(item, reason, performance.now());
    if (failed.dueMs !== undefined) return;
    this.#has.delete(item);
    this.#givenUp.push(failedItem(failed));
    if (this.#givenUp.length > GIVEN_UP_MAX) this.#givenUp.shift();
    this.#p.givenUp(item, reason);
  }

  #schedule(): void {
    clearTimeout(this.#timer);
    const { nextMs } = this.#retries;
    if (nextMs === undefined || this.#stop.signal.aborted) return;
    this.#timer = setTimeout(
      () => {
        for (const item of this.#retries.take(performance.now())) void this.#inTurn(item);
        // A timer may come a fraction of a millisecond early.
        this.#schedule();
      },
      Math.max(1, nextMs - performance.now()),
    );
  }
}

/** A handler may throw anything, also what a sender has written. */
export const reasonOf = (thrown: unknown): string => brief(thrownText(thrown));

const isOf = (f: FailedItem, { channel, seq, id }: Item): boolean =>
  f.seq === seq && f.channel === channel && f.id === brief(id);

function failedItem({ what, attempts, reason, dueMs }: Failed<Item>): FailedItem {
  const { channel, seq, id, from } = what;
  const retryInMs = dueMs === undefined ? undefined : Math.max(0, dueMs - performance.now());
  return { channel, seq, id: brief(id), from, attempts, reason, retryInMs };
}
