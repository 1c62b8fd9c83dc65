import { createHash, sign as ed25519, generateKeyPairSync, type KeyObject } from 'node:crypto';
import type { DeliveryHandlers } from '@plane3/endpoint';
import { type EndpointServer, serve } from '@plane3/endpoint/nats';
import { CorePublisher, type Link, Publisher } from '@plane3/link';
import type { Member } from '@plane3/member';
import {
  encodeFrame,
  HEADER,
  handAckSubject,
  handSubject,
  PRESENCE_TTL_MS,
  signedText,
} from '@plane3/protocol';
import { eventually, type NatsProc, startNats, startRelay } from '@plane3/testkit';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import {
  ALICE,
  handOver,
  messageOf,
  NAMES,
  openAlice,
  openTestLink,
  postAs,
  provision,
  startDaemon,
} from './world.ts';

const { prefix } = NAMES;
const INSTANCES = ['i3'.repeat(13), 'i4'.repeat(13)] as const;
let broker: NatsProc;
let link: Link;
let publisher: Publisher;
let core: CorePublisher;
const members: Member[] = [];
const daemons: DirectDaemon[] = [];
beforeEach(async () => {
  broker = await startNats();
  link = await openTestLink(broker, 'world');
  publisher = new Publisher(link);
  core = new CorePublisher(link);
  await provision(link);
});
afterEach(async () => {
  vi.restoreAllMocks();
  for (const m of members.splice(0)) await m.close();
  for (const d of daemons.splice(0)) await d.stop();
  publisher.close();
  await link.close();
  await broker.stop();
});

interface FrameLike {
  readonly seq?: number;
  readonly token?: string;
  readonly epoch?: string;
  readonly redelivered?: boolean;
  /** `undefined`: as the daemon signs; a text: that instead; `''`: none. */
  readonly signature?: string;
  readonly headers?: readonly (readonly [string, string])[];
}

const keys = generateKeyPairSync('ed25519');
const publicText = `ed25519:${keys.publicKey.export({ format: 'jwk' }).x}`;

function signatureOf(channel: string, seq: number, body: Uint8Array, key: KeyObject): string {
  const sha = createHash('sha256').update(body).digest('hex');
  return ed25519(null, Buffer.from(signedText(channel, seq, sha)), key).toString('base64');
}

/** On the durable, as the post of sequence 1; the signature is over `signed`. */
function handOverSigned(message: Record<string, unknown>, key = keys.privateKey, signed = message) {
  const body = encodeFrame('team', Buffer.from(JSON.stringify(signed)));
  const headers = [[HEADER.signature, signatureOf('team', 1, body, key)]] as const;
  return handOver(link, message, { seq: 1, headers });
}

/** The daemon's side of direct hand-over as a peer may write it: no line of it is the daemon's. */
class DirectDaemon {
  readonly epoch: string;
  readonly instanceId: string;
  readonly confirmed: string[] = [];
  readonly calls: string[] = [];
  #server: EndpointServer | undefined;
  #off: () => void = () => {};
  #tokens = 0;

  constructor(epoch: string, instanceId: string = INSTANCES[0]) {
    this.epoch = epoch;
    this.instanceId = instanceId;
  }

  static async start(
    epoch = '7',
    o: {
      readonly instanceId?: string;
      readonly handlers?: DeliveryHandlers;
      readonly serveKey?: string | null;
    } = {},
  ): Promise<DirectDaemon> {
    const d = new DirectDaemon(epoch, o.instanceId);
    const heard = await link.subscribe(handAckSubject(prefix, ALICE), (m) =>
      d.confirmed.push(...m.json<string[]>()),
    );
    if (heard.kind !== 'done') throw new Error('not heard');
    d.#off = () => heard.value.unsubscribe();
    const served = await serve({
      link,
      prefix,
      endpoint: 'delivery',
      instanceId: d.instanceId,
      epoch,
      ...(o.serveKey === null ? {} : { serveKey: o.serveKey ?? publicText }),
      commands: {
        attach: async (_, a) => {
          d.calls.push(`attach ${a.mode}`);
          return {
            ok: true,
            data: { mode: a.mode, window: a.window, renewMs: 15_000, handedOver: 0 },
          };
        },
        detach: async (_, a) => {
          d.calls.push(`detach ${a.mode}`);
          return { ok: true, data: { mode: a.mode } };
        },
        leave: async (_, { channel }) => ({
          ok: true,
          data: { channel, leaveCursor: 9, disposed: 0 },
        }),
        health: async () => ({
          ok: true,
          data: { state: 'serving', incarnation: 'i', since: 1, observedAt: 2 },
        }),
        ...o.handlers,
      },
    });
    if (served.kind !== 'done') throw new Error('not served');
    d.#server = served.value;
    daemons.push(d);
    return d;
  }

