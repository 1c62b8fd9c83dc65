import {
  Bucket,
  incarnationMark,
  incarnationOf,
  JetStreamApi,
  type Link,
  openLink,
  Publisher,
} from '@plane3/link';
import { spaceNames } from '@plane3/protocol';
import {
  deliverySpecs,
  isWhole,
  RESTORING,
  type StreamConfig,
  type StreamReport,
  type StreamSpec,
  streamSpec,
  streamSpecs,
} from '@plane3/space';
import {
  copyOut,
  provisionStreams,
  requireWhole,
  StreamApi,
  verifyStreams,
  writeDefaults,
} from '@plane3/space/nats';
import { eventually, startNats } from '@plane3/testkit';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { PLAIN, SpaceBroker } from './support/broker.ts';

const kinds = (reports: readonly StreamReport[]): string[] => [
  ...new Set(reports.map((r) => r.kind)),
];

describe('a new space under its own credentials', () => {
  let broker: SpaceBroker;
  beforeAll(async () => {
    broker = await SpaceBroker.start();
  });
  afterAll(() => broker.stop());

  test('everything is made, and a second run finds everything the same', async () => {
    for (const account of ['space', 'vault'] as const) {
      const first = await broker.provision(account);
      expect(kinds(first)).toEqual(['created']);
      expect(first.flatMap((r) => r.lacks)).toEqual([]);
      const second = await broker.provision(account);
      expect(kinds(second)).toEqual(['same']);
      expect(isWhole(second)).toBe(true);
    }
    expect(broker.nats.violations()).toEqual([]);
  });

  test('the daemon verifies its streams with its own credentials and cannot see the others', async () => {
    for (const [account, profile] of [
      ['space', 'delivery'],
      ['vault', 'delivery-vault'],
    ] as const) {
      const link = await broker.connect(await broker.mint(profile, {}));
      const o = await verifyStreams(link, deliverySpecs(broker.specs, account));
      expect(o).toMatchObject({ kind: 'done' });
      if (o.kind === 'done') expect(kinds(o.value)).toEqual(['same']);
    }
    const link = await broker.connect(await broker.mint('delivery', {}));
    const dm = [streamSpec(broker.specs, 'dm')];
    expect(await verifyStreams(link, dm)).toMatchObject({
      kind: 'refused',
      reason: 'permission-denied',
    });
  });

  test('a copy that cannot be written down ends with the reason for that', async () => {
    const link = await broker.connect(await broker.mint('backup', {}));
    const full = new Error('no space left on device');
    const copying = copyOut(link, broker.names.streams.chat, () => {
      throw full;
    });
    await expect(copying).rejects.toBe(full);
  });

  test('the defaults are written once and never overwritten', async () => {
    const link = await broker.links.get('provisioner-vault');
    expect(await writeDefaults(link, broker.names, 'durable')).toEqual({
      kind: 'done',
      value: true,
    });
    expect(await writeDefaults(link, broker.names, 'live')).toEqual({ kind: 'done', value: false });
    const publisher = new Publisher(link);
    const row = await new Bucket(link, publisher, broker.names.buckets.channels).get('=defaults');
    publisher.close();
    if (row.kind !== 'done' || row.value === undefined) throw new Error('no defaults');
    expect(JSON.parse(new TextDecoder().decode(row.value.value))).toEqual({
      deliveryClass: 'durable',
    });
  });

  test('a contract artifact is created once: the broker refuses a second on its subject', async () => {
    const link = await broker.connect(await broker.mint('delivery', {}));
    const publisher = new Publisher(link);
    const subject = `${broker.names.prefix}.epc.${'a'.repeat(64)}`;
    const bytes = new Uint8Array([1]);
    const expectNone = [['Nats-Expected-Last-Subject-Sequence', '0']] as const;
    expect(await publisher.publish(subject, bytes, expectNone)).toMatchObject({ kind: 'done' });
    expect(await publisher.publish(subject, bytes, expectNone)).toMatchObject({
      kind: 'refused',
      reason: 'wrong-sequence',
    });
    expect(await publisher.publish(subject, bytes, undefined)).toMatchObject({ kind: 'refused' });
    publisher.close();
  });
});

