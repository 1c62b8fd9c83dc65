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
const READ = { maxEntries: 64, waitMs: 30_000 };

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
    () => handOver(link, messageOf({ text: 'there' }), { seq: 1 }),
  ],
  [
    'a direct message',
    directSubject(NAMES.prefix, ALICE, BOB),
    () => tellAlice(new Publisher(link), 'id', 'there'),
  ],
])('junk in front of %s', (_, subject, store) => {
  test('is taken by the batch, also by a read that waits', async () => {
    alice = await openAlice(link);
    const publisher = new Publisher(link);
    const junk = () => publisher.publish(subject, new Uint8Array(0), undefined);
    await Promise.all(Array.from({ length: JUNK }, junk));
    await store();
    const sent = vi.spyOn(link, 'publish');
    expect(await alice.receive(READ)).toMatchObject({ items: [{ text: 'there' }] });
    const pulls = sent.mock.calls.filter(([to]) => to.includes('.MSG.NEXT.'));
    expect(pulls.length).toBeLessThan(JUNK / 10);
  });
});