  hand(message: Record<string, unknown>, o: FrameLike = {}): string {
    const channel = message['channel'] as string;
    const body = encodeFrame(channel, new TextEncoder().encode(JSON.stringify(message)));
    const n = ++this.#tokens;
    const seq = o.seq ?? n;
    const token = o.token ?? `${this.epoch}-${n}-token`;
    const signature = o.signature ?? signatureOf(channel, seq, body, keys.privateKey);
    const sent = core.publish(handSubject(prefix, ALICE), body, undefined, [
      [HEADER.frame, '1'],
      [HEADER.seq, String(seq)],
      [HEADER.epoch, o.epoch ?? this.epoch],
      [HEADER.token, token],
      ...(signature === '' ? [] : ([[HEADER.signature, signature]] as const)),
      ...(o.redelivered === true ? ([[HEADER.redelivered, '1']] as const) : []),
      ...(o.headers ?? []),
    ]);
    if (sent.kind !== 'done') throw new Error(JSON.stringify(sent));
    return token;
  }

  callAnew(): void {
    core.publish(handSubject(prefix, ALICE), new Uint8Array(0), undefined, [
      [HEADER.epoch, this.epoch],
      [HEADER.instance, this.instanceId],
    ]);
  }

  async stop(): Promise<void> {
    this.#off();
    await this.#server?.stop();
  }
}

async function open(over: Parameters<typeof openAlice>[1] = {}): Promise<Member> {
  const member = await openAlice(link, over);
  members.push(member);
  return member;
}

const texts = (got: { readonly items: readonly { readonly text: string }[] }): string[] =>
  got.items.map((i) => i.text);

test('a member is handed over to directly, and confirms in batches what the host has seen', async () => {
  const daemon = await DirectDaemon.start();
  const alice = await open();
  expect(await alice.receive()).toMatchObject({ items: [], mail: 'answered' });
  expect(alice.state().handOver).toEqual({ mode: 'direct', epoch: '7', reason: undefined });
  expect(daemon.calls).toEqual(['detach direct', 'attach direct']);
  const tokens = Array.from({ length: 50 }, (_, n) => daemon.hand(messageOf({ text: `${n}` })));
  await eventually(() => alice.state().waiting.durable === 50 || undefined);
  const got = await alice.receive();
  expect(texts(got)).toEqual(tokens.map((_, n) => `${n}`));
  expect(daemon.confirmed).toEqual([]);
  const confirmed = await Promise.all(got.items.map((i) => i.confirm()));
  expect(confirmed.every((o) => o.kind === 'done')).toBe(true);
  await eventually(() => daemon.confirmed.length === 50 || undefined);
  expect(daemon.confirmed).toEqual(tokens);
});

// The daemon's `behind` may be short, as where the count of its store was late.
test.each([
  ['direct', 500],
  ['direct', 0],
  ['dlv', 500],
  ['dlv', 0],
] as const)('a count that is used up is asked for anew (%s, %i wait)', async (handOver, rest) => {
  let [counts, asked] = [{ handedOver: 0, behind: 1 }, 0];
  const daemon = await DirectDaemon.start('7', {
    handlers: {
      attach: async (_, { mode, window }) => {
        asked++;
        return { ok: true, data: { mode, window, renewMs: 600_000, ...counts } };
      },
    },
  });
  const alice = await open({ handOver });
  expect((await alice.receive()).more).toBe(1);
  counts = { handedOver: 1, behind: rest };
  asked = 0;
  if (handOver === 'dlv') await handOverSigned(messageOf({}));
  else {
    daemon.hand(messageOf({}));
    await eventually(() => alice.state().waiting.durable === 1 || undefined);
  }
  const got = await alice.receive();
  expect([got.items.length, got.more, asked]).toEqual([1, rest, 1]);
});

