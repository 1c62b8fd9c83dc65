import {
  Bucket,
  JetStreamApi,
  type Link,
  NO_STREAM,
  openLink,
  Publisher,
  Puller,
  within,
} from '@plane3/link';
import { checkpointStatusKey, parseAck, refused, spaceNames } from '@plane3/protocol';
import { streamSpec, streamSpecs } from '@plane3/space';
import { type NatsProc, startNats, startRelay } from '@plane3/testkit';
import { EndpointTimers, type Expiry } from '@plane3/timers';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';

const names = spaceNames('main');
const HOUR_MS = 3_600_000;
let nats: NatsProc;
let link: Link;
let publisher: Publisher;
let count = 0;
const open: EndpointTimers[] = [];

beforeAll(async () => {
  nats = await startNats();
  const transport = { kind: 'plain' } as const;
  link = await openLink({ name: 'test', servers: [nats.url], transport });
  publisher = new Publisher(link);
  for (const role of ['timer-requests', 'timers', 'records'] as const) {
    const { config } = streamSpec(streamSpecs(names), role);
    const made = await new JetStreamApi(link).call(`STREAM.CREATE.${config.name}`, config);
    expect(made.kind).toBe('done');
  }
});
afterEach(async () => {
  for (const t of open.splice(0)) await t.close();
});
afterAll(async () => {
  publisher.close();
  await link.close();
  await nats.stop();
});

const uid = (n: number): string => `i${n}`.padEnd(26, 'x');

/** Another instance for each test, so that nobody hears another one's fires. */
function instance(iid = uid(++count)): EndpointTimers & { readonly iid: string } {
  const o = { names, endpoint: 'flow', instanceId: iid, epoch: '1', space: link, records: link };
  const timers = new EndpointTimers(o);
  open.push(timers);
  return Object.assign(timers, { iid });
}

const status = async (timerId: string) => {
  const row = await new Bucket(link, publisher, names.buckets.records).get(
    checkpointStatusKey('flow', timerId),
  );
  return row.kind === 'done' ? JSON.parse(Buffer.from(row.value?.value ?? '{}').toString()) : row;
};

/** What the schedule writer does: the broker fires it within a quarter of a second. */
async function arm(iid: string, timerId: string, generation: number, deadline: number) {
  const subject = `${names.prefix}.ept.flow.${iid}.1.${timerId}`;
  const body = Buffer.from(JSON.stringify({ v: 1, timerId, generation, deadline }));
  const stored = await publisher.publish(`${subject}.armed`, body, [
    ['Nats-Schedule', `@at ${new Date(deadline).toISOString()}`],
    ['Nats-Schedule-Target', `${subject}.fire`],
  ]);
  expect(stored.kind).toBe('done');
}

