import type { FanOut, GapLedger } from '@plane3/fan-out';
import { Bucket, brokerTimeOf, type JetStreamApi } from '@plane3/link';
import { done, type LifecycleKey, MENTION_GENERATION, type Outcome } from '@plane3/protocol';
import type { Disposing, Reader } from '@plane3/reader';
import {
  decodeRow,
  type ForgottenLeaves,
  membershipKey,
  Registry,
  type RegistryPorts,
  type RightAnswer,
} from '@plane3/registry';
import { NatsFrontier, type NatsMembershipStore } from '@plane3/registry/nats';
import type { ChannelStream } from './channel-stream.ts';
import type { DeadLetterBook } from './dead-letters.ts';
import type { EngineParts } from './engine.ts';
import { catchUpJoin } from './join-catch-up.ts';
import type { LeftChannels } from './left-channels.ts';
import type { PlaceJudge } from './lost-places.ts';
import type { RightsDirectory } from './rights.ts';
import { membershipsOfShard } from './shard-ports.ts';

/** What a join and a leave need of the other parts. */
export interface RegistryNeeds {
  readonly memberships: NatsMembershipStore;
  readonly rights: RightsDirectory;
  readonly gaps: GapLedger;
  readonly inbox: JetStreamApi;
  readonly leaves: LeftChannels;
  readonly forgotten: ForgottenLeaves;
  readonly stream: ChannelStream;
  readonly isAnyPlaceLost: PlaceJudge;
  readonly fanOut: () => FanOut;
  readonly reader: () => Reader;
  readonly letters: () => DeadLetterBook;
  readonly keepReceipts: () => Promise<void>;
  readonly decided: RegistryPorts['position']['decided'];
  readonly holdsFence: () => Promise<Outcome<void>>;
}

export function registryOf(p: EngineParts, n: RegistryNeeds): Registry {
  const { names, connections, incarnation, settings, log, shard } = p;
  const members = new Bucket(connections.vault, undefined, names.buckets.members);
  return new Registry(
    {
      store: membershipsOfShard(n.memberships, shard),
      frontier: new NatsFrontier(connections.space, names.streams.chat, shard.index),
      position: { decided: n.decided },
      catchUp: {
        copy: (range) => catchUpJoin({ ...n, fanOut: n.fanOut(), reader: n.reader() }, range),
      },
      boundary: {
        close: ({ incarnation, leaveCursor: seq, ...membership }) =>
          closeBoundary(
            { ...n, fanOut: n.fanOut(), letters: n.letters(), store: names.streams.inbox },
            { ...membership, mentionsThrough: { incarnation, seq } },
          ),
      },
      rights: { ask: (member, channel) => mayJoin(n.rights, member, channel) },
      forgotten: n.forgotten,
      isAnyPlaceLost: (incarnation, rows) =>
        n.isAnyPlaceLost(
          incarnation,
          rows.map(({ row, revision }) => ({
            seq: row.joinCursor,
            revision,
            readRow: async () => {
              const stored = await members.get(membershipKey(row.channel, row.member));
              if (stored.kind !== 'done' || stored.value === undefined) return stored;
              // An older one is back, which ends the term: its time says nothing of that place.
              const { value, key } = stored.value;
              return decodeRow(key, value)?.generation === row.generation
                ? stored
                : done(undefined);
            },
          })),
        ),
      ...p.time,
      report: (r) => {
        log.info({ component: 'registry', ...r }, r.event);
        if (r.event === 'registry.channel-stream-recreated') n.stream.met(r.found);
        // The next start tells a bucket made anew from one that lost its end, as by a power cut.
        if (r.event === 'registry.store-recreated') p.onFenceLost('other memberships than before');
        if (r.event === 'registry.end-lost') p.onFenceLost('fewer posts than a join has seen');
      },
    },
    incarnation,
    { windowPosts: settings.catchUpPosts, windowAgeMs: settings.catchUpMs },
  );
}

/** Nothing more is copied for the membership, and what waits beyond the boundary is taken away. */
async function closeBoundary(
  p: {
    readonly fanOut: Pick<FanOut, 'settle' | 'decided' | 'cursor'>;
    readonly letters: DeadLetterBook;
    readonly leaves: LeftChannels;
    readonly inbox: JetStreamApi;
    readonly store: string;
    readonly rights: RightsDirectory;
  },
  b: Required<Omit<Disposing, 'reason'>>,
): Promise<Outcome<{ readonly disposed: number }>> {
  const { member, channel, mentionsThrough } = b;
  const { incarnation, seq: end } = mentionsThrough;
  const copiedThrough = (): number | undefined => {
    const cursor = p.fanOut.cursor();
    return cursor?.incarnation === incarnation ? cursor.seq : undefined;
  };
  const note = async (seq: number): Promise<Outcome<void>> => {
    const store = await p.inbox.streamInfo(p.store);
    if (store.kind !== 'done') return store;
    // Its last entry is the later where a leader before had a clock that was ahead.
    const at = Math.max(brokerTimeOf(store.value), Date.parse(store.value.state.last_ts));
    return p.leaves.note(member, { channel, incarnation, seq, at });
  };
  const decided = p.fanOut.decided() ?? 0;
  // The answer calls all up to a membership's end over: fan-out is to copy no mention of that any more (ADR 123).
  const hasEnd = b.generation !== MENTION_GENERATION && end < Number.MAX_SAFE_INTEGER;
  if (hasEnd && (copiedThrough() ?? end) < end && p.rights.isLive(member)) {
    const noted = await note(end);
    if (noted.kind !== 'done') return noted;
  }
  const settled = await p.fanOut.settle(member, channel);
  if (settled.kind !== 'done') return settled;
  const reason = p.rights.isLive(member) ? 'left' : 'retired';
  const disposed = await p.letters.dispose({ ...b, reason });
  if (disposed.kind !== 'done') return disposed;
  const copied = copiedThrough();
  if (reason === 'left' && copied !== undefined) {
    // Else no further than the disposal has met them all: one that is copied later is owed.
    const noted = await note(hasEnd ? end : Math.min(end, decided, copied));
    if (noted.kind !== 'done') return noted;
  }
  return done({ disposed: disposed.value });
}

async function mayJoin(
  rights: RightsDirectory,
  member: LifecycleKey,
  channel: string,
): Promise<RightAnswer> {
  if (rights.isCurrent && rights.mayRead(member, channel)) return 'allow';
  if (!(await rights.mayRefuse())) return 'cannot-tell';
  if (rights.rowOf(member) === undefined) return 'unknown-lifecycle';
  return rights.mayRead(member, channel) ? 'allow' : 'refuse';
}