test('what no daemon of this epoch has signed for this member is dropped and counted, each by why', async () => {
  const daemon = await DirectDaemon.start();
  const alice = await open();
  await alice.receive();
  const others = generateKeyPairSync('ed25519').privateKey;
  const body = encodeFrame('team', new TextEncoder().encode(JSON.stringify(messageOf({}))));
  daemon.hand(messageOf({}), { epoch: '6' });
  daemon.hand(messageOf({}), { signature: '' });
  daemon.hand(messageOf({}), { signature: 'AAAA' });
  daemon.hand(messageOf({}), { signature: signatureOf('team', 1, body, others) });
  daemon.hand(messageOf({}), { seq: 5, signature: signatureOf('team', 4, body, keys.privateKey) });
  daemon.hand(messageOf({ from: ALICE, text: 'mine' }));
  daemon.hand(messageOf({}), { headers: [['Nats-Stream', 'CHAT_main']] });
  daemon.hand(messageOf({}), { token: '' });
  core.publish(handSubject(prefix, ALICE), body, undefined, []);
  const token = daemon.hand(messageOf({ text: 'good' }));
  daemon.hand(messageOf({ text: 'good again' }), { token });
  await eventually(() => alice.state().direct?.duplicate === 1 || undefined);
  expect(alice.state().direct).toEqual({
    taken: 1,
    invalid: 3,
    otherEpoch: 1,
    unsigned: 1,
    wronglySigned: 3,
    own: 1,
    duplicate: 1,
    tooEarly: 0,
    behindSilence: 0,
  });
  expect(texts(await alice.receive())).toEqual(['good']);
});

test('a copy that no member can read is refused by its token, with the reason', async () => {
  const daemon = await DirectDaemon.start();
  const alice = await open();
  await alice.receive();
  const headers = (token: string): [string, string][] => [
    [HEADER.frame, '1'],
    [HEADER.epoch, daemon.epoch],
    [HEADER.seq, '1'],
    [HEADER.token, token],
  ];
  const garbage = new TextEncoder().encode('{"version":1');
  core.publish(handSubject(prefix, ALICE), garbage, undefined, headers('t1'));
  await eventually(() => daemon.confirmed.length === 1 || undefined);
  expect(daemon.confirmed).toEqual([{ token: 't1', refuse: 'no frame' }]);
  expect(alice.state().direct).toMatchObject({ taken: 0, invalid: 1 });
});

test('what a stream delivers on the hand-over subject is no hand-over', async () => {
  const daemon = await DirectDaemon.start();
  const alice = await open();
  await alice.receive();
  // Anybody with a consumer of its own may have a stream deliver whatever it keeps anywhere.
  await publisher.publish(`${prefix}.chat.local.bob.team`, new Uint8Array(3), [
    [HEADER.frame, '1'],
    [HEADER.epoch, daemon.epoch],
    [HEADER.token, 'x'],
  ]);
  const config = {
    deliver_subject: handSubject(prefix, ALICE),
    deliver_policy: 'all',
    ack_policy: 'none',
    name: 'pushed',
  };
  const subject = `$JS.API.CONSUMER.CREATE.${NAMES.streams.chat}.pushed`;
  const request = JSON.stringify({ stream_name: NAMES.streams.chat, config, action: '' });
  await link.nc.request(subject, request, { timeout: 10_000 });
  await eventually(() => alice.state().direct?.invalid === 1 || undefined);
  expect(alice.state().direct).toMatchObject({ taken: 0, otherEpoch: 0 });
});

