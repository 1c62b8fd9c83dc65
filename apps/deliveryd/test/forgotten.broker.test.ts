import { setTimeout as sleep } from 'node:timers/promises';
import { LeaseRuntime } from '@plane3/lease';
import { Bucket, NO_STREAM } from '@plane3/link';
import { bucketStream, lifecycleKey, type NotDone, unknown } from '@plane3/protocol';
import type { IssuedAgent } from '@plane3/space/nats';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { holdFirstTry } from './held-write.ts';
import { keepAway } from './power-cuts.ts';
import { INDEXES_AFTER_CUT, type IndexAfterCut, must, NAMES, World } from './world.ts';

// No post follows the changes here, so no cursor of fan-out tells of them.

const ACL = bucketStream(NAMES.buckets.acl);
const MEMBERS = bucketStream(NAMES.buckets.members);
const STATE = bucketStream(NAMES.buckets.state);
const RIGHTS_LOST = { code: 'rights-lost', help: expect.stringContaining('cotal agent list') };

let world: World;
let mia: IssuedAgent;
beforeEach(async () => {
  world = await World.start({ leaseTtlMs: 10_000 });
  mia = await world.agent('mia');
});
afterEach(() => world.stop());

async function takeRightAway(): Promise<void> {
  await world.settled(must(await world.agents.set(mia.lifecycle, { read: [] })).revision);
}

/** A daemon has seen a right go, and the broker has forgotten that since. */
async function loseRevocation(index?: IndexAfterCut): Promise<void> {
  const daemon = await world.daemon();
  const cutPower = world.synced(ACL);
  await takeRightAway();
  await daemon.stop();
  await cutPower(index);
}

test.each(INDEXES_AFTER_CUT)(
  'a right that is back stops the next daemon, until it is accepted once; index %s',
  async (index) => {
    await loseRevocation(index);
    await expect(world.daemon()).rejects.toMatchObject(RIGHTS_LOST);
    await (await world.daemon({ onRecreated: 'restart' })).stop();
    expect((await world.daemon()).delivery.status().state).toBe('serving');
  },
);

test('also where an earlier note has landed late', async () => {
  const daemon = await world.daemon();
  const land = holdFirstTry('seen');
  await world.settled(must(await world.agents.renew(mia.lifecycle)).revision);
  const cutPower = world.synced(ACL);
  await takeRightAway();
  await land();
  await daemon.stop();
  await cutPower();
  await expect(world.daemon()).rejects.toMatchObject(RIGHTS_LOST);
});

test('nobody accepts it who was not told of it, and who is told hears of other losses too', async () => {
  const daemon = await world.daemon();
  await world.joinAs(mia, 'team');
  const cutPower = world.synced(ACL);
  await takeRightAway();
  await daemon.stop();
  await cutPower();
  await world.remakeStream(MEMBERS);
  const both = expect.stringMatching(/acl ends at.*members was made anew/);
  const accepting = () => world.daemon({ onRecreated: 'restart' });
  await expect(accepting()).rejects.toMatchObject({ ...RIGHTS_LOST, message: both });
  const { log } = await accepting();
  expect(log.find((l) => l.event === 'bucket.loss-accepted')).toMatchObject({ detail: both });
});

test('nor where only the cursor shows it', async () => {
  const first = await world.daemon();
  const cutPower = world.synced(ACL, STATE);
  await takeRightAway();
  await first.stop();
  await (await world.daemon()).stop(); // each start writes a cursor
  await cutPower();
  await expect(world.daemon({ onRecreated: 'restart' })).rejects.toMatchObject(RIGHTS_LOST);
});

test.each(INDEXES_AFTER_CUT)(
  'also where other rights were written before any daemon looked; index %s',
  async (index) => {
    await loseRevocation(index);
    await world.agent('nora');
    await world.agent('zoe');
    await expect(world.daemon()).rejects.toMatchObject(RIGHTS_LOST);
  },
);

test('also where the row that was last has been written past the old end', async () => {
  const daemon = await world.daemon();
  const nora = await world.agent('nora');
  const change = async () => must(await world.agents.renew(nora.lifecycle)).revision;
  const cutPower = world.synced(ACL);
  await takeRightAway();
  let lost = 0;
  for (let n = 0; n < 70; n++) lost = await change();
  await world.settled(lost);
  await daemon.stop();
  await cutPower();
  for (let revision = 0; revision <= lost;) revision = await change();
  await expect(world.daemon()).rejects.toMatchObject(RIGHTS_LOST);
});

