import { spaceToken } from './ids.ts';

/** Streams, buckets and durables of one space (wire contract section 4). S: space account, V: vault. */
export interface SpaceNames {
  readonly space: string;
  /** Sanitized routing token. */
  readonly token: string;
  /** `cotal.<token>`, without a trailing dot. */
  readonly prefix: string;
  readonly streams: {
    readonly chat: string;
    readonly dm: string;
    readonly task: string;
    readonly dlv: string;
    /** What members said of their hand-overs, for a daemon that did not hear it. */
    readonly acks: string;
    readonly timerRequests: string;
    readonly timers: string;
    readonly contracts: string;
    readonly inbox: string;
    readonly dead: string;
  };
  readonly buckets: {
    readonly presence: string;
    readonly channels: string;
    readonly members: string;
    readonly acl: string;
    readonly lease: string;
    readonly records: string;
    readonly state: string;
    readonly membership: string;
  };
  readonly durables: { readonly fanout: string; readonly timers: string };
}

export function spaceNames(space: string): SpaceNames {
  const s = spaceToken(space);
  return {
    space,
    token: s,
    prefix: `cotal.${s}`,
    streams: {
      chat: `CHAT_${s}`,
      dm: `DM_${s}`,
      task: `TASK_${s}`,
      dlv: `DLV_${s}`,
      acks: `DLV_ACK_${s}`,
      timerRequests: `EPT_REQ_${s}`,
      timers: `EPT_${s}`,
      contracts: `EPC_${s}`,
      inbox: `INBOX_${s}`,
      dead: `DEAD_${s}`,
    },
    buckets: {
      presence: `cotal_presence_${s}`,
      channels: `cotal_channels_${s}`,
      members: `cotal_members_${s}`,
      acl: `cotal_acl_${s}`,
      lease: `cotal_delivery_${s}`,
      records: `cotal_records_${s}`,
      state: `cotal_state_${s}`,
      membership: `cotal_membership_${s}`,
    },
    durables: { fanout: 'fanout', timers: `timerw_${s}` },
  };
}

/**
 * What one shard has for itself: a consumer of all posts, and a drawer of the state bucket, whose
 * name is the bucket's and one token more. Those of shard 0 are the space's own.
 */
export const shardNames = (names: SpaceNames, shard: number): SpaceNames =>
  shard === 0
    ? names
    : {
        ...names,
        buckets: { ...names.buckets, state: `${names.buckets.state}.shard_${shard}` },
        durables: { ...names.durables, fanout: `${names.durables.fanout}_${shard}` },
      };

/** The stream behind a bucket, or behind a drawer of it. */
export const bucketStream = (bucket: string): string => `KV_${bucket.split('.', 1)[0]}`;
/** The subject of a key of a bucket. */
export const bucketSubject = (bucket: string, key: string): string => `$KV.${bucket}.${key}`;