test('frames that overtake the answer to the attach are kept until it comes', async () => {
  let attach: (() => void) | undefined;
  const daemon = await DirectDaemon.start('7', {
    handlers: {
      attach: (_, a) =>
        new Promise((ok) => {
          attach = () =>
            ok({
              ok: true,
              data: { mode: a.mode, window: a.window, renewMs: 15_000, handedOver: 0 },
            });
        }),
    },
  });
  const alice = await open();
  const got = alice.receive();
  await eventually(() => daemon.calls.includes('detach direct') || undefined);
  const answer = await eventually(() => attach);
  for (let n = 0; n < 3; n++) daemon.hand(messageOf({ text: `${n}` }));
  daemon.hand(messageOf({ text: 'of another' }), { epoch: '8' });
  await link.flush();
  answer();
  expect(texts(await got)).toEqual(['0', '1', '2']);
  expect(alice.state().direct).toMatchObject({ taken: 3, otherEpoch: 1 });
});

test('over a slow link the answer comes behind the frames: nothing is thrown away and sent again, and less is asked for', async () => {
  const windowsKib: number[] = [];
  const daemon = await DirectDaemon.start('7', {
    handlers: {
      attach: async (_, a) => {
        if (windowsKib.push(Number(a.bytes) >> 10) > 1)
          return {
            ok: true,
            data: { mode: a.mode, window: a.window, renewMs: 15_000, handedOver: 3 },
          };
        for (let n = 0; n < 3; n++) daemon.hand(messageOf({ text: `${n}` }));
        return new Promise(() => {});
      },
    },
  });
  const alice = await open();
  expect(texts(await alice.receive())).toEqual(['0', '1', '2']);
  expect(daemon.calls).toEqual(['detach direct']);
  expect(windowsKib.slice(0, 2)).toEqual([1_024, 512]);
  await expect.poll(() => alice.receive().then(() => windowsKib.at(-1))).toBe(1_024);
});

/** Answers how to let time pass in which nothing is heard. */
function silences(): () => void {
  const now = performance.now.bind(performance);
  let skewMs = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => now() + skewMs);
  return () => {
    skewMs += PRESENCE_TTL_MS + 1;
  };
}

test.each([
  ['first', async () => {}],
  ['behind an answer to presence', (m: Member) => m.setStatus('idle')],
])(
  'frames that come %s after a silence may be of before a leave: what is owed is asked for anew',
  async (_, meanwhile) => {
    const daemon = await DirectDaemon.start();
    const alice = await open({ presence: true });
    silences()();
    await meanwhile(alice);
    for (const text of ['held up', 'this too']) daemon.hand(messageOf({ text }));
    await expect.poll(() => daemon.calls.slice(2, 4)).toEqual(['detach direct', 'attach direct']);
    await expect.poll(() => alice.state().handOver.mode).toBe('direct');
    daemon.hand(messageOf({ text: 'owed' }));
    expect(texts(await alice.receive({ waitMs: 30_000 }))).toEqual(['owed']);
    expect(alice.state().direct).toMatchObject({ behindSilence: 2, taken: 1 });
  },
);

test('nor is a later frame taken before those have come again, though an attach is answered in between', async () => {
  const pass = silences();
  let atCall = (): void => {};
  const { promise: isBack, resolve: takeBack } = Promise.withResolvers<void>();
  let detaches = 0;
  const daemon = await DirectDaemon.start('7', {
    handlers: {
      attach: async (_, { mode, window }) => {
        atCall();
        return { ok: true, data: { mode, window, renewMs: 15_000, handedOver: 0 } };
      },
      detach: async (_, { mode }) => {
        if (++detaches === 2) {
          daemon.hand(messageOf({ text: 'later' }));
          takeBack();
        }
        return { ok: true, data: { mode } };
      },
    },
  });
  const alice = await open({ presence: true });
  pass();
  atCall = () => {
    daemon.hand(messageOf({ text: 'held up' }));
    atCall = () => {};
  };
  daemon.callAnew();
  await isBack;
  await expect.poll(() => alice.state().direct).toMatchObject({ behindSilence: 2, taken: 0 });
});

test('nor those that overtake the answer to a first attach, which comes behind a silence', async () => {
  const pass = silences();
  let attaches = 0;
  const daemon = await DirectDaemon.start('7', {
    handlers: {
      attach: async (_, { mode, window }) => {
        if (++attaches === 1) pass();
        daemon.hand(messageOf({ text: attaches === 1 ? 'held up' : 'owed' }));
        return { ok: true, data: { mode, window, renewMs: 15_000, handedOver: 1 } };
      },
    },
  });
  const alice = await open({ presence: true });
  expect(texts(await alice.receive({ waitMs: 30_000 }))).toEqual(['owed']);
});

