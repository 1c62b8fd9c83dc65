import type { JetStreamApi, Link, Msg } from '@plane3/link';
import { done, spaceNames } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { NatsPostSource } from '../src/nats/post-source.ts';

const names = spaceNames('main');
const SUBJECT = `${names.prefix}.chat.local.alice.team`;

const STORED = {
  subject: SUBJECT,
  time: new Date(1_000).toISOString(),
  body: new Uint8Array(1),
  bytes: 1,
  headerNames: () => [],
};

/** The consumer counts on a broker that has the first `has` of the posts, and the leader has `last`. */
function sourceOf(has: number, last: number): NatsPostSource {
  let consumer = '';
  let hear: (m: Msg) => void = () => {};
  const link = {
    inboxPrefix: '_INBOX',
    connected: true,
    maxPayload: 1 << 20,
    onLost: () => () => {},
    subscribe: async (_: string, heard: (m: Msg) => void) => {
      hear = heard;
      return done({ unsubscribe: () => {} });
    },
    publish: () => {
      for (let seq = 1; seq <= has; seq++) {
        const reply = `$JS.ACK.${names.streams.chat}.${consumer}.1.${seq}.${seq}.1000000000.${has - seq}`;
        hear({
          subject: SUBJECT,
          reply,
          data: new Uint8Array(1),
          _msg: { hdr: -1 },
        } as unknown as Msg);
      }
    },
  } as unknown as Link;
  const api = {
    consumerCreate: async (_: string, { name }: { readonly name: string }) => {
      consumer = name;
      return done({ num_pending: has });
    },
    consumerDelete: async () => done(true),
    nextOf: async (_: string, __: string, seq: number) =>
      done(seq <= last ? { ...STORED, seq } : undefined),
    streamInfo: async () => done({ state: { first_seq: 1 }, config: { max_msgs_per_subject: 9 } }),
  } as unknown as JetStreamApi;
  return new NatsPostSource({ link, api, names });
}

const range = { channel: 'team', fromSeq: 1, toSeq: 3, postsMax: 256 };

test.each([0, 2])(
  'the end of a broker that lags behind is not taken for the end of the channel: it has %i of 3 posts',
  async (has) => {
    const posts = [1, 2, 3].map((seq) => ({ seq, subject: SUBJECT, storedAtMs: 1_000 }));
    expect(await sourceOf(has, 3).read(range)).toMatchObject(done({ posts, nextSeq: undefined }));
  },
);

test('what was posted behind the range since is none of it', async () => {
  const page = await sourceOf(3, 4).read(range);
  expect(page).toMatchObject({ kind: 'done', value: { nextSeq: undefined, evictedThrough: 0 } });
});
