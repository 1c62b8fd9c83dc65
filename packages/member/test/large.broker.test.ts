import { type Link, Publisher } from '@plane3/link';
import type { Member } from '@plane3/member';
import { chatSubject } from '@plane3/protocol';
import { type NatsProc, startNats } from '@plane3/testkit';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import {
  BOB,
  messageOf,
  NAMES,
  openAlice,
  openTestLink,
  postAs,
  provision,
  startDaemon,
  tellAlice,
} from './world.ts';

let broker: NatsProc;
let link: Link;
let publisher: Publisher;
let alice: Member;
beforeAll(async () => {
  broker = await startNats();
  link = await openTestLink(broker, 'world');
  publisher = new Publisher(link);
  await provision(link);
  await startDaemon(link);
});
afterEach(() => alice.close());
afterAll(async () => {
  publisher.close();
  await link.close();
  await broker.stop();
});

test('large direct messages are taken a few at a time, and all of them come', async () => {
  for (let i = 0; i < 12; i++)
    expect(await tellAlice(publisher, `d${i}`, 'x'.repeat(900_000))).toMatchObject({
      kind: 'done',
    });
  alice = await openAlice(link);
  const ids: string[] = [];
  while (ids.length < 12) {
    const { items, mail } = await alice.receive();
    expect({ mail, isFew: items.length <= 2 }).toEqual({ mail: 'answered', isFew: true });
    for (const i of items) expect(await i.confirm()).toMatchObject({ kind: 'done' });
    ids.push(...items.map((i) => i.id));
  }
  expect(ids).toEqual(Array.from({ length: 12 }, (__, i) => `d${i}`));
});

test('what the broker would store and nobody could be handed is refused to its sender', async () => {
  alice = await openAlice(link);
  const post = (length: number) => alice.post('team', 'x'.repeat(length));
  expect(await post(1_047_800)).toMatchObject({ kind: 'refused', reason: 'too-large' });
  expect(await post(1_047_000)).toMatchObject({ kind: 'done' });
  // Its name is in the message, in the frame, and in a header of each copy.
  const far = await alice.post('c'.repeat(1_000), 'x'.repeat(1_045_000));
  expect(far).toMatchObject({ kind: 'refused', reason: 'too-large' });
});

test('a message whose numbers are longer in our JSON is read to its end in slices', async () => {
  alice = await openAlice(link);
  await alice.join('talk');
  const message = { ...messageOf({ channel: 'talk' }), parts: [{ kind: 'data', data: 'all' }] };
  const numbers = `[${Array(20_000).fill('1e20').join()}]`;
  const body = Buffer.from(JSON.stringify(message).replace('"all"', numbers));
  await publisher.publish(chatSubject(NAMES.prefix, BOB, 'talk'), body, undefined);
  const maxBytes = 30_000;
  let { slice } = await alice.receive({ maxBytes, waitMs: 20_000 });
  for (let i = 0; i < 20 && slice?.continuation !== undefined; i++)
    ({ slice } = await alice.receive({ maxBytes, continuation: slice.continuation }));
  expect(slice?.item).toBeDefined();
});

test.each(['confirmed', 'left'])(
  'the last slice can be asked for again until it is %s',
  async (end) => {
    alice = await openAlice(link);
    await alice.join('talk');
    const post = (text: string) => postAs(publisher, messageOf({ channel: 'talk', text }));
    await post('x'.repeat(1_500));
    const first = await alice.receive({ maxBytes: 1_000, waitMs: 20_000 });
    const on = { maxBytes: 1_000, continuation: first.slice?.continuation ?? '' };
    const last = { json: (await alice.receive(on)).slice?.json, item: { kind: 'live' } };
    await post('behind');
    await expect.poll(() => alice.state().counts.live).toBe(2);
    expect((await alice.receive(on)).slice).toMatchObject(last);
    expect((await alice.receive()).items).toMatchObject([{ text: 'behind' }]);
    const { slice } = await alice.receive({ ...on, waitMs: 600_000 });
    expect(slice).toMatchObject(last);
    await (end === 'left' ? alice.leave('talk') : slice?.item?.confirm());
    expect((await alice.receive(on)).slice).toBeUndefined();
  },
);