test('and where what showed it was overwritten after the refusal', async () => {
  await loseRevocation();
  await expect(world.daemon()).rejects.toMatchObject(RIGHTS_LOST);
  const nora = await world.agent('nora');
  for (const read of [['a'], ['b'], []]) must(await world.agents.set(nora.lifecycle, { read }));
  await expect(world.daemon()).rejects.toMatchObject(RIGHTS_LOST);
});

test.each([
  ['refuse', 'as old'],
  ['restart', 'as old'],
  ['refuse', 'newer'],
] as const)(
  'a daemon that outlives the power cut (%s) remembers what the broker forgot altogether; index %s',
  async (onRecreated, index) => {
    const daemon = await world.daemon({ onRecreated });
    const cutPower = world.synced(ACL, STATE);
    await takeRightAway();
    await cutPower(index);
    expect(await daemon.delivery.ended).toMatchObject(RIGHTS_LOST);
    await daemon.stop();
    await expect(world.daemon()).rejects.toMatchObject(RIGHTS_LOST);
  },
);

/** The first such call about the note goes unanswered, after `meanwhile`. */
function loseAnswer(
  method: 'get' | 'replace',
  meanwhile: (send: () => unknown) => unknown,
  answer: NotDone<never> = unknown('timeout'),
): void {
  const send = Bucket.prototype[method];
  const spy = vi.spyOn(Bucket.prototype, method);
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(async function (this: Bucket, ...args: unknown[]) {
    const call = () => Reflect.apply(send, this, args);
    if (args[0] !== 'seen' || (method === 'replace' && !`${args[1]}`.includes('"lost"')))
      return call();
    spy.mockRestore();
    await meanwhile(call);
    return answer;
  });
}

test.each([
  ['get', unknown('timeout')],
  ['replace', unknown('timeout')],
  ['replace', NO_STREAM],
] as const)(
  'and does not end before the broker has its note of that, though a %s fails (%j) and the sign is written over',
  async (method, answer) => {
    const daemon = await world.daemon();
    const cutPower = world.synced(ACL, STATE);
    await takeRightAway();
    loseAnswer(
      method,
      async () => {
        const nora = await world.agent('nora');
        must(await world.agents.set(nora.lifecycle, { read: [] }));
      },
      answer,
    );
    await cutPower();
    expect(await Promise.race([daemon.delivery.ended, sleep(15_000)])).toMatchObject(RIGHTS_LOST);
    await daemon.stop();
    await expect(world.daemon()).rejects.toMatchObject(RIGHTS_LOST);
  },
);

test('a start tells of the loss also where its note is not answered: the next one may accept it', async () => {
  await loseRevocation();
  loseAnswer('replace', (send) => send());
  await expect(world.daemon({ onRecreated: 'restart' })).rejects.toMatchObject(RIGHTS_LOST);
});

test('memberships made anew are refused, however little the last cursor knew of them', async () => {
  const daemon = await world.daemon();
  await world.joinAs(mia, 'team');
  await world.remakeStream(MEMBERS);
  expect(await daemon.delivery.ended).toMatchObject({ code: 'store-recreated' });
  await daemon.stop();
  await expect(world.daemon()).rejects.toThrow('members was made anew');
});

test.each([
  { what: 'its note', lost: [ACL, STATE], after: async () => {} },
  {
    what: 'a new agent',
    lost: [ACL],
    after: async () => world.settled((await world.agent('nora')).revision),
  },
])('a newer index shows a lost revocation also where $what went with it', async (c) => {
  const daemon = await world.daemon();
  const cutPower = world.synced(...c.lost);
  await takeRightAway();
  await c.after();
  await daemon.stop();
  await cutPower('newer');
  await expect(world.daemon()).rejects.toMatchObject(RIGHTS_LOST);
});

test('and to a daemon that outlives the power cut without having heard of the revocation', async () => {
  const { relay, delivery } = await world.daemon();
  const cutPower = world.synced(ACL);
  relay.refuse(true);
  relay.cut();
  must(await world.agents.set(mia.lifecycle, { read: ['team'] }));
  await cutPower('newer');
  relay.refuse(false);
  expect(await delivery.ended).toMatchObject(RIGHTS_LOST);
});

