import { JetStreamApi, type Link } from '@plane3/link';
import { bucketStream, done, Plane3Error, type SpaceNames } from '@plane3/protocol';
import {
  compareStream,
  type Difference,
  deliverySpecs,
  type StreamReport,
  type StreamSpec,
  streamSpecs,
} from '@plane3/space';
import { requireWhole, verifyStreams } from '@plane3/space/nats';
import type { Connections } from './connections.ts';
import type { Logger } from './log.ts';
import { denied } from './must.ts';
import { StreamsWatch } from './streams-watch.ts';

/** Nobody pulls from it, so the broker removes it after that. */
const PROBE_LIVES_NS = 1e9;

interface StreamsAtStart {
  readonly isReplicated: boolean;
}

/** Every stream is there with the settings that peers and the promise rely on, or a refusal. */
export async function requireStreams(c: Connections, names: SpaceNames): Promise<StreamsAtStart> {
  const specs = streamSpecs(names);
  /** The one broker of such a stream can be killed unnoticed, and bring back what was taken back (ADR 74). */
  let lone: string | undefined;
  for (const account of ['space', 'vault'] as const) {
    const own = deliverySpecs(specs, account);
    const reports = await verifyStreams(c[account], own);
    if (reports.kind === 'unknown')
      throw new Plane3Error('broker-unreachable', { detail: reports.cause });
    if (reports.kind === 'refused') throw denied(reports.detail);
    const isGone = (r: { readonly kind: string }): boolean =>
      r.kind === 'missing' || r.kind === 'lost';
    if (reports.value.some((r) => isGone(r) && r.name === names.streams.inbox))
      await refuseLostStore(c, names);
    if (reports.value.some(isReplicated))
      (account === 'space' ? c.spaceWrites : c.vaultWrites).inTurns();
    requireWhole(reports.value.map(withoutChoices));
    lone ??= reports.value.find((r) => !isReplicated(r))?.name;
  }
  if (lone !== undefined && (await isStoreClustered(c.space, names)))
    throw new Plane3Error('lone-replica', { detail: lone });
  return { isReplicated: lone === undefined };
}

/** Of the same streams, by the same rules. */
export function watchStreams(
  c: Connections,
  names: SpaceNames,
  atStart: StreamsAtStart,
  log: Logger,
): StreamsWatch {
  const all = streamSpecs(names);
  return new StreamsWatch({
    specs: [...deliverySpecs(all, 'vault'), ...deliverySpecs(all, 'space')],
    changesOf: async (spec) => {
      const link = c[spec.account];
      // Unlike the look of a start this takes no answer from a stream without a leader.
      const info = await new JetStreamApi(link).streamInfo(spec.config.name);
      if (info.kind === 'unknown') return link.connected ? info : undefined;
      if (info.kind === 'refused')
        return info.reason === 'not-found' ? done(['missing']) : undefined;
      return done(changedFields(spec, { ...info.value.config }, atStart));
    },
    onChanged: (text) => log.error({ event: 'store.changed', component: 'store' }, text),
  });
}

/** Those for which a start would refuse the stream. */
export function changedFields(
  spec: StreamSpec,
  config: Readonly<Record<string, unknown>>,
  atStart: StreamsAtStart,
): string[] {
  const { differences } = compareStream(spec, config);
  const fields = differences.filter((d) => !isChosen(spec, d)).map((d) => d.field);
  const isLone = atStart.isReplicated && config['num_replicas'] === 1;
  return isLone ? [...fields, 'num_replicas'] : fields;
}

/**
 * A single broker may name a cluster in its greeting and in what it says of a stream. Only a real one
 * says where a consumer lies.
 */
async function isStoreClustered(link: Link, names: SpaceNames): Promise<boolean> {
  if (!link.isClustered) return false;
  const api = new JetStreamApi(link);
  const name = `probe_${crypto.randomUUID().replaceAll('-', '')}`;
  const made = await api.consumerCreate(names.streams.chat, {
    name,
    deliver_policy: 'new',
    ack_policy: 'none',
    inactive_threshold: PROBE_LIVES_NS,
    mem_storage: true,
  });
  if (made.kind === 'unknown') throw new Plane3Error('broker-unreachable', { detail: made.cause });
  if (made.kind === 'refused') throw denied(made.detail);
  return made.value.cluster !== undefined;
}

/**
 * A member store that is gone while the registry names members was lost, not never made: another
 * one in its place would look as if nothing had ever waited (I36).
 */
async function refuseLostStore(c: Connections, names: SpaceNames): Promise<void> {
  const registry = await new JetStreamApi(c.vault).streamInfo(bucketStream(names.buckets.members));
  const rows = registry.kind === 'done' ? registry.value.state.messages : 0;
  if (rows === 0) return;
  throw new Plane3Error('stream-missing', {
    detail: `the store ${names.streams.inbox} is missing, the registry has ${rows} memberships`,
    help: 'bring its folder back, or the last backup: cotal restore DIR',
  });
}

const isReplicated = (r: StreamReport): boolean => (r.replicas ?? 1) > 1;

/**
 * Lease time is the mesh's own choice, which the lease package checks itself, and so is how long posts are
 * kept. What else lies in the vault would expire without a word to anybody (I12).
 */
const CHOSEN: readonly string[] = ['max_age', 'duplicate_window'];

const isChosen = (
  { account, role }: Pick<StreamSpec, 'account' | 'role'>,
  d: Difference,
): boolean => (account === 'space' || role === 'lease') && CHOSEN.includes(d.field);

function withoutChoices(r: StreamReport): StreamReport {
  if (r.kind !== 'mismatch') return r;
  const differences = r.differences.filter((d) => !isChosen(r, d));
  return differences.length === 0 ? { ...r, kind: 'same' } : { ...r, differences };
}
