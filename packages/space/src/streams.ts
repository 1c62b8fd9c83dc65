import {
  bucketStream,
  Plane3Error,
  PRESENCE_TTL_MS,
  type SpaceNames,
  TIMER_AGE_MS_MAX,
} from '@plane3/protocol';
import { LEASE_TTL_MS_DEFAULT, LEASE_TTL_MS_MIN } from './layout.ts';

/**
 * The streams and buckets of a space as data (wire contract section 4). Fields are those of the
 * broker's stream configuration; durations are nanoseconds there.
 */
export interface StreamConfig {
  readonly name: string;
  readonly subjects: readonly string[];
  readonly retention: 'limits' | 'workqueue';
  readonly storage: 'file';
  readonly discard: 'old' | 'new';
  readonly discard_new_per_subject?: true;
  readonly num_replicas: number;
  readonly max_age: number;
  readonly max_msgs: number;
  readonly max_bytes: number;
  readonly max_msgs_per_subject: number;
  readonly max_msg_size?: number;
  readonly no_ack?: true;
  readonly max_consumers: number;
  readonly duplicate_window: number;
  readonly allow_direct: boolean;
  readonly allow_rollup_hdrs: boolean;
  readonly deny_delete: boolean;
  readonly deny_purge: boolean;
  readonly allow_msg_ttl?: true;
  readonly subject_delete_marker_ttl?: 0;
  readonly allow_msg_schedules?: true;
  readonly allow_atomic?: true;
}

/** What a broker may lack; delivery serves without any of them. */
export type Capability = 'message-ttl' | 'schedules' | 'atomic-batch';

export const CAPABILITY_FIELD: Readonly<Record<Capability, keyof StreamConfig>> = {
  'message-ttl': 'allow_msg_ttl',
  schedules: 'allow_msg_schedules',
  'atomic-batch': 'allow_atomic',
};

export type StreamRole =
  | 'chat'
  | 'dm'
  | 'task'
  | 'dlv'
  | 'acks'
  | 'timer-requests'
  | 'timers'
  | 'contracts'
  | 'presence'
  | 'channels-display'
  | 'lease-display'
  | 'membership-feed'
  | 'inbox'
  | 'dead'
  | 'channels'
  | 'members'
  | 'acl'
  | 'lease'
  | 'records'
  | 'state';

export const TIMER_ROLES: readonly StreamRole[] = ['timer-requests', 'timers'];

export interface StreamSpec {
  readonly role: StreamRole;
  readonly account: 'space' | 'vault';
  readonly config: StreamConfig;
  /**
   * Holds what cannot be made again. If one of these is missing beside another that has content,
   * the store was lost: refused, not recreated.
   */
  readonly truth: boolean;
}

export interface StreamSettings {
  /** 1 on one machine, 3 on a cluster. */
  readonly replicas?: number;
  readonly leaseTtlMs?: number;
}

/**
 * Brokers from 2.15 on cap a stream at 1,000 consumers while showing -1, so the number is written
 * down wherever each member may hold one.
 */
export const CONSUMERS_MAX = 100_000;
/** A frame is larger than its post, and may pass the limit of posts where `max_payload` was raised since `cotal up`. */
const FRAME_BYTES_MORE = 1 << 20;
/** A request, a schedule and a fire are four small fields and some headers. All that is stored is read at each comparison. */
const TIMER_MESSAGE_BYTES_MAX = 8 << 10;
const CHAT_POSTS_PER_SENDER_MAX = 1_000;
/** A copy that was answered longer ago has expired, whatever the ack wait is. */
const ACK_AGE_MS_MAX = 3 * 3_600_000;
/** Some 60,000. In bytes, since members write the subjects, and the broker has each in memory. */
const ACKS_BYTES_MAX = 8 << 20;
/** A hundred times those of one release. Nothing can be purged there, and agents can have junk stored (ADR 151). */
const CONTRACTS_BYTES_MAX = 4 << 20;
const TIMER_REQUEST_AGE_MS_MAX = 86_400_000;
const DUPLICATE_WINDOW_MS = 120_000;

const NS_PER_MS = 1_000_000;

