import { chatFilter } from '@plane3/protocol';
import { spacePaths } from '@plane3/space';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { liveMembers } from '../src/index.ts';
import { must, NAMES, World } from './world.ts';

let world: World;
beforeAll(async () => {
  world = await World.start();
  await world.daemon({ brokers: 'a,b' });
});
afterAll(() => world.stop());

const live = (over: { readonly root?: string; readonly roster?: string[] } = {}) =>
  liveMembers({
    paths: spacePaths(over.root ?? world.root, 'main'),
    names: NAMES,
    servers: [world.nats.url],
    transport: { kind: 'plain' },
    channel: 'team',
    roster: over.roster,
  });

test('S3 durable and live members are two answers of two authorities, and who is gone is in neither', async () => {
  const [m1, m2, m3] = [await world.agent('M1'), await world.agent('m2'), await world.agent('m3')];
  const listener = await world.link(m1);
  must(await listener.subscribe(chatFilter(NAMES.prefix, 'team'), () => undefined));
  expect(await (await world.member(m2)).join('team')).toMatchObject({ durable: true });
  expect(await (await world.member(m3)).join('team')).toMatchObject({ durable: true });
  const principals = (...agents: (typeof m1)[]) =>
    agents.map(({ lifecycle: l }) => ({ principal: `local.${l.actor}`, uid: l.uid }));
  await expect
    .poll(() => live())
    .toMatchObject({ complete: true, principals: principals(m1, m2, m3) });

  await world.retire(m3);
  const { members } = await world.ask('members', { channel: 'team' });
  expect(members.map((m) => m.member)).toEqual(['local.m2']);
  await expect
    .poll(() => live())
    .toMatchObject({ kind: 'known', complete: true, principals: principals(m1, m2) });

  // A live listener that goes is gone at once; the durable member stays one.
  await listener.close();
  await expect.poll(() => live()).toMatchObject({ principals: principals(m2) });
  expect(await live({ roster: ['a', 'b'] })).toMatchObject({ complete: false });
});

test('S3 what cannot be read is unknown with its reason, never nobody', async () => {
  expect(await live({ root: '/nowhere' })).toMatchObject({
    kind: 'unknown',
    reason: expect.stringContaining('credential-missing'),
  });
});

test('the daemon names the brokers that it was told of', async () => {
  const { parts } = await world.ask('status', {});
  expect(parts['observer']?.facts).toMatchObject({ brokers: 'a,b' });
});
