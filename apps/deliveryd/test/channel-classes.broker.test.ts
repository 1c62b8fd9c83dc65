import { Bucket, Publisher } from '@plane3/link';
import { CHANNEL_DEFAULTS_KEY, done } from '@plane3/protocol';
import { setChannel } from '@plane3/space/nats';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { ChannelClasses } from '../src/channel-classes.ts';
import { ChannelDirectory } from '../src/channels.ts';
import { decodeClassRow } from '../src/class-history.ts';
import type { Cursor } from '../src/stored-cursor.ts';
import { must, NAMES, World } from './world.ts';

let world: World;
beforeAll(async () => {
  world = await World.start();
});
afterAll(() => world.stop());

/** A view of the channels as they are now, and classes that go by it; all of it ends with the test. */
async function viewed() {
  const link = await world.links.get('delivery-vault');
  const channels = new ChannelDirectory(link, NAMES, 5_000);
  must(await channels.start());
  const publisher = new Publisher(link);
  const made: ChannelClasses[] = [];
  onTestFinished(async () => {
    for (const classes of made) classes.stop();
    await channels.view.stop();
  });
  /** Not started. `lastSeq`: of the channel stream. */
  const classesOf = (cursor: () => Cursor | undefined, lastSeq = () => 7): ChannelClasses => {
    const frontier = async () => done(lastSeq());
    const classes = new ChannelClasses({
      link,
      publisher,
      names: NAMES,
      channels,
      cursor: async () => done(cursor()),
      frontier,
      isAnyPlaceLost: async () => done(false),
      isCursorLost: async () => done(false),
      onRowLost: () => {},
    });
    made.push(classes);
    return classes;
  };
  return { channels, publisher, classesOf };
}

test('a class that is changed and changed back before any post was decided holds nothing up', async () => {
  const { channels, classesOf } = await viewed();
  const decided = (): undefined => undefined;
  const classes = classesOf(decided, () => 0);
  await world.channel('team', 'durable');
  await expect.poll(() => channels.classOf('team')).toBe('durable');
  must(await classes.start('a1'));
  await world.channel('team', 'live');
  await expect.poll(() => classes.isCurrent).toBe(false);
  await world.channel('team', 'durable');
  await expect.poll(() => classes.isCurrent).toBe(true);
});

test('a class is settled only when it is written down behind which post it came', async () => {
  const { classesOf } = await viewed();
  let decided: Cursor | undefined; // without it nothing is written down
  const classes = classesOf(() => decided);
  must(await classes.start('a1'));
  const { revision } = must(await setChannel(world.links, 'slow', { deliveryClass: 'live' }));
  await expect.poll(() => classes.isCurrent).toBe(false);
  expect(await classes.settled(revision, 50)).toBe(false);
  const settled = classes.settled(revision, 30_000);
  decided = { incarnation: 'a1', seq: 7 };
  expect(await settled).toBe(true);
  expect(classes.classOf('slow', { seq: 8, storedAtMs: Date.now() })).toBe('live');
});

test('posts that wait for their decision when a channel is made live are durable', async () => {
  await world.channel('busy', 'durable');
  const { classesOf } = await viewed();
  const decided = () => ({ incarnation: 'a1', seq: 3 });
  const classes = classesOf(decided);
  must(await classes.start('a1'));
  const at = (seq: number) => classes.classOf('busy', { seq, storedAtMs: Date.now() });
  await world.channel('busy', 'live');
  await expect.poll(() => at(8)).toBe('live');
  expect([at(3), at(7)]).toEqual(['durable', 'durable']);
  await world.channel('busy', 'durable');
  await expect.poll(() => at(8)).toBe('durable');
  classes.stop();
  // New posts would be given the sequences of those that were live.
  const shorter = classesOf(decided, () => 2);
  expect(await shorter.start('a1')).toMatchObject({ kind: 'refused', reason: 'end-lost' });
});

