import { Bucket, type Link, Publisher } from '@plane3/link';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { recordInstance } from '../src/instance-record.ts';
import { untakenWrites } from './untaken.ts';
import { must, NAMES, World } from './world.ts';

let world: World;
let link: Link;
let publisher: Publisher;
let records: Bucket;
beforeAll(async () => {
  world = await World.start();
  link = await world.links.get('delivery-vault');
  publisher = new Publisher(link);
  records = new Bucket(link, publisher, NAMES.buckets.records);
});
afterAll(async () => {
  publisher.close();
  await world.stop();
});

const record = (instanceId: string, epoch: string) =>
  recordInstance(
    {
      names: NAMES,
      connections: { vault: link, vaultWrites: publisher },
      incarnation: instanceId,
      epoch,
    },
    undefined,
    1,
  );
const statusOf = async (instanceId: string) =>
  JSON.parse(
    new TextDecoder().decode(must(await records.get(`svc.delivery.${instanceId}.status`))?.value),
  );

test('the epoch of an instance only advances, also when two terms write at once', async () => {
  const iid = 'a'.repeat(26);
  expect(await record(iid, '9')).toMatchObject({ kind: 'done' });
  expect(await record(iid, '9')).toMatchObject({ kind: 'done' }); // a term that is begun anew
  expect(await record(iid, '8')).toMatchObject({ kind: 'refused', reason: 'superseded' });
  const both = await Promise.all([record(iid, '10'), record(iid, '11')]);
  expect(both[1]).toMatchObject({ kind: 'done' });
  expect(await statusOf(iid)).toMatchObject({ v: 1, epoch: '11' });
});

test('a daemon that serves has recorded the instance and the epoch that its replies name', async () => {
  const daemon = await world.daemon();
  const key = `svc.delivery.${daemon.incarnation}`;
  const spec = must(await records.get(`${key}.spec`));
  expect(JSON.parse(new TextDecoder().decode(spec?.value))).toMatchObject({
    endpoint: 'delivery',
    instanceId: daemon.incarnation,
  });
  const { epoch } = await statusOf(daemon.incarnation);
  const answer = await world.askAs('operator', 'health', {});
  expect(answer).toMatchObject({ ok: true, instanceId: daemon.incarnation, epoch });
});

test('a record that nobody takes is unknown: a refusal would end the daemon', async () => {
  untakenWrites((subject) => subject.endsWith('.status'));
  expect(await record('b'.repeat(26), '1')).toMatchObject({ kind: 'unknown' });
});
