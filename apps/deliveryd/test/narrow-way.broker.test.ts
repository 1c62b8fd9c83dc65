import type { IssuedAgent } from '@plane3/space/nats';
import { type Direction, eventually, type Relay } from '@plane3/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { confirmAll, MODES, type Mode, takerOf } from './taker.ts';
import { must, World } from './world.ts';

const MIB = 1 << 20;
/** What passes in the 2 s after which a call is given up. */
const IN_TIME_BYTES = 6 * MIB;
const POSTS = 5;

async function scene(memberCount: number) {
  const world = await World.start();
  onTestFinished(() => world.stop());
  // Views that go stale on a busy machine have pages read again, for another reason.
  const { relay } = await world.daemon({ viewFreshnessMs: 30_000 });
  const poster = await world.foreign(await world.agent('poster'));
  const members: IssuedAgent[] = [];
  for (let n = 0; n < memberCount; n++) members.push(await world.agent(`m${n}`));
  for (const member of members) await world.joinAs(member, 'team');
  const post = async (count: number, bytes: number): Promise<void> => {
    for (let n = 0; n < count; n++) await poster.post('team', `${n}`.padEnd(bytes, 'x'));
  };
  const stored = () =>
    eventually(async () => (await world.footprint()).entries === memberCount * POSTS);
  const takeAll = (mode: Mode) =>
    Promise.all(
      members.map(async (member) => {
        const taken = await (await takerOf(world, member, mode)).take(POSTS);
        expect(taken).toHaveLength(POSTS);
        await confirmAll(taken);
      }),
    );
  return { world, relay, post, stored, takeAll };
}

/** The most bytes that waited on the way while `work` ran. */
async function queued(relay: Relay, to: Direction, work: () => Promise<unknown>): Promise<number> {
  relay.narrow(IN_TIME_BYTES / 2, to);
  let most = 0;
  const looks = setInterval(() => {
    most = Math.max(most, relay.heldBytes(to));
  }, 10);
  await work().finally(() => clearInterval(looks));
  return most;
}

test('fan-out writes no more at once than passes in time', async () => {
  const { relay, post, stored } = await scene(10);
  const most = await queued(relay, 'toServer', () => post(POSTS, 200_000).then(stored));
  expect(most).toBeLessThan(IN_TIME_BYTES);
});

test.each(MODES)('nor is more handed over at once: %s', async (mode) => {
  const { relay, post, stored, takeAll } = await scene(12);
  await post(POSTS, 200_000).then(stored);
  expect(await queued(relay, 'toServer', () => takeAll(mode))).toBeLessThan(IN_TIME_BYTES);
});

test('nor are more posts pulled', async () => {
  const { relay, post } = await scene(0);
  expect(await queued(relay, 'toClient', () => post(20, 900_000))).toBeLessThan(IN_TIME_BYTES);
});

test('backlogs that take longer than a call may are read once, and not again and again', async () => {
  const { relay, post, stored, takeAll } = await scene(12);
  await post(POSTS, 200_000).then(stored);
  const before = relay.captured('toClient').length;
  relay.narrow(2.5 * MIB, 'toClient');
  await takeAll('direct');
  expect(relay.captured('toClient', before).length).toBeLessThan(1.25 * 12 * POSTS * 200_000);
});

test('a member’s read of history is waited for as long as its posts come', async () => {
  const { world, post } = await scene(0);
  await post(POSTS, 200_000);
  const through = await world.relay();
  const member = await world.member(await world.agent('mia'), { through });
  through.narrow(140_000, 'toClient');
  expect(must(await member.history('team')).posts).toHaveLength(POSTS);
});

test('a member attaches although the descriptor takes over a second', async () => {
  const { world, post } = await scene(0);
  const [mia, through] = [await world.agent('mia'), await world.relay()];
  await world.joinAs(mia, 'team');
  await post(1, 2);
  through.narrow(20_000, 'toClient');
  const member = await world.member(mia, { through });
  expect((await member.receive({ waitMs: 25_000 })).items).toHaveLength(1);
});

test('history is not asked for all at once before the way is known', async () => {
  const { world, post } = await scene(0);
  await post(10, 200_000);
  const through = await world.relay();
  const member = await world.member(await world.agent('mia'), { through });
  const most = await queued(through, 'toClient', async () => {
    expect(must(await member.history('team')).posts).toHaveLength(10);
  });
  expect(most).toBeLessThan(MIB);
});
