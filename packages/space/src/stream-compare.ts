import {
  CAPABILITY_FIELD,
  type Capability,
  type StreamConfig,
  type StreamRole,
  type StreamSpec,
} from './streams.ts';

/** What creating or verifying one stream found. */
export type StreamReport = {
  readonly role: StreamRole;
  readonly name: string;
  readonly account: 'space' | 'vault';
  /** As found; none for a stream that is not there. */
  readonly replicas?: number;
  /** What this broker does not do although it was asked to; the stream serves without. */
  readonly lacks: readonly Capability[];
} & (
  | { readonly kind: 'created' | 'same' | 'repaired' }
  /** Read-only verification only. */
  | { readonly kind: 'missing' }
  /** It bears {@link RESTORING}. */
  | { readonly kind: 'unfinished' }
  /** It is gone beside others that have content: making it anew would hide a loss. */
  | { readonly kind: 'lost'; readonly beside: readonly string[] }
  | {
      readonly kind: 'mismatch';
      readonly differences: readonly Difference[];
      readonly detail: string;
    }
);

/** The incarnation of a stream until its restore is through. The next restore replaces it, so nobody may serve on it. */
export const RESTORING = 'restoring';

/** With one of these a stream acknowledges what it has not written, keeps it elsewhere, passes it on, or holds what nobody sent to it. */
export const UNSET_FIELDS = ['persist_mode', 'subject_transform', 'republish', 'sources'] as const;

export interface Difference {
  readonly field: keyof StreamConfig | (typeof UNSET_FIELDS)[number] | 'sealed';
  readonly want: unknown;
  readonly have: unknown;
}

/** No update takes it away. */
export const isForGood = ({ field, have }: Difference): boolean =>
  field === 'persist_mode' ||
  (have === true && ['sealed', 'deny_delete', 'deny_purge'].includes(field));
/** The way out of such a difference. */
export const MADE_ANEW =
  'only a stream that is made anew loses that: cotal backup DIR, then cotal restore DIR --older';

export interface Comparison {
  readonly differences: readonly Difference[];
  readonly lacks: readonly Capability[];
}

const CAPABILITIES = Object.entries(CAPABILITY_FIELD) as [Capability, keyof StreamConfig][];

/**
 * What a stream that is there is to have. More posts per subject, or more replicas, than it needs
 * are what an operator gave it: to take them back would delete posts, or the copy that outlives a disk.
 */
export function configBeside(
  { config }: StreamSpec,
  have: Readonly<Record<string, unknown>>,
): StreamConfig {
  const replicas = Math.max(config.num_replicas, Number(have['num_replicas'] ?? 1));
  const kept = Number(have['max_msgs_per_subject'] ?? 0);
  const { max_msgs_per_subject: needed } = config;
  // A bucket needs its one value a key, and what has no limit must have none.
  const isMore = needed > 1 && (kept > needed || kept === -1);
  return {
    ...config,
    num_replicas: replicas,
    max_msgs_per_subject: isMore ? kept : needed,
  };
}

/**
 * Field by field over what peers rely on. An older broker accepts a field that it does not know
 * and drops it: that is a lacking capability, not a difference.
 */
export function compareStream(
  spec: StreamSpec,
  have: Readonly<Record<string, unknown>>,
): Comparison {
  const differences: Difference[] = [];
  const lacks: Capability[] = [];
  for (const [field, want] of Object.entries(configBeside(spec, have)) as [
    keyof StreamConfig,
    unknown,
  ][]) {
    const found = have[field];
    if (sameValue(want, found)) continue;
    const capability = CAPABILITIES.find(([, f]) => f === field)?.[0];
    if (capability !== undefined) lacks.push(capability);
    else differences.push({ field, want, have: found ?? null });
  }
  for (const field of UNSET_FIELDS)
    if ((have[field] ?? 'default') !== 'default')
      differences.push({ field, want: null, have: have[field] });
  if (have['sealed'] === true) differences.push({ field: 'sealed', want: false, have: true });
  return { differences, lacks };
}

/** An absent flag is false, an absent number its zero. Order of subjects does not matter. */
function sameValue(want: unknown, have: unknown): boolean {
  if (Array.isArray(want)) {
    if (!Array.isArray(have) || have.length !== want.length) return false;
    return [...want].sort().join('\n') === [...have].sort().join('\n');
  }
  if (want === false) return have === false || have === undefined;
  if (want === 0) return have === 0 || have === undefined;
  return want === have;
}

/** Whether the space can serve on these reports; lacking capabilities do not count. */
export const isWhole = (reports: readonly StreamReport[]): boolean =>
  reports.every((r) => r.kind === 'created' || r.kind === 'same' || r.kind === 'repaired');
