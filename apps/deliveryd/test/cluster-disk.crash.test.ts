// One broker of three cannot open the files of its streams, and keeps its consumers (ADR 105).
import { Caller } from '@plane3/endpoint/nats';
import { JetStreamApi, Publisher, readBucket } from '@plane3/link';
import { bucketStream, handOverBarrierSubject, handOverDurable } from '@plane3/protocol';
import { NatsHandOver } from '@plane3/reader/nats';
import { moveStranded, stuckReplica } from '@plane3/space/nats';
import { eventually, failReads } from '@plane3/testkit';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { createLogger, startDelivery } from '../src/index.ts';
import { answered, Cluster } from './cluster.ts';
import { must, NAMES } from './world.ts';

const ELECTED = { timeoutMs: 100_000 };
const BAD = 'n0';
const { chat, dlv } = NAMES.streams;
const { members } = NAMES.buckets;
const cluster = new Cluster(120_000);

beforeAll(() => cluster.start(), 180_000);
afterAll(() => cluster.stop());

async function haveItLead(stream: string, durable: string): Promise<void> {
  const api = new JetStreamApi(await cluster.links.get('durable-mover'));
  await eventually(async () => {
    const info = await answered(() => api.consumerInfo(stream, durable), ELECTED);
    if (info.cluster?.leader === BAD) return true;
    const to = { placement: { preferred: BAD } };
    await api.call(`CONSUMER.LEADER.STEPDOWN.${stream}.${durable}`, to);
    return false;
  }, ELECTED);
}

/** Every third consumer is drawn for the bad broker, and now and then all of one load are. */
async function loadsBesideIt(): Promise<void> {
  const [link, vault] = [
    await cluster.daemonLinkAt('hub'),
    await cluster.links.get('delivery-vault'),
  ];
  const lasting = { sign: () => '', ackWaitMs: 60_000, copyTtlMs: 60_000 };
  const publisher = new Publisher(link);
  const handOver = new NatsHandOver({ link, publisher, names: NAMES, ...lasting });
  onTestFinished(() => handOver.close());
  must(await publisher.publish(handOverBarrierSubject(NAMES.prefix), Buffer.from(''), undefined)); // that one lacks it
  for (const load of [() => handOver.list(), () => readBucket(vault, members, { parse: String })]) {
    let failed = 0;
    for (let i = 0; i < 20; i++) if ((await load()).kind !== 'done') failed++;
    expect(failed).toBeLessThan(3);
  }
}

test('durables that it leads are moved: posts come, and a leave is answered once it is stopped', async () => {
  await cluster.node(BAD).kill('SIGTERM');
  await cluster.node(BAD).restart();
  for (const stream of [chat, dlv, bucketStream(members)]) failReads(cluster.folderOf(BAD), stream);
  const log = createLogger({ space: 'main', level: 'fatal' });
  const settings = await cluster.settings({ broker: 'hub' });
  const mia = await cluster.present('mia', { broker: 'hub' });
  const poster = await cluster.present('poster', { broker: 'hub' });
  const daemon = await eventually(() => startDelivery({ settings, log }), ELECTED);
  onTestFinished(async () => void (await daemon.close()));
  const caller = must(
    await Caller.open({ link: mia.link, prefix: NAMES.prefix, caller: mia.lifecycle }),
  );
  const call = (command: 'join' | 'leave') =>
    eventually(async () => (await caller.call(command, { channel: 'team' })).ok, ELECTED);
  await call('join');
  await haveItLead(chat, NAMES.durables.fanout);
  await haveItLead(dlv, handOverDurable(mia.lifecycle));
  for (const id of ['one', 'two']) await eventually(() => poster.post('team', id, { id }), ELECTED);

  const got = new Set<string>();
  const moves: unknown[] = [];
  await eventually(async () => {
    moves.push(...(await moveStranded(cluster.links)));
    for (const f of await mia.pull(64, 1_000)) got.add(f.text);
    return got.size === 2;
  }, ELECTED);
  expect([...got]).toEqual(['one', 'two']);
  expect(moves).toContainEqual(expect.objectContaining({ stream: dlv, brokers: [BAD] }));
  // Elected again, it would give out what the leave takes back.
  expect((await caller.call('leave', { channel: 'team' }, { deadlineMs: 5_000 })).ok).toBe(false);
  await expect.poll(() => stuckReplica(cluster.links)).toMatchObject({ broker: BAD });
  await loadsBesideIt();
  await cluster.node(BAD).kill();
  await call('leave');
}, 300_000);
