import { bucketStream } from '@plane3/protocol';
import type { IssuedAgent } from '@plane3/space/nats';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ForeignAgent } from './foreign-agent.ts';
import type { RunningDaemon } from './running-daemon.ts';
import { must, NAMES, World } from './world.ts';

// Rights come on one connection, posts and requests on another: what was written first may come last.

const TALK = { read: ['talk'] };

let world: World;
let daemon: RunningDaemon;
let sender: IssuedAgent;
let poster: ForeignAgent;
beforeAll(async () => {
  world = await World.start();
  await world.channel('talk', 'live');
  daemon = await world.daemon();
  sender = await known('poster', TALK);
  poster = await world.foreign(sender);
});
afterAll(() => world.stop());

/** The daemon hears of no right from now on, until it has taken in something with that text. */
function rightsComeBehind(text: string): Promise<void> {
  const release = daemon.relay.holdFor(`CONSUMER.CREATE.${bucketStream(NAMES.buckets.acl)}`);
  return new Promise<void>((ok) => daemon.relay.onceSeen('toClient', text, ok))
    .then(() => world.callAs(sender, 'health', {})) // comes behind it on the same connection
    .then(release);
}

const known = async (...what: Parameters<World['agent']>): Promise<IssuedAgent> => {
  const agent = await world.agent(...what);
  await world.settled(agent.revision);
  return agent;
};

/** What stands before, and then the change after which the name means somebody who may read. */
const CHANGES: Record<string, (name: string) => Promise<() => Promise<IssuedAgent>>> = {
  added: async (name) => () => world.agent(name, TALK),
  allowed: async (name) => {
    const { lifecycle } = await known(name, { read: ['other'] });
    return () => world.agents.set(lifecycle, TALK).then(must);
  },
  replaced: async (name) => {
    const { lifecycle } = await known(name, TALK);
    return async () => {
      must(await world.agents.retire(lifecycle));
      return world.agent(name, TALK);
    };
  },
  unique: async (name) => {
    const namesake = { owner: 'local', actor: 'namesake', name, write: [], ...TALK };
    must(await world.agents.add(namesake));
    const agent = await known(name, TALK);
    return async () => {
      must(await world.agents.retire(namesake));
      return agent;
    };
  },
};

test.each(Object.entries(CHANGES))(
  'a mention that overtakes the rights reaches a peer that is %s just before it',
  async (name, prepare) => {
    const change = await prepare(name);
    const text = `for the ${name} one`;
    const released = rightsComeBehind(text);
    const agent = await change();
    await poster.post('talk', text, { mentions: [name] });
    await released;
    await expect.poll(() => world.pending(agent)).toBe(1);
  },
);

test.each([
  ['join', { channel: 'team' }],
  ['list', {}],
  ['attach', { mode: 'dlv', window: 1, bytes: 1_024 }],
] as const)('a first %s that overtakes the rights is not refused', async (command, args) => {
  const released = rightsComeBehind(`.${command}.local.new_${command}.`);
  const agent = await world.agent(`new_${command}`);
  await expect(world.callAs(agent, command, args)).resolves.toBeDefined();
  await released;
});

test('a join that overtakes a new right is not refused, and one without a right still is', async () => {
  const { lifecycle } = await known('widened', TALK);
  const released = rightsComeBehind('.join.local.widened.');
  const agent = must(await world.agents.set(lifecycle, { read: ['team'] }));
  expect(await world.joinAs(agent, 'team')).toMatchObject({ durable: true });
  await released;
  await expect(world.joinAs(agent, 'other')).rejects.toThrow('permission-denied');
});

test.each([
  ['hold', {}],
  ['resume', {}],
  ['explain', { channel: 'team', seq: 1 }],
] as const)('an operator’s %s that overtakes the rights finds the agent', async (command, args) => {
  const member = `local.asked_${command}`;
  const released = rightsComeBehind(`"${member}"`);
  await world.agent(`asked_${command}`);
  await expect(world.ask(command, { member, ...args })).resolves.toBeDefined();
  await released;
});
