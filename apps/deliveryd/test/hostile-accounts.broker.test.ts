// The broker's API acts in the account that a header names, and Mallory can keep her own from being replaced (ADR 84).
import { JetStreamApi, type Link } from '@plane3/link';
import { bucketStream, bucketSubject, lifecycleKey } from '@plane3/protocol';
import { TrustStore } from '@plane3/space';
import type { IssuedAgent } from '@plane3/space/nats';
import { makeDir } from '@plane3/testkit';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { writeRaw } from './forging.ts';
import { must, NAMES, World } from './world.ts';

const { prefix: P, buckets } = NAMES;
const CHANNELS = bucketStream(buckets.channels);
const CLAIM = 'Nats-Request-Info';

let world: World;
let mallory: IssuedAgent;
let evil: Link;
beforeEach(async () => {
  world = await World.start();
  mallory = await world.agent('mallory');
  evil = await world.link(mallory);
});
afterEach(() => world.stop());

/** The broker's search for a header ends at its name twice in a row, and the line of a trace is removed later. */
function callIn(account: string, operation: string, body: object): void {
  const trace = `Nats-Trace-Dest: ${P}.inst.${CLAIM}${CLAIM}.x.local.mallory`;
  const block = `NATS/1.0\r\n${trace}\r\n${CLAIM}: {"acc":"${account}"}\r\n\r\n`;
  const all = `${block}${JSON.stringify(body)}`;
  const head = `HPUB $JS.API.${operation} ${evil.inboxPrefix}.x ${block.length} ${all.length}`;
  writeRaw(evil, `${head}\r\n${all}\r\n`);
}

test('calls in an account that is not there keep nobody from being retired', async () => {
  const nobody = (await new TrustStore(makeDir('other')).create('other')).accountKey('space');
  for (let n = 0; n < 1_000; n++) callIn(nobody, `CONSUMER.INFO.${CHANNELS}.x`, {});
  await evil.flush();
  expect(await world.agents.retire(mallory.lifecycle)).toMatchObject({ kind: 'done' });
});

test('what she has left in the vault, knowing its key, goes with her; the views of a daemon stay', async () => {
  await world.daemon();
  const bob = await world.agent('bob');
  const vault = new JetStreamApi(await world.links.get('provisioner-vault'));
  const followers = async () => must(await vault.streamInfo(CHANNELS)).state.consumer_count;
  const honest = await followers();
  const filter = bucketSubject(buckets.channels, '>');
  // It sleeps until the broker's next start; then its heartbeats would be Bob's rights.
  const config = {
    filter_subject: filter,
    deliver_subject: bucketSubject(buckets.acl, lifecycleKey(bob.lifecycle)),
    idle_heartbeat: 1e8,
    inactive_threshold: 1e16,
  };
  const create = `CONSUMER.CREATE.${CHANNELS}.planted.${filter}`;
  callIn(world.trust.accountKey('vault'), create, { stream_name: CHANNELS, config });
  await expect.poll(followers, { message: 'the trick works' }).toBe(honest + 1);
  must(await world.agents.retire(mallory.lifecycle));
  expect([honest, await followers()]).toEqual([1, 1]);
});

test('nothing that an agent is given, or can ask or trace, has the key of the vault', async () => {
  await world.daemon();
  const traces = evil.nc.subscribe(`${P}.chat.local.mallory.team`, { max: 1 });
  const block = `NATS/1.0\r\nNats-Trace-Dest: ${traces.getSubject()}\r\n\r\n`;
  writeRaw(
    evil,
    `HPUB $JS.API.CONSUMER.INFO.${CHANNELS}.x ${block.length} ${block.length}\r\n${block}\r\n`,
  );
  const trace = (await traces[Symbol.asyncIterator]().next()).value.string();
  const claims = Buffer.from(String(mallory.minted.creds.split('.')[1]), 'base64url').toString();
  const known = JSON.stringify([
    claims,
    trace,
    evil.nc.info,
    await world.joinAs(mallory, 'team'),
    await world.callAs(mallory, 'describe' as 'list', null as never),
    await world.callAs(mallory, 'health', {}),
    await world.callAs(mallory, 'list', {}),
  ]);
  for (const account of ['space', 'system', 'vault'] as const)
    expect(known.includes(world.trust.accountKey(account)), account).toBe(account !== 'vault');
});
