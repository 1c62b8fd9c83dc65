import { Bucket, JetStreamApi, NO_STREAM, Publisher } from '@plane3/link';
import { lifecycleKey } from '@plane3/protocol';
import type { IssuedAgent } from '@plane3/space/nats';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { entriesOf } from './behind.ts';
import type { ForeignAgent } from './foreign-agent.ts';
import { holdFirstTry } from './held-write.ts';
import { retireWhile } from './retiring.ts';
import type { RunningDaemon } from './running-daemon.ts';
import { must, NAMES, World } from './world.ts';

/** A killed broker forgets the removal that emptied a block of its store: no leave may rest on one (ADR 73). */

const read = ['talk', 'other'];
const FILLER = new Uint8Array(900_000);
const FILLERS_A_BLOCK = 10;
const MINUTE_MS = 60_000;

let world: World;
let daemon: RunningDaemon;
let bob: IssuedAgent;
let poster: ForeignAgent;
beforeEach(async () => {
  world = await World.start({ leaseTtlMs: 30_000 });
  for (const channel of read) await world.channel(channel, 'live');
  daemon = await world.daemon({ attemptsMax: 1 });
  bob = await world.agent('bob', { read });
  poster = await world.foreign(await world.agent('poster', { read }));
});
afterEach(() => {
  vi.restoreAllMocks();
  return world.stop();
});

const mention = async (text: string, channel = 'talk') =>
  world.fannedOut(await poster.post(channel, text, { mentions: ['bob'] }));
const leave = () => world.callAs(bob, 'leave', { channel: 'talk' });
const letters = async () => (await world.ask('dead-letters', {})).letters;
const next = async (count: number) => (await world.foreign(bob)).take(count);

/** What `store` puts there lies alone in a block that also notes a removal from an earlier one. */
async function aloneInABlock(stream: 'inbox' | 'dead', store: () => Promise<void>): Promise<void> {
  const link = await world.links.get('delivery-vault');
  const [api, publisher] = [new JetStreamApi(link), new Publisher(link)];
  const subject = `${NAMES.prefix}.${stream === 'inbox' ? 'dinbox' : 'dead'}._fence.9`;
  const seqs: number[] = [];
  const fill = async () => {
    for (let n = 0; n < FILLERS_A_BLOCK; n++)
      seqs.push(must(await publisher.publish(subject, FILLER, [])).seq);
  };
  const remove = async (seq = 0) => must(await api.deleteSeq(NAMES.streams[stream], seq));
  await fill();
  await remove(seqs.shift());
  await store();
  await fill();
  await world.fannedOut(await poster.post('talk', 'takes the cursor to the next block'));
  for (const seq of seqs) await remove(seq);
}

/** Of the daemon, which runs in this process; the broker keeps its own. */
function shiftClock(byMs: number): void {
  const now = Date.now;
  vi.spyOn(Date, 'now').mockImplementation(() => now() + byMs);
}

async function killBroker(): Promise<void> {
  await daemon.stop();
  await world.restartBroker('killed');
}

// The clock: seed 1307.
test.each([
  ['waited', 0],
  ['was confirmed', 0],
  ['waited', -MINUTE_MS],
])(
  'I1 a mention that %s before a leave does not surface behind it; other mentions do (clock %i ms)',
  async (how, shiftMs) => {
    shiftClock(shiftMs);
    await aloneInABlock('inbox', () => mention('before'));
    await mention('elsewhere', 'other');
    if (how === 'was confirmed') {
      for (const frame of await next(1)) await frame.ack();
      await expect.poll(() => entriesOf(world, bob)).toBe(1);
    }
    await leave();
    await mention('after');
    await killBroker();
    expect(await entriesOf(world, bob), 'the broker has brought it back').toBe(3);

    await world.daemon();
    expect((await next(2)).map((f) => f.text)).toEqual(['elsewhere', 'after']);
    await expect.poll(() => entriesOf(world, bob)).toBe(2);
  },
);

test.each([0, -MINUTE_MS])(
  'I1 nor by a retry of its dead letter (clock %i ms)',
  async (shiftMs) => {
    shiftClock(shiftMs);
    await aloneInABlock('dead', async () => {
      await mention('before');
      for (const frame of await next(1)) await frame.term('no');
      await expect.poll(letters).toHaveLength(1);
    });
    await leave();
    await killBroker();
    await world.daemon();
    const ids = (await letters()).map((l) => l.id);
    expect(ids, 'the broker has brought it back').toHaveLength(1);
    const { results } = await world.ask('dead-letter-retry', { ids });
    expect(results).toMatchObject([{ result: 'owed-no-more' }]);
  },
);

test.each(['serves', 'is away'])(
  'I7 what is noted of leaves goes with the retirement, when the daemon %s',
  async (when) => {
    const isNoted = () => world.stateRow(`left.${lifecycleKey(bob.lifecycle)}`);
    await mention('before');
    await leave();
    expect(await isNoted()).toBe(true);
    await retireWhile(world, bob, daemon, when);
    expect(await isNoted()).toBe(false);
  },
);

test.each([
  [-MINUTE_MS, 'serves'],
  [MINUTE_MS, 'serves'],
  [MINUTE_MS, 'is away'],
])(
  'a mention that gets a sequence of before the leave again is owed (clock %i ms, daemon %s)',
  async (shiftMs, when) => {
    shiftClock(shiftMs);
    const cutPower = world.synced(NAMES.streams.chat, NAMES.streams.inbox);
    for (const text of ['lost', 'lost too']) await mention(text);
    await leave();
    await daemon.stop();
    await cutPower();
    daemon = await world.daemon();
    const seq = await poster.post('talk', 'after', { mentions: ['bob'] });
    expect(seq).toBeLessThanOrEqual(2);
    if (when === 'is away') {
      await world.fannedOut(seq);
      await daemon.stop();
      await world.daemon();
    }
    expect((await next(1)).map((f) => f.text)).toEqual(['after']);
  },
);

test('a leave is not answered without its note where the bucket elects a leader', async () => {
  await aloneInABlock('inbox', () => mention('before'));
  await mention('elsewhere', 'other');
  const { replace } = Bucket.prototype;
  const puts = vi.spyOn(Bucket.prototype, 'replace');
  puts.mockImplementation(async function (this: Bucket, ...a) {
    if (!a[0].startsWith('left.')) return replace.apply(this, a);
    return NO_STREAM;
  });
  const isAnswered = await leave().then(Boolean, () => false);
  vi.restoreAllMocks();
  if (!isAnswered) await leave();
  await mention('after');
  await killBroker();
  expect(await entriesOf(world, bob), 'the broker has brought it back').toBe(3);
  await world.daemon();
  expect((await next(2)).map((f) => f.text)).toEqual(['elsewhere', 'after']);
});

test('the note of an earlier leave that lands late erases none', async () => {
  const land = holdFirstTry('left.');
  await aloneInABlock('inbox', () => mention('before'));
  await mention('elsewhere', 'other');
  await world.callAs(bob, 'leave', { channel: 'other' });
  await leave();
  await land();
  await mention('after');
  await killBroker();
  expect(await entriesOf(world, bob), 'the broker has brought it back').toBeGreaterThan(1);
  await world.daemon();
  expect((await next(1)).map((f) => f.text)).toEqual(['after']);
});