test('a post that takes long to come in piece by piece is no silence', async () => {
  const relay = await startRelay(broker.port);
  onTestFinished(() => relay.stop());
  const daemon = await DirectDaemon.start();
  const own = { name: 'alice', servers: [relay.url], transport: { kind: 'plain' } } as const;
  const alice = await open({ presence: true, link: { ...own, pingIntervalMs: 60_000 } });
  relay.narrow(100_000, 'toClient');
  daemon.hand(messageOf({ text: 'x'.repeat(700_000) }));
  await expect.poll(() => alice.state().direct).toMatchObject({ taken: 1, behindSilence: 0 });
  await alice.close();
});

test('a way that stalls at each hand-over gets its posts all the same', async () => {
  const pass = silences();
  const daemon = await DirectDaemon.start('7', {
    handlers: {
      attach: async (_, { mode, window }) => {
        pass();
        daemon.hand(messageOf({ text: 'owed', id: 'one' }), { seq: 1 });
        return { ok: true, data: { mode, window, renewMs: 15_000, handedOver: 1 } };
      },
    },
  });
  const alice = await open({ presence: true });
  await expect.poll(async () => texts(await alice.receive())).toEqual(['owed']);
});

test.each([
  ['the daemon has answered since', true, (m: Member) => m.receive()],
  ['the member shows no presence, and so hears nothing anyway', false, async () => {}],
])('a silence costs nothing where %s', async (_, presence, meanwhile) => {
  const daemon = await DirectDaemon.start();
  const alice = await open({ presence });
  await alice.receive();
  silences()();
  await meanwhile(alice);
  daemon.hand(messageOf({}));
  await expect.poll(() => alice.state().direct?.taken).toBe(1);
});

test('what came before the connection was lost is not taken beside the same that comes again', async () => {
  const own = await openTestLink(broker, 'alice');
  let attaches = 0;
  const daemon = await DirectDaemon.start('7', {
    handlers: {
      attach: async (_, a) => {
        for (let n = 0; n < 3; n++) daemon.hand(messageOf({ text: `${n}` }));
        if (++attaches === 1) return new Promise(() => {});
        return {
          ok: true,
          data: { mode: a.mode, window: a.window, renewMs: 15_000, handedOver: 3 },
        };
      },
    },
  });
  const alice = await open({ link: own });
  const got = alice.receive({ waitMs: 30_000 });
  await eventually(() => attaches === 1 || undefined);
  await link.flush();
  await own.flush();
  await own.nc.reconnect();
  await got;
  await eventually(() => alice.state().handOver.mode === 'direct' || undefined);
  expect(alice.state().direct?.taken).toBe(3);
  await alice.close();
  await own.close();
});

test.each([
  ['unimplemented', 'unimplemented'],
  ['permission-denied', 'permission-denied'],
  ['contract-mismatch', 'contract-mismatch'],
] as const)(
  'a daemon that answers %s is served from the durable, and the state says why',
  async (_, code) => {
    const daemon = await DirectDaemon.start('7', {
      handlers: {
        attach: async (_c, a) =>
          a.mode === 'direct'
            ? { ok: false, code, message: 'not here', outcome: 'not-executed' }
            : {
                ok: true,
                data: { mode: a.mode, window: a.window, renewMs: 15_000, handedOver: 0 },
              },
      },
    });
    const alice = await open();
    await handOverSigned(messageOf({ text: 'by the durable' }));
    expect(texts(await alice.receive({ waitMs: 20_000 }))).toEqual(['by the durable']);
    expect(alice.state().handOver).toMatchObject({ mode: 'dlv', epoch: '7' });
    expect(alice.state().handOver.reason).toContain(code);
    expect(daemon.confirmed).toEqual([]);
  },
);

