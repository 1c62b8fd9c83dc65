import {
  type ConfirmedOf,
  DEFAULT_LIMITS,
  FanOut,
  type FanOutPorts,
  type GapLedger,
  type Limits,
  type SoundPost,
} from '@plane3/fan-out';
import {
  BATCH_FROM_SYNCING,
  NatsCopyStore,
  NatsDeadPosts,
  NatsPostJournal,
  NatsPostSource,
} from '@plane3/fan-out/nats';
import { copiedLivesOf, type JetStreamApi } from '@plane3/link';
import { done, type Outcome, refused } from '@plane3/protocol';
import type { Registry } from '@plane3/registry';
import type { ChannelClasses } from './channel-classes.ts';
import type { ChannelStream } from './channel-stream.ts';
import type { ChannelDirectory } from './channels.ts';
import type { EngineParts } from './engine.ts';
import type { Revisions } from './forgotten-rows.ts';
import type { LeftChannels } from './left-channels.ts';
import { isCopyOfLostPost, placeOf } from './lost-places.ts';
import type { RightsDirectory } from './rights.ts';
import type { Shard } from './shard.ts';
import { copiesOfShard, mentionOfShard } from './shard-ports.ts';
import type { StoreWatch } from './store-watch.ts';
import type { Stores } from './stores.ts';

/** What fan-out decides by and where it notes what it could not store. */
export interface FanOutNeeds {
  readonly chat: JetStreamApi;
  readonly inbox: JetStreamApi;
  readonly watch: StoreWatch;
  readonly isCursorLost: Stores['isCursorLost'];
  readonly leaves: LeftChannels;
  readonly losses: GapLedger;
  readonly stream: ChannelStream;
  readonly rights: RightsDirectory;
  readonly channels: ChannelDirectory;
  readonly classes: ChannelClasses;
  readonly registry: Registry;
  /** The last post that this term has decided; `undefined` before its first cursor. */
  readonly decided: () => { readonly incarnation: string } | undefined;
  readonly revisions: () => Revisions;
  readonly confirmedOf: ConfirmedOf;
  readonly sign: (post: SoundPost, copies: number) => string | undefined;
}

/** So many shards together have as many copies open as the one publisher of their process takes. */
const SHARDS_AT_FULL = 4;

/** One process may serve all of them: what the publisher refuses would stop each, again and again. */
export function limitsOfShard({ count }: Pick<Shard, 'count'>): Partial<Limits> {
  const part = Math.min(1, SHARDS_AT_FULL / count);
  const { copiesOpenMax, bytesOpenMax } = DEFAULT_LIMITS;
  return {
    copiesOpenMax: Math.floor(copiesOpenMax * part),
    bytesOpenMax: Math.floor(bytesOpenMax * part),
  };
}

/** Joins and classes are looked at by their own starts, and here behind that: a term may outlast a power cut. */
function endJudge(
  { names, connections }: EngineParts,
  n: FanOutNeeds,
): NonNullable<FanOutPorts['isEndLost']> {
  let { brokerRun } = connections.space;
  // A single broker loses no end while it runs, and a store that is full brings one recovery after the other.
  let provedRun: string | undefined;
  const streams = { space: n.chat, vault: n.inbox, names };
  return async ({ incarnation, latest, isCursorUnproved }) => {
    // Not at each recovery: who has acknowledged a notice would be told again and again.
    if (brokerRun !== connections.space.brokerRun) n.losses.doubtPlaces();
    ({ brokerRun } = connections.space);
    const run = brokerRun;
    if (n.decided()?.incarnation === incarnation && provedRun !== run) {
      for (const ask of [
        () => n.registry.requirePlaces(),
        () => n.classes.requirePlaces(incarnation),
      ]) {
        const kept = await ask();
        if (kept.kind === 'refused' && kept.reason === 'end-lost') return done(true);
        if (kept.kind !== 'done') return kept;
      }
      if (!connections.space.isClustered) provedRun = run;
    }
    const isLost = isCursorUnproved ? await n.isCursorLost() : done(false);
    if (isLost.kind !== 'done' || isLost.value || latest === undefined) return isLost;
    return isCopyOfLostPost(streams, latest, !connections.vault.isClustered);
  };
}

/**
 * Members go on behind the place of the latest repair, which has counted on a cursor of their shard. One that
 * is to begin at the first post has lost that since, and the copies with it (ADR 95).
 */
export async function requireCopiesOfMembers(
  { names, settings, shard }: EngineParts,
  stores: Pick<Stores, 'chat' | 'cursor'>,
  registry: Registry,
): Promise<Outcome<void, string>> {
  const { joining, active } = registry.status().byState;
  if (joining + active === 0) return done(undefined);
  const info = await stores.chat.streamInfo(names.streams.chat);
  if (info.kind !== 'done') return info;
  const countedSeq = copiedLivesOf(info.value, shard.index)[0]?.lastSeq ?? 0;
  if (countedSeq === 0) return done(undefined);
  const stored = await stores.cursor();
  if (stored.kind !== 'done') return stored;
  const cursor = stored.value;
  const beginsAnew =
    cursor === undefined ||
    (settings.onRecreated === 'restart' && placeOf(cursor, info.value) === undefined);
  return beginsAnew
    ? refused('end-lost', `posts up to ${countedSeq} were copied, and no cursor says so any more`)
    : done(undefined);
}

export function fanOutOf(p: EngineParts, n: FanOutNeeds): FanOut {
  const { names, connections, settings, shard } = p;
  const { vault: link, vaultWrites: publisher } = connections;
  const bucket = names.buckets.state;
  return new FanOut(
    {
      source: new NatsPostSource({
        link: connections.space,
        api: n.chat,
        names,
        shard: shard.index,
      }),
      journal: new NatsPostJournal({ link, publisher, bucket, shard: shard.index }),
      trials: p.trials,
      store: copiesOfShard(
        n.watch.guard(
          new NatsCopyStore({
            api: n.inbox,
            publisher,
            names,
            shard: shard.index,
            shards: shard.count,
            batchFrom: p.mesh.syncsAlways ? BATCH_FROM_SYNCING : undefined,
          }),
        ),
        shard,
      ),
      dead: new NatsDeadPosts({ link, api: n.inbox, publisher, names }),
      directory: {
        classOf: (channel, at) => n.classes.classOf(channel, at),
        wasLive: (channel, range) => n.classes.wasLive(channel, range),
        membersOf: (channel, seq) => n.registry.membersOf(channel, seq),
        resolveMention: (name) => mentionOfShard(shard, n.rights.resolveMention(name)),
        mayRead: (member, channel) => n.rights.mayRead(member, channel),
        hasLeft: (member, post) => n.leaves.hasEnded(member, post),
        isCurrent: () =>
          n.stream.isCurrent &&
          n.rights.isCurrent &&
          n.channels.isCurrent &&
          n.classes.isCurrent &&
          n.registry.isCurrent(),
        refreshRights: () => n.rights.refresh(),
        revisions: n.revisions,
      },
      losses: n.losses,
      confirmedOf: n.confirmedOf,
      sign: n.sign,
      isEndLost: endJudge(p, n),
      ...p.time,
    },
    {
      prefix: names.prefix,
      limits: limitsOfShard(shard),
      mentionCopiesMax: settings.mentionsPerMinute,
      storeLimits: {
        entriesMax: settings.memberEntriesMax,
        bytesMax: settings.memberBytesMax,
      },
    },
  );
}
