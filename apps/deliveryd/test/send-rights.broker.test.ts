import { spacePaths, writeSecretFile } from '@plane3/space';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { resigned } from './resigned.ts';
import { NAMES, World } from './world.ts';

let world: World;
beforeAll(async () => {
  world = await World.start();
});
afterAll(() => world.stop());

/** Until the end of the test. */
async function deny(account: 'space' | 'vault', ...subjects: string[]): Promise<void> {
  const profile = account === 'space' ? 'delivery' : 'delivery-vault';
  const file = spacePaths(world.root, world.space).credential(profile);
  writeSecretFile(file, await resigned(world, subjects, account));
  onTestFinished(async () => writeSecretFile(file, await resigned(world, [], account)));
}

test('the proof of its rights leaves nothing in the hand-over stream', async () => {
  const daemon = await world.daemon();
  expect((await world.footprint()).copies).toBe(0);
  await daemon.stop();
});

test.each([
  ['space', `${NAMES.prefix}.ep.reply.`],
  ['space', `${NAMES.prefix}.hand.`],
  ['space', `${NAMES.prefix}.dlv.local.`],
  ['space', `$JS.API.CONSUMER.CREATE.${NAMES.streams.chat}.`],
  ['space', `$JS.API.CONSUMER.MSG.NEXT.${NAMES.streams.chat}.`],
  ['space', `$JS.FC.KV_${NAMES.buckets.presence}.`],
  ['vault', `${NAMES.prefix}.dinbox._cursor.`],
  ['vault', '$JS.API.DIRECT.GET.'],
  ['vault', `$JS.FC.KV_${NAMES.buckets.members}.`],
  ['vault', `$JS.FC.KV_${NAMES.buckets.state}.`],
  ['vault', `$JS.FC.KV_${NAMES.buckets.acl}.`],
  ['vault', `$KV.${NAMES.buckets.records}.`],
] as const)(
  'a daemon that may not publish in the %s on %s is never ready, and names the subject',
  async (account, head) => {
    await deny(account, `${head}>`);
    await expect(world.daemon().then((d) => d.stop())).rejects.toMatchObject({
      code: 'permission-denied',
      message: expect.stringContaining(head),
    });
  },
);

test('nor does one stand by that could not follow the rights', async () => {
  const holder = await world.daemon();
  onTestFinished(() => holder.stop());
  await deny('vault', `$JS.FC.KV_${NAMES.buckets.acl}.>`);
  await expect(world.daemon({ standby: [0] }).then((d) => d.stop())).rejects.toMatchObject({
    code: 'permission-denied',
  });
});

test('a standby that finds out at its turn says why it does not take over', async () => {
  const holder = await world.daemon();
  await deny('space', `${NAMES.prefix}.hand.>`);
  const spare = await world.daemon({ standby: [0], standbyMs: 200 });
  onTestFinished(() => spare.stop());
  await holder.stop();
  await expect
    .poll(() => spare.delivery.status().reason)
    .toBe('shard 0 could not be taken over: permission-denied');
});

test.each([
  ['vault', '$JS.API', NAMES.streams.inbox],
  ['space', '*', NAMES.streams.dlv],
] as const)(
  'one that finds out later that it may remove nothing in the %s is degraded, until it may',
  async (account, head, stream) => {
    const call = `STREAM.MSG.DELETE.${stream}`;
    const daemon = await world.daemon();
    onTestFinished(() => daemon.stop());
    await deny(account, `${head}.${call}`);
    await world.askAs('manager', 'reload-creds', {});
    const agent = await world.agent(account);
    await world.joinAs(agent, 'team');
    await (await world.foreign(await world.agent(`${account}2`))).post('team', 'stays');
    for (const frame of await (await world.foreign(agent)).take(1)) await frame.ack();
    const status = () => daemon.delivery.status();
    await expect.poll(() => status().parts['credentials']?.reason).toContain(`$JS.API.${call}`);
    expect(status().state).toBe('degraded');
    expect(JSON.stringify([status(), daemon.log])).not.toContain('_API_');
    await deny(account);
    await world.askAs('manager', 'reload-creds', {});
    await expect.poll(() => status().state).toBe('serving');
  },
);
