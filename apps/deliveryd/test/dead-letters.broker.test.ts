import type { DeadLetterFacts } from '@plane3/endpoint';
import { Bucket, JetStreamApi, Publisher } from '@plane3/link';
import { HEADER, lifecycleKey } from '@plane3/protocol';
import type { IssuedAgent } from '@plane3/space/nats';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { editRights, entriesOf } from './behind.ts';
import type { ForeignAgent } from './foreign-agent.ts';
import type { RunningDaemon } from './running-daemon.ts';
import { must, NAMES, World } from './world.ts';

let world: World;
let sender: IssuedAgent;
let poster: ForeignAgent;
let daemon: RunningDaemon;
beforeAll(async () => {
  world = await World.start();
  // What was handed over stays so until it is looked at.
  daemon = await world.daemon({ attemptsMax: 1, ackWaitMs: 60_000, detachGraceMs: 60_000 });
  await world.channel('talk', 'live');
  sender = await world.agent('poster', { read: ['team', 'talk'] });
  poster = await world.foreign(sender);
});
afterAll(() => world.stop());

/** By post: what is refused at about the same time becomes a letter in any order. */
async function lettersOf(agent: IssuedAgent): Promise<readonly DeadLetterFacts[]> {
  const { letters } = await world.ask('dead-letters', { member: `local.${agent.lifecycle.actor}` });
  return [...letters].sort((a, b) => (a.seq ?? 0) - (b.seq ?? 0));
}

const idsOf = async (agent: IssuedAgent): Promise<number[]> =>
  (await lettersOf(agent)).map((l) => l.id);

/** An agent that has refused these posts for good. */
async function refusing(name: string, ...texts: string[]): Promise<[IssuedAgent, ForeignAgent]> {
  const agent = await world.agent(name, { read: ['team', 'talk'] });
  await world.joinAs(agent, 'team');
  for (const text of texts) await poster.post('team', text);
  const at = await world.foreign(agent);
  for (const frame of await at.take(texts.length)) await frame.term(`no ${frame.text}`);
  await expect.poll(async () => (await lettersOf(agent)).length).toBe(texts.length);
  return [agent, at];
}

// The first one: nobody else has entries yet.
test('many letters of one member are retried with one look at its store', async () => {
  const texts = Array.from({ length: 30 }, (_, i) => `no ${i}`);
  const [agent] = await refusing('m6', ...texts);
  const reads = () =>
    daemon.relay.captured('toServer').match(/API\.DIRECT\.GET\.INBOX_main/g)?.length ?? 0;
  await expect.poll(async () => (await world.footprint()).entries).toBe(0);
  const before = reads();
  const { results } = await world.ask('dead-letter-retry', { ids: await idsOf(agent) });
  expect(results.map((r) => r.result)).toEqual(texts.map(() => 'retried'));
  expect(reads() - before).toBeLessThan(texts.length / 2);
  expect(await world.pending(agent)).toBe(texts.length);
  await world.retire(agent);
});

test('S183 S185 a dead letter is listed, shown whole, and told by status and receipt; retried it goes back to its member with a clean record, dropped it is gone', async () => {
  const [agent, at] = await refusing('m1', 'one', 'two');
  const [one, two] = await lettersOf(agent);
  expect(one).toMatchObject({ reason: 'refused', detail: 'no one', attempts: 1, kind: 'entry' });
  const reader = async () => (await world.ask('status', {})).parts['reader'];
  await expect.poll(reader).toMatchObject({
    state: 'serving',
    reason: '2 dead letters, oldest 0 min: cotal dead-letters',
    counters: { dead_letters_kept: 2 },
  });
  expect((await reader())?.counters?.['dead_letter_oldest_ms']).toBeLessThan(60_000);
  const shown = await world.ask('dead-letters', { id: one?.id ?? 0 });
  const body = Buffer.from(shown.letters[0]?.body ?? '', 'base64').toString();
  expect(JSON.parse(body).msg.parts).toEqual([{ kind: 'text', text: 'one' }]);
  const ids = [one?.id ?? 0, 999_999];
  // A letter is there a moment before its entry has left the store: "leaving" until then.
  await expect
    .poll(async () => (await world.ask('dead-letter-retry', { ids })).results)
    .toEqual([
      { id: ids[0], result: 'retried' },
      { id: 999_999, result: 'not-found' },
    ]);
  const [again] = await at.take(1);
  expect(again?.text).toBe('one');
  await again?.ack();
  await expect.poll(() => world.pending(agent)).toBe(0);
  const dropped = await world.ask('dead-letter-drop', { ids: await idsOf(agent) });
  expect(dropped.results).toEqual([{ id: two?.id, result: 'dropped' }]);
  expect(await lettersOf(agent)).toEqual([]);
  expect(await at.pull(1, 200)).toEqual([]);
  const receipt = (letter: typeof one) =>
    world.callAs(sender, 'receipt', { channel: 'team', seq: letter?.seq ?? 0 });
  await expect.poll(() => receipt(one)).toMatchObject({ stored: 1, confirmed: 1, deadLettered: 0 });
  await expect.poll(() => receipt(two)).toMatchObject({ stored: 1, confirmed: 0, deadLettered: 1 });
});

