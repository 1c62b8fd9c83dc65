import { JetStreamApi, type Publisher } from '@plane3/link';
import type { Outcome, SpaceNames } from '@plane3/protocol';
import type { ReaderPorts } from '@plane3/reader';
import { NatsCharges, NatsCrashJournal, NatsDeadLetters } from '@plane3/reader/nats';
import type { Connections } from './connections.ts';

/** Where the reader keeps what entries failed at, and those that failed too often: in the vault. */
export function failurePorts(o: {
  readonly connections: Connections;
  readonly termWrites: Publisher;
  readonly names: SpaceNames;
  readonly shard: number;
  readonly holdsFence: () => Promise<Outcome<void>>;
}): Pick<ReaderPorts, 'charges' | 'dead' | 'journal'> {
  const { vault: link, vaultWrites: publisher } = o.connections;
  const { names, shard, holdsFence } = o;
  const { state: bucket } = names.buckets;
  return {
    charges: new NatsCharges({ link, publisher: o.termWrites, bucket }),
    // Whoever ends in order takes its note away, also in doubt: it would count as a crash.
    journal: new NatsCrashJournal({ link, publisher, bucket, shard }),
    dead: new NatsDeadLetters({
      api: new JetStreamApi(link),
      publisher,
      names,
      shard,
      holdsFence,
    }),
  };
}