describe('what a run says of its timer', () => {
  it('a call that is repeated without a connection leaves a turn to timers, such as that of the reconnect', async () => {
    const away = await openLink({
      name: 'away',
      servers: [nats.url],
      transport: { kind: 'plain' },
    });
    const o = { names, endpoint: 'flow', instanceId: uid(0), epoch: '1' };
    const t = new EndpointTimers({ ...o, space: away, records: away });
    await away.close();
    const hadTurn = vi.fn();
    setImmediate(hadTurn);
    for (let n = 0; n < 3; n++) expect((await t.request('a0', Date.now())).kind).not.toBe('done');
    expect(hadTurn).toHaveBeenCalled();
  });

  it.each([{ epoch: 'host:123' }, { epoch: '' }, { endpoint: 'a.b' }, { instanceId: 'short' }])(
    'as %o, under which nothing fires, it can ask for none',
    (wrong) => {
      const o = {
        names,
        endpoint: 'flow',
        instanceId: uid(0),
        epoch: '1',
        space: link,
        records: link,
      };
      expect(() => new EndpointTimers({ ...o, ...wrong })).toThrow(
        expect.objectContaining({ code: 'usage' }),
      );
    },
  );

  it('it does not take the fires of another endpoint that has its instance id', async () => {
    const first = instance();
    expect((await first.onExpired(() => {})).kind).toBe('done');
    const o = {
      names,
      endpoint: 'other',
      instanceId: first.iid,
      epoch: '1',
      space: link,
      records: link,
    };
    expect(await new EndpointTimers(o).onExpired(() => {})).toMatchObject({ reason: 'conflict' });
  });

  it('request, extend and cancel write the checkpoint and ask for a look at it', async () => {
    const t = instance();
    const atMs = Date.now() + HOUR_MS;
    const first = { timerId: 'a1', generation: 1, deadlineMs: atMs };
    expect(await t.request('a1', atMs)).toEqual({ kind: 'done', value: first });
    // An answer that was lost: the same call again only leaves a mark.
    expect(await t.request('a1', atMs)).toEqual({ kind: 'done', value: first });
    expect(await t.request('a1', atMs + 1)).toMatchObject({ kind: 'refused', reason: 'waiting' });
    expect(await t.extend('a1', atMs + 5)).toMatchObject({ value: { generation: 2 } });
    expect(await status('a1')).toEqual({
      repeatedIn: 1,
      state: 'waiting',
      deadlineGeneration: 2,
      deadline: atMs + 5,
      instanceId: t.iid,
      epoch: '1',
    });
    expect((await t.cancel('a1')).kind).toBe('done');
    expect(await status('a1')).toMatchObject({ state: 'resumed', deadlineGeneration: 2 });
    for (const late of [t.cancel('a1'), t.extend('a1', atMs), t.cancel('never')])
      expect(await late).toMatchObject({ kind: 'refused', reason: 'not-waiting' });
    expect(await t.request('a1', atMs)).toMatchObject({ value: { generation: 3 } });
    const filter = `${names.prefix}.ept.flow.${t.iid}.1.a1.schedule`;
    const last = await new JetStreamApi(link).lastOf(names.streams.timerRequests, filter);
    expect(
      last.kind === 'done' && JSON.parse(Buffer.from(last.value?.body ?? '').toString()),
    ).toEqual({ v: 1, timerId: 'a1', generation: 3, deadline: atMs });
  });

  it('of several at once none is refused that will fire', async () => {
    const [t, atMs] = [instance(), Date.now() + 3_600_000];
    const answers = await Promise.all([atMs, atMs, atMs + 1].map((ms) => t.request('twin', ms)));
    const deadline = (await status('twin'))['deadline'];
    expect(answers.map((o) => (o.kind === 'refused' ? o.reason : o.kind))).toEqual(
      deadline === atMs ? ['done', 'done', 'waiting'] : ['waiting', 'waiting', 'done'],
    );
  });

  it('a request that falls into an election takes back none that was told done', async () => {
    const [t, atMs] = [instance(), Date.now() + HOUR_MS];
    const { publish } = Publisher.prototype;
    let twin: Promise<unknown> | undefined;
    using writes = vi.spyOn(Publisher.prototype, 'publish');
    writes.mockImplementation(async function (this: Publisher, subject, ...rest) {
      if (twin !== undefined || !subject.endsWith('.schedule'))
        return publish.call(this, subject, ...rest);
      twin = t.request('elect', atMs);
      await twin;
      return NO_STREAM;
    });
    const first = await t.request('elect', atMs);
    expect(await twin).toMatchObject({ kind: 'done' });
    expect(await status('elect')).toMatchObject({ state: 'waiting' });
    expect(first.kind).toBe('unknown');
  });

  it.each(['request', 'extend'] as const)(
    'nor does one that meets a full store: %s',
    async (verb) => {
      const [t, id, atMs] = [instance(), `full-${verb}`, Date.now() + HOUR_MS];
      const { publish } = Publisher.prototype;
      let twin: Promise<unknown> | undefined;
      using writes = vi.spyOn(Publisher.prototype, 'publish');
      writes.mockImplementation(async function (this: Publisher, subject, ...rest) {
        if (twin !== undefined || !subject.endsWith('.schedule'))
          return publish.call(this, subject, ...rest);
        twin = t[verb](id, atMs);
        await twin;
        return refused('store-full');
      });
      const first = await t.request(id, atMs);
      expect(await twin).toMatchObject({ kind: 'done' });
      expect(await status(id)).toMatchObject({ state: 'waiting' });
      expect(first.kind).toBe('unknown');
    },
  );

  it('two repeats of an extension at once are both done', async () => {
    const [t, atMs] = [instance(), Date.now() + HOUR_MS];
    await t.request('twice', atMs - 1);
    await t.extend('twice', atMs);
    const both = await Promise.all([t.extend('twice', atMs), t.extend('twice', atMs)]);
    expect(both).toMatchObject([{ kind: 'done' }, { kind: 'done' }]);
  });

  it('a repeat asks the writer also where its mark finds no room', async () => {
    const [t, atMs] = [instance(), Date.now() + HOUR_MS];
    await t.request('no-room', atMs);
    using _ = vi.spyOn(Bucket.prototype, 'put').mockResolvedValue(refused('store-full'));
    using writes = vi.spyOn(Publisher.prototype, 'publish');
    expect((await t.request('no-room', atMs)).kind).toBe('unknown');
    expect(writes.mock.calls.map(([subject]) => subject.split('.').at(-1))).toEqual(['schedule']);
  });

  it('a bad one is refused at once, before anything is written', async () => {
    const t = instance();
    const wrong = [
      ['with.dot', Date.now(), 'bad-timer-id'],
      ['b1', Date.now() + 32 * 86_400_000, 'deadline-too-far'],
      [17 as never, Date.now(), 'bad-timer-id'],
      ['b1', 1.5, 'deadline-too-far'],
    ] as const;
    for (const [id, atMs, reason] of wrong)
      expect(await t.request(id, atMs)).toMatchObject({ kind: 'refused', reason });
    expect(await status('b1')).toEqual({});
    expect(await t.cancel('*')).toMatchObject({ kind: 'refused', reason: 'bad-timer-id' });
  });

  it('a request that cannot be stored leaves nothing that waits, and no old timer lost', async () => {
    const t = instance();
    const api = new JetStreamApi(link);
    const { config } = streamSpec(streamSpecs(names), 'timer-requests');
    const limit = (more: object) =>
      api.call(`STREAM.UPDATE.${config.name}`, { ...config, ...more });
    const atMs = Date.now() + HOUR_MS;
    await t.request('j1', atMs);
    await t.request('j2', atMs);
    await t.cancel('j2');
    const settled = await status('j2');
    onTestFinished(async () => void (await limit({}))); // or all later tests fail with this one
    expect(await limit({ max_msgs: 1, discard: 'new' })).toMatchObject({ kind: 'done' });
    for (const id of ['j2', 'j3'])
      expect(await t.request(id, atMs)).toMatchObject({ kind: 'refused', reason: 'store-full' });
    expect(await status('j2')).toEqual(settled);
    expect(await status('j3')).toMatchObject({ state: 'resumed' });
    // The writer finds it without a request, so nobody may say that it does not fire.
    expect(await t.request('j1', atMs)).toMatchObject({ kind: 'unknown' });
    expect(await t.extend('j1', atMs + 1)).toMatchObject({ kind: 'unknown' });
    expect(await status('j1')).toMatchObject({ state: 'waiting', deadline: atMs + 1 });
    expect(await limit({})).toMatchObject({ kind: 'done' });
    expect(await t.request('j3', atMs + 2)).toMatchObject({ kind: 'done' });
  });

  it('one that waits and was never asked for is, before another deadline is refused', async () => {
    const [t, other] = [instance(), instance()];
    const api = new JetStreamApi(link);
    const stream = names.streams.timerRequests;
    const atMs = Date.now() + HOUR_MS;
    await t.request('k1', atMs);
    const subjectOf = (iid: string) => `${names.prefix}.ept.flow.${iid}.1.k1.schedule`;
    expect(await api.purge(stream, { subject: subjectOf(t.iid) })).toMatchObject({ value: 1 });
    for (const who of [t, other])
      expect(await who.request('k1', atMs + 1)).toMatchObject({ reason: 'waiting' });
    const asked = await api.lastOf(stream, subjectOf(t.iid));
    expect(asked.kind === 'done' && asked.value).toBeTruthy();
    // It would have the expiry of a run that is not its own.
    expect(await api.lastOf(stream, subjectOf(other.iid))).toEqual({ kind: 'done' });
  });

  it('of two that answer at once one wins', async () => {
    const t = instance();
    await t.request('c1', Date.now() + HOUR_MS);
    const both = await Promise.all([t.cancel('c1'), t.extend('c1', Date.now() + 2 * HOUR_MS)]);
    expect(both.map((o) => o.kind).sort()).toEqual(['done', 'refused']);
  });
});