test('a retried entry may fail again, and one of an ended membership is not brought back', async () => {
  const [agent, at] = await refusing('m2', 'bad');
  const [first] = await lettersOf(agent);
  const which = { ids: [first?.id ?? 0] };
  await expect
    .poll(async () => (await world.ask('dead-letter-retry', which)).results)
    .toMatchObject([{ result: 'retried' }]);
  const [again] = await at.take(1);
  await again?.term();
  await expect.poll(async () => (await lettersOf(agent))[0]?.id).toBeGreaterThan(first?.id ?? 0);
  await world.callAs(agent, 'leave', { channel: 'team' });
  const { results } = await world.ask('dead-letter-retry', { ids: await idsOf(agent) });
  expect(results).toMatchObject([{ result: 'owed-no-more' }]);
});

test('a retry brings the entry back also where the broker calls it a repeat of one that has left the store', async () => {
  const [agent, at] = await refusing('m6', 'bad');
  const [letter] = await lettersOf(agent);
  const vault = await world.links.get('delivery-vault');
  const publisher = new Publisher(vault);
  const subject = `${NAMES.prefix}.dinbox.${lifecycleKey(agent.lifecycle)}`;
  const id = `${letter?.entry}~dead${letter?.id}`;
  const o = await publisher.publish(subject, new Uint8Array(0), [[HEADER.msgId, id]]);
  if (o.kind !== 'done') throw new Error(JSON.stringify(o));
  await new JetStreamApi(vault).deleteSeq(NAMES.streams.inbox, o.value.seq);
  publisher.close();
  const which = { ids: [letter?.id ?? 0] };
  await expect
    .poll(async () => (await world.ask('dead-letter-retry', which)).results)
    .toMatchObject([{ result: 'retried' }]);
  const [again] = await at.take(1);
  expect(again?.text).toBe('bad');
});

test('S169 a named entry is handed over again at once, long before its ack wait is over', async () => {
  const agent = await world.agent('m3');
  await world.joinAs(agent, 'team');
  const seq = await poster.post('team', 'slow');
  const at = await world.foreign(agent);
  expect(await at.take(1)).toHaveLength(1);
  const why = await world.ask('explain', { member: 'local.m3', channel: 'team', seq });
  expect(why).toMatchObject({ state: 'handed-over', handOver: 1 });
  const entry = why.entry ?? '';
  expect(await world.ask('release', { entry })).toEqual({
    entry,
    result: 'handed-over',
    handOver: 2,
  });
  const [again] = await at.take(1);
  expect(again).toMatchObject({ text: 'slow', redelivered: true });
  await again?.ack();
  await expect.poll(() => world.pending(agent)).toBe(0);
  // Confirmed, and a moment later out of the store.
  await expect.poll(async () => (await world.ask('release', { entry })).result).toBe('not-found');
});

test('explain answers for every post: by the release rule where it is stored, by post and membership where it is not', async () => {
  const before = await poster.post('team', 'before the join');
  const agent = await world.agent('m4', { read: ['team', 'talk'] });
  await world.joinAs(agent, 'team');
  const waits = await poster.post('team', 'waits');
  const live = await poster.post('talk', 'for who listens');
  const own = await (await world.foreign(agent)).post('team', 'mine');
  await world.fannedOut(own);
  await expect.poll(() => world.pending(agent)).toBe(1);
  const ask = async (seq: number, channel = 'team') => {
    const e = await world.ask('explain', { member: 'local.m4', channel, seq });
    return e.reason === undefined ? e.state : `${e.state} ${e.reason}`;
  };
  expect(await ask(waits)).toBe('pending recipient-away');
  expect(await ask(before)).toBe('not-a-member');
  expect(await ask(own)).toBe('own-post');
  expect(await ask(live, 'talk')).toBe('live-only');
  expect(await ask(live)).toBe('no-post');
  expect(await ask(own + 1_000)).toBe('no-post');
  const narrowed = await world.agents.set(agent.lifecycle, { read: ['talk'] });
  if (narrowed.kind === 'done') await world.settled(narrowed.value.revision);
  expect(await ask(waits)).toBe('withheld no-right');
  const [refused] = await refusing('m5', 'bad');
  const [letter] = await lettersOf(refused);
  // The letter is named once the entry has left the store, a moment after the letter is listed.
  await expect
    .poll(() =>
      world.ask('explain', { member: 'local.m5', channel: 'team', seq: letter?.seq ?? 0 }),
    )
    .toMatchObject({ state: 'dead-lettered', reason: 'refused', letter: letter?.id });
});

