import { within } from '@plane3/link';

/** Ends the waits of reads when something has arrived. */
export class Arrivals {
  readonly #waits = new Set<() => void>();

  wake(): void {
    for (const f of this.#waits) f();
  }

  /** Until the next wake, so long at most. */
  async wait(ms: number): Promise<void> {
    await this.during(
      () => true,
      (woken) => within(ms, woken),
    );
  }

  /** `work` is given what resolves with the first wake at which `isIt` holds. */
  async during<T>(isIt: () => boolean, work: (woken: Promise<void>) => Promise<T>): Promise<T> {
    let wake = (): void => {};
    const woken = new Promise<void>((ok) => {
      wake = () => isIt() && ok();
    });
    this.#waits.add(wake);
    try {
      return await work(woken);
    } finally {
      this.#waits.delete(wake);
    }
  }
}
