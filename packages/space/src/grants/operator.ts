import {
  bucketStream,
  bucketSubject,
  CHANNEL_DEFAULTS_KEY,
  checkpointSpecKey,
  checkpointStatusKey,
  fireDurable,
  handOverFilter,
  inboxCursorFilter,
  type Lifecycle,
  type SpaceNames,
} from '@plane3/protocol';
import { type StreamConfig, type StreamRole, streamSpecs } from '../streams.ts';
import {
  accountInfo,
  bucketRead,
  bucketView,
  commands,
  consume,
  consumerCreate,
  consumerDelete,
  consumerInfo,
  consumerRewind,
  consumerStepDown,
  type GrantLine,
  leaderRead,
  ownInbox,
  pub,
  purge,
  streamInfo,
  streamNames,
} from './lines.ts';

/** Commands of an operator (wire contract section 6). */
export const OPERATOR_COMMANDS = [
  'describe',
  'health',
  'status',
  'pending',
  'explain',
  'members',
  'dead-letters',
  'dead-letter-retry',
  'dead-letter-drop',
  'release',
  'hold',
  'resume',
  'drain',
  'settled',
] as const;

/** Commands of host profiles: standing credentials and eviction. */
export const HOST_COMMANDS = [
  'describe',
  'health',
  'reload-creds',
  'store-identity',
  'evict-principal',
  'principal-liveness',
] as const;

const streamsOf = (names: SpaceNames, account: 'space' | 'vault'): string[] =>
  streamSpecs(names)
    .filter((s) => s.account === account)
    .map((s) => s.config.name);

const infoOfAll = (names: SpaceNames, account: 'space' | 'vault'): GrantLine[] =>
  streamsOf(names, account).map((s) => streamInfo(s, 'sees whether the space is whole'));

export function operatorLines(names: SpaceNames, who: Lifecycle, userKey: string): GrantLine[] {
  const { streams } = names;
  return [
    ownInbox(userKey),
    ...commands(names.prefix, who, OPERATOR_COMMANDS, 'operator'),
    ...infoOfAll(names, 'space'),
    accountInfo,
    streamNames,
    purge(streams.dlv, 'retracts when rights narrow, also with a dead daemon'),
    leaderRead(streams.timerRequests, 'lists timer requests'),
    leaderRead(streams.timers, 'lists armed timers'),
    leaderRead(bucketStream(names.buckets.presence), 'reads presence from the leader'),
    ...bucketView(names.buckets.presence, 'presence'),
  ];
}

/** Rights and channel configuration; of the member store it sees counts, never content. */
export function operatorVaultLines(names: SpaceNames, userKey: string): GrantLine[] {
  const { buckets } = names;
  const view = (bucket: string, what: string): GrantLine[] => [
    leaderRead(bucketStream(bucket), `reads ${what} from the leader`),
    ...bucketView(bucket, what),
  ];
  return [
    ownInbox(userKey),
    pub(bucketSubject(buckets.acl, '*.*.*'), 'writes rights'),
    pub(bucketSubject(buckets.channels, '>'), 'writes channel configuration'),
    ...infoOfAll(names, 'vault'),
    accountInfo,
    streamNames,
    ...view(buckets.acl, 'rights'),
    ...view(buckets.channels, 'channel configuration'),
    ...view(buckets.members, 'memberships'),
    ...view(buckets.lease, 'the lease'),
    ...view(buckets.records, 'records'),
    ...view(buckets.state, 'the state of the daemon'),
  ];
}

/** Makes the streams of one account and repairs them; it cannot delete any. */
const makesStreams = (names: SpaceNames, account: 'space' | 'vault'): GrantLine[] =>
  streamsOf(names, account).flatMap((s) => [
    pub(`$JS.API.STREAM.CREATE.${s}`, 'makes it'),
    pub(`$JS.API.STREAM.UPDATE.${s}`, 'repairs it'),
    streamInfo(s, 'reads it back'),
  ]);

/** Has too few tokens for the subject of any post. */
export const noPostFilter = ({ prefix }: SpaceNames): string => `${prefix}.chat.none`;

export function provisionerLines(names: SpaceNames, userKey: string): GrantLine[] {
  const { prefix: P, streams, buckets } = names;
  return [
    ownInbox(userKey),
    streamNames,
    ...makesStreams(names, 'space'),
    pub(bucketSubject(buckets.channels, CHANNEL_DEFAULTS_KEY), 'display copy of the defaults'),
    leaderRead(bucketStream(buckets.channels), 'never overwrites the defaults'),
    consumerCreate(streams.dlv, '*', handOverFilter(P), 'makes the durable of a member'),
    consumerInfo(streams.dlv, '*', 'reads it back'),
    consumerCreate(streams.dm, '*', `${P}.inst.*.*.*.*`, 'makes the durable of a principal'),
    consumerInfo(streams.dm, '*', 'reads it back'),
    consumerCreate(streams.task, '*', `${P}.svc.*.*.*`, 'makes the durable of a role'),
    consumerInfo(streams.task, '*', 'reads it back'),
    ...[streams.dm, streams.task].map(consumerRewind),
    consumerCreate(streams.chat, '*', noPostFilter(names), 'makes the stand-in of a hidden read'),
  ];
}

