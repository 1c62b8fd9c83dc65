// What the broker writes itself is not held to its `max_payload`, and Mallory says where it goes (ADR 80).
import { JetStreamApi, type Link } from '@plane3/link';
import { directSubject, handOverSubject } from '@plane3/protocol';
import { streamSpecs } from '@plane3/space';
import type { IssuedAgent } from '@plane3/space/nats';
import { eventually } from '@plane3/testkit';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { complainTo, hearComplaint } from './complaints.ts';
import { writeRaw } from './forging.ts';
import { must, NAMES, World } from './world.ts';

const { prefix: P, streams } = NAMES;
const TEAM = `${P}.chat.*.*.team`;

let world: World;
let api: JetStreamApi;
let mallory: IssuedAgent;
let evil: Link;
beforeEach(async () => {
  world = await World.start();
  api = new JetStreamApi(await world.links.get('provisioner'));
  mallory = await world.agent('mallory');
  evil = await world.link(mallory);
});
afterEach(() => world.stop());

/** Some 12 MB: a trace names the subject of each subscription that it meets. */
function traceToTeam(): void {
  const [own, wide] = [`${P}.chat.local.mallory.team`, '<'.repeat(2_000)];
  for (let n = 0; n < 1_000; n++) evil.nc.subscribe(TEAM, { queue: `${wide}${n}` });
  const block = `NATS/1.0\r\nNats-Trace-Dest: ${own}\r\nNats-Trace-Only: true\r\n\r\n`;
  writeRaw(evil, `HPUB ${own} ${block.length} ${block.length}\r\n${block}\r\n`);
}

const stateOf = async (stream: string) => must(await api.streamInfo(stream)).state;

/** As a stream that an earlier version has made. */
async function liftLimit(stream: string): Promise<void> {
  const { config } = must(await api.streamInfo(stream));
  must(await api.call(`STREAM.UPDATE.${stream}`, { ...config, max_msg_size: -1 }));
}

test('no stream of the agents stores it, nor one of an earlier version after `cotal up`', async () => {
  await liftLimit(streams.chat);
  await world.provision();
  for (const { config } of streamSpecs(NAMES).filter((s) => s.account === 'space')) {
    const subject = String(config.subjects[0]).replace(/[*>]/g, 'x');
    const before = await stateOf(config.name);
    complainTo(evil, mallory.lifecycle, [subject], 3e6);
    await hearComplaint(evil, mallory.lifecycle, 6e6);
    expect((await stateOf(config.name)).bytes, config.name).toBe(before.bytes);
  }
});

test('one that is stored among the posts holds up no fan-out and no join', async () => {
  await liftLimit(streams.chat);
  const [bob, late] = [await world.agent('bob'), await world.agent('late')];
  const poster = await world.foreign(await world.agent('alice'));
  await world.daemon();
  await world.joinAs(bob, 'team');
  const before = await poster.post('team', 'before');
  traceToTeam();
  await expect.poll(async () => (await stateOf(streams.chat)).bytes).toBeGreaterThan(10e6);
  await poster.post('team', 'behind');
  await expect.poll(() => world.pending(bob)).toBe(2);
  await eventually(() => world.joinAs(late, 'team', before));
  await expect.poll(() => world.pending(late)).toBe(1);
});

test('nor, at the durables of our client, what comes behind it', async () => {
  const bob = await world.agent('bob');
  for (const [stream, subject] of [
    [streams.dm, directSubject(P, bob.lifecycle, mallory.lifecycle)],
    [streams.dlv, handOverSubject(P, bob.lifecycle)],
  ] as const) {
    await liftLimit(stream);
    complainTo(evil, mallory.lifecycle, [subject], 3e6);
    await expect.poll(async () => (await stateOf(stream)).bytes).toBeGreaterThan(3e6);
  }
  await world.daemon();
  await world.joinAs(bob, 'team');
  const alice = await world.member(await world.agent('alice'));
  must(await alice.post('team', 'post'));
  must(await alice.direct(bob.lifecycle, 'direct'));
  const member = await world.member(bob, { handOver: 'dlv' });
  const texts: unknown[] = [];
  await eventually(async () => {
    for (const item of (await member.receive({ waitMs: 1_000 })).items) texts.push(item.text);
    return texts.length === 2;
  });
  expect(texts.sort()).toEqual(['direct', 'post']);
});