test('a frame on the durable is terminated unless the daemon has signed it', async () => {
  await DirectDaemon.start();
  await handOver(link, messageOf({ text: 'unsigned' }), { seq: 1 });
  await handOverSigned(messageOf({ text: 'foreign' }), generateKeyPairSync('ed25519').privateKey);
  await handOverSigned(messageOf({ text: 'changed' }), keys.privateKey, messageOf({}));
  await handOverSigned(messageOf({ text: 'good' }));
  const alice = await open({ handOver: 'dlv' });
  expect(texts(await alice.receive())).toEqual(['good']);
  expect(alice.state().counts.framesTerminated).toBe(3);
});

test('a daemon that signs no frames serves by the durable', async () => {
  await startDaemon(link);
  const alice = await open();
  await alice.receive();
  expect(alice.state().handOver).toMatchObject({
    mode: 'dlv',
    reason: 'the daemon signs no frames',
  });
});

test('a new epoch: the member attaches anew when it is called, and what is confirmed stays confirmed', async () => {
  const first = await DirectDaemon.start('7');
  const alice = await open();
  await alice.receive();
  const [a, b] = [messageOf({ text: 'a' }), messageOf({ text: 'b' })];
  first.hand(a, { seq: 1 });
  first.hand(b, { seq: 2 });
  await eventually(() => alice.state().waiting.durable === 2 || undefined);
  const got = await alice.receive();
  await got.items[0]?.confirm();
  await first.stop();
  const second = await DirectDaemon.start('8', { instanceId: INSTANCES[1] });
  second.callAnew();
  await eventually(() => alice.state().handOver.epoch === '8' || undefined);
  expect(second.calls).toEqual(['attach direct']);
  first.hand(messageOf({ text: 'late' }), { seq: 3 });
  const [again] = [second.hand(a, { seq: 1 }), second.hand(b, { seq: 2 })];
  await eventually(() => second.confirmed.includes(again) || undefined);
  expect(await alice.receive()).toMatchObject({ items: [] });
  await got.items[1]?.confirm();
  await eventually(() => second.confirmed.length >= 2 || undefined);
  expect(alice.state().direct).toMatchObject({ taken: 4, otherEpoch: 1 });
});

test('after a loss of the connection it attaches anew and has what it did not confirm taken back', async () => {
  const own = await openTestLink(broker, 'alice');
  const daemon = await DirectDaemon.start();
  const alice = await open({ link: own });
  await alice.receive();
  await own.nc.reconnect();
  await eventually(() => daemon.calls.length >= 4 || undefined);
  expect(daemon.calls).toEqual([
    'detach direct',
    'attach direct',
    'detach direct',
    'attach direct',
  ]);
  await eventually(() => alice.state().handOver.mode === 'direct' || undefined);
  daemon.hand(messageOf({ text: 'after it' }));
  expect(texts(await alice.receive({ waitMs: 20_000 }))).toEqual(['after it']);
  await alice.close();
  await own.close();
});

test('after a loss of the connection the host gets nothing again that it works on, and its confirm is for the new copy', async () => {
  const daemon = await DirectDaemon.start();
  const alice = await open();
  await alice.receive();
  const m = messageOf({ text: 'long work' });
  daemon.hand(m, { seq: 1 });
  await eventually(() => alice.state().waiting.durable === 1 || undefined);
  const got = await alice.receive();
  const again = daemon.hand(m, { seq: 1, redelivered: true });
  await eventually(() => alice.state().direct?.taken === 2 || undefined);
  expect(await alice.receive()).toMatchObject({ items: [] });
  await got.items[0]?.confirm();
  await eventually(() => daemon.confirmed.includes(again) || undefined);
});