describe('what a run hears', () => {
  it('S119 each expiry once, also when its timer fires twice, and whatever fires besides', async () => {
    const t = instance();
    const heard: Expiry[] = [];
    expect((await t.onExpired((e) => void heard.push(e))).kind).toBe('done');
    const due = Date.now() + 300;
    await t.request('d1', due);
    await t.request('d2', due);
    await t.request('d3', Date.now() + HOUR_MS);
    await t.cancel('d2');
    await arm(t.iid, 'd1', 1, due);
    await arm(t.iid, 'd2', 1, due);
    await arm(t.iid, 'd3', 1, due);
    await expect.poll(() => heard).toHaveLength(1);
    expect(heard).toEqual([{ timerId: 'd1', generation: 1, deadlineMs: due, again: false }]);
    await arm(t.iid, 'd1', 1, due);
    await expect
      .poll(() => t.counts()?.ignored)
      .toMatchObject({ duplicate: 1, settled: 1, stale: 1 });
    expect(heard).toHaveLength(1);
    // The answer to the request was lost, so it is repeated, as the documentation says.
    expect(await t.request('d1', due)).toMatchObject({ value: { generation: 1 } });
    expect(await status('d1')).toMatchObject({ state: 'expired' });
  });

  it('a handler that throws gets its expiry again, and it says so', async () => {
    const t = instance();
    const heard: boolean[] = [];
    await t.onExpired((e) => {
      heard.push(e.again);
      if (!e.again) throw new Error('not now');
    });
    const due = Date.now();
    await t.request('e1', due);
    await arm(t.iid, 'e1', 1, due);
    await expect.poll(() => heard).toEqual([false, true]);
  });

  it('a fire that comes from a new durable while it is handled is answered there', async () => {
    const t = instance();
    const due = Date.now();
    using asked = vi.spyOn(link, 'publish');
    const api = new JetStreamApi(link);
    const place = [names.streams.timers, `fire_${t.iid}`] as const;
    await t.onExpired(async ({ again }) => {
      if (!again) throw new Error('so that its next delivery has another number');
      await api.call(`CONSUMER.DELETE.${place.join('.')}`);
      await expect
        .poll(() => api.consumerInfo(...place))
        .toMatchObject({ value: { num_ack_pending: 1 } });
    });
    await t.request('e3', due);
    await arm(t.iid, 'e3', 1, due);
    const answered = () => asked.mock.calls.flatMap(([subject]) => parseAck(subject) ?? []);
    await expect.poll(answered).toHaveLength(2);
    expect(answered().at(-1)).toMatchObject({ consumerSeq: 1 });
  });

  it('a cancel ends a failed expiry for good, also when its id is asked for once more', async () => {
    const t = instance();
    const due = Date.now();
    const heard: number[] = [];
    await t.onExpired(async ({ generation }) => {
      if (heard.push(generation) > 1) return;
      await t.request('e2', due + HOUR_MS);
      await t.cancel('e2');
      await t.request('e2', due + HOUR_MS);
      throw new Error('not now');
    });
    await t.request('e2', due);
    await arm(t.iid, 'e2', 1, due);
    await expect.poll(() => heard.length + (t.counts()?.ignored.stale ?? 0)).toBe(2);
    expect(heard).toEqual([1]);
  });

  it('many whose handler fails for long keep no other one from being heard', async () => {
    const t = instance();
    const failing = Array.from({ length: 300 }, (_, i) => `h${i}`);
    const due = Date.now();
    await Promise.all([...failing, 'good'].map((id) => t.request(id, due)));
    const heard: string[] = [];
    let failed = 0;
    await t.onExpired(async ({ timerId }) => {
      if (timerId === 'good') return void heard.push(timerId);
      await new Promise((ok) => setTimeout(ok, 500));
      failed++;
      throw new Error('not reachable');
    });
    await Promise.all(failing.map((id) => arm(t.iid, id, 1, due)));
    await expect.poll(() => failed).toBeGreaterThan(300);
    await arm(t.iid, 'good', 1, due);
    await expect.poll(() => heard).toEqual(['good']);
  });

  it('what fired while nobody listened waits for the instance', async () => {
    const before = instance();
    await before.onExpired(() => {});
    const due = Date.now();
    await before.request('f1', due);
    await before.close();
    await arm(before.iid, 'f1', 1, due);
    const heard: string[] = [];
    const next = instance(before.iid);
    await next.onExpired((e) => void heard.push(e.timerId));
    await expect.poll(() => heard).toEqual(['f1']);
    await next.close({ forGood: true });
    const api = new JetStreamApi(link);
    await expect
      .poll(() => api.consumerInfo(names.streams.timers, `fire_${next.iid}`))
      .toMatchObject({ kind: 'refused', reason: 'not-found' });
  });

  it('its place among the fires is kept as long as they are, also that of an earlier release', async () => {
    const t = instance();
    const api = new JetStreamApi(link);
    const durable = `fire_${t.iid}`;
    await t.onExpired(() => {});
    const earlier = { inactive_threshold: 7 * 86_400_000 * 1_000_000, max_ack_pending: 1_000 };
    await api.consumerUpdate(names.streams.timers, durable, earlier);
    expect(await t.onExpired(() => {})).toMatchObject({ kind: 'done' });
    expect(await api.consumerInfo(names.streams.timers, durable)).toMatchObject({
      value: { config: { inactive_threshold: 31 * 86_400_000 * 1_000_000, max_ack_pending: -1 } },
    });
  });

  it('what fires just after a lost connection is back is heard at once', async () => {
    const relay = await startRelay(nats.url);
    const transport = { kind: 'plain' } as const;
    const space = await openLink({ name: 'cut', servers: [relay.url], transport });
    const o = { names, endpoint: 'flow', instanceId: uid(++count), epoch: '1', records: link };
    const t = new EndpointTimers({ ...o, space });
    open.push(t);
    const heardMs: number[] = [];
    await t.onExpired(() => void heardMs.push(Date.now()));
    const restored = new Promise<void>((ok) => space.onRestored(ok));
    await t.request('l1', Date.now());
    relay.cut();
    await restored;
    const due = Date.now();
    await t.extend('l1', due);
    await arm(o.instanceId, 'l1', 2, due);
    await expect.poll(() => heardMs, { timeout: 60_000 }).toHaveLength(1);
    expect(Number(heardMs[0]) - due).toBeLessThan(15_000);
    await t.close();
    await space.close();
    await relay.stop();
  });

  it('goes on after the broker was killed', async () => {
    const t = instance();
    const heard: string[] = [];
    await t.onExpired((e) => void heard.push(e.timerId));
    const due = Date.now() + 200;
    await t.request('g1', due);
    await arm(t.iid, 'g1', 1, due);
    await nats.restart();
    await expect.poll(() => heard).toContain('g1'); // its acknowledgement may go with the broker
  });
});