/** Every stream and bucket of both accounts, in the order in which they are made. */
export function streamSpecs(names: SpaceNames, settings: StreamSettings = {}): StreamSpec[] {
  const replicas = settings.replicas ?? 1;
  const leaseTtlMs = settings.leaseTtlMs ?? LEASE_TTL_MS_DEFAULT;
  if (leaseTtlMs < LEASE_TTL_MS_MIN)
    throw new Plane3Error('settings-invalid', {
      detail: `a lease TTL of ${leaseTtlMs} ms is below ${LEASE_TTL_MS_MIN} ms`,
    });
  return [...spaceSpecs(names, replicas, leaseTtlMs), ...vaultSpecs(names, replicas, leaseTtlMs)];
}

/**
 * A stream of the agents' account takes no more than an agent can send: they can have far larger messages of the broker's
 * aimed at any subject (ADR 80).
 */
export function withSizeLimit(spec: StreamSpec, payloadBytesMax: number): StreamSpec {
  if (spec.account !== 'space') return spec;
  const usual = spec.role === 'dlv' ? payloadBytesMax + FRAME_BYTES_MORE : payloadBytesMax;
  const bytes = TIMER_ROLES.includes(spec.role) ? TIMER_MESSAGE_BYTES_MAX : usual;
  return { ...spec, config: { ...spec.config, max_msg_size: bytes } };
}

export function streamSpec(specs: readonly StreamSpec[], role: StreamRole): StreamSpec {
  const found = specs.find((s) => s.role === role);
  if (found === undefined) throw new Plane3Error('defect', { detail: `no stream for ${role}` });
  return found;
}

/**
 * What the daemon cannot serve without and may look at with its own credentials. Without the streams
 * of timers only the schedule writer stands still, and says so.
 */
const DELIVERY_ROLES: ReadonlySet<StreamRole> = new Set<StreamRole>([
  'chat',
  'dlv',
  'contracts',
  'presence',
  'channels-display',
  'lease-display',
  'inbox',
  'dead',
  'acl',
  'channels',
  'members',
  'lease',
  'records',
  'state',
]);

export const deliverySpecs = (
  specs: readonly StreamSpec[],
  account: 'space' | 'vault',
): StreamSpec[] => specs.filter((s) => s.account === account && DELIVERY_ROLES.has(s.role));

function spaceSpecs(names: SpaceNames, replicas: number, leaseTtlMs: number): StreamSpec[] {
  const { streams, buckets, prefix: P } = names;
  const make = (role: StreamRole, config: StreamConfig): StreamSpec => ({
    role,
    account: 'space',
    config: { ...config, num_replicas: replicas },
    truth: false,
  });
  return [
    make('chat', {
      ...base(streams.chat, [`${P}.chat.>`]),
      max_msgs_per_subject: CHAT_POSTS_PER_SENDER_MAX,
      allow_direct: true,
      max_consumers: CONSUMERS_MAX,
    }),
    make('dm', { ...base(streams.dm, [`${P}.inst.>`]), max_consumers: CONSUMERS_MAX }),
    make('task', { ...base(streams.task, [`${P}.svc.>`]), retention: 'workqueue' }),
    // No age and no per-subject limit: the fence must stay, and a copy that a limit drops would
    // look like one that was taken.
    make('dlv', {
      ...base(streams.dlv, [`${P}.dlv.>`]),
      max_consumers: CONSUMERS_MAX,
      allow_msg_ttl: true,
      // Only where it pays: an agent can have batches of its own begun here (ADR 100).
      ...(replicas > 1 ? { allow_atomic: true } : {}),
    }),
    // A durable's floor also moves over what is refused, or confirmed by somebody else, and no daemon
    // may be there to hear which it was (ADR 36). The durable answers an ack, not this stream.
    make('acks', {
      ...base(streams.acks, [`$JS.ACK.${streams.dlv}.>`]),
      ...aged(ACK_AGE_MS_MAX),
      max_bytes: ACKS_BYTES_MAX,
      no_ack: true,
    }),
    make('timer-requests', {
      ...base(streams.timerRequests, [`${P}.ept.*.*.*.*.schedule`]),
      ...aged(TIMER_REQUEST_AGE_MS_MAX),
    }),
    // The broker turns roll-ups on with schedules, so they are asked for: the read-back is exact.
    make('timers', {
      ...base(streams.timers, [`${P}.ept.*.*.*.*.armed`, `${P}.ept.*.*.*.*.fire`]),
      ...aged(TIMER_AGE_MS_MAX),
      allow_rollup_hdrs: true,
      allow_msg_schedules: true,
    }),
    // Create-only is the broker's doing: a second artifact on a subject is refused.
    make('contracts', {
      ...base(streams.contracts, [`${P}.epc.*`]),
      max_msgs_per_subject: 1,
      max_bytes: CONTRACTS_BYTES_MAX,
      discard: 'new',
      discard_new_per_subject: true,
      deny_delete: true,
      deny_purge: true,
    }),
    make('presence', {
      ...bucket(buckets.presence),
      ...aged(PRESENCE_TTL_MS),
      max_consumers: CONSUMERS_MAX,
    }),
    make('channels-display', { ...bucket(buckets.channels), max_consumers: CONSUMERS_MAX }),
    make('lease-display', { ...bucket(buckets.lease), ...aged(leaseTtlMs) }),
    make('membership-feed', bucket(buckets.membership)),
  ];
}

