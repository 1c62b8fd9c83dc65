import { Bucket, BucketView, JetStreamApi, type Link, type ViewOptions } from '@plane3/link';
import type { NatsProc, Relay } from '@plane3/testkit';
import { later } from './cleanup.ts';
import { apiCall, broker, createBucket, link, mesh, relayTo, text, utf8 } from './links.ts';

export interface ViewWorld {
  readonly nats: NatsProc;
  /** Between the view and the broker; nothing else goes through it. */
  readonly relay: Relay;
  /** Makes changes; not the one that the view uses. */
  readonly admin: Link;
  readonly b: Bucket;
  readonly l: Link;
  readonly view: BucketView<string>;
  /** Names of the consumers of the bucket's stream. */
  consumers(): Promise<string[]>;
  contents(): Record<string, string>;
  /** The view's link comes back with these rights to publish. */
  regrant(pub: readonly string[]): Promise<void>;
}

/** 'bad' stands for a malformed row. */
export const parse = (bytes: Uint8Array): string | undefined => {
  const value = text(bytes);
  return value === 'bad' ? undefined : value;
};

/** A broker with the bucket `b`, and a view of it that was not started. Fast unless told. */
export async function viewWorld(
  o: {
    readonly view?: Partial<ViewOptions<string>>;
    readonly bucket?: Record<string, unknown>;
    /** The view's user has rights, which {@link ViewWorld.regrant} changes. */
    readonly withRights?: boolean;
  } = {},
): Promise<ViewWorld> {
  const m = o.withRights === true ? await mesh() : undefined;
  const nats = m?.nats ?? (await broker());
  const all = await m?.mint();
  let own = await m?.mint();
  const admin = await link(nats.url, all && { credentials: () => all.creds });
  await createBucket(admin, 'b', o.bucket);
  const relay = await relayTo(nats.url);
  const l = await link(relay.url, {
    pingIntervalMs: 60_000,
    ...(m && { credentials: () => own?.creds ?? new Uint8Array(0) }),
  });
  const options = { parse, checkEveryMs: 100, freshnessMs: 600, ...o.view };
  const view = later(new BucketView<string>(l, 'b', options), (v) => v.stop());
  return {
    nats,
    relay,
    admin,
    b: new Bucket(admin, undefined, 'b'),
    l,
    view,
    consumers: () => consumersOf(admin, 'b'),
    regrant: async (pub) => {
      own = await m?.mint({ pub, ...(own && { seed: own.seed }) });
      relay.cut();
    },
    contents: () => Object.fromEntries([...view.entries()].map(([k, r]) => [k, r.value])),
  };
}

export async function consumersOf(admin: Link, bucket: string): Promise<string[]> {
  const answer = (await apiCall(admin, `CONSUMER.NAMES.KV_${bucket}`, {})) as {
    consumers: string[] | null;
  };
  return answer.consumers ?? [];
}

export async function put(b: Bucket, key: string, value: string): Promise<number> {
  const o = await b.put(key, utf8(value));
  if (o.kind !== 'done') throw new Error(JSON.stringify(o));
  return o.value;
}

export async function remove(b: Bucket, key: string): Promise<number> {
  const o = await b.remove(key);
  if (o.kind !== 'done') throw new Error(JSON.stringify(o));
  return o.value;
}

/** A view that loads anew may delete its own between the listing and this. */
export const deleteConsumers = async (w: ViewWorld): Promise<void> => {
  const api = new JetStreamApi(w.admin);
  for (const name of await w.consumers()) {
    const o = await api.consumerDelete('KV_b', name);
    if (o.kind !== 'done') throw new Error(JSON.stringify(o));
  }
};

/** How often the view has asked for a consumer, by the bytes that went to the broker. */
export const createRequests = (w: ViewWorld): number =>
  w.relay.captured('toServer').split('PUB $JS.API.CONSUMER.CREATE.').length - 1;
