import type { FanOut } from '@plane3/fan-out';
import { NatsPostSource } from '@plane3/fan-out/nats';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { Mesh, NAMES } from './broker.ts';
import { begin, covered, LiveConfig, phasesOf, slot, timesStored } from './scenario-kit.ts';
import { key, peer, subjectOf } from './world.ts';

const { chat, inbox } = NAMES.streams;

let mesh: Mesh;
beforeEach(async () => {
  mesh = await Mesh.start();
  mesh.directory.join(peer('bob'), 'team', 0, 1);
});
afterEach(() => mesh.stop());

const say = (from = 'alice') => mesh.post({ from, channel: 'team' });
const troubleOf = (f: FanOut) => f.status().reason?.trouble;

/** Which run of the fan-out consumer the broker has. */
const consumer = async (): Promise<string | undefined> => (await mesh.consumer())?.created;

describe('the channel stream', () => {
  test('deleted and made anew while running: refused before the old cursor reads a post of it', async () => {
    const f = await mesh.started();
    for (let i = 0; i < 3; i++) await say();
    await covered(mesh, f);
    const recreated: unknown[] = [];
    f.onEvent((e) => {
      if (e.kind === 'store-recreated') recreated.push([e.refused, e.recreated.why]);
    });
    await mesh.remake(chat);
    for (let i = 0; i < 5; i++) await say(); // more than the old cursor counts
    await expect.poll(() => f.status().phase).toBe('stopped');
    expect(troubleOf(f)).toBe('store-recreated');
    expect(recreated).toEqual([[true, 'incarnation']]);
    expect(await mesh.copies()).toHaveLength(3);
    expect(await consumer()).toBeUndefined(); // none was made in the new stream
  });

  test('deleted and not made anew: it waits and says what is missing', async () => {
    const f = await mesh.started();
    await say();
    await covered(mesh, f);
    const phases = phasesOf(f);
    await mesh.call(`STREAM.DELETE.${chat}`);
    await expect.poll(() => troubleOf(f)).toBe('source-missing');
    expect(phases.map((p) => p.phase)).not.toContain('running');
    expect(f.cursor()?.seq).toBe(1);
  });

  test('purged with nothing posted afterwards: the loss is counted within seconds', async () => {
    const f = mesh.daemon(await mesh.access(), { limits: { postsAskedMax: 2, askChunk: 2 } });
    mesh.directory.current = false;
    await begin(mesh, f);
    for (let i = 0; i < 10; i++) await say();
    await expect.poll(() => f.status().waitsForDirectory).toBe(true);
    const delivered = async () => (await mesh.consumer())?.delivered.stream_seq;
    await expect.poll(delivered).toBe(2);
    await mesh.call(`STREAM.PURGE.${chat}`); // 1 and 2 were taken, 3 to 10 were not
    mesh.directory.current = true;
    await expect.poll(() => f.status().counters.evicted).toBe(8);
    await covered(mesh, f);
    expect(await timesStored(mesh)).toEqual(new Map([1, 2].map((n) => [slot(n, 'bob', 1), 1])));
    await say();
    await covered(mesh, f);
    expect((await mesh.copies()).at(-1)).toBe(`11>${key('bob')}/1`);
    expect(f.status().counters).toMatchObject({ evicted: 8, recoveries: 0 });
  });

  test('the last post deleted behind the daemon’s back is passed over like a purge', async () => {
    const { link, api } = await mesh.access();
    const source = new NatsPostSource({ link, api, names: NAMES });
    for (let i = 0; i < 3; i++) await say();
    const posts: number[] = [];
    const passed: number[] = [];
    const run = await source.open(1, {
      post: (p) => posts.push(p.seq),
      passedOver: (seq) => passed.push(seq),
      broken: (detail) => passed.push(Number.NaN, detail.length),
    });
    if (run.kind !== 'done') throw new Error(JSON.stringify(run));
    run.value.ask(2);
    await expect.poll(() => posts.length).toBe(2);
    await mesh.call(`STREAM.MSG.DELETE.${chat}`, { seq: 3 });
    await expect.poll(() => passed).toEqual([3]);
    run.value.close();
  });
});