function vaultSpecs(names: SpaceNames, replicas: number, leaseTtlMs: number): StreamSpec[] {
  const { streams, buckets, prefix: P } = names;
  const make = (role: StreamRole, config: StreamConfig, truth = false): StreamSpec => ({
    role,
    account: 'vault',
    config: { ...config, num_replicas: replicas },
    truth,
  });
  return [
    make('channels', unpurgeable(buckets.channels)),
    // What is left of ended memberships expires.
    make('members', { ...unpurgeable(buckets.members), allow_msg_ttl: true }, true),
    // No age: the broker would drop unread entries in silence, and with them the fence and the
    // cursor. Full means full: writing is refused, nothing unread is dropped.
    make(
      'inbox',
      {
        ...base(streams.inbox, [`${P}.dinbox.>`]),
        discard: 'new',
        max_msg_size: -1, // a copy that it refuses for its size is given up
        allow_direct: true,
        allow_msg_ttl: true,
        allow_atomic: true,
      },
      true,
    ),
    make(
      'dead',
      { ...base(streams.dead, [`${P}.dead.>`]), discard: 'new', allow_direct: true },
      true,
    ),
    // A broker may keep a row for as long as its marker would last.
    make('lease', {
      ...bucket(buckets.lease),
      ...aged(leaseTtlMs),
      subject_delete_marker_ttl: 0,
    }),
    make('records', unpurgeable(buckets.records)),
    // Has the only note of each gap. Receipts are kept for a day by a TTL of their own.
    make('state', { ...unpurgeable(buckets.state), allow_msg_ttl: true }, true),
    // The rows of the retired expire. Made behind the other truths: somebody can add an agent as soon
    // as it is there, and what is missing beside it then counts as lost.
    make('acl', { ...unpurgeable(buckets.acl), allow_msg_ttl: true }, true),
  ];
}

/**
 * No roll-ups anywhere unless said: whoever may publish one subject of a stream could clear the
 * whole of it by a header.
 */
function base(name: string, subjects: readonly string[]): StreamConfig {
  return {
    name,
    subjects,
    retention: 'limits',
    storage: 'file',
    discard: 'old',
    num_replicas: 1,
    max_age: 0,
    max_msgs: -1,
    max_bytes: -1,
    max_msgs_per_subject: -1,
    max_consumers: -1,
    duplicate_window: DUPLICATE_WINDOW_MS * NS_PER_MS,
    allow_direct: false,
    allow_rollup_hdrs: false,
    deny_delete: false,
    deny_purge: false,
  };
}

/** A bucket is the stream `KV_<bucket>` on `$KV.<bucket>.>` with one value a key. */
function bucket(name: string): StreamConfig {
  return {
    ...base(bucketStream(name), [`$KV.${name}.>`]),
    discard: 'new',
    max_msgs_per_subject: 1,
    deny_delete: true,
  };
}

/** A purge leaves the age and the last sequence of a bucket, by which a loss would be noticed (ADR 49). */
const unpurgeable = (name: string): StreamConfig => ({ ...bucket(name), deny_purge: true });

/** The broker refuses a duplicate window longer than the age. */
const aged = (ageMs: number): Pick<StreamConfig, 'max_age' | 'duplicate_window'> => ({
  max_age: ageMs * NS_PER_MS,
  duplicate_window: Math.min(DUPLICATE_WINDOW_MS, ageMs) * NS_PER_MS,
});
