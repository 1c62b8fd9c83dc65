// All machines of a cluster lose power. The durables had reached the disks, the ends of their streams had not.
import { Caller } from '@plane3/endpoint/nats';
import { Publisher } from '@plane3/link';
import { lifecycleKey } from '@plane3/protocol';
import type { HandOverAnswer, StoredEntry } from '@plane3/reader';
import { NatsHandOver } from '@plane3/reader/nats';
import { eventually } from '@plane3/testkit';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { createLogger, startDelivery } from '../src/index.ts';
import { answered, Cluster } from './cluster.ts';
import type { ForeignAgent, Frame } from './foreign-agent.ts';
import { RunHost } from './run-host.ts';
import { must, NAMES } from './world.ts';

const ELECTED = { timeoutMs: 100_000 };
const LASTING = { sign: () => 'sig', ackWaitMs: 60_000, copyTtlMs: 600_000 };
const LOST = 10;
/** Its lease outlasts the elections. */
const cluster = new Cluster(120_000);
const numbered = (text: string, length: number): string[] =>
  Array.from({ length }, (_, i) => `${text}${i}`);
const textsOf = (frames: readonly Frame[]): string[] => frames.map((f) => f.text);

beforeAll(() => cluster.start(), 180_000);
afterAll(() => cluster.stop());

/** A member that may read just this channel, and the way to post there. */
async function channelOf(channel: string) {
  const member = await cluster.present(`of_${channel}`, { channel, broker: 'hub' });
  const poster = await cluster.present(`to_${channel}`, { channel, broker: 'hub' });
  const { link, lifecycle } = member;
  const caller = must(await Caller.open({ link, prefix: NAMES.prefix, caller: lifecycle }));
  await eventually(async () => (await caller.call('join', { channel })).ok);
  const post = async (texts: readonly string[]): Promise<void> => {
    for (const id of texts) await eventually(() => poster.post(channel, id, { id }), ELECTED);
  };
  return { member, post };
}

/** Until all of `texts` have come. It confirms nothing: the copies stay where another durable could find them. */
async function takesJust(member: ForeignAgent, texts: readonly string[]): Promise<void> {
  const got = new Set<string>();
  await eventually(async () => {
    for (const f of await member.pull(64, 250)) got.add(f.text);
    return got.size >= texts.length;
  }, ELECTED);
  expect(got).toEqual(new Set(texts));
}

async function runHost() {
  const host = await RunHost.start({ trust: cluster.trust, nats: cluster.node('hub') });
  onTestFinished(() => host.stop());
  await host.listen();
  const asked: string[] = [];
  const expire = async (ids: readonly string[]): Promise<void> => {
    const dueMs = Date.now();
    asked.push(...ids);
    await Promise.all(ids.map((id) => answered(() => host.timers.request(id, dueMs), ELECTED)));
    const heard = () => host.heard.map((e) => e.timerId).sort();
    await expect.poll(heard, { timeout: ELECTED.timeoutMs }).toEqual(asked.sort());
  };
  return { expire };
}

/** The hand-over stream as a daemon writes it whose own broker stays up. */
async function handOverAtHub() {
  const link = await cluster.daemonLinkAt('hub');
  const publisher = new Publisher(link);
  const handOver = new NatsHandOver({ link, publisher, names: NAMES, ...LASTING });
  const hand = async (to: ForeignAgent, texts: readonly string[]): Promise<void> => {
    for (const text of texts) {
      const frame = { version: 1, channel: 'team', msg: { id: text, parts: [{ text }] } };
      const entry = {
        entry: { member: lifecycleKey(to.lifecycle), seq: 1 },
        entryId: text,
        storeSeq: 1,
        body: new TextEncoder().encode(JSON.stringify(frame)),
      } as StoredEntry;
      const copy = { entry, handOver: 1, incarnation: 'test', isAllowed: () => true };
      await answered(
        () => new Promise<HandOverAnswer>((ok) => handOver.publish(copy, ok)),
        ELECTED,
      );
    }
  };
  return { handOver, hand };
}

/** Has the broker give out at once whatever has the sequences of these now. */
async function askAgain(frames: readonly Frame[]): Promise<void> {
  for (const f of frames) await eventually(() => f.nak().then(() => true), ELECTED);
}

test('no durable gives out the copies of another member, or passes over its own', async () => {
  const { handOver, hand } = await handOverAtHub();
  const at = (actor: string) => cluster.present(actor, { broker: 'hub' });
  const [alice, bob] = [await at('alice'), await at('bob')];
  await hand(alice, ['kept']);
  await answered(() => handOver.followed(lifecycleKey(alice.lifecycle)));
  const cut = await cluster.synced(NAMES.streams.dlv);
  await hand(alice, numbered('lost', LOST));
  const unconfirmed = await alice.take(1 + LOST);
  await hand(bob, ['before']);
  for (const f of await bob.take(1)) await f.ack();
  await cut();

  const secrets = numbered('secret', 2 * LOST);
  await hand(bob, secrets);
  // Whatever a replica that comes back late remembers of a durable: there is no copy where it has been.
  const first = await answered(() => handOver.nextCopy(lifecycleKey(bob.lifecycle), 1));
  expect(first).toBeGreaterThan(unconfirmed.length + 2);
  await askAgain(unconfirmed);
  await hand(alice, ['next']);
  expect(textsOf(await alice.take(2))).toEqual(['kept', 'next']);
  expect(textsOf(await bob.take(secrets.length))).toEqual(secrets);
  await handOver.close();
}, 300_000);

test('under a daemon that outlives the cut each member gets just its posts, and each run its expiry', async () => {
  const settings = await cluster.settings({ ackWaitMs: 5_000, timersCompareMs: 1_000 });
  const log = createLogger({ space: 'main', level: 'fatal' });
  const daemon = await eventually(() => startDelivery({ settings, log }), ELECTED);
  onTestFinished(async () => void (await daemon.close()));
  const [open, secret] = [await channelOf('open'), await channelOf('secret')];
  const [passed, beyond] = [await runHost(), await runHost()];
  const cut = await cluster.synced(NAMES.streams.dlv, NAMES.streams.timers);
  await passed.expire(numbered('a', 2));
  await beyond.expire(numbered('b', 2 * LOST));
  const [opens, secrets] = [numbered('open', LOST), numbered('secret', 2 * LOST)];
  await open.post(opens);
  const unconfirmed = await open.member.take(LOST);
  await cut();

  await secret.post(secrets);
  await takesJust(secret.member, secrets);
  await askAgain(unconfirmed);
  await takesJust(open.member, opens);
  // The stream passes the one durable before anybody looks, and never reaches the other.
  await Promise.all([passed.expire(numbered('c', 3)), beyond.expire(['d'])]);
}, 300_000);
