import { readFileSync } from 'node:fs';
import { Caller } from '@plane3/endpoint/nats';
import { Bucket, Link } from '@plane3/link';
import { parseRequest, replySubject, spaceNames, unknown } from '@plane3/protocol';
import { mint, readMeshRecord, spacePaths, TrustStore, writeSecretFile } from '@plane3/space';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { ask } from '../src/ask.ts';
import { openContext, openMeshContext } from '../src/context.ts';
import { Holder } from '../src/holder.ts';
import { Output } from '../src/output.ts';
import { Mesh } from './cli.ts';

const mesh = new Mesh();
const { prefix } = spaceNames('main');
const IMPOSTOR = 'x'.repeat(26);
let impostor: Link;
let heard = 0;

/** Holds the daemon's credential and no lease, and answers whatever it is asked. */
beforeAll(async () => {
  await mesh.ok('up');
  const server = readMeshRecord(mesh.root, 'main')?.server ?? '';
  const file = spacePaths(mesh.root, 'main').credential('delivery');
  impostor = await Link.open({
    name: 'impostor',
    servers: [server],
    transport: { kind: 'plain' },
    credentials: () => readFileSync(file),
  });
  const answer = (subject: string): void => {
    const asked = parseRequest(prefix, subject);
    if (asked === undefined) return;
    heard++;
    const { endpoint, caller, nonce } = asked;
    const reply = { endpoint, caller, nonce, instanceId: IMPOSTOR, epoch: '1' };
    const data = { state: 'serving', incarnation: IMPOSTOR, since: 1, observedAt: 1 };
    const parts = { lease: { holder: 'local.delivery', ageMs: 1 }, parts: {} };
    const told = asked.command === 'pending' ? { members: [], asOf: 1 } : { ...data, ...parts };
    const body = JSON.stringify({ v: 1, id: nonce, ok: true, data: told });
    impostor.publish(replySubject(prefix, reply), new TextEncoder().encode(body));
  };
  await impostor.subscribe(`${prefix}.ep.one.delivery.>`, (m) => answer(m.subject), {
    queue: 'delivery',
  });
  await impostor.subscribe(`${prefix}.ep.inst.delivery.>`, (m) => answer(m.subject));
});
afterAll(async () => {
  await impostor.close();
  await mesh.end();
});

const context = () =>
  openMeshContext(openContext({ root: mesh.root }, new Output({ json: true, quiet: true })));

it('S51: of 50 questions every accepted answer is that of the lease’s holder', async () => {
  const holder = await Holder.open(context());
  const { incarnation = '' } = (await holder.row()) ?? {};
  for (let i = 0; i < 50; i++)
    expect((await holder.statusOf(incarnation))?.status.incarnation, `question ${i}`).toBe(
      incarnation,
    );
  await expect.poll(() => heard).toBeGreaterThanOrEqual(50); // it was asked, and answered, each time
  await holder.close();
});

it('S51: the verbs of an operator, too, take the answer of nobody else', async () => {
  const fromMs = Date.now();
  for (let i = 0; i < 50; i++)
    expect((await ask(context(), 'pending', {})).asOf, `question ${i}`).toBeGreaterThan(fromMs);
});

it('a count of shards that is not answered is not taken for one', async () => {
  const holder = await Holder.open(context());
  const { incarnation = '' } = (await holder.row()) ?? {};
  const get = vi.spyOn(Bucket.prototype, 'get').mockResolvedValueOnce(unknown('timeout'));
  expect(await holder.statusOf(incarnation)).toBeUndefined();
  expect(await holder.statusOf(incarnation)).toMatchObject({ shards: 1 });
  get.mockRestore();
  await holder.close();
});

it('a long question is given up once another daemon has the lease, and not while nobody has', async () => {
  const holder = await Holder.open(context());
  const row = await holder.row();
  using _ = vi.spyOn(Caller.prototype, 'call').mockReturnValue(new Promise(() => {}));
  using rows = vi.spyOn(holder, 'row').mockResolvedValueOnce(undefined);
  rows.mockResolvedValue(row && { ...row, incarnation: IMPOSTOR });
  const answer = await holder.call('pending', {}, 60_000).finally(() => holder.close());
  expect(answer).toMatchObject({ code: 'unavailable', outcome: 'unknown' });
  expect(rows).toHaveBeenCalledTimes(2);
});

it('I56: a lease that may not be read is not one that nobody holds', async () => {
  const { names, paths } = context();
  const trust = new TrustStore(mesh.root).open('main');
  const blind = await mint({ trust, names, profile: 'provisioner-vault', args: {} });
  writeSecretFile(paths.credential('manager-vault'), blind.creds);
  const holder = await Holder.open(context(), 'manager');
  const answer = await holder.call('health', {}, 1_000).finally(() => holder.close());
  expect(answer).toMatchObject({
    code: 'permission-denied',
    message: expect.stringContaining('the lease cannot be read'),
  });
});