describe('a space that differs', () => {
  const names = spaceNames('main');
  const specs = streamSpecs(names);
  const vault = specs.filter((s) => s.account === 'vault');
  let nats: Awaited<ReturnType<typeof startNats>>;
  let link: Link;
  beforeAll(async () => {
    nats = await startNats();
    link = await openLink({ name: 'all', servers: [nats.url], transport: PLAIN });
  });
  afterAll(async () => {
    await link.close();
    await nats.stop();
  });
  const create = async (config: StreamConfig): Promise<void> => {
    const o = await new StreamApi(link).create(config);
    if (o.kind !== 'done') throw new Error(JSON.stringify(o));
  };
  const remove = async (name: string): Promise<void> => {
    await link.nc.request(`$JS.API.STREAM.DELETE.${name}`, '', { timeout: 10_000 });
  };
  const provision = async () => {
    const o = await provisionStreams(link, vault);
    if (o.kind !== 'done') throw new Error(JSON.stringify(o));
    return o.value;
  };
  const byRole = (reports: readonly StreamReport[], role: string) =>
    reports.find((r) => r.role === role);

  test('what can be changed is repaired and read back, what cannot is named by field', async () => {
    const inbox = streamSpec(specs, 'inbox').config;
    const dead = streamSpec(specs, 'dead').config;
    await create({ ...inbox, max_age: 0, discard: 'old' });
    await create({ ...dead, retention: 'workqueue' });
    const reports = await provision();
    expect(byRole(reports, 'inbox')).toMatchObject({ kind: 'repaired' });
    expect(byRole(reports, 'dead')).toMatchObject({
      kind: 'mismatch',
      differences: [{ field: 'retention', want: 'limits', have: 'workqueue' }],
    });
    expect(() => requireWhole(reports)).toThrow(/DEAD_main.retention is "workqueue", not "limits"/);
    await remove(dead.name);
  });

  test('a stream whose restore was cut off is not whole, and provisioning does not make it so', async () => {
    const spec = streamSpec(specs, 'task');
    const marked = { ...spec.config, metadata: incarnationMark(RESTORING) };
    await new JetStreamApi(link).call(`STREAM.CREATE.${marked.name}`, marked);
    for (const look of [provisionStreams, verifyStreams]) {
      const seen = await look(link, [spec]);
      const reports = seen.kind === 'done' ? seen.value : [];
      expect([kinds(reports), isWhole(reports)]).toEqual([['unfinished'], false]);
    }
    await remove(marked.name);
  });

  test('room that an operator gave a stream stays, with what is in it, whatever else is repaired', async () => {
    const chat = specs.filter((s) => s.role === 'chat');
    const [{ config }] = chat as [StreamSpec];
    const given = { max_msgs_per_subject: 5_000 };
    await create({ ...config, ...given, max_consumers: 7 });
    const subject = `${names.prefix}.chat.local.bob.team`;
    const posts = 1_001;
    for (let i = 0; i < posts; i++) link.publish(subject, new Uint8Array([1]));
    await link.flush();
    const state = () => new StreamApi(link).info(config.name);
    await expect.poll(state).toMatchObject({ value: { messages: posts } });
    await provisionStreams(link, chat);
    expect(await state()).toMatchObject({ value: { messages: posts, config: given } });
    await remove(config.name);
  });

  test('a stream that was made by an older broker gets what this one can do besides', async () => {
    const timers = specs.filter((s) => s.role === 'timers');
    const [{ allow_msg_schedules: _, ...older }] = timers.map((s) => s.config) as [StreamConfig];
    await create(older);
    const seen: unknown[] = [];
    for (let i = 0; i < 2; i++) {
      const o = await provisionStreams(link, timers);
      if (o.kind === 'done') seen.push(o.value);
    }
    expect(seen).toMatchObject([[{ kind: 'repaired', lacks: [] }], [{ kind: 'same', lacks: [] }]]);
  });

  test.each(['members', 'acl', 'channels', 'records', 'state'] as const)(
    'not even an administrator can purge the bucket of %s, also one that an older version made',
    async (role) => {
      const spec = streamSpec(specs, role);
      await remove(spec.config.name);
      await create({ ...spec.config, deny_purge: false });
      expect(await provisionStreams(link, [spec])).toMatchObject({ value: [{ kind: 'repaired' }] });
      const purged = await new JetStreamApi(link).call(`STREAM.PURGE.${spec.config.name}`);
      expect(purged).toMatchObject({ kind: 'refused' });
    },
  );

  // nats-server 2.14.0 stores the time of its last start as the time of creation with an update.
  test('a stream that is repaired stays the one it was, over restarts of the broker', async () => {
    const spec = streamSpec(specs, 'acl');
    await remove(spec.config.name);
    await create({ ...spec.config, max_consumers: 7 });
    const afterRestart = async (): Promise<string> => {
      await nats.kill('SIGTERM');
      await nats.restart();
      return eventually(async () => {
        const info = await new JetStreamApi(link).streamInfo(spec.config.name);
        return info.kind === 'done' ? incarnationOf(info.value) : undefined;
      });
    };
    const before = await afterRestart();
    expect(await provisionStreams(link, [spec])).toMatchObject({ value: [{ kind: 'repaired' }] });
    expect(await afterRestart()).toBe(before);
  });

  test('verification changes nothing and names what is missing', async () => {
    const before = await verifyStreams(link, vault);
    if (before.kind !== 'done') throw new Error('not answered');
    expect(byRole(before.value, 'dead')).toMatchObject({ kind: 'missing' });
    expect(() => requireWhole(before.value)).toThrow(
      expect.objectContaining({ code: 'stream-missing' }),
    );
    await provision();
  });

  // The state has the only note of each gap, and a dead letter is the only copy of its entry.
  test.each(['inbox', 'acl', 'dead', 'state'] as const)(
    'the %s, gone beside a registry with members, is refused and not made anew until it is given up',
    async (role) => {
      const publisher = new Publisher(link);
      const members = new Bucket(link, publisher, names.buckets.members);
      await members.put('team/local.bob.uid', new Uint8Array([1]));
      publisher.close();
      const { name } = streamSpec(specs, role).config;
      await remove(name);
      const reports = await provision();
      expect(byRole(reports, role)).toMatchObject({
        kind: 'lost',
        beside: ['KV_cotal_members_main'],
      });
      expect(() => requireWhole(reports)).toThrow(`${name} is lost`);
      expect(await new JetStreamApi(link).streamInfo(name)).toMatchObject({ reason: 'not-found' });
      expect(await provisionStreams(link, vault, { giveUpLost: true })).toMatchObject({
        value: expect.arrayContaining([expect.objectContaining({ role, kind: 'created' })]),
      });
    },
  );

  test('without an answer nothing is concluded', async () => {
    await nats.kill();
    await expect.poll(() => link.connected).toBe(false);
    expect(await provisionStreams(link, vault)).toMatchObject({ kind: 'unknown' });
    expect(await verifyStreams(link, vault)).toMatchObject({ kind: 'unknown' });
  });
});
