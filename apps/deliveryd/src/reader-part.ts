import type { Outcome } from '@plane3/protocol';
import {
  copyTtlMs,
  type EntryStore,
  READER_ON_SYNCING_BROKER,
  Reader,
  type ReaderPorts,
} from '@plane3/reader';
import {
  NatsAttachments,
  NatsConfirmations,
  NatsDurables,
  NatsHandOver,
  NatsMarks,
  natsDirect,
} from '@plane3/reader/nats';
import type { Registry } from '@plane3/registry';
import type { EngineParts } from './engine.ts';
import { failurePorts } from './failure-ports.ts';
import type { HandOverFence } from './hand-over-fence.ts';
import type { HoldList } from './holds.ts';
import { goesInStep, READER_IN_STEP } from './in-step.ts';
import type { LeftChannels } from './left-channels.ts';
import { membershipState } from './membership-state.ts';
import type { RightsDirectory } from './rights.ts';
import type { ServeKey } from './serve-key.ts';
import { readerPortsOfShard } from './shard-ports.ts';
import type { StoreWatch } from './store-watch.ts';

/** What the reader judges by, and whom it tells what left the store. */
export interface ReaderNeeds {
  readonly entries: EntryStore;
  readonly watch: StoreWatch;
  readonly rights: RightsDirectory;
  readonly registry: Registry;
  readonly holds: HoldList;
  readonly leaves: LeftChannels;
  readonly mayWrite: () => boolean;
  readonly sign: ServeKey['sign'];
  readonly renewFence: HandOverFence['renew'];
  readonly holdsFence: () => Promise<Outcome<void>>;
  readonly progress: ReaderPorts['progress'];
}

export function readerOf(p: EngineParts, n: ReaderNeeds): Reader {
  const { settings, shard } = p;
  return new Reader(readerPortsOfShard(readerPorts(p, n), shard), {
    windowEntries: settings.windowEntries,
    windowBytes: settings.windowBytes,
    ackWaitMs: settings.ackWaitMs,
    detachGraceMs: settings.detachGraceMs,
    attemptsMax: settings.attemptsMax,
    ...(p.mesh.syncsAlways ? READER_ON_SYNCING_BROKER : {}),
    ...(goesInStep(p) ? READER_IN_STEP : {}),
    purgesCopies: !p.connections.vault.isClustered && shard.count === 1, // ADR 72
  });
}

function readerPorts(p: EngineParts, n: ReaderNeeds): ReaderPorts {
  const { names, connections, settings, epoch, incarnation, shard } = p;
  const { ackWaitMs } = settings;
  const link = connections.space;
  return {
    store: n.entries,
    handOver: new NatsHandOver({
      link,
      publisher: connections.spaceWrites,
      names,
      shard: shard.index,
      shardCount: shard.count,
      ackWaitMs,
      copyTtlMs: copyTtlMs(settings),
      sign: n.sign,
      renewFence: n.renewFence,
      holdsFence: n.holdsFence,
      onJunk: () => p.log.warn({ event: 'reader.junk', component: 'reader' }, 'junk'),
      onEndNews: (e) =>
        p.log.warn({ event: `reader.${e.kind}`, component: 'reader', ...e }, e.kind),
    }),
    confirmations: new NatsConfirmations({ link, names }),
    direct: natsDirect({
      link,
      names,
      epoch,
      instanceId: incarnation,
      mayWrite: n.mayWrite,
      sign: n.sign,
    }),
    holdsFence: n.holdsFence,
    attachments: new NatsAttachments({ link, names, presence: connections.presence.view }),
    rights: {
      rowOf: (member) => n.rights.rowOf(member),
      isCurrent: () => n.rights.isCurrent,
      members: () => n.rights.living(),
    },
    marks: n.watch.guardMarks(
      new NatsMarks({
        link: connections.vault,
        publisher: p.termWrites,
        bucket: names.buckets.state,
      }),
    ),
    unremoved: p.unremoved,
    ...failurePorts({ ...p, shard: shard.index, holdsFence: n.holdsFence }),
    durables: new NatsDurables({ link, names, ackWaitMs }),
    memberships: {
      generationState: (m) =>
        membershipState(
          n.registry.generationState(m.member, m.channel, m.generation, m.incarnation),
        ),
    },
    holds: n.holds,
    leaves: n.leaves,
    progress: n.progress,
    ...p.time,
  };
}
