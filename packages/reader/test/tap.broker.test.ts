import { type ConsumerInfo, JetStreamApi, type Link, type Msg } from '@plane3/link';
import { done, refused } from '@plane3/protocol';
import { eventually, type NatsProc } from '@plane3/testkit';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { Tap } from '../src/nats/tap.ts';
import { must, Space, startBroker } from './broker.ts';

let nats: NatsProc;
beforeAll(async () => {
  nats = await startBroker();
});
afterAll(() => nats.stop());

/** The consumer counts one copy more than it will send: that one is removed before its turn. */
class OneVanishes extends JetStreamApi {
  override async consumerCreate(...a: Parameters<JetStreamApi['consumerCreate']>) {
    const made = await super.consumerCreate(...a);
    if (made.kind !== 'done') return made;
    return done({ ...made.value, num_pending: made.value.num_pending + 1 });
  }
}

/** Each copy says how many wait behind it by `waitingOf`; `pass` says when it arrives. */
function retold(
  { nc, inboxPrefix }: Link,
  waitingOf: (waiting: number) => number,
  pass = (arrive: () => void): void => arrive(),
): Link {
  const retell = (m: Msg): Msg => {
    if (m.reply?.startsWith('$JS.ACK.') !== true) return m;
    const place = m.reply.split('.');
    place.push(String(waitingOf(Number(place.pop()))));
    return Object.defineProperty(m, 'reply', { value: place.join('.') });
  };
  const subscribe: typeof nc.subscribe = (subject, o) =>
    nc.subscribe(subject, { callback: (err, m) => pass(() => o?.callback?.(err, retell(m))) });
  const publishes = nc.publish.bind(nc);
  return { connected: true, inboxPrefix, nc: { subscribe, publish: publishes } } as unknown as Link;
}

test.each([0, 2])(
  'what lies there is listed to its end although the last copy vanishes before its turn, after %i',
  async (count) => {
    const s = await Space.make(nats, `vanishing${count}`);
    const subject = `${s.names.prefix}.dlv.local.bob.${'b'.repeat(26)}`;
    for (let n = 0; n < count; n++) must(await s.publisher.publish(subject, new Uint8Array(1), []));
    const tap = new Tap(
      retold(s.link, (n) => n + 1),
      new OneVanishes(s.link),
      s.names,
    );
    const copies: number[] = [];
    expect(await tap.open((_, at) => copies.push(at.seq))).toEqual(done(undefined));
    expect(copies).toHaveLength(count);
    tap.close();
    await s.close();
  },
);

test.each([0, 2])(
  'a consumer on a replica that lags is waited for, if it has %i of 3 copies',
  async (count) => {
    const s = await Space.make(nats, `lagging${count}`);
    const subject = `${s.names.prefix}.dlv.local.bob.${'b'.repeat(26)}`;
    for (let n = 0; n < 3; n++) must(await s.publisher.publish(subject, new Uint8Array(1), []));
    const api = new JetStreamApi(s.link);
    const create = api.consumerCreate.bind(api);
    vi.spyOn(api, 'consumerCreate').mockImplementation(async (...a) => {
      const made = must(await create(...a));
      return done({
        ...made,
        num_pending: count,
        delivered: { ...made.delivered, consumer_seq: 0 },
      });
    });
    const asked = vi.spyOn(api, 'nextOf');
    const caughtUp = eventually(() => asked.mock.settledResults[0]?.type === 'fulfilled');
    let came = 0;
    const link = retold(
      s.link,
      (waiting) => Math.max(0, waiting - (3 - count)),
      (arrive) => (came++ < count ? arrive() : void caughtUp.then(arrive)),
    );
    const tap = new Tap(link, api, s.names);
    const copies: number[] = [];
    expect(await tap.open((_, at) => copies.push(at.seq))).toEqual(done(undefined));
    expect(copies).toEqual([1, 2, 3]);
    tap.close();
    await s.close();
  },
);

// The reader takes `missing` for "nothing lies there", and would leave strays within reach.
test.each([
  ['STREAM.INFO', 'unknown'],
  ['CONSUMER.CREATE', 'done'],
])(
  'the stream is not missing because a broker with an empty disk says so to %s',
  async (asked, next) => {
    const s = await Space.make(nats, `replaced${next}`);
    onTestFinished(() => s.close());
    onTestFinished(() => void vi.restoreAllMocks());
    vi.spyOn(JetStreamApi.prototype, 'isClustered', 'get').mockReturnValue(true);
    const { call } = JetStreamApi.prototype;
    vi.spyOn(JetStreamApi.prototype, 'call').mockImplementation(async function (
      this: JetStreamApi,
      ...a
    ) {
      return a[0].startsWith(asked) ? refused('not-found', '10059') : call.apply(this, a);
    });
    const handOver = s.handOver();
    const look = () =>
      Promise.all([handOver.list(), handOver.nextCopy(`local.bob.${'b'.repeat(26)}`, 1)]);
    expect(await look()).toMatchObject([{ kind: 'unknown' }, { kind: next }]);
    await s.deleteStream(s.names.streams.dlv);
    expect(await look()).toMatchObject([{ reason: 'missing' }, { reason: 'missing' }]);
  },
);

const ZEROS = { num_pending: 0, delivered: { consumer_seq: 0, stream_seq: 0 } } as ConsumerInfo;

test.each([
  ['gone', refused('not-found', '10014')],
  ['zeros', done(ZEROS)],
])('nor is it empty because its own consumer is told as %s', async (name, told) => {
  const s = await Space.make(nats, name);
  onTestFinished(() => s.close());
  const subject = `${s.names.prefix}.dlv.local.bob.${'b'.repeat(26)}`;
  must(await s.publisher.publish(subject, new Uint8Array(1), []));
  const api = new OneVanishes(s.link);
  must(await api.purge(s.names.streams.dlv, { subject }));
  vi.spyOn(api, 'consumerInfo').mockResolvedValue(told);
  expect(await new Tap(s.link, api, s.names).open(() => {})).toMatchObject({ kind: 'unknown' });
});