it.each([
  ['is on its way', 'space', '', 'next'],
  ['is being looked up', 'records', 'MSG.GET', 'next'],
  ['is being settled', 'records', '"expired"', 'first'],
  ['is being settled for a handler that is replaced', 'records', '"expired"', 'first'],
] as const)(
  'a close while a fire %s has it heard once, at once, and not behind its end',
  async (what, slow, text, by) => {
    const relay = await startRelay(nats.url);
    const behind = await openLink({
      name: 'slow',
      servers: [relay.url],
      transport: { kind: 'plain' },
    });
    onTestFinished(() => behind.close().then(() => relay.stop()));
    const next = instance();
    const o = {
      names,
      endpoint: 'flow',
      instanceId: next.iid,
      epoch: '1',
      space: link,
      records: link,
    };
    const first = new EndpointTimers({ ...o, [slow]: behind });
    const [heard, timerId, due] = [[] as string[], `closing${count}`, Date.now()];
    await next.request(timerId, due);
    await first.onExpired(() => void heard.push('first'));
    if (slow === 'space') relay.hold('toClient');
    else relay.onceSeen('toServer', text, () => relay.hold('toClient'));
    await arm(next.iid, timerId, 1, due);
    await expect.poll(() => relay.heldBytes('toClient')).toBeGreaterThan(0);
    if (what.endsWith('replaced')) void first.onExpired(() => {});
    const closed = first.close().then(() => heard.push('closed'));
    setImmediate(() => relay.release());
    await closed;
    await next.onExpired(() => void heard.push('next'));
    const order = by === 'first' ? ['first', 'closed'] : ['closed', 'next'];
    await expect.poll(() => heard).toEqual(order);
    expect(Date.now() - due).toBeLessThan(25_000); // not by its ack wait
  },
);

