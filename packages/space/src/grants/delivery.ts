import {
  bucketStream,
  bucketSubject,
  handOverFilter,
  type SpaceNames,
  terminatedSubject,
} from '@plane3/protocol';
import {
  accountInfo,
  bucketRead,
  consume,
  consumerCreate,
  consumerDelete,
  consumerInfo,
  consumerRewind,
  consumerStepDown,
  deleteBySequence,
  directRead,
  flowControl,
  type GrantLine,
  leaderRead,
  ownInbox,
  pub,
  purge,
  streamInfo,
  streamNames,
  sub,
} from './lines.ts';

/** The daemon in the space account: reads posts, hands over, answers requests, arms timers. */
export function deliveryLines(names: SpaceNames, userKey: string): GrantLine[] {
  return [
    ownInbox(userKey),
    accountInfo,
    streamNames,
    ...posts(names),
    ...handOver(names),
    ...endpoint(names),
    ...timers(names),
    ...bucketRead(names.buckets.presence, 'presence'),
    ...display(names),
  ];
}

function posts({ prefix: P, streams, durables }: SpaceNames): GrantLine[] {
  const { chat } = streams;
  return [
    streamInfo(chat, 'frontier and incarnation of the posts'),
    leaderRead(chat, 'reads one post again'),
    pub(`$JS.API.CONSUMER.CREATE.${chat}.${durables.fanout}`, 'makes fanout, which has no filter'),
    consumerCreate(chat, durables.fanout, `${P}.chat.>`, 'makes fanout with its filter'),
    ...consume(chat, durables.fanout, 'every post'),
    // Other shards have one of their own, and a token of a subject is whole or `*`.
    pub(`$JS.API.CONSUMER.CREATE.${chat}.*`, 'makes the fanout of another shard'),
    pub(`$JS.ACK.${chat}.*.>`, 'acknowledges every post, for another shard'),
    // The name of a catch-up consumer is random, and a token of a subject is whole or `*`.
    consumerCreate(chat, '*', `${P}.chat.*.*.>`, 'makes a catch-up consumer for one join'),
    consumerInfo(chat, '*', 'looks at fanout and catch-up consumers'),
    consumerDelete(chat, '*', 'ends a catch-up consumer, resets fanout to its cursor'),
    pub(`$JS.API.CONSUMER.MSG.NEXT.${chat}.*`, 'pulls from a catch-up consumer'),
  ];
}

function handOver({ prefix: P, streams }: SpaceNames): GrantLine[] {
  const { dlv } = streams;
  return [
    pub(handOverFilter(P), 'hands copies over, and stores barriers'),
    pub(
      `${P}.dlv._fence.*`,
      'fence of the hand-over stream, and blanks that use up the id of a copy',
    ),
    streamInfo(dlv, 'looks whether it is still the same one'),
    leaderRead(dlv, 'reads the fence and stored copies, and that nothing else lies there'),
    deleteBySequence(dlv, 'takes copies away'),
    purge(dlv, 'takes blanks and spent copies away'),
    consumerCreate(
      dlv,
      '*',
      handOverFilter(P),
      'repairs the durable of one member; follows copies and barriers',
    ),
    consumerInfo(dlv, '*', 'looks at the durables of members'),
    consumerRewind(dlv),
    consumerStepDown(dlv, 'keeps a broker that has missed a leave from leading that durable'),
    pub(`$JS.API.CONSUMER.LIST.${dlv}`, 'sees which durables are missing, and who waits'),
    flowControl(dlv, 'the copies that it follows'),
    sub(`$JS.ACK.${dlv}.>`, 'confirmations'),
    sub(`$JS.API.CONSUMER.MSG.NEXT.${dlv}.*`, 'sees that a member pulls'),
    sub(`$JS.EVENT.METRIC.CONSUMER.ACK.${dlv}.*`, 'confirmations, where sampled'),
    sub(terminatedSubject(dlv, '*'), 'refusals of members'),
    leaderRead(streams.acks, 'reads the acknowledgements that nobody heard'),
    pub(`${P}.hand.*.*.*`, 'direct hand-over'),
    sub(`${P}.hand-ack.*.*.*`, 'confirmations of direct hand-overs'),
  ];
}

function endpoint({ prefix: P, streams }: SpaceNames): GrantLine[] {
  return [
    sub(`${P}.ep.one.delivery.>`, 'requests on the class rail', 'delivery'),
    sub(`${P}.ep.one.delivery.>`, 'the same, for another shard', 'delivery.*'),
    sub(`${P}.ep.inst.delivery.>`, 'requests on the instance rail'),
    pub(`${P}.ep.reply.delivery.*.*.*.*.*.*`, 'replies'),
    pub(`${P}.epc.*`, 'publishes contract artifacts'),
    streamInfo(streams.contracts, 'checks the contract stream'),
    leaderRead(streams.contracts, 'reads an artifact back'),
  ];
}

