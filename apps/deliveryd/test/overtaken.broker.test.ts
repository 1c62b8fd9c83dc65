import { Publisher } from '@plane3/link';
import { deadFenceSubject, refused, unknown } from '@plane3/protocol';
import { Reader } from '@plane3/reader';
import { NatsHandOver } from '@plane3/reader/nats';
import { Registry } from '@plane3/registry';
import type { IssuedAgent } from '@plane3/space/nats';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { DeadLetterBook } from '../src/dead-letters.ts';
import type { ForeignAgent } from './foreign-agent.ts';
import type { RunningDaemon } from './running-daemon.ts';
import { untakenWrites } from './untaken.ts';
import { World } from './world.ts';

/** What is asked for takes several steps, and the space does not stand still between them. */
const read = ['team', 'talk', 'chat'];
let world: World;
let daemon: RunningDaemon;
let poster: ForeignAgent;
let bob: IssuedAgent;
beforeEach(async () => {
  world = await World.start({ leaseTtlMs: 20_000 });
  for (const channel of ['talk', 'chat']) await world.channel(channel, 'live');
  daemon = await world.daemon({ attemptsMax: 1, ackWaitMs: 60_000, detachGraceMs: 60_000 });
  poster = await world.foreign(await world.agent('poster', { read }));
  bob = await world.agent('bob', { read });
  await world.joinAs(bob, 'team');
});
afterEach(() => {
  vi.restoreAllMocks();
  return world.stop();
});

const PATIENT_MS = 30_000;
const entries = async () => (await world.footprint()).entries;
const letters = async () => (await world.ask('dead-letters', {})).letters;
const act = async (verb: 'retry' | 'drop', ids: number[]) =>
  (await world.ask(`dead-letter-${verb}`, { ids }, PATIENT_MS)).results.map((r) => r.result);
const explained = async (seq: number) =>
  (await world.ask('explain', { member: 'local.bob', channel: 'team', seq }, PATIENT_MS)).state;

/** Bob refuses a post that names him on each of the channels. */
async function refuse(...channels: string[]): Promise<{ seq: number; ids: number[] }> {
  const taker = await world.foreign(bob);
  let seq = 0;
  for (const channel of channels) {
    seq = await poster.post(channel, 'refused', { mentions: ['bob'] });
    for (const frame of await taker.take(1)) await frame.term();
    await expect.poll(entries).toBe(0);
  }
  return { seq, ids: (await letters()).map((l) => l.id) };
}

/** The next look into a member's store is answered after that. */
function overtake(meanwhile: () => Promise<unknown>): void {
  const { explain } = Reader.prototype;
  vi.spyOn(Reader.prototype, 'explain').mockImplementationOnce(async function (this: Reader, ...a) {
    const answer = await explain.apply(this, a);
    await meanwhile();
    return answer;
  });
}

/** Retries the letters; in the middle of that `begin` has come as far as to that method. */
async function retryBeside<T>(ids: number[], method: 'drop' | 'dispose', begin: () => Promise<T>) {
  const reached = vi.spyOn(DeadLetterBook.prototype, method);
  let other: Promise<T> | undefined;
  overtake(async () => {
    other = begin();
    await expect.poll(() => reached).toHaveBeenCalled();
  });
  return [await act('retry', ids), await other];
}

test('no retry brings back what was before a leave; only letters of its mentions go with it', async () => {
  const { ids } = await refuse('talk', 'team', 'chat');
  expect(await world.callAs(bob, 'leave', { channel: 'talk' })).toMatchObject({ disposed: 1 });
  await world.callAs(bob, 'leave', { channel: 'team' });
  expect(await act('retry', ids)).toEqual(['not-found', 'owed-no-more', 'retried']);
});

test.each(['talk', 'team'])('a leave of %s takes along what is being retried', async (channel) => {
  const { ids } = await refuse(channel);
  await retryBeside(ids, 'dispose', () => world.callAs(bob, 'leave', { channel }));
  expect([await entries(), await letters()]).toEqual([0, []]);
});

test('nothing is retried between the two steps of a leave', async () => {
  const { ids } = await refuse('talk');
  const { dispose } = Reader.prototype;
  let results: string[] = [];
  vi.spyOn(Reader.prototype, 'dispose').mockImplementationOnce(async function (this: Reader, d) {
    const answer = await dispose.call(this, d);
    results = await act('retry', ids);
    return answer;
  });
  await world.callAs(bob, 'leave', { channel: 'talk' });
  expect([results, await entries()]).toEqual([['leaving'], 0]);
});

test('a retirement in the middle of a retry leaves nothing in the store', async () => {
  const { ids } = await refuse('team');
  await world.callAs(bob, 'detach', { mode: 'dlv' });
  await retryBeside(ids, 'dispose', () => world.retire(bob));
  await expect.poll(entries).toBe(0);
});

