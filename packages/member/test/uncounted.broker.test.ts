// The broker answers a pull that does not wait from a count, and counts a message only after it has
// acknowledged it to its sender. Here the count never catches up.
import type { Link } from '@plane3/link';
import type { Member } from '@plane3/member';
import { directDurable, handOverDurable } from '@plane3/protocol';
import { type NatsProc, startNats } from '@plane3/testkit';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import {
  ALICE,
  BOB,
  handOver,
  messageOf,
  openAlice,
  openTestLink,
  provision,
  startDaemon,
} from './world.ts';

let broker: NatsProc;
let link: Link;
let alice: Member;
let bob: Member;
beforeEach(async () => {
  broker = await startNats();
  link = await openTestLink(broker, 'world');
  await provision(link);
  await startDaemon(link);
  alice = await openAlice(link);
  bob = await openAlice(link, { lifecycle: BOB });
  const publish = link.publish.bind(link);
  vi.spyOn(link, 'publish').mockImplementation((subject, body, o) => {
    if (!subject.includes('.MSG.NEXT.')) return publish(subject, body, o);
    const pull = JSON.parse(Buffer.from(body).toString()) as { no_wait?: true; expires?: number };
    // A stalled broker lets a short pull expire before it has looked into its store.
    const patient = Buffer.from(JSON.stringify({ ...pull, expires: 2e9 }));
    if (pull.no_wait !== true) return publish(subject, patient, o);
    const ofNothing = subject
      .replace(handOverDurable(ALICE), handOverDurable(BOB))
      .replace(directDurable(ALICE), directDurable(BOB));
    return publish(ofNothing, body, o);
  });
});
afterEach(async () => {
  await Promise.all([alice.close(), bob.close()]);
  await link.close();
  await broker.stop();
});

test.each([
  ['a copy that was handed over', () => handOver(link, messageOf({ text: 'there' }), { seq: 1 })],
  ['a direct message', () => bob.direct(ALICE, 'there')],
])('"no mail" is not said of %s that the broker has not counted yet', async (_, store) => {
  await store();
  expect(await alice.receive()).toMatchObject({ items: [{ text: 'there' }] });
});
