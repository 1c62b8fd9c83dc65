import { Bucket, JetStreamApi, NO_LEADER } from '@plane3/link';
import { unknown } from '@plane3/protocol';
import { type AdminLinks, Agents } from '@plane3/space/nats';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { SpaceBroker } from './support/broker.ts';
import { value } from './support/value.ts';

let broker: SpaceBroker;
let links: AdminLinks;
let agents: Agents;
beforeAll(async () => {
  broker = await SpaceBroker.provisioned();
  links = broker.adminLinks();
  agents = new Agents(links);
});
afterEach(() => void vi.restoreAllMocks());
afterAll(() => links.close().then(() => broker.stop()));

async function added(actor: string) {
  const who = { owner: 'local', actor };
  await value(agents.add({ ...who, read: ['a'], write: [] }));
  return who;
}

/** The next write of a row goes unanswered; `meanwhile` is given that write, and makes it or not. */
function loseNextWrite(meanwhile: (write: () => Promise<unknown>) => Promise<unknown>): void {
  const { put } = Bucket.prototype;
  vi.spyOn(Bucket.prototype, 'put').mockImplementationOnce(async function (this: Bucket, ...args) {
    await meanwhile(() => put.apply(this, args));
    return unknown('timeout');
  });
}

test('a change of rights gives a new key, whichever of its calls finds no leader', async () => {
  const bob = await added('bob');
  const { call } = JetStreamApi.prototype;
  const spy = vi.spyOn(JetStreamApi.prototype, 'call');
  const failed: string[] = [];
  let unled = 0;
  for (let calls = 1; unled < calls; unled++) {
    let subject = '';
    calls = 0;
    spy.mockImplementation(async function (this: JetStreamApi, ...args) {
      if (calls++ !== unled) return call.apply(this, args);
      [subject] = args;
      return NO_LEADER;
    });
    if ((await agents.set(bob, { read: [`c${unled}`] })).kind !== 'done') failed.push(subject);
  }
  expect([failed, unled > 10]).toEqual([[], true]);
}, 120_000);

test.each([
  ['write', false],
  ['answer', true],
])(
  'a change of rights and a retirement go on where the %s of the row is lost',
  async (actor, isMade) => {
    const who = await added(actor);
    const lose = () => loseNextWrite(async (write) => isMade && write());
    lose();
    const { revision, row } = await value(agents.set(who, { read: ['b'] }));
    expect(await value(agents.find(who))).toMatchObject({ revision, row: { keys: row.keys } });
    lose();
    expect(await value(agents.retire(who))).toEqual(await value(agents.lives(who)));
  },
);

test.each([
  ['before', false],
  ['behind', true],
])(
  'the row of another command, written %s one that went unanswered, stays',
  async (actor, isMade) => {
    const who = await added(actor);
    loseNextWrite(async (write) => {
      if (isMade) await write();
      await value(agents.set(who, { read: ['other'] }));
    });
    expect(await agents.set(who, { read: ['b'] })).toMatchObject({ reason: 'conflict' });
    expect((await value(agents.find(who)))?.row.allowSubscribe).toEqual(['other']);
  },
);