test('a handler is called once at a time for a post, however long it takes, and never after it was confirmed', async () => {
  const daemon = await DirectDaemon.start();
  const alice = await open();
  const calls: ((e?: Error) => void)[] = [];
  const stop = alice.handle(
    () => new Promise((ok, no) => calls.push((e) => (e === undefined ? ok() : no(e)))),
    { pace: { firstMs: 1, ceilingMs: 1, attemptsMax: 9 } },
  );
  await eventually(() => alice.state().handOver.mode === 'direct' || undefined);
  const m = messageOf({ text: 'slow' });
  const tokens = [daemon.hand(m, { seq: 1 })];
  await eventually(() => calls.length === 1 || undefined);
  // A minute later, for the handler has not ended.
  const clock = performance.now.bind(performance);
  vi.spyOn(performance, 'now').mockImplementation(() => clock() + 70_000);
  tokens.push(daemon.hand(m, { seq: 1, redelivered: true }));
  await eventually(() => alice.state().direct?.taken === 2 || undefined);
  calls[0]?.(new Error('timeout'));
  await eventually(() => calls.length === 2 || undefined);
  calls[1]?.();
  await eventually(() => daemon.confirmed.length === 2 || undefined);
  expect(daemon.confirmed).toEqual(tokens);
  daemon.hand(messageOf({ text: 'next' }), { seq: 2 });
  await eventually(() => calls.length === 3 || undefined);
  expect(alice.state().failed).toEqual([]);
  calls[2]?.();
  await stop();
});

test('what a handler failed at and then refused comes to it again with the next hand-over', async () => {
  const daemon = await DirectDaemon.start();
  const alice = await open();
  const calls: number[] = [];
  const stop = alice.handle(
    async (item) => {
      calls.push(calls.length);
      if (calls.length === 1) throw new Error('the tool is away');
      if (calls.length === 2) await item.refuse('cannot do this');
    },
    { pace: { firstMs: 1, ceilingMs: 1, attemptsMax: 9 } },
  );
  await eventually(() => alice.state().handOver.mode === 'direct' || undefined);
  const m = messageOf({ text: 'hard' });
  const token = daemon.hand(m, { seq: 1 });
  await eventually(() => daemon.confirmed.length === 1 || undefined);
  expect(daemon.confirmed).toEqual([{ token, refuse: 'cannot do this' }]);
  const again = daemon.hand(m, { seq: 1, redelivered: true });
  await eventually(() => daemon.confirmed.includes(again) || undefined);
  expect(calls).toHaveLength(3);
  await stop();
});

test('one post is one item, by whichever of live, durable and direct copies it comes', async () => {
  const daemon = await DirectDaemon.start();
  const alice = await open();
  await alice.join('team');
  await alice.receive();
  const m = messageOf({ text: 'once' });
  await postAs(publisher, m);
  await eventually(() => alice.state().waiting.live === 1 || undefined);
  daemon.hand(m, { seq: 1 });
  await handOverSigned(m);
  await eventually(() => alice.state().counts.merged === 1 || undefined);
  const got = await alice.receive();
  expect(got.items).toMatchObject([{ text: 'once', kind: 'durable' }]);
  await got.items[0]?.confirm();
  daemon.hand(m, { seq: 1, redelivered: true });
  await eventually(() => daemon.confirmed.length === 2 || undefined);
  expect(await alice.receive()).toMatchObject({ items: [] });
});

test('after a leave nothing of the channel surfaces, buffered or under way', async () => {
  const daemon = await DirectDaemon.start();
  const alice = await open();
  await alice.join('team');
  await alice.receive();
  daemon.hand(messageOf({ text: 'buffered' }));
  daemon.hand(messageOf({ channel: 'talk', text: 'stays' }));
  await eventually(() => alice.state().waiting.durable === 2 || undefined);
  expect((await alice.leave('team')).kind).toBe('done');
  daemon.hand(messageOf({ text: 'under way' }));
  await eventually(() => alice.state().direct?.taken === 3 || undefined);
  expect(texts(await alice.receive())).toEqual(['stays']);
  expect(alice.state().counts.afterLeave).toBe(2);
});

test('nor one that comes before its answer with a higher sequence, as of an earlier channel stream', async () => {
  const daemon = await DirectDaemon.start();
  const alice = await open();
  await alice.join('team');
  await alice.receive();
  const left = alice.leave('team');
  daemon.hand(messageOf({ text: 'ended' }), { seq: 1_000_000 });
  expect((await left).kind).toBe('done');
  expect(texts(await alice.receive())).toEqual([]);
  expect(alice.state().counts.afterLeave).toBe(1);
});