it('a close for good leaves no durable of a loop that was beginning', async () => {
  const t = instance();
  const { durableCreate } = JetStreamApi.prototype;
  let closed: Promise<void> | undefined;
  using _ = vi.spyOn(JetStreamApi.prototype, 'durableCreate').mockImplementation(async function (
    this: JetStreamApi,
    ...a
  ) {
    closed = t.close({ forGood: true });
    await within(200, closed); // it would be through by then, unless it waits for this
    return durableCreate.apply(this, a);
  });
  await t.onExpired(() => {});
  await closed;
  const found = await new JetStreamApi(link).consumerInfo(names.streams.timers, `fire_${t.iid}`);
  expect(found).not.toMatchObject({
    value: { config: { inactive_threshold: 31 * 86_400_000 * 1_000_000 } },
  });
});

it('a close for good removes the durable of an earlier run too', async () => {
  const before = instance();
  await before.onExpired(() => {});
  await before.close();
  await instance(before.iid).close({ forGood: true });
  await expect
    .poll(() => new JetStreamApi(link).consumerInfo(names.streams.timers, `fire_${before.iid}`))
    .toMatchObject({ kind: 'refused', reason: 'not-found' });
});

it('no loop begins behind a close', async () => {
  const t = instance();
  await t.close();
  expect(await t.onExpired(() => {})).toMatchObject({ kind: 'refused', reason: 'closed' });
  expect(t.counts()).toBeUndefined();
});