describe('suspects', () => {
  test('with too many senders at their limit nobody is named and the list is not complete', async () => {
    await mesh.remake(chat, { max_msgs_per_subject: 1 });
    const { link, api } = await mesh.access();
    const source = new NatsPostSource({ link, api, names: NAMES });
    const senders = (from: number, to: number) =>
      Promise.all(
        Array.from({ length: to - from }, (_, i) =>
          mesh.publish(subjectOf(`s${from + i}`, 'team'), new Uint8Array()),
        ),
      );
    await say(); // kept, so that what is gone behind it went by a sender's own limit
    await senders(0, 255);
    await senders(0, 255);
    expect(await source.suspects(2, 256)).toEqual({
      kind: 'done',
      value: { channels: ['team'], complete: true },
    });
    await senders(255, 256);
    expect(await source.suspects(2, 256)).toEqual({
      kind: 'done',
      value: { channels: [], complete: false },
    });
  });

  test('a limit of the whole stream leaves them incomplete', async () => {
    await mesh.remake(chat, { max_msgs_per_subject: 5, max_msgs: 5 });
    const { link, api } = await mesh.access();
    const source = new NatsPostSource({ link, api, names: NAMES });
    for (let i = 0; i < 10; i++) await say();
    expect(await source.suspects(1, 5)).toEqual({
      kind: 'done',
      value: { channels: ['team'], complete: false },
    });
  });
});

describe('the member store', () => {
  test('deleted: it stops writing and says so; one made anew is not written by the old holder', async () => {
    const f = await mesh.started();
    await say();
    await covered(mesh, f);
    const phases = phasesOf(f);
    await mesh.call(`STREAM.DELETE.${inbox}`);
    await say();
    await expect.poll(() => troubleOf(f)).toBe('store-refused');
    expect(f.status().reason?.detail).toMatch(/missing/);
    expect(phases.map((p) => p.phase)).not.toContain('running');
    await mesh.makeStream(inbox);
    await mesh.remake(inbox); // so that it is empty for sure
    // The fence that this holder writes under went with the store.
    await expect.poll(() => f.status().phase).toBe('stopped');
    expect(troubleOf(f)).toBe('fence-lost');
    expect(await mesh.copies()).toEqual([]);
    const next = await mesh.started();
    await covered(mesh, next);
    // No cursor, so what the channel stream still keeps is copied anew.
    expect(await timesStored(mesh)).toEqual(new Map([1, 2].map((n) => [slot(n, 'bob', 1), 1])));
  });
});

describe('the consumer', () => {
  test('paused: another one takes its place, which is counted, and no post is lost', async () => {
    const f = await mesh.started();
    const name = (await mesh.consumer())?.name;
    await mesh.call(`CONSUMER.PAUSE.${chat}.${name}`, { pause_until: '2100-01-01T00:00:00Z' });
    await say();
    await expect.poll(() => f.status().counters.recoveries).toBe(1);
    await covered(mesh, f);
    expect(await mesh.copies()).toHaveLength(1);
  });

  test('S162 deleted with no post under way: made again behind the cursor, and not running meanwhile', async () => {
    const f = await mesh.started();
    for (let i = 0; i < 3; i++) await say();
    await covered(mesh, f);
    const before = await consumer();
    const phases = phasesOf(f);
    await mesh.endConsumer();
    const made = () => consumer().then((c) => c !== undefined && c !== before);
    await expect.poll(made).toBe(true);
    await expect.poll(() => f.status().phase).toBe('running');
    expect(phases.map((p) => `${p.phase} ${p.trouble}`.trim())).toEqual([
      'backing-off source-broken',
      'recovering source-broken',
      'running',
    ]);
    expect((await mesh.consumer())?.config.opt_start_seq).toBe(4);
    await say();
    await covered(mesh, f);
    expect(await mesh.copies()).toHaveLength(4);
  });
});

describe('rights', () => {
  const users = (deny: string): string =>
    `accounts { A { jetstream: enabled, users: [{ user: a, password: a,\n` +
    `  permissions: { publish: { allow: ">"${deny === '' ? '' : `, deny: ["${deny}"]`} } } }] } }\n` +
    'no_auth_user: a\n';

  test.each([
    ['to make its consumer', `$JS.API.CONSUMER.CREATE.${chat}.*`, 'source-denied'],
    ['to pull from its consumer', `$JS.API.CONSUMER.MSG.NEXT.${chat}.*`, 'source-broken'],
    ['to write copies', `${NAMES.prefix}.dinbox.*.*.*`, 'store-refused'],
  ])('without the right %s it says so, and goes on when it has it', async (_, subject, trouble) => {
    await mesh.stop();
    const config = new LiveConfig(users(''));
    try {
      mesh = await Mesh.start(config.args);
      mesh.directory.join(peer('bob'), 'team', 0, 1);
      const f = await mesh.started();
      await say();
      await covered(mesh, f);
      await config.change(mesh, users(subject));
      const seen = phasesOf(f);
      await mesh.endConsumer(); // so that it has to ask for everything
      await say();
      await expect.poll(() => seen.some((p) => p.trouble === trouble)).toBe(true);
      expect(await mesh.copies()).toHaveLength(1);
      await config.change(mesh, users(''));
      await covered(mesh, f);
      expect(await timesStored(mesh)).toEqual(new Map([1, 2].map((n) => [slot(n, 'bob', 1), 1])));
    } finally {
      config.remove();
    }
  });
});
