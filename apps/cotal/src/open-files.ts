// Connections and the store share a broker's descriptors, and a file that it cannot open stops that stream (ADR 98).
import { readFileIfPresent } from '@plane3/space';

/** The broker's own default. */
const CONNECTIONS_MAX = 65_536;
/** Left to the store, and to connections that are being turned away. */
const KEPT_SHARE = 0.25;

/** For a broker that this process starts, which takes all that the hard limit allows. Only Linux tells that. */
export function connectionsMax(limits = readFileIfPresent('/proc/self/limits') ?? ''): number {
  const hard = /^Max open files +\d+ +(\d+)/m.exec(limits)?.[1] ?? Number.POSITIVE_INFINITY;
  return Math.min(CONNECTIONS_MAX, Math.floor(Number(hard) * (1 - KEPT_SHARE)));
}
