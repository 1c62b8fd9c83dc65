import { JetStreamApi, type Link } from '@plane3/link';
import {
  bucketSubject,
  chatSubject,
  directDurable,
  directSubject,
  handOverDurable,
  principalId,
  requestSubject,
} from '@plane3/protocol';
import type { IssuedAgent } from '@plane3/space/nats';
import { eventually } from '@plane3/testkit';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { ForeignAgent } from './foreign-agent.ts';
import { leaveOf, writeRaw } from './forging.ts';
import type { RunningDaemon } from './running-daemon.ts';
import { must, NAMES, World } from './world.ts';

/** Mallory writes what no client library would, and moves the consumers of others (ADR 37). */
const { prefix: P, streams, buckets, durables } = NAMES;
/** More than a connection of the daemon has. */
const SUBSCRIPTIONS = 60;

let world: World;
let daemon: RunningDaemon;
let alice: IssuedAgent;
let bob: IssuedAgent;
let mallory: IssuedAgent;
let evil: Link;
let poster: ForeignAgent;
beforeEach(async () => {
  world = await World.start();
  daemon = await world.daemon({ ackWaitMs: 60_000, detachGraceMs: 60_000 });
  alice = await world.agent('alice', { read: ['secret'] });
  bob = await world.agent('bob', { read: ['secret', 'open.>'] });
  mallory = await world.agent('mallory', { read: ['open.>'] });
  await world.joinAs(bob, 'secret');
  evil = await world.link(mallory);
  poster = await world.foreign(alice);
});
afterEach(() => world.stop());

/** `to`: a subject, and perhaps a reply. */
function write(to: string, header = 'NATS/1.0'): void {
  const block = `${header}\r\n\r\n`;
  const bytes = Buffer.byteLength(block);
  writeRaw(evil, `HPUB ${to} ${bytes} ${bytes + 2}\r\n${block}{}\r\n`);
}
const toItself = (): string => directSubject(P, mallory.lifecycle, mallory.lifecycle);
const ownAck = (): string =>
  `$JS.ACK.${streams.dlv}.${handOverDurable(mallory.lifecycle)}.1.1.1.1.0`;
const ownPost = (): string => chatSubject(P, mallory.lifecycle, 'open.a');
const request = (command: string, { lifecycle: caller }: IssuedAgent): string =>
  requestSubject(P, { endpoint: 'delivery', command, caller, nonce: 'n'.repeat(24) });
/** Whatever of its own the daemon or bob reads. */
const heard = (): string[] => [
  ownAck(),
  ownPost(),
  request('list', mallory),
  directSubject(P, bob.lifecycle, mallory.lifecycle),
  bucketSubject(buckets.presence, principalId(mallory.lifecycle)),
];

/** Bob listens to mallory's channel, and after the attack gets what alice sends, over the same connections. */
async function withstands(attack: () => void): Promise<void> {
  const member = await world.member(bob);
  await member.join('open.a');
  attack();
  must(await evil.flush(60_000));
  const sender = await world.member(alice);
  must(await sender.direct(bob.lifecycle, 'said'));
  must(await sender.post('secret', 'posted'));
  const got: string[] = [];
  await eventually(async () => {
    got.push(...(await member.receive({ waitMs: 500 })).items.map((i) => i.text));
    return got.length >= 2;
  });
  expect(got.sort()).toEqual(['posted', 'said']);
  expect((await world.callAs(bob, 'list', {})).memberships).toHaveLength(2);
}

test.each([ownAck, ownPost])(
  'what it hides in the destination of a trace is no message: %o',
  (own) => {
    const leave = JSON.stringify(leaveOf(bob.lifecycle, 'secret'));
    return withstands(() => {
      for (let sid = 1; sid <= SUBSCRIPTIONS; sid++) {
        const hidden = `MSG ${request('leave', bob)} ${sid} ${leave.length}\n${leave}  \n`;
        for (const more of [` 9999 1\nx  \n${hidden}MSG y`, ` ${sid}`])
          write(
            toItself(),
            `NATS/1.0\r\nNats-Trace-Dest: ${own()}${more}\r\nNats-Trace-Only: true`,
          );
      }
    });
  },
);

test('a carriage return in a subject or a reply makes nobody deaf', () =>
  withstands(() => {
    for (const subject of heard()) write(`${subject} a\rb\rc`);
    for (const subject of [ownAck(), ownPost()]) write(`${subject}\ra\rb`);
  }));

test.each([
  ['with a blank in a name', 'NATS/1.0\r\na b: c'],
  ['with a line feed in a value', 'NATS/1.0\r\na: b\nc'],
  ['of another protocol', 'HTTP/1.1'],
  ['with a status', 'NATS/1.0 503'],
  [
    'of 100,000 lines',
    `NATS/1.0${Array.from({ length: 100_000 }, (_, n) => `\r\n${n}:`).join('')}`,
  ],
])('headers %s stop nobody', (_, header) =>
  withstands(() => {
    for (const subject of heard()) write(subject, header);
  }),
);

/** It has a direct message of its own delivered to where a consumer takes orders. */
async function move(stream: string, consumer: string, seq: number): Promise<void> {
  await evil.nc.request(toItself(), JSON.stringify({ seq }), { timeout: 30_000 });
  const own = directDurable(mallory.lifecycle);
  const reply = `$JS.API.CONSUMER.RESET.${stream}.${consumer}`;
  evil.publish(`$JS.API.CONSUMER.MSG.NEXT.${streams.dm}.${own}`, Buffer.from('1'), { reply });
  const api = new JetStreamApi(evil);
  // Not by what is pending: that is none, too, before the broker has counted the message.
  await eventually(
    async () => must(await api.consumerInfo(streams.dm, own)).delivered.consumer_seq > 0,
  );
}

test.each([
  { before: 0, to: 3 },
  { before: 0, to: 1e9 },
  { before: 1, to: 4 },
  { before: 1, to: 1e9 },
])('fan-out that is moved to $to after $before posts passes none over', async ({ before, to }) => {
  for (let n = 0; n < before; n++) await poster.post('secret', 'before');
  await expect.poll(() => world.pending(bob)).toBe(before);
  await move(streams.chat, durables.fanout, to);
  for (let n = 0; n < 5; n++) await poster.post('secret', 'after');
  await expect.poll(() => world.pending(bob)).toBe(before + 5);
  expect((await world.callAs(bob, 'list', {})).gaps).toEqual([]);
});

test('a hand-over durable that is moved behind the end is brought back', async () => {
  await move(streams.dlv, handOverDurable(bob.lifecycle), 1e9);
  await poster.post('secret', 'posted');
  expect(await (await world.foreign(bob)).take(1)).toMatchObject([{ text: 'posted' }]);
});

test('so is that of direct messages, by a renewal of its agent', async () => {
  await move(streams.dm, directDurable(bob.lifecycle), 1e9);
  must(await (await world.member(alice)).direct(bob.lifecycle, 'said'));
  must(await world.agents.renew(bob.lifecycle));
  const { items } = await (await world.member(bob)).receive({ waitMs: 30_000 });
  expect(items).toMatchObject([{ text: 'said' }]);
});

test('and that of timer requests, by the next daemon', async () => {
  const api = new JetStreamApi(await world.links.get('delivery'));
  const position = async () =>
    must(await api.consumerInfo(streams.timerRequests, durables.timers)).delivered.stream_seq;
  await expect.poll(position).toBe(0);
  await move(streams.timerRequests, durables.timers, 1e9);
  await expect.poll(position).toBeGreaterThan(0);
  await daemon.stop();
  await world.daemon();
  await expect.poll(position).toBe(0);
});
