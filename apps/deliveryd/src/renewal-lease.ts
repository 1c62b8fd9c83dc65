import { hostProbe } from '@plane3/broker';
import { type FencePort, LeaseRuntime, refusalError } from '@plane3/lease';
import { NatsLeaseRow } from '@plane3/lease/nats';
import type { Link } from '@plane3/link';
import { Plane3Error, refused, type SpaceNames } from '@plane3/protocol';
import { MANAGER_LEASE_FAMILY, newUid } from '@plane3/space';
import { clock, timers } from './host.ts';

const HOLDER = 'local.manager';
/** It writes files, not streams: there is nothing that a fence could refuse. */
const NO_FENCE: FencePort = {
  read: () => Promise.resolve(refused('missing')),
  write: () => Promise.resolve(refused('missing')),
};

/**
 * Exactly one owner of renewal a space: a lease of its own beside those of the daemons. Whoever does
 * not hold it stands by, and takes it over when the holder's row has ended.
 */
export class RenewalLease {
  readonly incarnation = newUid();
  readonly #link: Link;
  readonly #names: SpaceNames;
  #runtime: LeaseRuntime | undefined;
  /** Of the last `seek`, which may not have ended. */
  #latest: Promise<LeaseRuntime> | undefined;

  constructor(link: Link, names: SpaceNames) {
    this.#link = link;
    this.#names = names;
  }

  get held(): boolean {
    return this.#runtime?.trusted() ?? false;
  }

  /** Holds it afterwards, or says why not. */
  async seek(): Promise<Plane3Error | undefined> {
    if (this.held) return undefined;
    if (this.#runtime !== undefined)
      return new Plane3Error('lease-lost', { detail: `${MANAGER_LEASE_FAMILY}.0 is in doubt` });
    this.#latest = this.#make();
    const runtime = await this.#latest;
    const acquired = await runtime.acquire();
    if (acquired.kind === 'held') {
      this.#runtime = runtime;
      return undefined;
    }
    await runtime.release();
    return refusalError(acquired.refusal, `${MANAGER_LEASE_FAMILY}.0`);
  }

  /** Also ends a `seek` under way. */
  async release(): Promise<void> {
    await (await this.#latest)?.release();
    this.#runtime = undefined;
  }

  async #make(): Promise<LeaseRuntime> {
    const { lease: bucket } = this.#names.buckets;
    const runtime = new LeaseRuntime(
      {
        row: new NatsLeaseRow({
          link: this.#link,
          bucket,
          shard: 0,
          family: MANAGER_LEASE_FAMILY,
        }),
        fences: { inbox: NO_FENCE, dlv: NO_FENCE },
        hostProbe: await hostProbe(),
        host: { arm: () => {}, quiesce: () => Promise.resolve() },
        clock,
        timers,
      },
      { holder: HOLDER, incarnation: this.incarnation },
    );
    runtime.on((n) => {
      if (n.kind !== 'lost') return;
      this.#runtime = undefined;
      void runtime.release();
    });
    return runtime;
  }
}