const listsConsumers = (stream: string, why: string): GrantLine[] => [
  pub(`$JS.API.CONSUMER.LIST.${stream}`, why),
  pub(`$JS.API.CONSUMER.NAMES.${stream}`, 'where one spoils that list'),
];

const endsStrays = (stream: string): GrantLine[] => [
  ...listsConsumers(stream, 'finds followers that outlive their makers'),
  consumerInfo(stream, '*', 'finds that one'),
  consumerDelete(stream, '*', 'ends them'),
];

export function provisionerVaultLines(names: SpaceNames, userKey: string): GrantLine[] {
  const { channels } = names.buckets;
  return [
    ownInbox(userKey),
    streamNames,
    ...makesStreams(names, 'vault'),
    pub(bucketSubject(channels, CHANNEL_DEFAULTS_KEY), 'defaults of a new space'),
    leaderRead(bucketStream(channels), 'never overwrites the defaults'),
    ...endsStrays(bucketStream(channels)),
  ];
}

/**
 * Streams whose content a backup holds, in the order in which they are put back. Not what is made anew
 * or means nothing later; the lease only for its revisions, which fences of the stores refer to.
 */
export const KEPT_ROLES: Readonly<Record<'space' | 'vault', readonly StreamRole[]>> = {
  vault: ['acl', 'members', 'inbox', 'dead', 'state', 'channels', 'records', 'lease'],
  space: ['dm', 'task', 'timer-requests', 'timers', 'contracts', 'channels-display', 'chat'],
};

/** Buckets of the vault that may never stand still: what is written during their copy is kept beside it. */
export const REPLAYED_ROLES: readonly StreamRole[] = ['state', 'records'];

/** What agents and endpoints write to. While it is restored it takes nothing: the next restore may replace it. */
export const CLOSED_ROLES: readonly StreamRole[] = [
  'dm',
  'task',
  'timer-requests',
  'contracts',
  'chat',
];

const replayed = (names: SpaceNames): StreamConfig[] =>
  streamSpecs(names).flatMap((s) => (REPLAYED_ROLES.includes(s.role) ? [s.config] : []));

const keptStreams = (names: SpaceNames, account: 'space' | 'vault'): string[] =>
  streamSpecs(names)
    .filter((s) => s.account === account && KEPT_ROLES[account].includes(s.role))
    .map((s) => s.config.name);

/** Copies whole streams out: every content of the account. */
export const backupLines = (
  names: SpaceNames,
  account: 'space' | 'vault',
  userKey: string,
): GrantLine[] => [
  ownInbox(userKey),
  streamNames,
  ...keptStreams(names, account).flatMap((s) => [
    streamInfo(s, 'looks at what it copies'),
    pub(`$JS.API.STREAM.SNAPSHOT.${s}`, 'copies it out'),
    pub(`$JS.SNAPSHOT.ACK.${s}.>`, 'takes a piece of the copy'),
  ]),
  ...(account === 'vault'
    ? [
        leaderRead(names.streams.inbox, 'reads how far posts were copied'),
        ...replayed(names).map((s) =>
          leaderRead(s.name, 'reads the rows that were written meanwhile'),
        ),
      ]
    : []),
];

/** Puts whole streams in the place of those that are there. */
export const restorerLines = (
  names: SpaceNames,
  account: 'space' | 'vault',
  userKey: string,
): GrantLine[] => [
  ownInbox(userKey),
  streamNames,
  ...keptStreams(names, account).flatMap((s) => [
    streamInfo(s, 'proves what is there afterwards'),
    pub(`$JS.API.STREAM.DELETE.${s}`, 'makes room for the copy'),
    pub(`$JS.API.STREAM.RESTORE.${s}`, 'puts it back'),
    pub(`$JS.SNAPSHOT.RESTORE.${s}.*`, 'sends a piece of the copy'),
  ]),
  ...(account === 'vault'
    ? [
        leaderRead(names.streams.inbox, 'reads how far posts were copied'),
        pub(inboxCursorFilter(names.prefix), 'puts back a cursor that the copy lacks'),
        pub(`$JS.API.STREAM.UPDATE.${names.streams.inbox}`, 'marks it as finished'),
        ...replayed(names).flatMap(({ name, subjects }) => [
          ...subjects.map((s) => pub(s, 'puts back the rows that were written during the copy')),
          pub(`$JS.API.STREAM.UPDATE.${name}`, 'marks it as finished'),
        ]),
      ]
    : [
        ...streamSpecs(names)
          .filter((s) => CLOSED_ROLES.includes(s.role))
          .map((s) => pub(`$JS.API.STREAM.UPDATE.${s.config.name}`, 'marks it as finished')),
        streamInfo(names.streams.dlv, 'looks whether it is there'),
        pub(`$JS.API.STREAM.DELETE.${names.streams.dlv}`, 'ends hand-overs of another time'),
      ]),
];

