import type { LifecycleKey } from '@plane3/protocol';
import type { FanOutPorts } from './api.ts';
import type { StoreLevels } from './store-levels.ts';

/**
 * Asks the store how full members are, one question at a time: after a start one post may be for a
 * thousand who were away for long, and nothing else would get through. The broker tells the number of
 * entries at no cost; their bytes have to be read. So a count waits for one read at most.
 */
export class Measuring {
  readonly #ports: Pick<FanOutPorts, 'store' | 'clock'>;
  readonly #levels: StoreLevels;
  readonly #toCount = new Set<LifecycleKey>();
  readonly #toRead = new Set<LifecycleKey>();
  #isBusy = false;

  constructor(ports: Pick<FanOutPorts, 'store' | 'clock'>, levels: StoreLevels) {
    this.#ports = ports;
    this.#levels = levels;
  }

  ask(member: LifecycleKey): void {
    this.#toCount.add(member);
    if (!this.#isBusy) void this.#work();
  }

  end(): void {
    this.#toCount.clear();
    this.#toRead.clear();
  }

  async #work(): Promise<void> {
    this.#isBusy = true;
    while (this.#toCount.size + this.#toRead.size > 0) {
      // Not those who come meanwhile, or nobody might ever be read.
      for (const member of [...this.#toCount])
        if (this.#toCount.has(member)) await this.#count(member);
      const [next] = this.#toRead;
      if (next !== undefined) await this.#read(next);
    }
    this.#isBusy = false;
  }

  async #count(member: LifecycleKey): Promise<void> {
    const { store, clock } = this.#ports;
    const before = this.#levels.levelOf(member);
    const counted = await store.levels(member);
    if (!this.#toCount.delete(member)) return;
    const nowMs = clock.monotonicMs();
    if (counted.kind === 'done') {
      const entries = counted.value.entries.get(member) ?? 0;
      if (this.#levels.counted(member, entries, before, nowMs) === 'read') this.#toRead.add(member);
    } else this.#levels.measured(member, undefined, before, nowMs);
  }

  async #read(member: LifecycleKey): Promise<void> {
    const { store, clock } = this.#ports;
    const before = this.#levels.levelOf(member);
    const read = { entries: 0, bytes: 0, heaviestBytes: 0 };
    const scanned = await store.scan({ member }, ({ bytes }) => {
      read.entries++;
      read.bytes += bytes;
      read.heaviestBytes = Math.max(read.heaviestBytes, bytes);
      return this.#toRead.has(member);
    });
    if (!this.#toRead.delete(member)) return;
    const known = scanned.kind === 'done' ? read : undefined;
    this.#levels.measured(member, known, before, clock.monotonicMs());
  }
}