test('posts that wait for their decision when a channel is made durable keep their mentions', async () => {
  await world.channel('lobby', 'live');
  const { classesOf } = await viewed();
  const decided = () => ({ incarnation: 'b1', seq: 3 }); // a stream that is shorter at first
  let last = 0;
  const classes = classesOf(decided, () => last);
  must(await classes.start('b1'));
  last = 7;
  const at = (seq: number) => classes.classOf('lobby', { seq, storedAtMs: Date.now() + 60_000 });
  await world.channel('lobby', 'durable');
  await expect.poll(() => at(8)).toBe('durable');
  expect([at(3), at(4), at(7)]).toEqual(['live', 'either', 'either']);
});

test('a channel that was live by default keeps its mentions when it is made durable while no daemon runs', async () => {
  const own = await World.start();
  onTestFinished(() => own.stop());
  const ned = await own.agent('ned');
  const poster = await own.foreign(await own.agent('poster'));
  await own.channel(CHANNEL_DEFAULTS_KEY, 'live');
  await poster.post('team', 'a mention', { mentions: ['ned'] });
  const postedMs = Date.now();
  await expect.poll(Date.now).toBeGreaterThan(postedMs);
  await own.channel('team', 'durable');
  await own.daemon();
  await expect.poll(() => own.pending(ned)).toBe(1);
});

test('posts of a durable spell between live ones are told as lost when all of them are pushed out', async () => {
  const own = await World.start();
  onTestFinished(() => own.stop());
  const mia = await own.agent('mia');
  await (await own.foreign(await own.agent('ned'))).post('team', 'an old post that stays');
  const poster = await own.foreign(await own.agent('poster'));
  await own.daemon();
  await own.joinAs(mia, 'team');
  const link = await own.links.get('delivery-vault');
  const state = new Bucket(link, new Publisher(link), NAMES.buckets.state);
  const noted = async () =>
    decodeClassRow(must(await state.get('class.team'))?.value ?? new Uint8Array());
  const make = async (now: 'live' | 'durable') => {
    await own.channel('team', now);
    await expect.poll(noted).toMatchObject({ now });
  };
  await make('live');
  await own.limitInbox(0); // fan-out stands at the mention
  await poster.post('team', 'live', { mentions: ['ned'] });
  await expect
    .poll(async () => JSON.stringify(await own.ask('status', {})))
    .toContain('store-full');
  await make('durable');
  const owed = await poster.post('team', 'owed to mia');
  await make('live');
  await Promise.all(Array.from({ length: 1_005 }, (_, i) => poster.post('team', `chatter ${i}`)));
  await own.limitInbox(undefined);
  const isTold = async () =>
    (await own.callAs(mia, 'list', {})).gaps.some((g) => g.from <= owed && owed <= g.to);
  await expect.poll(isTold, { timeout: 30_000 }).toBe(true);
});

test('a class that cannot be written down shows in the status with its cause, before any post waits', async () => {
  const own = await World.start();
  onTestFinished(() => own.stop());
  await own.daemon();
  const link = await own.links.get('delivery-vault');
  const state = new Bucket(link, new Publisher(link), NAMES.buckets.state);
  const spoilt = must(await state.put('class.team', Buffer.from('no row'), undefined));
  must(await setChannel(own.links, 'team', { deliveryClass: 'live' }));
  const reason = expect.stringMatching(/class of team .* unreadable row class\.team/);
  await expect
    .poll(() => own.ask('status', {}))
    .toMatchObject({ state: 'degraded', parts: { fan_out: { state: 'degraded', reason } } });
  must(await state.remove('class.team', spoilt));
  await expect.poll(() => own.ask('status', {})).toMatchObject({ state: 'serving' });
});

test('a change is not written down by a cursor that still counts in the stream of before', async () => {
  await world.channel('anew', 'durable');
  const { classesOf } = await viewed();
  const incarnations = ['a0']; // until the first cursor of the new stream is stored
  const decided = () => ({ incarnation: incarnations.pop() ?? 'a1', seq: 3 });
  const classes = classesOf(decided);
  must(await classes.start('a1'));
  const at = (seq: number) => classes.classOf('anew', { seq, storedAtMs: Date.now() + 60_000 });
  await world.channel('anew', 'live');
  await expect.poll(() => at(8)).toBe('live');
  expect(at(7)).toBe('durable');
});