test('nor does a copy of before the leave that comes behind a new join, which hears all that is new', async () => {
  const daemon = await DirectDaemon.start();
  const alice = await open();
  await alice.join('team');
  await alice.receive();
  expect((await alice.leave('team')).kind).toBe('done');
  await alice.join('team');
  // The leave was up to 9.
  daemon.hand(messageOf({ text: 'under way' }), { seq: 9 });
  daemon.hand(messageOf({ text: 'owed' }), { seq: 10 });
  await postAs(publisher, messageOf({ text: 'live' }));
  await eventually(() => alice.state().direct?.taken === 2 || undefined);
  await eventually(() => alice.state().waiting.live === 1 || undefined);
  expect(texts(await alice.receive())).toEqual(['owed', 'live']);
});

test.each(['for good', 'and joined again'])(
  'a handler gets nothing more of a channel that was left %s, however long its call takes, but what is owed',
  async (how) => {
    const daemon = await DirectDaemon.start();
    const alice = await open();
    await alice.join('talk');
    await alice.receive();
    const posts = ['1', '2', '3'].map((text) => messageOf({ channel: 'talk', text }));
    for (const m of posts) await postAs(publisher, m);
    await eventually(() => alice.state().waiting.live === 3 || undefined);
    const calls: { readonly text: string; readonly end: () => void }[] = [];
    const stop = alice.handle(
      ({ text }) => new Promise<void>((end) => void calls.push({ text, end })),
    );
    await eventually(() => calls.length === 1 || undefined);
    expect((await alice.leave('talk')).kind).toBe('done');
    if (how !== 'for good') await alice.join('talk');
    const clock = performance.now.bind(performance);
    vi.spyOn(performance, 'now').mockImplementation(() => clock() + 180_000);
    // The leave was up to 9: a mention.
    daemon.hand(posts[2] ?? {}, { seq: 10 });
    await eventually(() => alice.state().direct?.taken === 1 || undefined);
    calls[0]?.end();
    await eventually(() => calls.length === 2 || undefined);
    expect(calls.map((c) => c.text)).toEqual(['1', '3']);
    calls[1]?.end();
    await eventually(() => daemon.confirmed.length === 1 || undefined);
    await stop();
  },
);

test('looking without taking keeps direct copies where they are', async () => {
  const daemon = await DirectDaemon.start();
  const alice = await open();
  await alice.receive();
  for (const text of ['1', '2', '3']) daemon.hand(messageOf({ text }));
  await eventually(() => alice.state().waiting.durable === 3 || undefined);
  expect(texts(await alice.receive({ peek: true, maxEntries: 2 }))).toEqual(['1', '2']);
  expect(alice.state().receiving).toMatchObject({ state: 'ready', pending: 3, unconfirmed: 3 });
  expect(texts(await alice.receive())).toEqual(['1', '2', '3']);
});

test('a confirm that no daemon hears says so, and a second one is heard', async () => {
  const first = await DirectDaemon.start();
  const alice = await open();
  await alice.receive();
  first.hand(messageOf({ text: 'x' }));
  await eventually(() => alice.state().waiting.durable === 1 || undefined);
  const got = await alice.receive();
  await first.stop();
  expect(await got.items[0]?.confirm()).toMatchObject({ kind: 'refused', reason: 'binding-lost' });
  const second = await DirectDaemon.start('7');
  expect(await got.items[0]?.confirm()).toMatchObject({ kind: 'done' });
  await eventually(() => second.confirmed.length === 1 || undefined);
});

test('presence says that only direct copies are wanted, and not where the daemon has none', async () => {
  const records: (string | undefined)[] = [];
  await link.subscribe(`$KV.${NAMES.buckets.presence}.>`, (m) =>
    records.push(m.json<{ handOver?: string }>().handOver),
  );
  const daemon = await DirectDaemon.start();
  await open({ presence: true });
  expect(daemon.calls).toEqual(['detach direct', 'attach direct']);
  // The copy for the test may come after the answer to the writer.
  await eventually(() => records.length > 0 || undefined);
  expect(records).toEqual(['direct']);
  await members.pop()?.close();
  await expect.poll(() => daemon.calls.at(-1)).toBe('detach direct');
  await daemon.stop();
  await startDaemon(link);
  records.splice(0);
  await open({ presence: true });
  await eventually(() => records.length > 0 || undefined);
  expect(records.at(-1)).toBeUndefined();
});
