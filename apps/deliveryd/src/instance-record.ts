import { publishContracts } from '@plane3/endpoint/nats';
import { Bucket, JetStreamApi } from '@plane3/link';
import { done, type Outcome, parseJson, refused, type SpaceNames, unknown } from '@plane3/protocol';
import type { Connections } from './connections.ts';
import type { Logger } from './log.ts';

/** A lost answer is settled by reading back; more rounds than this are no such thing. */
const ATTEMPTS_MAX = 4;

/**
 * Writes down who serves, before it answers anybody (wire contract section 4): `.spec` says once
 * what the instance is, `.status` under which epoch it answers. The epoch only ever advances, by
 * compare-and-set: an instance that finds a later one of its own has no business serving.
 */
export async function recordInstance(
  p: {
    readonly names: SpaceNames;
    readonly connections: Pick<Connections, 'vault' | 'vaultWrites'>;
    readonly incarnation: string;
    /** A whole number; every reply of the term names it. */
    readonly epoch: string;
  },
  /** Public half of the key that signs frames. */
  serveKey: string | undefined,
  sinceMs: number,
): Promise<Outcome<void>> {
  const { incarnation: instanceId, epoch, connections, names } = p;
  const bucket = new Bucket(connections.vault, connections.vaultWrites, names.buckets.records);
  const key = `svc.delivery.${instanceId}`;
  const spec = { v: 1, endpoint: 'delivery', instanceId, protocol: { v: 1 }, serveKey };
  const made = await bucket.put(`${key}.spec`, bytesOf(spec), 0);
  if (made.kind === 'unknown') return made;
  if (made.kind === 'refused' && made.reason !== 'wrong-sequence') return made;
  const status = bytesOf({ v: 1, epoch, since: sinceMs });
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const now = await bucket.get(`${key}.status`);
    if (now.kind !== 'done') return now;
    const recorded = now.value === undefined ? -1 : epochOf(now.value.value);
    // By a write whose answer was lost, or by a try of this term that failed later.
    if (recorded === Number(epoch)) return done(undefined);
    if (recorded > Number(epoch)) return refused('superseded', `epoch ${recorded} is recorded`);
    const put = await bucket.put(`${key}.status`, status, now.value?.revision ?? 0);
    if (put.kind === 'done') return done(undefined);
    if (put.kind === 'refused' && put.reason !== 'wrong-sequence') return put;
  }
  return unknown('the record is not taken, or keeps changing');
}

const bytesOf = (value: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(value));

/** What is no record counts as none: only the daemon may write here. */
function epochOf(body: Uint8Array): number {
  const json = parseJson(body);
  const { epoch } = (json.ok ? (json.value ?? {}) : {}) as { epoch?: unknown };
  const n = typeof epoch === 'string' ? Number(epoch) : Number.NaN;
  return Number.isSafeInteger(n) ? n : -1;
}

/** Descriptive only: a missing artifact hinders nobody who asks `describe`. */
export async function tellContracts(p: {
  readonly names: SpaceNames;
  readonly connections: Pick<Connections, 'space' | 'spaceWrites'>;
  readonly log: Logger;
}): Promise<void> {
  const { connections, names, log } = p;
  const api = new JetStreamApi(connections.space);
  const contracts = await publishContracts({ api, publisher: connections.spaceWrites, names });
  if (contracts.kind !== 'done')
    log.warn({ event: 'contracts.unpublished', component: 'endpoint', contracts }, 'not published');
}
