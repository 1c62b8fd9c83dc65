import { JetStreamApi } from '@plane3/link';
import {
  chatFilter,
  directDurable,
  handOverDurable,
  historyDurable,
  lifecycleKey,
} from '@plane3/protocol';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { must, NAMES, World } from './world.ts';

/**
 * The broker takes for a pull whatever reaches the subject of one, also a message that it sends on
 * itself. So an agent can ask in another's place. No right can forbid it; this is how far it goes.
 */
const { prefix: P, streams } = NAMES;
const next = (stream: string, durable: string): string =>
  `$JS.API.CONSUMER.MSG.NEXT.${stream}.${durable}`;
const json = (value: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(value));

let world: World;
beforeAll(async () => {
  world = await World.start();
  await world.daemon({ ackWaitMs: 5_000 });
});
afterAll(() => world.stop());

test('who pulls in another’s place reads nothing, and what that held up comes once it is retired', async () => {
  const alice = await world.agent('alice', { read: ['team', 'secret'] });
  const bob = await world.agent('bob', { read: ['team', 'secret'] });
  const mallory = await world.agent('mallory');
  await world.joinAs(bob, 'secret');
  const taker = await world.foreign(bob);
  const evil = await world.link(mallory);
  const loot: string[] = [];
  must(await evil.subscribe(`${evil.inboxPrefix}.>`, (m) => loot.push(m.string())));

  // To itself, and from there to the subject on which bob pulls: a hundred copies, without an end.
  evil.publish(`${P}.inst.local.mallory.local.mallory`, json({ batch: 100 }));
  must(await evil.flush());
  evil.publish(next(streams.dm, directDurable(mallory.lifecycle)), json({ batch: 1 }), {
    reply: next(streams.dlv, handOverDurable(bob.lifecycle)),
  });
  must(await evil.flush());
  await taker.pull(1, 250); // says that bob is there
  await (await world.foreign(alice)).post('secret', 'private words');
  await expect.poll(async () => (await world.footprint()).copies).toBe(1);

  expect(loot.join()).not.toContain('private words');
  expect(await world.pending(bob)).toBe(1);
  await world.retire(mallory);
  const [frame] = await taker.take(1);
  expect(frame?.text).toBe('private words');
  await frame?.ack();
  await expect.poll(() => world.pending(bob)).toBe(0);
});

test('who has stored posts sent to a live subscription shows its member nothing, of whichever channel', async () => {
  const both = { read: ['open', 'closed'] };
  const poster = await world.foreign(await world.agent('dora', both));
  for (const channel of both.read) await poster.post(channel, 'long ago');
  const member = await world.member(await world.agent('carol', { read: ['open'] }));
  await member.join('open');
  const eve = await world.agent('eve', both);
  const evil = await world.link(eve);
  const api = new JetStreamApi(evil);
  const name = historyDurable(eve.lifecycle);
  const heard = (): number => member.state().counts.live + member.state().counts.liveInvalid;
  for (const [n, channel] of both.read.entries()) {
    const filter_subject = chatFilter(P, channel);
    must(await api.consumerCreate(streams.chat, { name, filter_subject, ack_policy: 'none' }));
    evil.publish(next(streams.chat, name), json({ batch: 1 }), {
      reply: `${P}.chat.local.dora.open`,
    });
    await expect.poll(heard).toBe(n + 1);
    must(await api.consumerDelete(streams.chat, name));
  }
  expect((await member.receive()).items.map((i) => [i.kind, i.channel])).toEqual([]);
});

test('who ends the consumer of all posts again and again holds nothing up', async () => {
  const poster = await world.foreign(await world.agent('poster'));
  const erin = await world.agent('erin');
  const ender = await world.agent('ender');
  await world.joinAs(erin, 'team');
  const evil = await world.link(ender);
  const ending = setInterval(() => {
    evil.publish(
      next(streams.dlv, handOverDurable(ender.lifecycle)),
      json({ batch: 1, no_wait: true }),
      { reply: `$JS.API.CONSUMER.DELETE.${streams.chat}.fanout` },
    );
  }, 1);
  for (let i = 0; i < 5; i++) await poster.post('team', `${i}`);
  await expect.poll(() => world.pending(erin)).toBe(5);
  clearInterval(ending);
});

test('who has its history poured into the daemon’s connection is named in the log', async () => {
  const own = await World.start();
  onTestFinished(() => own.stop());
  const daemon = await own.daemon();
  const eve = await own.agent('eve');
  const poster = await own.foreign(eve);
  for (let n = 0; n < 16; n++) await poster.post('team', 'x'.repeat(500_000));
  const evil = await own.link(eve);
  const name = historyDurable(eve.lifecycle);
  const config = { name, filter_subject: chatFilter(P, 'team'), ack_policy: 'explicit' } as const;
  must(await new JetStreamApi(evil).consumerCreate(streams.chat, { ...config, ack_wait: 1e6 }));
  const reply = `${P}.hand-ack.${lifecycleKey(eve.lifecycle)}`;
  const named = () => {
    evil.publish(next(streams.chat, name), json({ batch: 16, expires: 1e9 }), { reply });
    return daemon.log.filter((line) => line['event'] === 'link.flooded');
  };
  await expect
    .poll(named, { interval: 500 })
    .toMatchObject([{ consumer: `${streams.chat}.${name}` }]);
});