const pullAny = (stream: string, reason: string): GrantLine =>
  pub(`$JS.API.CONSUMER.MSG.NEXT.${stream}.*`, reason);

/** Reads all of it through a consumer of a random name that ends by itself. */
const walk = (stream: string, filters: readonly string[], what: string): GrantLine[] => [
  ...filters.map((f) => consumerCreate(stream, '*', f, `compares ${what}`)),
  pullAny(stream, `compares ${what}`),
];

function timers({ prefix: P, streams, durables }: SpaceNames): GrantLine[] {
  const { timerRequests, timers: armed } = streams;
  const request = `${P}.ept.*.*.*.*.schedule`;
  return [
    streamInfo(timerRequests, 'checks the request stream'),
    leaderRead(timerRequests, 'reads one request again'),
    pub(`$JS.API.CONSUMER.CREATE.${timerRequests}.${durables.timers}`, 'makes its durable'),
    consumerCreate(timerRequests, durables.timers, request, 'makes its durable with its filter'),
    consumerInfo(timerRequests, durables.timers, 'looks at its durable'),
    consumerRewind(timerRequests),
    ...consume(timerRequests, durables.timers, 'timer requests'),
    streamInfo(armed, 'checks that schedules are allowed'),
    leaderRead(armed, 'reads what is armed'),
    pub(`${P}.ept.*.*.*.*.armed`, 'arms'),
    sub(`${P}.ept.*.*.*.*.armed`, 'sees what was planted on an armed subject'),
    consumerInfo(armed, '*', 'sees whether an endpoint has passed over a fire'),
    consumerRewind(armed),
    purge(armed, 'takes an armed timer away'),
    ...walk(timerRequests, [request], 'timer requests'),
    ...walk(armed, [`${P}.ept.*.*.*.*.armed`, `${P}.ept.*.*.*.*.fire`], 'armed timers and fires'),
  ];
}

function display({ buckets }: SpaceNames): GrantLine[] {
  const copy = (bucket: string, key: string, what: string): GrantLine[] => [
    pub(bucketSubject(bucket, key), `writes the display copy of ${what}`),
    streamInfo(bucketStream(bucket), `checks the display copy of ${what}`),
    leaderRead(bucketStream(bucket), `compares the display copy of ${what}`),
  ];
  return [
    ...copy(buckets.channels, '>', 'channel configuration'),
    ...copy(buckets.lease, 'lease.*', 'the lease'),
  ];
}

/** The daemon in the vault: the member store, memberships, lease and what it decides by. */
export function deliveryVaultLines(names: SpaceNames, userKey: string): GrantLine[] {
  const { prefix: P, streams, buckets } = names;
  const owned = (bucket: string, key: string, what: string): GrantLine[] => [
    pub(bucketSubject(bucket, key), `writes ${what}`),
    ...bucketRead(bucket, what),
  ];
  return [
    ownInbox(userKey),
    accountInfo,
    streamNames,
    pub(`${P}.dinbox.*.*.*`, 'stores copies'),
    pub(`${P}.dinbox._fence.*`, 'fence of the member store'),
    pub(`${P}.dinbox._cursor.*`, 'cursor of the fan-out'),
    ...store(streams.inbox, 'the member store'),
    purge(streams.inbox, 'disposes of a member'),
    pub(`${P}.dead.*.*.*`, 'dead letters'),
    pub(`${P}.dead._fence.*`, 'fence of the dead letters'),
    pub(`${P}.dead._post`, 'quarantined posts'),
    ...store(streams.dead, 'dead letters'),
    ...owned(buckets.members, '>', 'memberships'),
    ...owned(buckets.lease, 'lease.*', 'the lease'),
    ...owned(buckets.state, '>', 'its own state'),
    pub(bucketSubject(buckets.records, 'svc.delivery.*.*'), 'record of this endpoint'),
    ...bucketRead(buckets.records, 'checkpoint and endpoint records'),
    pullAny(bucketStream(buckets.records), 'compares waiting checkpoints with armed timers'),
    pullAny(bucketStream(buckets.state), 'compares its notes of timers with armed ones'),
    ...bucketRead(buckets.acl, 'rights'),
    ...bucketRead(buckets.channels, 'channel configuration'),
  ];
}

const store = (stream: string, what: string): GrantLine[] => [
  streamInfo(stream, `counts ${what}`),
  leaderRead(stream, `reads ${what}`),
  directRead(stream, `reads ${what} in batches`),
  deleteBySequence(stream, `takes entries out of ${what}`),
];
