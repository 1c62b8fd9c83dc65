import { cpSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { AckPolicy, DeliverPolicy, type StreamInfo } from '@nats-io/jetstream';
import { JetStreamApi, type Link, Publisher } from '@plane3/link';
import { done } from '@plane3/protocol';
import { eventually } from '@plane3/testkit';
import { expect, test, vi } from 'vitest';
import { broker, createStream, link, mesh, relayTo, text, utf8 } from './support/links.ts';

async function withMessages(
  subjects: readonly string[],
  o: Record<string, unknown> = {},
): Promise<{ l: Link; api: JetStreamApi; nats: Awaited<ReturnType<typeof broker>> }> {
  const nats = await broker();
  const l = await link(nats.url);
  await createStream(l, 'S', { subjects: ['s.>'], ...o });
  const p = new Publisher(l);
  for (const [i, subject] of subjects.entries())
    await p.publish(subject, utf8(String(i + 1)), [['N', String(i + 1)]]);
  return { l, api: new JetStreamApi(l), nats };
}

const found = <T>(o: { kind: string; value?: T }): T => {
  expect(o).toMatchObject({ kind: 'done' });
  return o.value as T;
};

const END_OF_BATCH = 'NATS/1.0 204';

/** A batch of `s.a` as on a cluster, whose replica answers with what was there before `meanwhile`. */
async function outdatedBatch(url: string, meanwhile: () => Promise<void>) {
  const relay = await relayTo(url);
  const l = await link(relay.url);
  vi.spyOn(l, 'isClustered', 'get').mockReturnValue(true);
  // Only the answer shows that the stream has read: others may hear a request before it does.
  const answered = new Promise<void>((ok) =>
    relay.onceSeen('toClient', END_OF_BATCH, () => ok(relay.hold('toServer'))),
  );
  const batch = new JetStreamApi(l, { timeoutMs: 20_000 }).batchOf('S', 's.a', 1, 10);
  await answered;
  await meanwhile();
  relay.release('toServer');
  return found(await batch).messages;
}

test('leader reads give the message with its headers, or prove that there is none', async () => {
  const { api } = await withMessages(['s.a', 's.b', 's.a']);
  const last = found(await api.lastOf('S', 's.a'));
  expect(last).toMatchObject({ subject: 's.a', seq: 3 });
  expect(text(last?.body ?? utf8(''))).toBe('3');
  expect(last?.header('N')).toBe('3');
  expect(last?.time).toMatch(/^\d{4}-.*\.\d+Z$/);
  expect(found(await api.atSeq('S', 2))?.subject).toBe('s.b');
  expect(found(await api.nextOf('S', 's.a', 2))?.seq).toBe(3);
  expect(found(await api.nextOf('S', 's.*', 0))?.seq).toBe(1);
  for (const absent of [
    api.lastOf('S', 's.x'),
    api.atSeq('S', 9),
    api.atSeq('S', 0),
    api.nextOf('S', 's.b', 3),
  ])
    expect(found(await absent)).toBeUndefined();
});

test('a missing stream is not-found in every call, and no read says "absent"', async () => {
  const { api } = await withMessages([]);
  const calls = {
    streamInfo: () => api.streamInfo('NO'),
    subjects: () => api.streamInfo('NO', { subjectsFilter: '>' }),
    lastOf: () => api.lastOf('NO', 's'),
    atSeq: () => api.atSeq('NO', 1),
    nextOf: () => api.nextOf('NO', 's', 1),
    batchOf: () => api.batchOf('NO', 's', 1, 10),
    deleteSeq: () => api.deleteSeq('NO', 1),
    purge: () => api.purge('NO', { subject: 's' }),
    consumerInfo: () => api.consumerInfo('NO', 'c'),
    consumerCreate: () => api.consumerCreate('NO', { name: 'c' }),
    consumerUpdate: () => api.consumerUpdate('NO', 'c', {}),
  };
  for (const [name, call] of Object.entries(calls))
    expect(await call(), name).toMatchObject({ kind: 'refused', reason: 'not-found' });
});

test('a denied subject is permission-denied in every call, long before the timeout', async () => {
  const m = await mesh();
  const all = await m.mint();
  const admin = await link(m.nats.url, { credentials: () => all.creds });
  await createStream(admin, 'S', { subjects: ['s'] });
  const { creds } = await m.mint({ pub: ['s'] });
  const l = await link(m.nats.url, { credentials: () => creds });
  const api = new JetStreamApi(l, { timeoutMs: 20_000 });
  const beganMs = performance.now();
  const answers = await Promise.all([
    api.streamInfo('S'),
    api.lastOf('S', 's'),
    api.atSeq('S', 1),
    api.nextOf('S', 's', 1),
    api.batchOf('S', 's', 1, 10),
    api.deleteSeq('S', 1),
    api.purge('S', { subject: 's' }),
    api.consumerInfo('S', 'c'),
    api.consumerCreate('S', { name: 'c', filter_subject: 's' }),
    api.consumerUpdate('S', 'c', {}),
    api.consumerDelete('S', 'c'),
  ]);
  for (const a of answers)
    expect(a).toMatchObject({ kind: 'refused', reason: 'permission-denied' });
  expect(performance.now() - beganMs).toBeLessThan(10_000);
});

test('no answer is unknown after the timeout; none is sent while disconnected', async () => {
  const { nats } = await withMessages(['s.a']);
  const relay = await relayTo(nats.url);
  const l = await link(relay.url);
  const api = new JetStreamApi(l, { timeoutMs: 200 });
  relay.hold('toClient');
  expect(await api.lastOf('S', 's.a')).toEqual({ kind: 'unknown', cause: 'timeout' });
  expect(await api.batchOf('S', 's.a', 1, 10)).toEqual({ kind: 'unknown', cause: 'timeout' });
  const open = new JetStreamApi(l).streamInfo('S');
  relay.cut();
  expect(await open).toEqual({ kind: 'unknown', cause: 'disconnected' });
  expect(await api.streamInfo('S')).toEqual({ kind: 'unknown', cause: 'not-sent' });
});

test.each([
  [[2], [1, 3]],
  [[1, 2, 3], []],
])(
  'on a cluster a batch has nothing that its replica has not heard the removal of: %j',
  async (removed, left) => {
    const { api, nats } = await withMessages(['s.a', 's.a', 's.a']);
    const seen = await outdatedBatch(nats.url, async () => {
      for (const seq of removed) await api.deleteSeq('S', seq);
    });
    expect(seen.map((m) => m.seq)).toEqual(left);
  },
);

test('a leaf node without stores of its own may lead to a cluster, and counts as one', async () => {
  const hub = await broker({ config: 'leafnodes { listen: "127.0.0.1:-1" }' });
  const port = (await hub.waitForLine(/Listening for leafnode connections/)).split(':').at(-1);
  const config = `leafnodes { remotes: [{ url: "nats://127.0.0.1:${port}" }] }`;
  const leaf = await broker({ config, jetstream: false });
  expect((await link(hub.url)).isClustered).toBe(false);
  expect((await link(leaf.url)).isClustered).toBe(true);
});

test('on a cluster a batch is what the leader has, also where its replica has other things there', async () => {
  const { l, api, nats } = await withMessages(['s.b', 's.a', 's.b', 's.a']);
  const seen = await outdatedBatch(nats.url, async () => {
    // The same sequences given anew, as by a leader that lost its end in a power cut.
    found(await api.call('STREAM.DELETE.S'));
    await createStream(l, 'S', { subjects: ['s.>'] });
    for (const subject of ['s.a', 's.b', 's.a', 's.a'])
      await new Publisher(l).publish(subject, utf8('anew'), []);
  });
  expect(seen.map((m) => [m.seq, m.subject, text(m.body)])).toEqual([
    [1, 's.a', 'anew'],
    [3, 's.a', 'anew'],
    [4, 's.a', 'anew'],
  ]);
});

test('on a cluster the answers that are under way to one connection fit its room, however large each may be', async () => {
  const { l } = await withMessages(Array.from({ length: 100 }, () => 's.a'));
  vi.spyOn(l, 'isClustered', 'get').mockReturnValue(true);
  const { nextOf } = JetStreamApi.prototype;
  let open = 0;
  let openMost = 0;
  const reads = Array.from({ length: 16 }, () => {
    const api = new JetStreamApi(l, { timeoutMs: 20_000 });
    api.nextOf = (...question) => {
      openMost = Math.max(openMost, ++open);
      return nextOf.apply(api, question).finally(() => open--);
    };
    return api.batchOf('S', 's.a', 1, 100);
  });
  for (const read of reads) expect(found(await read).messages).toHaveLength(100);
  expect(openMost).toBeGreaterThan(1);
  // Bodies come as base64; a broker cuts off a connection for which 64 MiB wait.
  expect((openMost * l.maxPayload * 4) / 3).toBeLessThan(64 * 2 ** 20);
});

test('on a cluster the leader gives a batch that a replica leaves unanswered, and the next ones', async () => {
  const subjects = Array.from({ length: 80 }, (_, i) => (i % 2 === 0 ? 's.a' : 's.b'));
  const { l, api } = await withMessages(subjects, { allow_direct: false });
  const silentReplica = vi.fn();
  await l.subscribe('$JS.API.DIRECT.GET.S', silentReplica);
  vi.spyOn(l, 'isClustered', 'get').mockReturnValue(true);
  const read = async (fromSeq: number, batchMax: number, bytes?: number) => {
    const batch = found(await api.batchOf('S', 's.a', fromSeq, batchMax, bytes));
    return [batch.messages.map((m) => m.seq), batch.complete];
  };
  expect(await read(2, 2)).toEqual([[3, 5], false]);
  expect(await read(1, 9, 3)).toEqual([[1, 3, 5], false]);
  expect(await read(76, 9)).toEqual([[77, 79], true]);
  expect((await read(1, 99))[0]).toHaveLength(32);
  expect(silentReplica).toHaveBeenCalledTimes(1);

  found(await api.call('STREAM.UPDATE.S', { name: 'S', subjects: ['s.>'], allow_direct: true }));
  const now = performance.now.bind(performance);
  using _ = vi.spyOn(performance, 'now').mockImplementation(() => now() + 60_000);
  expect((await read(1, 99))[0]).toHaveLength(40);
});

test('batches give every message once, and say when the end is proved', async () => {
  const { api } = await withMessages(['s.a', 's.b', 's.a', 's.a', 's.b']);
  const first = found(await api.batchOf('S', 's.a', 1, 2));
  expect(first.messages.map((x) => x.seq)).toEqual([1, 3]);
  expect(first.complete).toBe(false);
  const rest = found(await api.batchOf('S', 's.a', 4, 2));
  expect(rest.messages.map((x) => [x.seq, text(x.body), x.header('N')])).toEqual([[4, '4', '4']]);
  expect(rest.complete).toBe(true);
  expect(found(await api.batchOf('S', 's.a', 5, 2))).toEqual({ messages: [], complete: true });
  expect(found(await api.batchOf('S', 's.x', 1, 2))).toEqual({ messages: [], complete: true });
  const bounded = found(await api.batchOf('S', 's.>', 1, 10, 1));
  expect(bounded.messages).toHaveLength(1);
  expect(bounded.complete).toBe(false);
});

test('a message that bears names of broker headers is seen to bear them', async () => {
  const { l, api } = await withMessages([]);
  const forged = [
    ['Nats-Subject', 'evil'],
    ['Nats-Sequence', '77'],
    ['X', 'y'],
  ] as const;
  await new Publisher(l).publish('s.a', utf8(''), forged);
  const direct = found(await api.batchOf('S', 's.a', 1, 1)).messages[0];
  expect(direct).toMatchObject({ subject: 's.a', seq: 1 });
  expect(direct?.headerNames()).toEqual(['Nats-Subject', 'Nats-Sequence', 'X']);
  const read = found(await api.lastOf('S', 's.a'));
  expect(read?.headerNames()).toEqual(['Nats-Subject', 'Nats-Sequence', 'X']);
});

test('a deletion says whether the message was there, a purge how many it took', async () => {
  const { api } = await withMessages(['s.a', 's.b', 's.a', 's.a']);
  expect(await api.deleteSeq('S', 1)).toEqual({ kind: 'done', value: true });
  expect(await api.deleteSeq('S', 1)).toEqual({ kind: 'done', value: false });
  expect(await api.deleteSeq('S', 99)).toEqual({ kind: 'done', value: false });
  for (const upToSeq of [0, 1])
    expect(await api.purge('S', { subject: 's.a', upToSeq })).toEqual({ kind: 'done', value: 0 });
  expect(await api.purge('S', { subject: 's.a', upToSeq: 4 })).toEqual({ kind: 'done', value: 1 });
  expect(found(await api.lastOf('S', 's.a'))?.seq).toBe(4);
  expect(await api.purge('S', { subject: 's.a' })).toEqual({ kind: 'done', value: 1 });
  expect(found(await api.lastOf('S', 's.b'))?.seq).toBe(2);
});

test('a stream that denies deletion refuses it as itself', async () => {
  const { api } = await withMessages(['s.a'], { deny_delete: true, deny_purge: true });
  expect(await api.deleteSeq('S', 1)).toMatchObject({ kind: 'refused', reason: 'rejected' });
  expect(await api.purge('S', { subject: 's.a' })).toMatchObject({ kind: 'refused' });
  expect(found(await api.atSeq('S', 1))?.seq).toBe(1);
});

test('stream info counts stored subjects on request', async () => {
  const { api } = await withMessages(['s.a', 's.b', 's.a']);
  const info = found(await api.streamInfo('S', { subjectsFilter: 's.*' }));
  expect(info.state.subjects).toEqual({ 's.a': 2, 's.b': 1 });
  expect(info.state.last_seq).toBe(3);
});

test('a consumer is created once, updated in place, deleted once', async () => {
  const { api } = await withMessages(['s.a']);
  const config = {
    durable_name: 'd',
    ack_policy: AckPolicy.Explicit,
    filter_subject: 's.a',
    ack_wait: 7e9,
  };
  expect(found(await api.consumerCreate('S', config)).config.filter_subject).toBe('s.a');
  expect(await api.consumerCreate('S', config)).toMatchObject({ kind: 'done' });
  expect(await api.consumerCreate('S', { ...config, ack_policy: AckPolicy.None })).toMatchObject({
    kind: 'refused',
    reason: 'conflict',
  });
  expect(await api.consumerUpdate('S', 'd', { max_ack_pending: 7 })).toMatchObject({
    kind: 'done',
  });
  const { max_ack_pending, ack_wait } = found(await api.consumerInfo('S', 'd')).config;
  expect([max_ack_pending, ack_wait]).toEqual([7, 7e9]);
  expect(await api.consumerUpdate('S', 'other', config)).toMatchObject({ reason: 'not-found' });
  expect(await api.consumerDelete('S', 'd')).toEqual({ kind: 'done', value: true });
  expect(await api.consumerDelete('S', 'd')).toEqual({ kind: 'done', value: false });
  expect(await api.consumerInfo('S', 'd')).toMatchObject({ kind: 'refused', reason: 'not-found' });
});

test('a consumer that was ended before the broker answered is no made one', async () => {
  const nats = await broker({ jetstream: false });
  const l = await link(nats.url);
  await l.subscribe('$JS.API.CONSUMER.CREATE.>', (m) => l.publish(m.reply ?? '', utf8('{}')));
  const made = await new JetStreamApi(l).consumerCreate('S', { name: 'c' });
  expect(made).toMatchObject({ kind: 'unknown' });
});

test('an account without JetStream is unknown, not absent', async () => {
  const nats = await broker({ jetstream: false });
  const api = new JetStreamApi(await link(nats.url));
  expect(await api.lastOf('S', 's')).toMatchObject({ kind: 'unknown' });
});

test('calls work again after the broker came back', async () => {
  const { api, l, nats } = await withMessages(['s.a']);
  await nats.restart();
  await eventually(() => l.connected && l.generation === 2);
  expect(found(await api.lastOf('S', 's.a'))?.seq).toBe(1);
});

test('a consumer behind the end of a stream that was made anew is brought back, too', async () => {
  const { l, api } = await withMessages(['s.a', 's.a', 's.a', 's.a']);
  const config = { durable_name: 'c', ack_policy: AckPolicy.Explicit };
  const bringBack = async () =>
    found(await api.consumerBringBack(found(await api.consumerInfo('S', 'c'))));
  const moveTo = async (seq: number) => {
    found(await api.consumerCreate('S', config));
    found(await api.call('CONSUMER.RESET.S.c', { seq }));
  };
  await moveTo(100);
  expect(await bringBack()).toBe(true);
  found(await api.call('STREAM.DELETE.S'));
  await createStream(l, 'S', { subjects: ['s.>'] });
  await moveTo(3);
  await expect.poll(bringBack).toBe(true);
});

test('a single broker itself brings back a consumer that had read what a power cut took', async () => {
  const { l, api, nats } = await withMessages(['s.old']);
  found(await api.consumerCreate('S', { durable_name: 'c', ack_policy: AckPolicy.Explicit }));
  const ask = (subject: string, body = '') => l.nc.request(subject, body, { timeout: 30_000 });
  // A pull that does not wait may miss what was stored just before (ADR 50).
  const next = () =>
    l.nc.request('$JS.API.CONSUMER.MSG.NEXT.S.c', '{"batch":1}', {
      timeout: 30_000,
      noMux: true,
    });
  const messages = join(nats.store, 'jetstream', '$G', 'streams', 'S', 'msgs');
  const synced = join(nats.store, 'synced');
  cpSync(messages, synced, { recursive: true });
  for (let i = 0; i < 4; i++) await ask('s.lost');
  for (let i = 0; i < 5; i++) await ask((await next()).reply ?? '');
  await nats.kill('SIGTERM');
  rmSync(messages, { recursive: true });
  renameSync(synced, messages);
  await nats.restart();
  await eventually(() => l.connected && l.generation === 2);
  await ask('s.new');
  expect((await next()).subject).toBe('s.new');
});

test('idle consumers that are looked at together cost one question for the end', async () => {
  const { api } = await withMessages(['s.a', 's.a']);
  const idle = { ack_policy: AckPolicy.Explicit, deliver_policy: DeliverPolicy.New };
  const seen = [];
  for (const name of ['a', 'b', 'c'])
    seen.push(found(await api.consumerCreate('S', { ...idle, durable_name: name })));
  const asked = vi.spyOn(api, 'streamInfo');
  const answers = await Promise.all(seen.map((info) => api.consumerBringBack(info)));
  expect(answers.map(found)).toEqual([false, false, false]);
  expect(asked).toHaveBeenCalledTimes(1);
});

test('an end that was asked for before a consumer was seen does not bring it back', async () => {
  const { l, api } = await withMessages(['s.a']);
  const idle = { ack_policy: AckPolicy.Explicit, deliver_policy: DeliverPolicy.New };
  const early = found(await api.consumerCreate('S', { ...idle, durable_name: 'early' }));
  const old = await api.streamInfo('S');
  await l.nc.request('s.a', undefined, { timeout: 30_000 });
  const late = found(await api.consumerCreate('S', { ...idle, durable_name: 'late' }));
  vi.spyOn(api, 'streamInfo').mockResolvedValueOnce(old); // an answer that was long on its way
  const answers = await Promise.all([early, late].map((info) => api.consumerBringBack(info)));
  expect(answers.map(found)).toEqual([false, false]);
});

test.each([{}, { subjectsFilter: 's.>' }])(
  'what a follower says of a stream that has no leader is no answer, %o',
  async (o) => {
    const { api } = await withMessages(['s.a']);
    const info = found<StreamInfo>(await api.streamInfo('S', o));
    const config = { ...info.config, num_replicas: 3 };
    const answers = (cluster: object | undefined) =>
      vi.spyOn(api, 'call').mockResolvedValueOnce(done({ ...info, config, cluster }));
    for (const cluster of [undefined, { name: 'c' }]) {
      answers(cluster);
      expect(await api.streamInfo('S', o)).toMatchObject({ kind: 'unknown' });
    }
    answers({ name: 'c', leader: 'n1' });
    expect(await api.streamInfo('S', o)).toMatchObject({ kind: 'done' });
  },
);
