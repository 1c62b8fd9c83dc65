// Another agent can have junk stored in front of what a member is owed (ADR 140), and it stays there when the flood is over.
import { type Link, Publisher } from '@plane3/link';
import type { Member } from '@plane3/member';
import { directSubject, handOverSubject } from '@plane3/protocol';
import { type NatsProc, startNats } from '@plane3/testkit';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import {
  ALICE,
  BOB,
  handOver,
  messageOf,
  NAMES,
  openAlice,
  openTestLink,
  provision,
  startDaemon,
  tellAlice,
} from './world.ts';

const JUNK = 3_000;

let broker: NatsProc;
let link: Link;
let alice: Member;
beforeEach(async () => {
  broker = await startNats();
  link = await openTestLink(broker, 'world');
  await provision(link);
  await startDaemon(link);
});
afterEach(async () => {
  await alice.close();
  await link.close();
  await broker.stop();
});

describe.each([
  [
    'a copy',
    handOverSubject(NAMES.prefix, ALICE),
    (seq: number) => handOver(link, messageOf({ id: `id${seq}`, text: `m${seq}` }), { seq }),
  ],
  [
    'a direct message',
    directSubject(NAMES.prefix, ALICE, BOB),
    (seq: number) => tellAlice(new Publisher(link), `id${seq}`, `m${seq}`),
  ],
])('junk in front of %s', (_, subject, store) => {
  const storeJunk = (count: number) => {
    const publisher = new Publisher(link);
    const junk = () => publisher.publish(subject, new Uint8Array(0), undefined);
    return Promise.all(Array.from({ length: count }, junk));
  };
  /** The sizes of the pulls from now on. */
  const watchPulls = () => {
    const sent = vi.spyOn(link, 'publish');
    return (): number[] =>
      sent.mock.calls
        .filter(([to]) => to.includes('.MSG.NEXT.'))
        .map(([, body]) => JSON.parse(new TextDecoder().decode(body)).batch);
  };

  test.each([1, 8, 64])('is taken by the batch, by a read of %i that waits', async (maxEntries) => {
    alice = await openAlice(link);
    await storeJunk(JUNK);
    for (const seq of [1, 2, 3]) await store(seq);
    const pulls = watchPulls();
    const texts: string[] = [];
    while (texts.length < 3) {
      const { items } = await alice.receive({ maxEntries, waitMs: 30_000 });
      expect(items.length).toBeLessThanOrEqual(maxEntries);
      texts.push(...items.map((item) => item.text));
    }
    expect(texts).toEqual(['m1', 'm2', 'm3']);
    expect(pulls().length).toBeLessThan(JUNK / 10);
    expect(Math.max(...pulls())).toBe(64);
  });

  test('has no more than a usual read held, with what is here already', async () => {
    alice = await openAlice(link);
    for (let seq = 1; seq <= 30; seq++) await store(seq);
    await storeJunk(200);
    await store(31);
    const pulls = watchPulls();
    for (let got = 0; got < 31;)
      got += (await alice.receive({ maxEntries: 1, waitMs: 30_000 })).items.length; // none is confirmed
    expect(Math.max(...pulls())).toBe(64 - 30);
  });

  test('has no read take more than it wants once it is passed', async () => {
    alice = await openAlice(link);
    await storeJunk(100);
    await expect.poll(() => alice.receive({ maxEntries: 1 })).toMatchObject({ mail: 'answered' });
    for (const seq of [1, 2, 3]) await store(seq);
    const pulls = watchPulls();
    const { items } = await alice.receive({ maxEntries: 1, waitMs: 30_000 });
    expect([items.length, Math.max(...pulls())]).toEqual([1, 1]);
  });
});
