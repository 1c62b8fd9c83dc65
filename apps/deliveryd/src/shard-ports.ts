import type { CopyStore } from '@plane3/fan-out';
import { type LifecycleKey, lifecycleKey, type Outcome } from '@plane3/protocol';
import type {
  AttachmentNews,
  Confirmations,
  EntryStore,
  ReaderPorts,
  StoredCopy,
} from '@plane3/reader';
import { type MembershipStore, parseMembershipKey } from '@plane3/registry';
import type { MentionTarget } from './rights.ts';
import type { Shard } from './shard.ts';

/**
 * What a daemon of one shard sees of the stores that all shards share: its own members, and nobody
 * else. So the domain packages need not know that there are others.
 */

type Serves = Shard['serves'];

/** The same port, some of whose methods are others. */
export function withMethods<T extends object>(port: T, methods: Partial<T>): T {
  const bound = new Map<PropertyKey, unknown>(Object.entries(methods));
  return new Proxy(port, {
    get(target, key) {
      const known = bound.get(key);
      if (known !== undefined) return known;
      const value = Reflect.get(target, key, target);
      if (typeof value !== 'function') return value;
      const method = value.bind(target);
      bound.set(key, method);
      return method;
    },
  });
}

/** An outcome with only a part of its value. */
const narrowed = async <T, R extends string>(
  asked: Promise<Outcome<T, R>>,
  narrow: (value: T) => T,
): Promise<Outcome<T, R>> => {
  const o = await asked;
  return o.kind === 'done' ? { ...o, value: narrow(o.value) } : o;
};

const ofMine =
  (serves: Serves) =>
  <V>(all: ReadonlyMap<LifecycleKey, V>): ReadonlyMap<LifecycleKey, V> =>
    new Map([...all].filter(([member]) => serves(member)));

export function membershipsOfShard(store: MembershipStore, shard: Shard): MembershipStore {
  if (shard.count === 1) return store;
  const isMine = (key: string): boolean => {
    const row = parseMembershipKey(key);
    return row !== undefined && shard.serves(row.member);
  };
  return withMethods(store, {
    load: (sink) =>
      narrowed(
        store.load({
          changed: (key, row, revision) => {
            if (isMine(key)) sink.changed(key, row, revision);
          },
          recreated: () => sink.recreated(),
        }),
        (rows) => rows.filter(({ row }) => shard.serves(row.member)),
      ),
  });
}

/** Ours can read the entries of all members in one page, which the port does not ask for. */
export type Entries = Required<Pick<EntryStore, 'readShared'>> & EntryStore;

export const entriesOfShard = (store: Entries, { count, serves }: Shard): Entries =>
  count === 1
    ? store
    : withMethods(store, { members: () => narrowed(store.members(), ofMine(serves)) });

/** Those of others may be many, and what a scan finds is kept until fan-out has passed the post. */
export const copiesOfShard = (store: CopyStore, { count, serves }: Shard): CopyStore =>
  count === 1
    ? store
    : withMethods(store, {
        scan: (what, onCopy) => store.scan(what, (copy) => !serves(copy.member) || onCopy(copy)),
        levels: (of) =>
          narrowed(store.levels(of), (all) => ({ ...all, entries: ofMine(serves)(all.entries) })),
      });

/** A mention of a member of another shard is copied there. */
export const mentionOfShard = (shard: Shard, found: MentionTarget): MentionTarget =>
  typeof found === 'string' || shard.serves(lifecycleKey(found)) ? found : 'none';

const confirmationsOfShard = (port: Confirmations, serves: Serves): Confirmations =>
  withMethods(port, {
    open: (onAck) =>
      port.open((ack) => {
        const member = port.memberOf(ack.durable);
        if (member === undefined || serves(member)) onAck(ack);
      }),
  });

export function readerPortsOfShard(ports: ReaderPorts, shard: Shard): ReaderPorts {
  if (shard.count === 1) return ports;
  const serves: Serves = (member) => shard.serves(member);
  const mine = ofMine(serves);
  const { handOver, confirmations, attachments, durables, direct, rights } = ports;
  const mineOf = (copies: readonly StoredCopy[]) => copies.filter((c) => serves(c.member));
  return {
    ...ports,
    handOver: withMethods(handOver, {
      open: () => narrowed(handOver.open(), mineOf),
      list: () => narrowed(handOver.list(), mineOf),
    }),
    confirmations: confirmationsOfShard(confirmations, serves),
    attachments: {
      open: (onNews) =>
        attachments.open((news: AttachmentNews) => {
          if (serves(news.member)) onNews(news);
        }),
    },
    rights: {
      ...rights,
      *members() {
        for (const member of rights.members?.() ?? []) if (serves(member)) yield member;
      },
    },
    ...(durables === undefined
      ? {}
      : { durables: withMethods(durables, { list: () => narrowed(durables.list(), mine) }) }),
    ...(direct === undefined
      ? {}
      : {
          direct: withMethods(direct, {
            confirmations: confirmationsOfShard(direct.confirmations, serves),
          }),
        }),
  };
}
