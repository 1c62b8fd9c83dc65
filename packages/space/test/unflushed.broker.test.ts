// A connection that has stopped reading is still heard when it is closed (ADR 131, 132).
import type { Socket } from 'node:net';
import { JetStreamApi } from '@plane3/link';
import { done, historyDurable, lifecycleKey } from '@plane3/protocol';
import {
  Agents,
  endListedReads,
  holdsOldBars,
  type IssuedAgent,
  wasClosedUnflushed,
} from '@plane3/space/nats';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { BAR_S } from '../src/bars.ts';
import { SpaceBroker } from './support/broker.ts';
import { value } from './support/value.ts';

/** Their answers are more than the kernel keeps for a socket. */
const PINGS = 'PING\r\n'.repeat(3_000_000);

let broker: SpaceBroker;
let agents: Agents;
beforeAll(async () => {
  broker = await SpaceBroker.provisioned();
  agents = new Agents(broker.links);
});
afterAll(() => broker.stop());

let count = 0;
const add = (read: string[]) =>
  value(agents.add({ owner: 'local', actor: `a${++count}`, read, write: [] }));

async function deaf({ minted }: IssuedAgent): Promise<Socket> {
  const { nc } = await broker.connect(minted);
  const { socket } = Reflect.get(nc, 'protocol').transport as { socket: Socket };
  onTestFinished(() => void socket.destroy());
  await new Promise((ok) => socket.pause().write(PINGS, ok));
  return socket;
}

function historyCall({ lifecycle }: IssuedAgent, channel: string) {
  const { prefix, streams } = broker.names;
  const [name, filter] = [historyDurable(lifecycle), `${prefix}.chat.*.*.${channel}`];
  const config = { name, filter_subject: filter, ack_policy: 'none' };
  return {
    call: `CONSUMER.CREATE.${streams.chat}.${name}.${filter}`,
    body: { stream_name: streams.chat, config },
  };
}

/** `done`, or why not. */
async function beginsRead(who: IssuedAgent, channel: string): Promise<string> {
  const { call, body } = historyCall(who, channel);
  const begun = await new JetStreamApi(await broker.connect(who.minted)).call(call, body);
  return begun.kind === 'refused' ? begun.reason : begun.kind;
}

test('a revoked connection that has stopped reading is told from one that reads', async () => {
  const [mallory, ann] = [await add(['a']), await add(['a'])];
  await Promise.all([deaf(mallory), broker.connect(ann.minted)]);
  const wasUnflushed = async (who: IssuedAgent) => {
    await value(agents.revoke(who.lifecycle));
    return wasClosedUnflushed(broker.links, who.minted.userKey);
  };
  expect([await wasUnflushed(mallory), await wasUnflushed(ann)]).toEqual([done(true), done(false)]);
});

test.each([
  ['a retirement', ['open', 'secret'], 'secret', []],
  ['a narrowing', ['open', 'secret'], 'secret', [['open']]],
  ['the loss of a pattern', ['open', 'ops.>'], 'ops.>', [['open']]],
  ['the loss of a pattern with a star', ['open', 'ops.*.keys'], 'ops.db.keys', [['open']]],
  ['a loss in two steps', ['ops.>'], 'ops.keys', [['ops.db'], ['open']]],
])('after %s it begins no read of what was lost', async (_, had, lost, steps) => {
  const [mallory, pal] = [await add(had), await add([])];
  const to = `${broker.names.prefix}.hand.${lifecycleKey(pal.lifecycle)}`;
  const answers: string[] = [];
  const palLink = await broker.connect(pal.minted);
  await value(palLink.subscribe(to, (m) => void answers.push(m.json<{ type: string }>().type)));
  const socket = await deaf(mallory);
  for (const read of steps) await value(agents.set(mallory.lifecycle, { read }));
  if (steps.length === 0) await value(agents.retire(mallory.lifecycle));
  const { call, body } = historyCall(mallory, lost);
  const [json, { chat }] = [JSON.stringify(body), broker.names.streams];
  socket.write(`PUB $JS.API.${call} ${to} ${json.length}\r\n${json}\r\n`);
  socket.write(`PUB $JS.API.CONSUMER.INFO.${chat}.${body.config.name} ${to} 0\r\n\r\n`);
  const heard = 'io.nats.jetstream.api.v1.consumer_info_response';
  await expect.poll(() => answers, { message: 'it is still heard' }).toContain(heard);
  // It ends what no right covers.
  expect([await value(endListedReads(broker.links)), answers]).toEqual([0, [heard]]);
});

test('the next key is refused what is barred as ever, and reads what it has kept or gets back', async () => {
  const { lifecycle } = await add(['open', 'ops.>']);
  const narrowed = await value(agents.set(lifecycle, { read: ['open'] }));
  expect(await beginsRead(narrowed, 'ops.db')).toBe('permission-denied');
  expect(await beginsRead(narrowed, 'open')).toBe('done');
  const widened = await value(agents.set(lifecycle, { read: ['ops.db'] }));
  expect(await beginsRead(widened, 'ops.db')).toBe('done');
});

test('bars outlast other tokens, and go with the first after their time', async () => {
  const { links } = broker;
  await value(agents.retire((await add(['a'])).lifecycle));
  await value(links.push('space'));
  const pusher = await links.get('claims-pusher');
  const areOld = () => value(holdsOldBars(pusher, links.trust));
  expect(await areOld()).toBe(false);
  vi.spyOn(links, 'get').mockResolvedValue(pusher); // a credential of then is not valid yet
  const now = Date.now;
  vi.spyOn(Date, 'now').mockImplementation(() => now() + BAR_S * 1_000);
  onTestFinished(() => void vi.restoreAllMocks());
  expect(await areOld()).toBe(true);
  await value(links.push('space'));
  expect(await areOld()).toBe(false);
});
