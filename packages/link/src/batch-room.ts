import { CongestionWindow, Fifo } from '@plane3/protocol';
import type { Link } from './link.ts';
import { AnswerOrder } from './replies.ts';

/**
 * Nobody knows what a read will bring, so it counts by what it asks for, and small ones open the window
 * on any way. So much may then come at once: at 10 Mbit/s within the time of the pings.
 */
const OPEN_BYTES_MAX = 8 << 20;

/** Lets the batched reads of one connection ask for no more than it brings in time, in the order of asking. */
export class BatchRoom {
  readonly order = new AnswerOrder();
  readonly #congestion = new CongestionWindow(
    OPEN_BYTES_MAX,
    () => performance.now(),
    OPEN_BYTES_MAX,
  );
  /** Callers bound how many they ask at a time. */
  readonly #waiting = new Fifo<() => void>();
  #openBytes = 0;

  /** `read` asks for `bytes`, which may be fewer than wanted, and calls `onCome` if the batch has come. */
  run<T>(
    wantedBytes: number,
    read: (bytes: number, onCome?: () => void) => Promise<T>,
  ): Promise<T> {
    return new Promise((ok) => {
      this.#waiting.push(() => {
        // Half at most: one that is lost is to hold up no other.
        const bytes = Math.min(wantedBytes, Math.ceil(this.#congestion.bytesMax / 2));
        this.#openBytes += bytes;
        const ended = (): void => {
          this.#openBytes -= bytes;
          this.#goOn();
        };
        ok(read(bytes, this.#congestion.time(bytes, this.#openBytes)).finally(ended));
      });
      this.#goOn();
    });
  }

  #goOn(): void {
    while (this.#waiting.length > 0 && this.#openBytes < this.#congestion.bytesMax)
      this.#waiting.shift()?.();
  }
}

const perLink = new WeakMap<Link, BatchRoom>();

/** The one of a link, made at the first use. */
export function batchRoomOf(link: Link): BatchRoom {
  return perLink.getOrInsertComputed(link, () => new BatchRoom());
}
