import type { ListData } from '@plane3/endpoint';
import type { CallResult } from '@plane3/endpoint/nats';
import type { OwnDaemon } from './own-daemon.ts';

const LIST_DEADLINE_MS = 2_000;
/** What `list` said is taken for the class of a channel this long. */
const FRESH_MS = 5_000;
/** A failed `list` is not asked again at once by every post. */
const FAILED_FRESH_MS = 1_000;
/** Before losses are acknowledged: that covers what another process of the member was listed since. */
const LATEST_FRESH_MS = 250;

/** Asks the daemon for memberships, losses and channels; one question at a time serves all. */
export class Listing {
  readonly #daemon: OwnDaemon;
  readonly #onData: (data: ListData, askedAtMs: number) => void;
  #last: { readonly answer: CallResult<ListData>; readonly atMs: number } | undefined;
  #asking: Promise<CallResult<ListData>> | undefined;

  constructor(daemon: OwnDaemon, onData: (data: ListData, askedAtMs: number) => void) {
    this.#daemon = daemon;
    this.#onData = onData;
  }

  ask(): Promise<CallResult<ListData>> {
    this.#asking ??= this.#ask();
    return this.#asking;
  }

  /** An answer of the last seconds, else a new one. */
  recent(): Promise<CallResult<ListData>> {
    const l = this.#last;
    const freshMs = l?.answer.ok === true ? FRESH_MS : FAILED_FRESH_MS;
    if (l !== undefined && performance.now() - l.atMs < freshMs) return Promise.resolve(l.answer);
    return this.ask();
  }

  /** The answer to the last question if that has just come; else a new one. */
  latest(): Promise<CallResult<ListData>> {
    const l = this.#asking === undefined ? this.#last : undefined;
    const isFresh = l?.answer.ok === true && performance.now() - l.atMs < LATEST_FRESH_MS;
    return isFresh ? Promise.resolve(l.answer) : this.ask();
  }

  /** What was answered before a loss of the connection says nothing after it. */
  forget(): void {
    this.#last = undefined;
  }

  async #ask(): Promise<CallResult<ListData>> {
    const askedAtMs = performance.now();
    const answer = await this.#daemon.call('list', {}, { deadlineMs: LIST_DEADLINE_MS });
    this.#asking = undefined;
    this.#last = { answer, atMs: performance.now() };
    if (answer.ok) this.#onData(answer.data, askedAtMs);
    return answer;
  }
}
