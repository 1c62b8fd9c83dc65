import { GapLedger } from '@plane3/fan-out';
import { NatsGapStore } from '@plane3/fan-out/nats';
import { Bucket, JetStreamApi } from '@plane3/link';
import { inboxCursorSubject } from '@plane3/protocol';
import { NatsEntryStore } from '@plane3/reader/nats';
import { NatsMembershipStore } from '@plane3/registry/nats';
import { ChannelDisplay } from './channel-display.ts';
import { ChannelStream } from './channel-stream.ts';
import { ChannelDirectory } from './channels.ts';
import type { EngineParts } from './engine.ts';
import { ForgottenLeaveRow } from './forgotten-leaves.ts';
import { HoldList } from './holds.ts';
import { LeftChannels } from './left-channels.ts';
import { isCursorLost, type PlaceJudge, placeJudge } from './lost-places.ts';
import { RightsDirectory } from './rights.ts';
import { type Entries, entriesOfShard } from './shard-ports.ts';
import { StateMarkers } from './state-markers.ts';
import { StoreWatch } from './store-watch.ts';
import { storedCursor } from './stored-cursor.ts';
import { termWrites } from './term-writes.ts';

/** What lies at the broker, as one engine sees it. None of them knows of a runtime; the runtimes share them. */
export interface Stores {
  /** JetStream of the space's account, where the channel stream is. */
  readonly chat: JetStreamApi;
  /** JetStream of the vault, where the member store is. */
  readonly inbox: JetStreamApi;
  readonly stream: ChannelStream;
  readonly isAnyPlaceLost: PlaceJudge;
  readonly isCursorLost: () => ReturnType<typeof isCursorLost>;
  readonly cursor: () => ReturnType<typeof storedCursor>;
  readonly watch: StoreWatch;
  readonly entries: Entries;
  readonly rights: RightsDirectory;
  readonly channels: ChannelDirectory;
  readonly display: ChannelDisplay;
  readonly gaps: GapLedger;
  readonly memberships: NatsMembershipStore;
  readonly markers: StateMarkers;
  readonly holds: HoldList;
  readonly leaves: LeftChannels;
  readonly forgotten: ForgottenLeaveRow;
}

/** Asks the broker nothing: the engine starts each in its turn. */
export function storesOf(p: EngineParts): Stores {
  const { names, connections, shard } = p;
  const freshnessMs = p.settings.viewFreshnessMs;
  const vault = { link: connections.vault, publisher: p.termWrites };
  const chat = new JetStreamApi(connections.space);
  const inbox = new JetStreamApi(connections.vault);
  const watch = new StoreWatch({
    vault: inbox,
    space: chat,
    stream: names.streams.inbox,
    cursorSubject: inboxCursorSubject(names.prefix, shard.index),
    bytesMax: () => {
      try {
        return p.mesh.storeBytesMax?.();
      } catch {
        return undefined; // its host cannot tell now
      }
    },
    payloadMax: () => connections.space.maxPayload,
    onRestored: (look) => connections.vault.onRestored(look),
    onShorter: p.onFenceLost,
    onMissing: (isMissing) => {
      const facts = { component: 'store', stream: names.streams.inbox };
      if (isMissing) p.log.error({ event: 'store.missing', ...facts }, 'the member store is gone');
      else p.log.info({ event: 'store.present', ...facts }, 'there is a member store again');
    },
    onClocksApart: (aheadMs) =>
      p.log.warn(
        { event: 'clock.apart', component: 'store', ahead_ms: aheadMs },
        'this clock differs from the broker’s',
      ),
    onDropping: (limit) => {
      const facts = { component: 'store', stream: names.streams.inbox, limit };
      p.log.error({ event: 'store.dropping', ...facts }, 'a limit drops what members are owed');
    },
  });
  const rights = new RightsDirectory(connections.vault, names, freshnessMs);
  const channels = new ChannelDirectory(connections.vault, names, freshnessMs);
  const stream = new ChannelStream(chat, names.streams.chat, p.onFenceLost);
  const streams = { space: chat, vault: inbox, names };
  const state = new Bucket(connections.vault, p.termWrites, names.buckets.state);
  return {
    chat,
    inbox,
    stream,
    isAnyPlaceLost: placeJudge({ ...streams, shard: shard.index }),
    isCursorLost: () => isCursorLost(streams, shard.index),
    cursor: () => storedCursor(inbox, names, shard.index),
    watch,
    entries: entriesOfShard(
      watch.guardRemovals(watch.followReads(new NatsEntryStore({ api: inbox, names }))),
      shard,
    ),
    rights,
    channels,
    display: new ChannelDisplay({
      api: chat,
      copy: new Bucket(
        connections.space,
        termWrites(connections.spaceWrites, p.lease),
        names.buckets.channels,
      ),
      view: channels.view,
      onRestored: (listener) => connections.space.onRestored(listener),
      timers: p.time.timers,
    }),
    gaps: new GapLedger(new NatsGapStore({ ...vault, bucket: names.buckets.state }), p.time.clock),
    memberships: new NatsMembershipStore({
      ...vault,
      bucket: names.buckets.members,
      isLive: (member) => rights.mayBeLive(member),
      freshnessMs,
    }),
    markers: new StateMarkers({ ...vault, bucket: names.buckets.state }),
    holds: new HoldList({ ...vault, bucket: names.buckets.state }),
    leaves: new LeftChannels({
      link: connections.vault,
      bucket: state,
      lives: () => stream.lives,
    }),
    forgotten: new ForgottenLeaveRow(state, shard.index),
  };
}
