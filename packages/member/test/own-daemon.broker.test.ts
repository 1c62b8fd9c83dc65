import type { Link } from '@plane3/link';
import type { Member } from '@plane3/member';
import { eventually, type NatsProc, startNats } from '@plane3/testkit';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type Daemon, NAMES, openAlice, openTestLink, provision, startDaemon } from './world.ts';

const SUCCESSOR = 'j4'.repeat(13);
let broker: NatsProc;
let link: Link;
let daemon: Daemon;
let alice: Member;

beforeEach(async () => {
  broker = await startNats();
  link = await openTestLink(broker, 'all');
  await provision(link);
  daemon = await startDaemon(link);
  alice = await openAlice(link, { handOver: 'dlv' });
  await eventually(async () => (await alice.list()).ok);
});
afterEach(async () => {
  await alice.close();
  await link.close();
  await broker.stop();
});

test('a connection that has stayed behind in the queue group takes no request of a member that knows its daemon', async () => {
  const swallowed: string[] = [];
  for (let n = 0; n < 20; n++)
    await link.subscribe(`${NAMES.prefix}.ep.one.>`, (m) => swallowed.push(m.subject), {
      queue: 'delivery',
    });
  await alice.join('team');
  await alice.backstop('team');
  await alice.receive();
  await alice.leave('team');
  expect(swallowed).toEqual([]);
  expect([daemon.joins.length, daemon.leaves.length]).toEqual([1, 1]);
});

test('the first request behind the end of that daemon is answered by its successor, or finds none', async () => {
  await daemon.server.stop();
  const next = await startDaemon(link, { instanceId: SUCCESSOR });
  expect(await alice.list()).toMatchObject({ ok: true, instanceId: SUCCESSOR });
  await next.server.stop();
  expect(await alice.health()).toMatchObject({ state: 'absent' });
});

test('one that has fallen silent is asked once', async () => {
  await daemon.server.stop();
  await link.subscribe(`${NAMES.prefix}.ep.inst.>`, () => {});
  await startDaemon(link, { instanceId: SUCCESSOR });
  expect(await alice.health()).toMatchObject({ state: 'unknown' });
  expect(await alice.list()).toMatchObject({ ok: true, instanceId: SUCCESSOR });
});
