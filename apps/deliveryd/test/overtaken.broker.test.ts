import { setTimeout as sleep } from 'node:timers/promises';
import { Reader } from '@plane3/reader';
import type { IssuedAgent } from '@plane3/space/nats';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { DeadLetterBook } from '../src/dead-letters.ts';
import type { ForeignAgent } from './foreign-agent.ts';
import { World } from './world.ts';

/** What an operator asks for takes several steps, and the space does not stand still between them. */
const read = ['team', 'talk', 'chat'];
let world: World;
let poster: ForeignAgent;
let bob: IssuedAgent;
beforeEach(async () => {
  world = await World.start({ leaseTtlMs: 20_000 });
  for (const channel of ['talk', 'chat']) await world.channel(channel, 'live');
  await world.daemon({ attemptsMax: 1, ackWaitMs: 60_000, detachGraceMs: 60_000 });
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

test('pages of pending leave nobody out when one of an earlier page has read everything', async () => {
  await world.joinAs(await world.agent('cat'), 'team');
  await poster.post('team', 'a');
  await expect.poll(entries).toBe(2);
  const deadlineMs = 6_000;
  const { pendingOf } = Reader.prototype;
  vi.spyOn(Reader.prototype, 'pendingOf').mockImplementationOnce(async function (this: Reader, m) {
    await sleep(deadlineMs / 2 + 50); // that ends a page
    return pendingOf.call(this, m);
  });
  const first = await world.ask('pending', {}, deadlineMs);
  for (const frame of await (await world.foreign(bob)).take(1)) await frame.ack();
  await expect.poll(entries).toBe(1);
  const second = await world.ask('pending', { after: first.next ?? 0 });
  const named = [first, second].map((page) => page.members.map((m) => m.member));
  expect(named).toEqual([['local.bob'], ['local.cat']]);
});
