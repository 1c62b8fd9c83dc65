import { Bucket, JetStreamApi, Publisher } from '@plane3/link';
import { bucketStream, bucketSubject, done, unknown } from '@plane3/protocol';
import { eventually } from '@plane3/testkit';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { ChannelDisplay } from '../src/channel-display.ts';
import { ChannelDirectory } from '../src/channels.ts';
import { timers } from '../src/host.ts';
import { must, NAMES, World } from './world.ts';

const { channels: BUCKET } = NAMES.buckets;
const LIVE = { deliveryClass: 'live' };

let world: World;
let copy: Bucket;
beforeAll(async () => {
  world = await World.start();
  const link = await world.links.get('delivery');
  copy = new Bucket(link, new Publisher(link), BUCKET);
});
afterAll(() => world.stop());

async function shown(key: string): Promise<unknown> {
  const row = must(await copy.get(key));
  return row && JSON.parse(Buffer.from(row.value).toString());
}

/** One that has shown all, and looks again only when it is told to. */
async function displayed() {
  const link = await world.links.get('delivery');
  const { view } = new ChannelDirectory(await world.links.get('delivery-vault'), NAMES, 5_000);
  must(await view.start());
  const [api, publisher] = [new JetStreamApi(link), new Publisher(link)];
  const due: (() => void)[] = [];
  const after = (_: number, run: () => void) => {
    due.push(run);
    return () => {};
  };
  const bucket = new Bucket(link, publisher, BUCKET);
  const restorations = new Set<() => void>();
  const onRestored = (tell: () => void) => {
    restorations.add(tell);
    return () => void restorations.delete(tell);
  };
  const display = new ChannelDisplay({
    api,
    copy: bucket,
    view,
    onRestored,
    timers: { ...timers, after },
  });
  onTestFinished(() => {
    display.stop();
    return view.stop();
  });
  const rests = () => eventually(() => due.length > 0 && publisher.open === 0);
  display.start();
  await rests();
  return {
    publisher,
    restorations,
    lastSeq: async () => must(await api.streamInfo(bucketStream(BUCKET))).state.last_seq,
    async look() {
      due.pop()?.();
      await rests();
    },
    async makeLive(channel: string) {
      await world.channel(channel, 'live');
      await eventually(() => view.get(channel));
      await rests();
    },
  };
}

test('a change is shown at once, and a copy that is right is left alone', async () => {
  const d = await displayed();
  await d.makeLive('new');
  expect(await shown('new')).toEqual(LIVE);
  const before = await d.lastSeq();
  await d.look();
  expect(await d.lastSeq()).toBe(before);
});

test('a write that nobody took is made up for', async () => {
  const d = await displayed();
  vi.spyOn(d.publisher, 'publish').mockResolvedValueOnce(unknown('timeout'));
  await d.makeLive('untaken');
  await d.look();
  expect(await shown('untaken')).toEqual(LIVE);
});

test.each(['unused', 'taken'])(
  'so is one that was acknowledged, and is gone when the broker is back: its revision %s',
  async (key) => {
    const d = await displayed();
    await d.look();
    const lost = { stream: copy.stream, seq: (await d.lastSeq()) + 1, duplicate: false };
    vi.spyOn(d.publisher, 'publish').mockResolvedValueOnce(done(lost));
    await d.makeLive(key);
    if (key === 'taken') expect(must(await copy.put(key, Buffer.from('{}')))).toBe(lost.seq);
    for (const tell of d.restorations) tell();
    await d.look();
    expect(await shown(key)).toEqual(LIVE);
  },
);

test.each(['last', 'between'])('the late write of a former daemon is undone: %s', async (when) => {
  const d = await displayed();
  await d.makeLive(when);
  must(await copy.put(when, Buffer.from('{"deliveryClass":"durable"}')));
  if (when === 'between') await d.makeLive('behind');
  await d.look();
  expect(await shown(when)).toEqual(LIVE);
});

test('what an agent has stored there is written over, and its keys of any length are left alone', async () => {
  const d = await displayed();
  await d.makeLive('team');
  const mallory = await world.link(await world.agent('mallory'));
  const own = bucketSubject(NAMES.buckets.presence, 'local.mallory');
  const longest = 'k'.repeat(2 ** 16 - `${own} ${bucketSubject(BUCKET, '')} 2\r\n`.length - 4);
  const before = await d.lastSeq();
  for (const key of [longest, 'made-up', 'team'])
    mallory.nc.publish(own, Buffer.from('{}'), { reply: bucketSubject(BUCKET, key) });
  await expect.poll(d.lastSeq).toBe(before + 3);
  await d.look();
  expect(await shown('team')).toEqual(LIVE);
  expect(await d.lastSeq()).toBe(before + 4);
});

test('a daemon starts beside that, and shows the channels', async () => {
  await world.channel('away', 'live');
  const { log } = await world.daemon();
  await expect.poll(() => shown('away')).toEqual(LIVE);
  expect(log.filter((l) => l.event === 'link.lost')).toEqual([]);
});
