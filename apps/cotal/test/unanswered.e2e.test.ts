// What could not be read, as during an election, is not taken for absent.
import path from 'node:path';
import { Bucket, BucketView, JetStreamApi, Link, NO_STREAM } from '@plane3/link';
import { bucketStream, done, unknown } from '@plane3/protocol';
import { streamSpecs } from '@plane3/space';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { restore } from '../src/backup/restore.ts';
import { openContext, openMeshContext, withAdmin } from '../src/context.ts';
import { findingsOf } from '../src/doctor/findings.ts';
import { gather } from '../src/doctor/gather.ts';
import { Output } from '../src/output.ts';
import { proved } from '../src/proved.ts';
import { provision } from '../src/whole-mesh.ts';
import { Mesh } from './cli.ts';
import { leaveForeignLease } from './foreign-lease.ts';

const mesh = new Mesh();
const folder = path.join(mesh.root, 'copy');
beforeAll(async () => {
  await mesh.ok('up');
  await mesh.ok('backup', folder);
  await mesh.ok('agent', 'add', 'bob', '--read', 'team');
  await mesh.ok('agent', 'set', 'bob', '--read', 'other'); // revokes a key
  await mesh.ok('down', '--keep-broker');
});
afterEach(() => vi.restoreAllMocks());
afterAll(() => mesh.end());

const context = () => openContext({ root: mesh.root }, new Output({ json: true, quiet: true }));

const found = async () => findingsOf(await gather(openMeshContext(context()))).map((f) => f.id);

test('doctor says so, whichever of its questions to JetStream goes unanswered', async () => {
  const { onReply } = JetStreamApi.prototype;
  const asked = new Set<string>();
  let unanswered: string | undefined;
  vi.spyOn(JetStreamApi.prototype, 'onReply').mockImplementation(function (
    this: JetStreamApi,
    call,
    message,
  ) {
    const operation = /API((\.[A-Z]+(?=\.|$))+)/.exec(call.request.subject)?.[1] ?? '';
    asked.add(operation);
    if (operation !== unanswered) return onReply.call(this, call, message);
    this.onFailure(call, 'timeout', '');
    return true;
  });
  const answered = await found();
  asked.delete('.CONSUMER.DELETE'); // tidies up behind a read
  expect(asked).toContain('.CONSUMER.LIST');
  for (unanswered of [...asked]) {
    const more = (await found()).filter((id) => !answered.includes(id));
    expect.soft(more.join(), unanswered).toMatch(/not-looked-at|lease-unreadable/);
  }
});

test.each([
  ['whom it refuses', '.CLAIMS.LOOKUP'],
  ['who is connected', '.CONNZ'],
])('and where the broker does not say %s', async (_, subjectEnd) => {
  const { nc } = await withAdmin(openMeshContext(context()), (links) => links.get('operator'));
  const client: typeof nc = Object.getPrototypeOf(nc);
  const { publish } = client;
  vi.spyOn(client, 'publish').mockImplementation(function (this: typeof nc, ...args) {
    if (!args[0].endsWith(subjectEnd)) publish.apply(this, args);
  });
  expect(await found()).toContain('not-looked-at');
});

test.each([
  ['whether a daemon serves elsewhere', 1],
  ['whether rights are lost', 2],
])('a restore does not go on while nobody says %s', async (_, unansweredRead) => {
  const { start } = BucketView.prototype;
  let reads = 0;
  vi.spyOn(BucketView.prototype, 'start').mockImplementation(async function (
    this: BucketView<unknown>,
  ) {
    return ++reads === unansweredRead ? unknown('incomplete') : start.call(this);
  });
  await expect(restore(context(), folder, { older: true, dryRun: false })).rejects.toMatchObject({
    code: 'broker-unreachable',
    message: expect.stringContaining('incomplete'),
  });
});

test('nor beside a lease that it cannot read', async () => {
  await leaveForeignLease(mesh);
  expect((await mesh.run('restore', folder, '--older')).stderr).toContain('[lease-held]');
});

test('a start asks a cluster again that is not ready, at each of its steps', async () => {
  vi.spyOn(Link.prototype, 'isClustered', 'get').mockReturnValue(true);
  const { call } = JetStreamApi.prototype;
  const defaults = vi
    .spyOn(Bucket.prototype, 'get')
    .mockResolvedValueOnce(unknown('no leader'))
    .mockResolvedValueOnce(done(undefined));
  vi.spyOn(Bucket.prototype, 'put').mockResolvedValueOnce(NO_STREAM);
  let asked = 0;
  vi.spyOn(JetStreamApi.prototype, 'call').mockImplementation(async function (
    this: JetStreamApi,
    ...args
  ) {
    const isEarly = /INFO\.(CHAT|INBOX)/.test(args[0]) && asked++ % 2 === 0;
    return isEarly ? unknown('not enabled for account (10039)') : call.apply(this, args);
  });
  const opened = openMeshContext(context());
  const { found, isChanged } = await provision(opened, false);
  expect(isChanged).toBeTypeOf('boolean');
  // Of both accounts: replicas are awaited where any one lacks some.
  expect(new Map(found.map((s) => [s.name, s.replicas]))).toEqual(
    new Map(streamSpecs(opened.names).map((s) => [s.config.name, 1])),
  );
  expect(asked).toBe(8);
  expect(defaults).toHaveBeenCalledTimes(3);
});

test('what a start has made anew is told, though the answer was lost and it asked again', async () => {
  const opened = openMeshContext(context());
  const records = bucketStream(opened.names.buckets.records);
  await withAdmin(opened, async (links) =>
    proved(
      await new JetStreamApi(await links.get('restorer-vault')).call(
        `STREAM.DELETE.${records}`,
        {},
      ),
    ),
  );
  const { call } = JetStreamApi.prototype;
  vi.spyOn(JetStreamApi.prototype, 'call').mockImplementation(async function (
    this: JetStreamApi,
    ...args
  ) {
    const answer = await call.apply(this, args);
    return args[0] === `STREAM.CREATE.${records}` ? unknown('timeout') : answer;
  });
  const warn = vi.spyOn(opened.out, 'warn').mockReturnValue();
  expect(await provision(opened, false)).toMatchObject({ isChanged: true });
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('the checkpoints were lost'));
});

test('so is the loss of direct messages and tasks, while a restore can still bring them back', async () => {
  const opened = openMeshContext(context());
  const { dm, task } = opened.names.streams;
  await withAdmin(opened, async (links) => {
    const api = new JetStreamApi(await links.get('restorer'));
    for (const stream of [dm, task]) proved(await api.call(`STREAM.DELETE.${stream}`, {}));
    const vault = new JetStreamApi(await links.get('restorer-vault'));
    proved(await vault.call(`STREAM.DELETE.${bucketStream(opened.names.buckets.acl)}`, {}));
  });
  const warn = vi.spyOn(opened.out, 'warn').mockReturnValue();
  await expect(provision(opened, false)).rejects.toThrow(); // for the rights
  for (const lost of ['direct messages', 'tasks'])
    expect(warn).toHaveBeenCalledWith(expect.stringContaining(`the ${lost} were lost`));
});
