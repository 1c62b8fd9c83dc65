import { setTimeout as sleep } from 'node:timers/promises';
import { Publisher } from '@plane3/link';
import { startNats } from '@plane3/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { openAlice, openTestLink, provision, startDaemon, tellAlice } from './world.ts';

/** Direct messages that nobody takes come again before all that is new, and keep none of that away. */

async function scene(ackWaitMs: number) {
  const broker = await startNats();
  const link = await openTestLink(broker, 'all');
  await provision(link, ackWaitMs);
  await startDaemon(link);
  const alice = await openAlice(link);
  onTestFinished(async () => {
    await alice.close();
    await link.close();
    await broker.stop();
  });
  const publisher = new Publisher(link);
  return { alice, link, tell: (id: string, text: string) => tellAlice(publisher, id, text) };
}

test('not from a host that reads one at a time, less often than they come', async () => {
  const { alice, tell } = await scene(100);
  for (const text of ['bad', 'good']) await tell(text, text);
  const seen: string[] = [];
  while (!seen.includes('good') && seen.length < 12) {
    const [item] = (await alice.receive({ maxEntries: 1 })).items;
    seen.push(item?.text ?? '');
    await item?.refuse('no');
    await sleep(200); // nothing tells that the ack wait is over
  }
  expect(seen).toContain('good');
});

test('not where one of them is stored as often as the durable has places', async () => {
  const { alice, tell } = await scene(1_000);
  await tell('older', 'bad');
  await tell('same', 'bad');
  await tell('between', 'fine'); // so the handler has no outage
  await Promise.all(Array.from({ length: 999 }, () => tell('same', 'bad')));
  await tell('other', 'good');
  const taken: string[] = [];
  const notices: string[] = [];
  alice.handle(
    ({ text }) => {
      if (text === 'bad') throw new Error('no');
      taken.push(text);
    },
    {
      pace: { firstMs: 1, ceilingMs: 1, attemptsMax: 2 },
      onNotice: (n) => void notices.push(JSON.stringify(n)),
    },
  );
  await expect.poll(() => taken).toEqual(['fine', 'good']);
  await expect.poll(() => notices.join()).toContain('same');
  expect(notices.join()).not.toContain('older');
});

test('not where they fill the bytes of a pull', async () => {
  const { alice, tell } = await scene(500);
  for (const id of 'abcdef') await tell(id, 'x'.repeat(900_000));
  await tell('good', 'good');
  const seen: string[] = [];
  while (!seen.includes('good') && seen.length < 60) {
    for (const item of (await alice.receive()).items) {
      seen.push(item.id);
      await item.refuse('no');
    }
    await sleep(600); // nothing tells that the ack wait is over
  }
  expect(seen).toContain('good');
});

test('a new process counts those that an earlier one has not given back', async () => {
  const { alice, link, tell } = await scene(60_000);
  for (const id of 'abc') await tell(id, id);
  const { items } = await alice.receive();
  const next = await openAlice(link);
  onTestFinished(() => next.close());
  expect(await next.receive()).toMatchObject({ items: [], more: 3 });
  for (const item of items) await item.confirm();
  expect(await next.receive()).toMatchObject({ items: [], more: 0, mail: 'answered' });
});

test('but not those that it has refused itself', async () => {
  const { alice, tell } = await scene(60_000);
  await tell('bad', 'bad');
  await (await alice.receive()).items[0]?.refuse('no');
  expect(await alice.receive()).toMatchObject({ items: [], more: 0 });
});