test('a post from before the first word on its channel, which no daemon heard, is durable', async () => {
  const beforeMs = Date.now() - 60_000;
  await world.channel('fresh', 'live');
  const { channels, classesOf } = await viewed();
  const decided = (): undefined => undefined;
  const classes = classesOf(decided);
  must(await classes.start('a1'));
  expect(classes.classOf('fresh', { seq: 1, storedAtMs: beforeMs })).toBe('durable');
  expect(classes.classOf('fresh', { seq: 8, storedAtMs: Date.now() + 60_000 })).toBe('live');
  classes.stop();
  // And the other way round it keeps its mentions.
  const liveAtMs = Date.now() + 1;
  await expect.poll(Date.now).toBeGreaterThan(liveAtMs);
  await world.channel('fresh', 'durable');
  await expect.poll(() => channels.classOf('fresh')).toBe('durable');
  const next = classesOf(decided);
  must(await next.start('a1'));
  expect(next.classOf('fresh', { seq: 2, storedAtMs: liveAtMs })).toBe('either');
});

test.each([
  ['before the change, and bears a later time', 7, 30_000, 'either'],
  ['behind the start, and bears an earlier time', 8, -30_000, 'live'],
])(
  'a channel is made live while no daemon runs and the clock is set back: a post came %s',
  async (_, seq, offMs, met) => {
    await world.channel(`set-back-${seq}`, 'live');
    const classes = (await viewed()).classesOf(() => undefined);
    must(await classes.start('a1'));
    expect(classes.classOf(`set-back-${seq}`, { seq, storedAtMs: Date.now() + offMs })).toBe(met);
  },
);

test('a channel that gets its first class while a daemon starts has that class', async () => {
  await world.channel('early', 'live');
  const { channels, publisher, classesOf } = await viewed();
  const publish = publisher.publish.bind(publisher);
  publisher.publish = async (subject, ...rest) => {
    publisher.publish = publish;
    await world.channel('late', 'live'); // while the class of the other is written down
    await expect.poll(() => channels.classOf('late')).toBe('live');
    return publish(subject, ...rest);
  };
  const decided = () => ({ incarnation: 'a1', seq: 3 });
  const classes = classesOf(decided);
  must(await classes.start('a1'));
  const late = () => classes.classOf('late', { seq: 8, storedAtMs: Date.now() });
  await expect.poll(late).toBe('live');
});

test('daemons of one shard that write together all find a class that was changed while none ran', async () => {
  for (const name of ['one', 'two', 'three']) await world.channel(name, 'live');
  const { classesOf } = await viewed();
  const decided = (): undefined => undefined;
  const daemons = [0, 1, 2, 3].map(() => classesOf(decided));
  for (const started of await Promise.all(daemons.map((s) => s.start('a1')))) must(started);
  const later = { seq: 8, storedAtMs: Date.now() + 60_000 };
  expect(daemons.map((s) => s.classOf('three', later))).toEqual(['live', 'live', 'live', 'live']);
});

test('a post that came while nobody can say which class it met is durable', async () => {
  const agent = await world.agent('nina', { read: ['news'] });
  const poster = await world.foreign(await world.agent('poster', { read: ['news'] }));
  const first = await world.daemon();
  await world.joinAs(agent, 'news');
  await world.channel('news', 'live');
  const classNow = async () => (await world.askAs('operator', 'explain', asked)).ok;
  const asked = { member: 'local.nina', channel: 'news', seq: await poster.post('news', 'live') };
  await expect.poll(classNow).toBe(true);
  await first.stop();
  await world.channel('news', 'durable');
  await poster.post('news', 'while it was durable and nobody served');
  // The record is written once more, and its class stays.
  must(await setChannel(world.links, 'news', { description: 'what is new' }));
  const second = await world.daemon();
  onTestFinished(() => second.stop()); // it would write the classes of the tests behind this one
  const at = await world.foreign(agent);
  // The post before it may come too: the first daemon may have read it before the new class.
  const texts: string[] = [];
  await expect
    .poll(async () => {
      texts.push(...(await at.pull()).map((f) => f.text));
      return texts;
    })
    .toContain('while it was durable and nobody served');
});

