import { JetStreamApi, Publisher } from '@plane3/link';
import { directDurable, type Outcome } from '@plane3/protocol';
import { type AdminLinks, Agents } from '@plane3/space/nats';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { SpaceBroker } from './support/broker.ts';

let broker: SpaceBroker;
let links: AdminLinks;
let agents: Agents;
let sender: Publisher;
let api: JetStreamApi;
beforeEach(async () => {
  broker = await SpaceBroker.provisioned();
  links = broker.adminLinks();
  agents = new Agents(links);
  sender = new Publisher(await broker.connect((await add('ann')).minted));
  api = new JetStreamApi(await links.get('provisioner'));
  await add('bob');
});
afterEach(async () => {
  vi.restoreAllMocks();
  sender.close();
  await links.close();
  await broker.stop();
});

function value<T>(o: Outcome<T>): T {
  if (o.kind !== 'done') throw new Error(JSON.stringify(o));
  return o.value;
}
const local = (actor: string) => ({ owner: 'local', actor });
const add = async (actor: string) =>
  value(await agents.add({ ...local(actor), read: [], write: [] }));
async function sendTo(actor: string): Promise<void> {
  const subject = `${broker.names.prefix}.inst.local.${actor}.local.ann`;
  value(await sender.publish(subject, new Uint8Array(1), undefined));
}
async function owed(actor: string): Promise<number | undefined> {
  const agent = value(await agents.find(local(actor)));
  if (agent === undefined) return undefined;
  return value(await api.consumerInfo(broker.names.streams.dm, directDurable(agent.lifecycle)))
    .num_pending;
}

test('I7 direct messages to the retired go, and those that it has sent stay', async () => {
  for (const to of ['ann', 'bob', 'ann']) await sendTo(to);
  value(await agents.retire(local('ann')));
  expect(value(await api.streamInfo(broker.names.streams.dm)).state.messages).toBe(1);
  expect(await owed('bob')).toBe(1);
});

test.each([
  { look: 1, before: 1 },
  { look: 2, before: 1 },
  { look: 2, before: 0 },
])(
  'a lifecycle minted behind look $look of a retirement keeps its mail, with $before older',
  async ({ look, before }) => {
    if (before > 0) await sendTo('bob');
    const retiring = new Agents(links);
    let looks = 0;
    vi.spyOn(retiring, 'list').mockImplementation(async () => {
      // Retired already, so that the name is free at each look.
      if (++looks === 1) value(await agents.retire(local('bob')));
      const seen = await agents.list();
      if (looks === look) {
        await add('bob');
        await sendTo('bob');
      }
      return seen;
    });
    value(await retiring.retire(local('bob')));
    expect(await owed('bob')).toBe(1);
  },
);
