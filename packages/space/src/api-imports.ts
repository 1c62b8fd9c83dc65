import { createHmac } from 'node:crypto';
import type { Exports, Imports } from '@nats-io/jwt';
import { API_HEAD, bucketStream, type SpaceNames } from '@plane3/protocol';

/**
 * Which parts of JetStream's API the broker serves to the account of the agents, and under which
 * name.
 *
 * The broker never checks the reply subject of a publish, so an agent can have an empty status
 * message sent to any subject of its account. An API call that needs a body refuses it. A few need
 * none: they delete or purge. Those are served under a private head, which only the credentials
 * name that need it; under the public name nobody answers.
 *
 * The broker adds the whole API to an account by itself unless the account imports something under
 * exactly that name: hence the import that leads nowhere.
 */
const NOWHERE = 'closed.>';

/** What does nothing on a body of the broker's, as patterns behind `$JS.API.`. */
const HARMLESS: readonly string[] = [
  'INFO',
  'STREAM.NAMES',
  'STREAM.LIST',
  'STREAM.INFO.*',
  'STREAM.CREATE.*',
  'STREAM.UPDATE.*',
  'STREAM.MSG.GET.*',
  'STREAM.SNAPSHOT.*',
  'STREAM.RESTORE.*',
  'CONSUMER.NAMES.*',
  'CONSUMER.LIST.*',
  'CONSUMER.INFO.*.*',
  'CONSUMER.CREATE.>',
  'CONSUMER.DURABLE.CREATE.*.*',
];

/**
 * Whose consumers their makers end themselves: history reads, and views of buckets under random
 * names. The daemon makes its own consumer of posts anew when somebody ends it.
 */
const endable = ({ streams, buckets }: SpaceNames): string[] => [
  streams.chat,
  ...[buckets.presence, buckets.channels, buckets.lease, buckets.membership].map(bucketStream),
];

export function spaceImports(names: SpaceNames, system: string, privateHead: string): Imports {
  const open = [...HARMLESS, ...endable(names).map((s) => `CONSUMER.DELETE.${s}.*`)];
  const service = (name: string, subject: string, local: string) =>
    ({ name, type: 'service', account: system, subject, local_subject: local }) as const;
  return [
    // First: while it is missing, another update that ends just then adds the whole API (ADR 131).
    // In this older form `subject` is the local name. The newer one is refused as overlapping.
    { name: 'closed', type: 'service', account: system, subject: `${API_HEAD}.>`, to: NOWHERE },
    ...open.map((what) => service(what, `${API_HEAD}.${what}`, `${API_HEAD}.${what}`)),
    service('private', `${API_HEAD}.>`, `${privateHead}.>`),
  ];
}

/**
 * The whole API, as the broker would add it by itself, but without the caller's token: its own import
 * writes that into each call, and reads it again (ADR 35).
 */
export const vaultImports = (system: string): Imports => [
  { name: 'all', type: 'service', account: system, subject: `${API_HEAD}.>` },
];

/** What the import that leads nowhere leads to: nobody listens there. */
export const systemExports = (): Exports => [{ name: 'closed', type: 'service', subject: NOWHERE }];

/** The same for the life of a space, and known to whoever holds its keys. */
export const newPrivateHead = (signingSeed: string): string =>
  `_API_${createHmac('sha256', signingSeed).update('private head').digest('hex').slice(0, 32)}`;