it('a handler that never ends does not keep its process alive', async () => {
  const t = instance();
  const { promise: called, resolve: call } = Promise.withResolvers<void>();
  using intervals = vi.spyOn(globalThis, 'setInterval');
  await t.onExpired(() => new Promise(() => call()));
  const due = Date.now();
  await t.request('stuck', due);
  await arm(t.iid, 'stuck', 1, due);
  await called;
  await t.close();
  const kept = intervals.mock.results.map((r) => r.value.hasRef());
  expect(kept).toEqual([false]);
});

it('an instance is what it was opened as, whatever becomes of the options', async () => {
  const o = { names, endpoint: 'flow', instanceId: uid(++count), epoch: '1' };
  const options = { ...o, space: link, records: link };
  const t = new EndpointTimers(options);
  open.push(t);
  options.instanceId = uid(++count);
  await t.request('own', Date.now() + HOUR_MS);
  expect(await status('own')).toMatchObject({ instanceId: o.instanceId });
});

it.each([1, 2])('a close ends %i loops that have not begun yet', async (loops) => {
  const pull = vi.spyOn(Puller.prototype, 'pull');
  onTestFinished(() => pull.mockRestore());
  const t = instance();
  const starts = Array.from({ length: loops }, () => t.onExpired(() => {}));
  await Promise.all([...starts, t.close()]);
  expect(pull).not.toHaveBeenCalled();
});
