import { setTimeout as sleep } from 'node:timers/promises';
import { ELECTED_WITHIN_MS, type Link } from '@plane3/link';
import type { Outcome } from '@plane3/protocol';

export const LOOK_EVERY_MS = 250;

export interface Time {
  nowMs(): number;
  sleep(ms: number): Promise<void>;
}

export const REAL_TIME: Time = { nowMs: () => performance.now(), sleep };

export async function onceLed<T>(
  look: () => Promise<Outcome<T>>,
  time = REAL_TIME,
  mayPass = (o: Outcome<T>): boolean => o.kind === 'unknown',
): Promise<Outcome<T>> {
  const untilMs = time.nowMs() + ELECTED_WITHIN_MS;
  for (;;) {
    const info = await look();
    if (!mayPass(info) || time.nowMs() >= untilMs) return info;
    await time.sleep(LOOK_EVERY_MS);
  }
}

/** Of a single broker: a busy disk holds up one answer for longer than it is waited for. */
const TRIES_MAX = 3;

async function onceAnswered<T>(link: Link, ask: () => Promise<Outcome<T>>): Promise<Outcome<T>> {
  for (let tries = 1; ; tries++) {
    const answer = await ask();
    if (answer.kind !== 'unknown' || !link.connected || tries === TRIES_MAX) return answer;
  }
}

/**
 * For what can be repeated. A cluster decides nothing during an election, nor while one of its brokers
 * takes up an account that it meets for the first time.
 */
export const onceReady = <T>(link: Link, ask: () => Promise<Outcome<T>>): Promise<Outcome<T>> =>
  link.isClustered ? onceLed(ask) : onceAnswered(link, ask);

/** The same for a first start: a new cluster has a leader before that knows all brokers, and rejects replicas until then. */
export const onceFormed = <T>(link: Link, ask: () => Promise<Outcome<T>>): Promise<Outcome<T>> =>
  link.isClustered ? onceLed(ask, REAL_TIME, isOfNewCluster) : onceAnswered(link, ask);

const isOfNewCluster = (o: Outcome<unknown>): boolean =>
  o.kind === 'unknown' || (o.kind === 'refused' && o.reason === 'rejected');
