import { JetStreamApi, type Link } from '@plane3/link';
import { bucketStream, bucketSubject, directSubject } from '@plane3/protocol';
import type { IssuedAgent } from '@plane3/space/nats';
import { eventually } from '@plane3/testkit';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { ForeignAgent } from './foreign-agent.ts';
import { writeRaw } from './forging.ts';
import { must, NAMES, World } from './world.ts';

/** Mallory has the broker store subjects that are too long for it (ADR 39). */
const { prefix: P, streams, buckets } = NAMES;
/** One more than a record of the store can say. */
const LONG = 'x'.repeat(2 ** 16);
const FITS = 'x'.repeat(14_000);
const EMPTY = new Uint8Array();

let world: World;
let bob: IssuedAgent;
let mallory: IssuedAgent;
let poster: ForeignAgent;
beforeEach(async () => {
  world = await World.start();
  bob = await world.agent('bob');
  mallory = await world.agent('mallory', { read: ['open'] });
  poster = await world.foreign(await world.agent('alice'));
});
afterEach(() => world.stop());

const toItself = (): string => directSubject(P, mallory.lifecycle, mallory.lifecycle);

/** A trace that is compressed has a header, and with one the record does not fit its checksum. */
function trace(link: Link, to: string): void {
  const block = `NATS/1.0\r\nNats-Trace-Dest: ${to}\r\nNats-Trace-Only: true\r\nAccept-Encoding: gzip\r\n\r\n`;
  writeRaw(link, `HPUB ${toItself()} ${block.length} ${block.length}\r\n${block}\r\n`);
}

async function storedIn(stream: string): Promise<number> {
  const api = new JetStreamApi(await world.links.get('provisioner'));
  const info = await eventually(async () => must(await api.streamInfo(stream)));
  return info.state.messages;
}
const holds = (stream: string, messages: number): Promise<unknown> =>
  eventually(async () => (await storedIn(stream)) === messages);

test.each([
  ['posts', streams.chat, `${P}.chat.local.mallory.open.%`],
  ['direct messages', streams.dm, `${P}.inst.local.%.local.mallory`],
  ['tasks', streams.task, `${P}.svc.%.local.mallory`],
])(
  '%s behind the traces of an agent with small messages outlive the broker',
  async (_, stream, to) => {
    must(await world.agents.set(mallory.lifecycle, { write: ['open.>'], smallMessages: true }));
    const small = must(await world.agents.renew(mallory.lifecycle));
    const link = await world.link(small);
    trace(link, to.replace('%', FITS));
    await holds(stream, 1);
    trace(link, to.replace('%', LONG));
    await link.flush(5_000); // or is cut off; the broker may trace that, to as much as it has read
    const { nc } = await world.link(small);
    const stored = await nc.request(to.replace('%', 'a'), EMPTY, { timeout: 30_000 });
    await world.restartBroker();
    expect(await storedIn(stream)).toBeGreaterThanOrEqual(stored.json<{ seq: number }>().seq);
  },
);

test('so do posts behind the heartbeats of its consumer, whose subject the broker makes three times as long', async () => {
  const link = await world.link(
    must(await world.agents.set(mallory.lifecycle, { smallMessages: true })),
  );
  const [stream, keys] = [bucketStream(buckets.presence), bucketSubject(buckets.presence, '>')];
  const push = (to: string, group: string): Promise<unknown> => {
    const beating = { durable_name: 'x', ack_policy: 'none', idle_heartbeat: 1e8 };
    const config = { ...beating, filter_subject: keys, deliver_subject: to, deliver_group: group };
    const body = Buffer.from(JSON.stringify({ stream_name: stream, config }), 'latin1');
    return link.nc.request(`$JS.API.CONSUMER.CREATE.${stream}.x.${keys}`, body, {
      timeout: 30_000,
    });
  };
  // With another group the broker forgets to stop watching the first subject for a listener.
  const own = `${link.inboxPrefix}.first`;
  await push(own, '');
  await push(own, 'group');
  // No UTF-8: each of these bytes is replaced by three.
  await push(`${P}.chat.a.${'\xff'.repeat(link.maxPayload - 300)}.open`, 'group');
  link.nc.subscribe(own);
  await eventually(async () => (await storedIn(streams.chat)) > 0);
  await link.close();
  const seq = await poster.post('team', 'behind');
  await world.restartBroker();
  expect(await storedIn(streams.chat)).toBeGreaterThanOrEqual(seq);
});

test('our client refuses what is too large for its agent, stays connected, and receives any', async () => {
  const small = must(await world.agents.set(bob.lifecycle, { smallMessages: true }));
  const member = await world.member(small);
  expect(await member.post('team', LONG)).toMatchObject({ kind: 'refused', reason: 'too-large' });
  must(await member.post('team', FITS));
  must(await (await world.member(mallory)).direct(bob.lifecycle, LONG.repeat(15)));
  expect((await member.receive({ waitMs: 30_000 })).items).toHaveLength(1);
});

test('subjects whose list is more than a connection takes keep nobody from joining', async () => {
  const evil = await world.link(mallory);
  // Each of these signs is six in JSON; the broker cuts off who is 64 MiB behind.
  const [subjects, wide] = [200, '<'.repeat(60_000)];
  for (let n = 0; n < subjects; n++)
    evil.publish(toItself(), EMPTY, { reply: `${P}.chat.${wide}.${n}.team` });
  await holds(streams.chat, subjects);
  await world.daemon();
  const seq = await poster.post('team', 'behind');
  const joined = await eventually(() => world.joinAs(bob, 'team', seq - 1), { timeoutMs: 75_000 });
  expect(joined.lost).toBeUndefined();
  await expect.poll(() => world.pending(bob)).toBe(1);
}, 150_000);