test('a letter that is too large to go back keeps no other from being retried', async () => {
  // One after the other: letters are retried by their ids, and the large one has to come first.
  const [agent, at] = await refusing('m20', 'large');
  await poster.post('team', 'small');
  for (const frame of await at.take(1)) await frame.term();
  await expect.poll(() => idsOf(agent)).toHaveLength(2);
  await expect.poll(() => entriesOf(world, agent)).toBe(0);
  const publish = Publisher.prototype.publish;
  using _ = vi.spyOn(Publisher.prototype, 'publish').mockImplementation(function (
    this: Publisher,
    subject,
    body,
    ...more
  ) {
    const isLarge = subject.includes('.dinbox.') && Buffer.from(body).includes('large');
    return publish.call(this, subject, isLarge ? Buffer.alloc(2 << 20) : body, ...more);
  });
  const ids = await idsOf(agent);
  const { results } = await world.ask('dead-letter-retry', { ids });
  expect(results.map((r) => r.result)).toEqual(['no-entry', 'retried']);
  expect(await idsOf(agent)).toEqual([ids[0]]);
});

test('a letter waits while another post has its id, as where the channel stream has gone back', async () => {
  const [agent] = await refusing('m21', 'older');
  await expect.poll(() => entriesOf(world, agent)).toBe(0);
  const [id = 0] = await idsOf(agent);
  const vault = await world.links.get('delivery-vault');
  const older = must(await new JetStreamApi(vault).atSeq(NAMES.streams.dead, id));
  if (older === undefined) throw new Error('no letter');
  const headers = older
    .headerNames()
    .filter((name) => !name.startsWith('Nats-'))
    .map((name) => [name, older.header(name) ?? ''] as const);
  const newer = Buffer.from(Buffer.from(older.body).toString().replace('older', 'newer'));
  const publisher = new Publisher(vault);
  const { seq } = must(await publisher.publish(older.subject, newer, headers));
  publisher.close();
  const { results } = await world.ask('dead-letter-retry', { ids: [id, seq] });
  expect(results.map((r) => r.result)).toEqual(['retried', 'leaving']);
  expect(await idsOf(agent)).toEqual([seq]);
});

test('a letter that its member may not read now stays one: in the store it would take the room of what it may', async () => {
  const [agent] = await refusing('m22', 'bad');
  await expect.poll(() => entriesOf(world, agent)).toBe(0);
  const ids = await idsOf(agent);
  const retriedWith = async (read: string[]) => {
    await world.settled(must(await world.agents.set(agent.lifecycle, { read })).revision);
    return (await world.ask('dead-letter-retry', { ids })).results;
  };
  expect(await retriedWith(['talk'])).toMatchObject([{ result: 'withheld', detail: 'no-right' }]);
  await world.settled(await editRights(world, agent, ['team', 'talk']));
  const { results } = await world.ask('dead-letter-retry', { ids });
  expect(results).toMatchObject([{ result: 'withheld', detail: 'over-ceiling' }]);
  // The rule answers a pause before it looks at rights.
  await world.ask('hold', { member: 'local.m22' });
  expect(await retriedWith(['talk'])).toMatchObject([{ result: 'withheld', detail: 'on-hold' }]);
  await world.ask('resume', { member: 'local.m22' });
  expect([await entriesOf(world, agent), await idsOf(agent)]).toEqual([0, ids]);
  expect(await retriedWith(['team'])).toMatchObject([{ result: 'retried' }]);
  expect(await entriesOf(world, agent)).toBe(1);
});

// Last: the daemon is degraded afterwards.
test('the letters of a member whose rights row is unreadable are listed and explained by its name: a retirement would take them', async () => {
  await refusing('m230', 'bad');
  const [agent] = await refusing('m23', 'bad');
  await expect.poll(() => entriesOf(world, agent)).toBe(0);
  const bucket = new Bucket(await world.links.get('operator-vault'), undefined, NAMES.buckets.acl);
  const key = lifecycleKey(agent.lifecycle);
  must(await bucket.put(key, Buffer.from('garbage'), must(await bucket.get(key))?.revision));
  await expect.poll(async () => JSON.stringify(await world.ask('status', {}))).toContain(key);
  const [{ id, seq } = { id: 0, seq: 0 }] = await lettersOf(agent);
  expect(await idsOf(agent)).toEqual([id]);
  const why = await world.ask('explain', { member: 'local.m23', channel: 'team', seq });
  expect(why).toMatchObject({ state: 'dead-lettered', letter: id });
});