test('a letter that is being retried is not said to be dropped', async () => {
  const { ids } = await refuse('team');
  const both = await retryBeside(ids, 'drop', () => act('drop', ids));
  expect(both).toEqual([['retried'], ['not-found']]);
});

test('a post that is copied while it is explained is not said to be gone', async () => {
  const seq = (await poster.post('team', 'a')) + 1;
  overtake(async () => {
    await poster.post('team', 'b');
    await expect.poll(() => world.pending(bob)).toBe(2);
  });
  expect(await explained(seq)).toBe('pending');
});

test('nor is one whose letter is retried meanwhile', async () => {
  const { seq, ids } = await refuse('team');
  overtake(() => act('retry', ids));
  expect(['pending', 'handed-over']).toContain(await explained(seq));
});

test.each(['that stream', 'the new one'])(
  'a leave takes along mentions of an earlier channel stream, waiting or refused; joined in %s',
  async (since) => {
    if (since === 'that stream') await world.joinAs(bob, 'talk');
    await refuse('talk');
    await poster.post('talk', 'waits', { mentions: ['bob'] });
    await expect.poll(entries).toBe(1);
    await daemon.stop();
    await world.remakeStream(world.names.streams.chat);
    await world.daemon({ onRecreated: 'restart' });
    await world.joinAs(bob, 'talk'); // its row counts in the new stream
    await world.callAs(bob, 'leave', { channel: 'talk' });
    expect([await entries(), await letters()]).toEqual([0, []]);
  },
);

test('a letter stays when nothing is left of its membership', async () => {
  const { ids } = await refuse('team');
  await world.callAs(bob, 'leave', { channel: 'team' });
  // As once its row is compacted, some ten minutes later.
  vi.spyOn(Registry.prototype, 'membershipOf').mockReturnValue(undefined);
  expect(await act('retry', ids)).toEqual(['owed-no-more']);
});

/** Nobody answers for such writes; each arrives when what is kept of it is called. */
function holdBack(isMeant: (...a: Parameters<Publisher['publish']>) => boolean, max: number) {
  const { publish } = Publisher.prototype;
  const held: (() => Promise<unknown>)[] = [];
  vi.spyOn(Publisher.prototype, 'publish').mockImplementation(async function (
    this: Publisher,
    ...a
  ) {
    if (held.length >= max || !isMeant(...a)) return publish.apply(this, a);
    held.push(() => publish.apply(this, a));
    return unknown('timeout');
  });
  return held;
}

/** Nobody answers for the write of this retry; it reaches the broker when the answer is called. */
async function retryUnanswered(ids: number[]): Promise<() => Promise<unknown>> {
  const held = holdBack((...a) => String(a[2]).includes('~dead'), 1);
  await expect(act('retry', ids)).rejects.toThrow();
  return async () => held[0]?.();
}

async function buryUnanswered() {
  const held = holdBack((subject) => subject.includes('.dead.local.bob.'), Infinity);
  const taker = await world.foreign(bob);
  await poster.post('talk', 'refused', { mentions: ['bob'] });
  for (const frame of await taker.take(1)) await frame.term();
  await expect.poll(() => held).not.toEqual([]);
  return held;
}

test('a letter that nobody answered for does not arrive behind a leave', async () => {
  const held = await buryUnanswered();
  await world.callAs(bob, 'leave', { channel: 'talk' });
  for (const arrive of held) await arrive();
  expect([await entries(), await letters()]).toEqual([0, []]);
});

/** Nobody takes the next such write, as while its stream elects a leader. */
function electAt(part: string): void {
  const writes = untakenWrites((subject): boolean => {
    if (!subject.includes(part)) return false;
    writes.mockRestore();
    return true;
  });
}

test('nor does it where the fence against it meets an election', async () => {
  const held = await buryUnanswered();
  electAt(deadFenceSubject(world.names.prefix, 0));
  await world.callAs(bob, 'leave', { channel: 'talk' });
  for (const arrive of held) await arrive();
  expect([await entries(), await letters()]).toEqual([0, []]);
});

test('a retry that nobody answered for does not arrive behind a leave', async () => {
  const arrive = await retryUnanswered((await refuse('talk')).ids);
  await world.callAs(bob, 'leave', { channel: 'talk' });
  await arrive();
  expect(await entries()).toBe(0);
});

test('nor does it where its repetition meets an election', async () => {
  const arrive = await retryUnanswered((await refuse('talk')).ids);
  electAt('.dinbox.local.bob.');
  await expect.poll(() => world.callAs(bob, 'leave', { channel: 'talk' })).toBeDefined();
  await arrive();
  expect(await entries()).toBe(0);
});