test('a channel that is durable only while a change to live is written down has been durable', async () => {
  await world.channel('fickle', 'durable');
  const { channels, publisher, classesOf } = await viewed();
  let last = 7;
  const decided = () => ({ incarnation: 'a1', seq: 7 });
  const classes = classesOf(decided, () => last);
  must(await classes.start('a1'));
  const publish = publisher.publish.bind(publisher);
  publisher.publish = async (...written) => {
    publisher.publish = publish;
    for (const to of ['durable', 'live'] as const) {
      await world.channel('fickle', to);
      await expect.poll(() => channels.classOf('fickle')).toBe(to);
      last = 8;
    }
    return publish(...written);
  };
  await world.channel('fickle', 'live');
  const at = (seq: number) => classes.classOf('fickle', { seq, storedAtMs: Date.now() });
  await expect.poll(() => classes.isCurrent && at(9)).toBe('live');
  expect([at(7), at(8)]).toEqual(['durable', 'either']);
});

/** Mia is a member of `team`, Ned is not. */
async function ownSpace() {
  const own = await World.start();
  onTestFinished(() => own.stop());
  const [mia, ned] = [await own.agent('mia'), await own.agent('ned')];
  const poster = await own.foreign(await own.agent('poster'));
  const first = await own.daemon();
  await own.joinAs(mia, 'team');
  return { own, mia, ned, poster, first };
}

test('a live channel that was durable while no daemon ran loses neither posts nor mentions', async () => {
  const { own, mia, ned, poster, first } = await ownSpace();
  await first.stop();
  await own.channel('team', 'live');
  await (await own.daemon()).stop();
  await poster.post('team', 'a mention', { mentions: ['ned', 'mia'] });
  await own.channel('team', 'durable');
  await poster.post('team', 'owed');
  await own.channel('team', 'live');
  await own.daemon();
  await poster.post('team', 'live');
  await poster.post('team', 'the end', { mentions: ['ned', 'mia'] });
  for (const [agent, texts] of [
    [mia, ['a mention', 'owed', 'the end']],
    [ned, ['a mention', 'the end']],
  ] as const) {
    await expect.poll(() => own.pending(agent)).toBe(texts.length);
    const frames = await (await own.foreign(agent)).take(texts.length);
    expect(frames.map((f) => f.text)).toEqual(texts);
  }
});

test('status warns of a row that cannot be read, and no longer once it is set anew', async () => {
  const daemon = await world.daemon();
  onTestFinished(() => daemon.stop());
  const views = async () => (await world.ask('status', {})).parts['views'];
  const channels = await world.links.bucket('channels');
  must(await channels.put('garbled', new TextEncoder().encode('{"deliveryClass":')));
  await expect.poll(views).toMatchObject({
    state: 'serving',
    reason: 'unreadable rows: 1 of channels (garbled)',
  });
  await world.channel('garbled', 'durable');
  await expect.poll(views).not.toHaveProperty('reason');
});

test.each([
  { was: 'durable', usual: 'live', key: 'team' },
  { was: 'live', usual: 'durable', key: 'team' },
  { was: undefined, usual: 'live', key: CHANNEL_DEFAULTS_KEY },
] as const)('an unreadable row costs no copy, also behind a restart: %o', async (o) => {
  const { own, mia, ned, poster, first } = await ownSpace();
  await own.channel(CHANNEL_DEFAULTS_KEY, o.usual);
  if (o.was !== undefined) await own.channel('team', o.was);
  const channels = await own.links.bucket('channels');
  const settled = (revision = 0) => own.ask('settled', { bucket: channels.name, revision });
  await settled(must(await channels.get(o.key))?.revision);
  await settled(must(await channels.put(o.key, Buffer.from('{"stream":"X","seq":1}'))));
  await poster.post('team', 'one', { mentions: ['ned'] });
  await own.fannedOut(1);
  await first.stop();
  await own.daemon();
  const late = await own.member(await own.agent('late'));
  expect(await late.join('team')).toMatchObject({ durable: true });
  await poster.post('team', 'two', { mentions: ['ned'] });
  await own.fannedOut(2);
  // It may have said `durable` just before it was spoiled.
  expect([await own.pending(mia), await own.pending(ned)]).toEqual([
    2,
    o.was === 'durable' ? 0 : 2,
  ]);
});