test('also where a write fills that end between the load of the rights and their judgement', async () => {
  await loseRevocation();
  await expect(world.daemon()).rejects.toMatchObject(RIGHTS_LOST);
  await (await world.daemon({ onRecreated: 'restart' })).stop(); // that is no acceptance of the next one
  const cutPower = world.synced(ACL);
  must(await world.agents.set(mia.lifecycle, { read: [] }));
  await cutPower('newer');
  loseAnswer('get', () => world.agent('nora'));
  await expect(world.daemon()).rejects.toMatchObject(RIGHTS_LOST);
});

test('or between the term that has found it and the next one', async () => {
  const daemon = await world.daemon();
  const cutPower = world.synced(ACL);
  keepAway(daemon);
  must(await world.agents.set(mia.lifecycle, { read: [] }));
  await cutPower('newer');
  const { establishFence } = LeaseRuntime.prototype;
  const spy = vi.spyOn(LeaseRuntime.prototype, 'establishFence');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(async function (this: LeaseRuntime) {
    if (daemon.log.some((l) => l.event === 'fence.refused')) {
      spy.mockRestore();
      await world.agent('nora');
    }
    return establishFence.call(this);
  });
  daemon.relay.refuse(false);
  expect(await Promise.race([daemon.delivery.ended, sleep(15_000)])).toMatchObject(RIGHTS_LOST);
});

test('the last row of the rights may go when its time has come', async () => {
  const daemon = await world.daemon();
  const [acl, key] = [await world.links.bucket('acl'), lifecycleKey(mia.lifecycle)];
  const row = JSON.stringify({ ...mia.row, retiredAt: 1, goesAt: Date.now() + 2_000 });
  await world.settled(must(await acl.put(key, Buffer.from(row), undefined, { ttlSeconds: 2 })));
  await daemon.stop();
  await expect.poll(async () => must(await acl.get(key))).toBeUndefined();
  expect((await world.daemon()).delivery.status().state).toBe('serving');
});

test.each(['before', 'after'])(
  'and a killed broker may bring back the retirement under it; last noted %s it went',
  async (when) => {
    const daemon = await world.daemon();
    const [acl, key] = [await world.links.bucket('acl'), lifecycleKey(mia.lifecycle)];
    const nora = await world.agent('nora'); // keeps the broker's file
    const retired = { ...mia.row, retiredAt: 1, updatedAt: nora.row.updatedAt + 1 };
    must(await acl.put(key, Buffer.from(JSON.stringify(retired))));
    const row = JSON.stringify({ ...retired, goesAt: Date.now() + 2_000 });
    await world.settled(must(await acl.put(key, Buffer.from(row), undefined, { ttlSeconds: 2 })));
    await daemon.stop();
    await expect.poll(async () => must(await acl.get(key))).toBeUndefined();
    if (when === 'after') await (await world.daemon()).stop();
    await world.nats.kill();
    await world.restartBroker();
    expect((await world.daemon()).delivery.status().state).toBe('serving');
  },
);

test('memberships that a newer index still counts are missed', async () => {
  const first = await world.daemon();
  await world.joinAs(await world.agent('nora'), 'team');
  const cutPower = world.synced(MEMBERS);
  await world.joinAs(mia, 'team');
  await first.stop();
  await cutPower('newer');
  const { log, delivery } = await world.daemon();
  await expect
    .poll(() => [...first.log, ...log].filter((l) => l.event === 'bucket.end-lost'))
    .toMatchObject([{ bucket: 'members' }]);
  expect(delivery.status().parts['views']?.counters).toHaveProperty(['memberships.end_lost_at']);
});

test('rows that the broker counts and cannot read are warned of', async () => {
  const first = await world.daemon();
  for (const agent of [mia, await world.agent('nora')]) await world.joinAs(agent, 'team');
  await first.stop();
  await world.damage(mia.lifecycle.uid, ACL, MEMBERS);
  const { delivery } = await world.daemon();
  expect(delivery.status().parts['views']?.reason).toContain('1 of rights, 1 of memberships');
});

test('a note that cannot be read may have told of a loss', async () => {
  const state = new Bucket(await world.links.get('delivery-vault'), undefined, NAMES.buckets.state);
  must(await state.put('seen', Buffer.from('{"v":2,"lost":"acl ends at 1"}')));
  await expect(world.daemon()).rejects.toMatchObject(RIGHTS_LOST);
  await world.daemon({ onRecreated: 'restart' });
});