test('nor where its repetition meets a full store', async () => {
  const arrive = await retryUnanswered((await refuse('talk')).ids);
  const leave = () => world.callAs(bob, 'leave', { channel: 'talk' });
  await world.limitInbox(0);
  const disposals = vi.spyOn(DeadLetterBook.prototype, 'dispose');
  const left = leave().catch(leave);
  await expect.poll(() => disposals).toHaveResolved();
  await world.limitInbox(undefined);
  await left;
  await arrive();
  expect(await entries()).toBe(0);
});

test.each([
  ['leave', 'talk'],
  ['leave', 'team'],
  ['retirement', 'team'],
])('a %s makes the room that it waits for: %s', async (end, channel) => {
  const arrive = await retryUnanswered((await refuse(channel)).ids);
  await world.callAs(bob, 'detach', { mode: 'dlv' });
  for (const text of ['a', 'b']) await poster.post(channel, text, { mentions: ['bob'] });
  await world.fannedOut(3);
  await world.limitInbox(0);
  if (end === 'retirement') await world.retire(bob);
  else await world.callAs(bob, 'leave', { channel });
  await expect.poll(entries).toBe(0);
  await arrive();
  await expect.poll(entries).toBe(0);
});

test('a retirement that can make no room waits for none', async () => {
  await retryUnanswered((await refuse('team')).ids);
  await world.limitInbox(0);
  await world.retire(bob);
  expect([await entries(), await letters()]).toEqual([0, []]);
});

test('a leave that waits for room has taken its copies back', async () => {
  await retryUnanswered((await refuse('talk')).ids);
  await world.fannedOut(await poster.post('talk', 'within reach', { mentions: ['bob'] }));
  untakenWrites((subject) => subject.includes('.dinbox.local.bob.'), refused('store-full'));
  const disposals = vi.spyOn(DeadLetterBook.prototype, 'dispose');
  world.callAs(bob, 'leave', { channel: 'talk' }).catch(() => {});
  await expect.poll(() => disposals).toHaveResolved();
  expect(await (await world.foreign(bob)).take(1, 300)).toHaveLength(0);
});

test.each(['before', 'during'])(
  'what arrives %s a second retry is handed over, and no leave brings it back once it is confirmed',
  async (when) => {
    const { ids } = await refuse('talk');
    const arrive = await retryUnanswered(ids);
    if (when === 'before') await arrive();
    else overtake(arrive);
    expect(await act('retry', ids)).toEqual(['retried']);
    const frames = await (await world.foreign(bob)).take(1);
    expect(frames).toHaveLength(1);
    await frames[0]?.ack();
    await expect.poll(entries).toBe(0);
    const handedOver = vi.spyOn(NatsHandOver.prototype, 'publish');
    expect(await world.callAs(bob, 'leave', { channel: 'talk' })).toMatchObject({ disposed: 0 });
    expect(handedOver).not.toHaveBeenCalled();
  },
);

test('a leave does not hand over a letter that was dropped after such a retry', async () => {
  const { ids } = await refuse('talk');
  await retryUnanswered(ids);
  expect(await act('drop', ids)).toEqual(['dropped']);
  const handedOver = vi.spyOn(NatsHandOver.prototype, 'publish');
  await world.callAs(bob, 'leave', { channel: 'talk' });
  expect([handedOver.mock.calls.length, await entries()]).toEqual([0, 0]);
});

test('a copy that is under way at a leave does not surface by a join right behind it', async () => {
  const member = await world.member(bob);
  await member.join('team');
  const { noteStored } = Reader.prototype;
  const both = new Promise((ok) => {
    vi.spyOn(Reader.prototype, 'noteStored').mockImplementationOnce(function (this: Reader, e) {
      noteStored.call(this, e);
      ok(Promise.all([member.leave('team'), member.join('team')]));
    });
  });
  await poster.post('team', 'old');
  expect(await both).toMatchObject([{ kind: 'done' }, { durable: true }]);
  await poster.post('team', 'new');
  const { items } = await member.receive({ waitMs: PATIENT_MS });
  expect(items.map((i) => i.text)).toEqual(['new']);
});

test('of joins and leaves that are not waited for each leave is made, and the last one holds', async () => {
  const member = await world.member(bob);
  for (const verbs of [
    ['join', 'leave', 'join'],
    ['leave', 'join', 'leave'],
    ['leave', 'join', 'leave', 'join'],
  ] as const) {
    const answers = await Promise.all(verbs.map((verb) => member[verb]('team')));
    expect(answers).toMatchObject(verbs.map((verb) => (verb === 'leave' ? { kind: 'done' } : {})));
    const { members } = await world.ask('members', { channel: 'team' });
    expect(members.some((m) => m.state === 'active')).toBe(verbs.at(-1) === 'join');
  }
});
