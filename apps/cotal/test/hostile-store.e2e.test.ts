// What an agent without any right can leave in the broker's store, for a backup or the next start (ADR 84).
import { existsSync } from 'node:fs';
import path from 'node:path';
import { headers } from '@nats-io/transport-node';
import { JetStreamApi } from '@plane3/link';
import { bucketStream, bucketSubject, roleDurable, spaceNames } from '@plane3/protocol';
import { spacePaths, TrustStore } from '@plane3/space';
import { expect, onTestFinished, test } from 'vitest';
import { proved } from '../src/proved.ts';
import { consumersFolder } from '../src/stored-consumers.ts';
import { Mesh } from './cli.ts';
import { peer } from './peer.ts';

const { prefix, streams, buckets } = spaceNames('main');
const ROLE = roleDurable('r');
const CLAIM = 'Nats-Request-Info';

test('a durable that was set beyond all numbers comes back from a backup, and at the next start', async () => {
  const [mesh, other] = [new Mesh(), new Mesh()];
  for (const m of [mesh, other]) onTestFinished(() => m.end());
  const linkOf = async (m: Mesh, name: string) => {
    const { link } = await peer(m, name);
    onTestFinished(() => link.close());
    return link;
  };
  const durableIn = async (m: Mesh) =>
    proved(await new JetStreamApi(await linkOf(m, 'worker')).consumerInfo(streams.task, ROLE));
  await mesh.ok('up');
  await mesh.ok('agent', 'add', 'worker', '--role', 'r');
  await mesh.ok('agent', 'add', 'mallory', '--small-messages');
  const evil = await linkOf(mesh, 'mallory');
  const send = (subject: string, body: string) =>
    evil.nc.request(subject, body, { timeout: 30_000 });
  await send(`${prefix}.svc.r.local.mallory`, 'a task');
  /** Her presence is delivered as the request. */
  const reset = async () => {
    await send(bucketSubject(buckets.presence, 'local.mallory'), `{"seq":${2n ** 64n - 1n}}`);
    const [api, presence] = [new JetStreamApi(evil), bucketStream(buckets.presence)];
    const config = {
      name: 'reset',
      filter_subject: bucketSubject(buckets.presence, '>'),
      deliver_subject: `$JS.API.CONSUMER.RESET.${streams.task}.${ROLE}`,
    };
    proved(await api.consumerCreate(presence, config));
    const position = async () => (await durableIn(mesh)).delivered.stream_seq;
    await expect.poll(position, { message: 'the trick works' }).toBeGreaterThan(2 ** 63);
    proved(await api.consumerDelete(presence, config.name));
  };

  await reset();
  await mesh.ok('backup', path.join(mesh.root, 'backup'));
  await reset();
  await mesh.ok('down');
  await other.ok('restore', path.join(mesh.root, 'backup'));
  for (const m of [mesh, other]) {
    await m.ok('up');
    expect(await durableIn(m)).toMatchObject({ num_pending: 1 });
    await m.ok('down');
  }
});

test('what she has left in the vault, knowing its key, does not wake at the next start', async () => {
  const mesh = new Mesh();
  onTestFinished(() => mesh.end());
  await mesh.ok('up');
  await mesh.ok('agent', 'add', 'bob', '--read', 'team', '--write', 'team');
  await mesh.ok('agent', 'add', 'mallory', '--small-messages');
  const [bob, { link: evil }] = [await peer(mesh, 'bob'), await peer(mesh, 'mallory')];
  await bob.link.close();
  const vault = new TrustStore(mesh.root).open('main').accountKey('vault');
  const stream = bucketStream(buckets.channels);
  const config = {
    filter_subject: bucketSubject(buckets.channels, '>'),
    deliver_subject: bucketSubject(buckets.acl, `local.bob.${bob.uid}`),
    idle_heartbeat: 1e8,
    inactive_threshold: 1e16,
  };
  // As in deliveryd's hostile-accounts test.
  const forged = headers();
  forged.set('Nats-Trace-Dest', `${prefix}.inst.${CLAIM}${CLAIM}.x.local.mallory`);
  forged.set(CLAIM, `{"acc":"${vault}"}`);
  evil.nc.publish(
    `$JS.API.CONSUMER.CREATE.${stream}.planted.${config.filter_subject}`,
    JSON.stringify({ stream_name: stream, config }),
    { headers: forged, reply: `${evil.inboxPrefix}.x` },
  );
  const store = spacePaths(mesh.root, 'main').jetStreamFolder;
  const planted = path.join(consumersFolder(store, vault, stream), 'planted');
  await expect.poll(() => existsSync(planted), { message: 'the trick works' }).toBe(true);
  await evil.close();

  await mesh.ok('down');
  await mesh.ok('up');
  await mesh.ok('join', 'team', '--as', 'bob');
  expect(existsSync(planted)).toBe(false);
});

test('consumers that an agent has aimed at the broker end with a new start, and before a new $SYS key wakes them', async () => {
  const mesh = new Mesh();
  onTestFinished(() => mesh.end());
  await mesh.ok('up');
  await mesh.ok('agent', 'add', 'mallory');
  const store = spacePaths(mesh.root, 'main').jetStreamFolder;
  const account = new TrustStore(mesh.root).open('main').accountKey('space');
  const open = [buckets.channels, buckets.presence];
  const planted = () =>
    open.filter((b) =>
      existsSync(path.join(consumersFolder(store, account, bucketStream(b)), 'aimed')),
    );
  for (const remedy of [['down', 'up'], ['creds rotate-sys']]) {
    const { link } = await peer(mesh, 'mallory');
    for (const bucket of open) {
      const [stream, filter] = [bucketStream(bucket), bucketSubject(bucket, '>')];
      const config = {
        durable_name: 'aimed',
        filter_subject: filter,
        deliver_subject: '$SYS.REQ.USER.INFO',
      };
      await link.nc.request(
        `$JS.API.CONSUMER.CREATE.${stream}.aimed.${filter}`,
        JSON.stringify({ stream_name: stream, config }),
        { timeout: 30_000 },
      );
    }
    await link.close();
    expect(planted()).toEqual(open);
    for (const line of remedy) await mesh.ok(...line.split(' '));
    await expect.poll(planted).toEqual([]);
  }
});