export function deprovisionerLines(names: SpaceNames, userKey: string): GrantLine[] {
  const { streams, buckets } = names;
  return [
    ownInbox(userKey),
    purge(streams.dlv, 'takes the hand-overs of a retired member away'),
    streamNames,
    streamInfo(streams.dlv, 'reads back that they are gone'),
    streamInfo(streams.dm, 'sees up to where direct messages are owed to no later lifecycle'),
    purge(streams.dm, 'takes the direct messages to a retired principal away'),
    ...[streams.dlv, streams.dm].flatMap((s) => [
      ...listsConsumers(s, 'finds who has many pulls waiting'),
      consumerInfo(s, '*', 'looks before it deletes'),
      consumerDelete(s, '*', 'deletes the durable of a retired member'),
    ]),
    ...listsConsumers(streams.task, 'finds a role that has many pulls waiting'),
    consumerDelete(streams.task, '*', 'ends the pulls that wait at the durable of a role'),
    consumerInfo(streams.chat, '*', 'looks before it deletes'),
    ...listsConsumers(streams.chat, 'finds a history that goes round in a circle'),
    consumerDelete(streams.chat, '*', 'ends history reads when rights change'),
    ...[buckets.presence, buckets.channels].map(bucketStream).flatMap(endsStrays),
    ...[streams.timerRequests, streams.timers].flatMap((s) => [
      pub(`$JS.API.CONSUMER.LIST.${s}`, 'finds a walk whose broker is away'),
      consumerDelete(s, '*', 'ends it, for it fails every backup'),
    ]),
  ];
}

/** Other consumers are made anew by whoever misses their messages. */
export const streamsWithDurables = ({ streams: s }: SpaceNames): string[] => [
  s.chat,
  s.dlv,
  s.dm,
  s.task,
  s.timerRequests,
  s.timers,
];

export const durableMoverLines = (names: SpaceNames, userKey: string): GrantLine[] => [
  ownInbox(userKey),
  streamNames,
  ...streamsWithDurables(names).flatMap((s) => [
    streamInfo(s, 'sees which replica is silent'),
    ...listsConsumers(s, 'finds the durables which that one leads'),
    consumerInfo(s, '*', 'finds the others then'),
    consumerStepDown(s, 'has another broker lead them'),
  ]),
];

export function endpointAuthorLines(
  names: SpaceNames,
  endpoint: string,
  instanceId: string,
  userKey: string,
): GrantLine[] {
  const own = `${names.prefix}.ept.${endpoint}.${instanceId}.*.*`;
  const { timers } = names.streams;
  const durable = fireDurable(instanceId);
  return [
    ownInbox(userKey),
    pub(`${own}.schedule`, 'asks for timers of its own instance'),
    // The broker puts a fire into the stream and publishes it to nobody: it takes a consumer.
    consumerCreate(timers, durable, `${own}.fire`, 'makes the durable of its fires'),
    consumerInfo(timers, durable, 'looks at it'),
    ...consume(timers, durable, 'its own fires'),
  ];
}

export function recordWriterLines(
  names: SpaceNames,
  endpoint: string,
  userKey: string,
): GrantLine[] {
  const { records } = names.buckets;
  return [
    ownInbox(userKey),
    pub(bucketSubject(records, checkpointSpecKey(endpoint, '*')), 'specs of one endpoint'),
    pub(bucketSubject(records, checkpointStatusKey(endpoint, '*')), 'status of one endpoint'),
    leaderRead(bucketStream(records), 'compare-and-set needs the leader'),
  ];
}

export const managerLines = (names: SpaceNames, who: Lifecycle, userKey: string): GrantLine[] => [
  ownInbox(userKey),
  ...commands(names.prefix, who, HOST_COMMANDS, 'host'),
];

/** What stands before the dot in the keys of the manager's own lease, beside those of the daemons. */
export const MANAGER_LEASE_FAMILY = 'manager';

export const managerVaultLines = (names: SpaceNames, userKey: string): GrantLine[] => [
  ownInbox(userKey),
  pub(bucketSubject(names.buckets.lease, `${MANAGER_LEASE_FAMILY}.*`), 'its own lease'),
  streamNames,
  ...bucketRead(names.buckets.lease, 'its own lease'),
];

/** For displays: who is here, what exists, who serves; no content. */
export const observerLines = (names: SpaceNames, userKey: string): GrantLine[] => [
  ownInbox(userKey),
  ...bucketRead(names.buckets.presence, 'presence'),
  ...bucketRead(names.buckets.channels, 'the display copy of channel configuration'),
  ...bucketRead(names.buckets.lease, 'the display copy of the lease'),
  ...bucketRead(names.buckets.membership, 'the membership feed'),
];

export const membershipRwLines = (names: SpaceNames, userKey: string): GrantLine[] => [
  ownInbox(userKey),
  pub(bucketSubject(names.buckets.membership, '*.*'), 'feed row of a principal'),
  pub(bucketSubject(names.buckets.membership, '=feed'), 'age of the feed'),
  streamNames,
  ...bucketRead(names.buckets.membership, 'its own feed'),
];
