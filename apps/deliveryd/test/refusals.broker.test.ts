import { JetStreamApi } from '@plane3/link';
import { HEADER, lifecycleKey } from '@plane3/protocol';
import type { IssuedAgent } from '@plane3/space/nats';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { ForeignAgent } from './foreign-agent.ts';
import { must, NAMES, World } from './world.ts';

const { prefix, streams } = NAMES;
let world: World;
let poster: ForeignAgent;
beforeEach(async () => {
  world = await World.start();
  poster = await world.foreign(await world.agent('poster'));
});
afterEach(() => world.stop());

interface Letter {
  readonly text: string;
  readonly reason: string | undefined;
  readonly attempts: number;
  readonly detail: string | undefined;
}

/** The agent's dead letters, as the broker has them. */
async function lettersOf(agent: IssuedAgent): Promise<Letter[]> {
  const api = new JetStreamApi(await world.links.get('delivery-vault'));
  const subject = `${prefix}.dead.${lifecycleKey(agent.lifecycle)}`;
  const { messages } = must(await api.batchOf(streams.dead, subject, 1, 500));
  return messages.map((m) => ({
    text: JSON.parse(new TextDecoder().decode(m.body)).msg.parts[0].text,
    reason: m.header(HEADER.reason),
    attempts: Number(m.header(HEADER.attempts)),
    detail: m.header(HEADER.detail),
  }));
}

test('S126 an entry that its member always refuses becomes a dead letter with body, attempts and the reason given, and the next one flows', async () => {
  await world.daemon({ attemptsMax: 3 });
  const m1 = await world.agent('m1');
  await world.joinAs(m1, 'team');
  await poster.post('team', 'bad');
  const at = await world.foreign(m1);
  let refused = 0;
  await expect
    .poll(async () => {
      for (const frame of await at.pull(8, 250)) {
        if (frame.text === 'good') await frame.ack();
        else {
          refused++;
          await frame.term(`no such tool:\r\n\u202e${'語'.repeat(60)}`);
        }
      }
      return (await lettersOf(m1)).length;
    })
    .toBe(1);
  expect(refused).toBe(3);
  expect(await lettersOf(m1)).toEqual([
    { text: 'bad', reason: 'refused', attempts: 3, detail: `no such tool:???${'語'.repeat(48)}` },
  ]);
  await expect.poll(() => world.pending(m1)).toBe(0);
  await poster.post('team', 'good');
  const [good] = await at.take(1);
  expect(good?.text).toBe('good');
});

test('S126 the same for a member that takes its copies directly', async () => {
  await world.daemon({ attemptsMax: 2 });
  const m1 = await world.agent('m1');
  const member = await world.member(m1);
  await member.join('team');
  await poster.post('team', 'bad');
  await poster.post('team', 'good');
  const taken: string[] = [];
  await expect
    .poll(async () => {
      for (const item of (await member.receive({ waitMs: 250 })).items) {
        taken.push(item.text);
        const said = item.text === 'bad' ? item.refuse('no such tool') : item.confirm();
        expect((await said).kind).toBe('done');
      }
      return lettersOf(m1);
    })
    .toEqual([{ text: 'bad', reason: 'refused', attempts: 2, detail: 'no such tool' }]);
  expect(taken.sort()).toEqual(['bad', 'bad', 'good']);
  expect(member.state().handOver.mode).toBe('direct');
  await expect.poll(() => world.pending(m1)).toBe(0);
});

test('S129 what a member refuses while the daemon is cut off, or while there is none, is refused and not confirmed', async () => {
  // A copy lives for two ack waits, and the next daemon may take a while to come.
  const settings = { attemptsMax: 3, ackWaitMs: 60_000 };
  const first = await world.daemon(settings);
  const m1 = await world.agent('m1');
  await world.joinAs(m1, 'team');
  await poster.post('team', 'bad');
  await poster.post('team', 'good');
  const at = await world.foreign(m1);
  const refuse = async (): Promise<void> => {
    for (const frame of await at.take(1)) await frame.term('no such tool');
  };
  const frames = await at.take(2);
  first.relay.refuse(true);
  first.relay.cut();
  for (const frame of frames)
    await (frame.text === 'good' ? frame.ack() : frame.term('no such tool'));
  first.relay.refuse(false);
  await refuse();
  // Handed over the third time, and now there is nobody.
  const [last] = await at.take(1);
  first.kill();
  await last?.term('no such tool');
  await world.daemon(settings);
  await expect
    .poll(() => lettersOf(m1))
    .toEqual([{ text: 'bad', reason: 'refused', attempts: 3, detail: 'no such tool' }]);
  await expect.poll(() => world.pending(m1)).toBe(0);
  expect(await at.pull(1, 300)).toEqual([]);
});

test('no size makes a post a dead letter of each member: what could not be handed over is stored for nobody', async () => {
  await world.daemon();
  const m1 = await world.agent('m1');
  await world.joinAs(m1, 'team');
  // Around what a copy may be in the member store, which bears fewer headers than one that is handed over.
  const largest = poster.link.maxPayload - 400;
  for (let less = 0; less < 300; less += 20) await poster.post('team', 'x'.repeat(largest - less));
  await poster.post('team', 'last');
  const at = await world.foreign(m1);
  for (let text = ''; text !== 'last';)
    for (const frame of await at.take(1)) {
      await frame.ack();
      ({ text } = frame);
    }
  await expect.poll(() => world.pending(m1)).toBe(0);
  expect((await lettersOf(m1)).map((l) => l.reason)).toEqual([]);
});
