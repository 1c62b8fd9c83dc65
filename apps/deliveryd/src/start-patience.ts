import { setTimeout as sleep } from 'node:timers/promises';
import { isPlane3Error } from '@plane3/protocol';
import { IN_THE_WAY_MS_MAX } from './broker-watch.ts';
import type { Connections } from './connections.ts';
import { clock } from './host.ts';
import type { Logger } from './log.ts';
import { type Settings, sharesSpace } from './settings.ts';

/** Before that is begun anew which a broker that is there has not answered. */
export const AGAIN_MS = 1_000;
/** Before the lease, from the first failure to the last try. Half of what `cotal up` waits, so that it mostly hears what was not answered. */
const PATIENCE_MS = 10_000;

interface Starting {
  readonly connections: Pick<Connections, 'losses' | 'space' | 'vault' | 'lease'>;
  readonly settings: Pick<Settings, 'brokerGoneMs' | 'shard' | 'standby'>;
  readonly log: Logger;
}

/** So long a term that is not answered is begun anew, the first like any other: the lease's renewals show a broker that works. */
export const termPatienceMs = (settings: Starting['settings']): number =>
  sharesSpace(settings) ? IN_THE_WAY_MS_MAX : settings.brokerGoneMs;

/**
 * A part of a start, begun anew where a broker that is there has left a question unanswered: a start has some
 * hundred, and a busy disk holds one up for longer than it waits. Not after a lost connection, for that broker
 * may have lost what whoever starts the daemon has not looked at. Throws what the last try has thrown.
 * @param isHeldSince for a part under the lease: whether that has been held without a doubt
 */
export async function withPatience<T>(
  { connections, settings, log }: Starting,
  part: () => Promise<T>,
  isHeldSince?: () => boolean,
): Promise<T> {
  const { losses, space, vault, lease } = connections;
  let untilMs: number | undefined;
  const mayGoOn = () =>
    connections.losses === losses &&
    [space, vault, lease].every((l) => l.connected) &&
    isHeldSince?.() !== false;
  const patienceMs = isHeldSince === undefined ? PATIENCE_MS : termPatienceMs(settings);
  for (;;) {
    try {
      return await part();
    } catch (e) {
      const isUnanswered = isPlane3Error(e) && e.code === 'broker-unreachable';
      const nowMs = clock.monotonicMs();
      untilMs ??= nowMs + Math.min(patienceMs, settings.brokerGoneMs);
      if (!isUnanswered || !mayGoOn() || nowMs + AGAIN_MS >= untilMs) throw e;
      log.warn({ event: 'start.unanswered', component: 'daemon', reason: e.message }, 'begun anew');
      await sleep(AGAIN_MS, undefined, { ref: false });
      if (!mayGoOn()) throw e;
    }
  }
}
