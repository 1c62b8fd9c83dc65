import { CongestionWindow, Fifo } from '@plane3/protocol';
import type { Link } from './link.ts';
import { AnswerOrder } from './replies.ts';

/** A broker cuts off a connection for which 64 MiB wait. */
const OPEN_BYTES_MAX = 32 << 20;

/** Lets the batched reads of one connection ask for no more than it brings in time, in the order of asking. */
export class BatchRoom {
  readonly order = new AnswerOrder();
  /** Wide at first: most reads bring far less than they ask for, and one that is lost is to hold up no other. */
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
        const bytes = Math.min(wantedBytes, this.#congestion.bytesMax);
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
  const room = perLink.get(link) ?? new BatchRoom();
  perLink.set(link, room);
  return room;
}
