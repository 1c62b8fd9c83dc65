import { JetStreamApi, Publisher } from '@plane3/link';
import { directDurable, lifecycleKey, type Outcome } from '@plane3/protocol';
import { type AdminLinks, type Agent, Agents, makeMissingDurables } from '@plane3/space/nats';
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
/** The broker counts a message a moment after it has acknowledged it (ADR 50). */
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
  await expect.poll(() => owed('bob')).toBe(1);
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
    await expect.poll(() => owed('bob')).toBe(1);
  },
);

async function loseDurable({ lifecycle }: Agent): Promise<void> {
  const remover = new JetStreamApi(await links.get('deprovisioner'));
  value(await remover.consumerDelete(broker.names.streams.dm, directDurable(lifecycle)));
}
async function rewrite({ lifecycle, row, revision }: Agent, directBegin: unknown): Promise<void> {
  const bytes = Buffer.from(JSON.stringify({ ...row, directBegin }));
  value(await (await links.bucket('acl')).put(lifecycleKey(lifecycle), bytes, revision));
}
/** With one message from before its time, and two of its own. */
async function addAmidMail(actor: string): Promise<Agent> {
  await sendTo(actor);
  const agent = await add(actor);
  await sendTo(actor);
  await sendTo(actor);
  return agent;
}

test('I22 a direct durable that was lost begins again where its lifecycle did', async () => {
  const cid = await addAmidMail('cid');
  for (const again of [() => agents.renew(cid.lifecycle), () => agents.set(cid.lifecycle, {})]) {
    await loseDurable(cid);
    value(await again());
    expect(await owed('cid')).toBe(2);
  }
});

test('a row without that place learns it at a renewal, or says that mail may be skipped', async () => {
  const [cid, dan] = [await addAmidMail('cid'), await addAmidMail('dan')];
  for (const agent of [cid, dan]) await rewrite(agent, undefined);
  value(await agents.renew(cid.lifecycle));
  for (const agent of [cid, dan]) await loseDurable(agent);
  const onSkip = vi.fn();
  for (const agent of [cid, dan]) value(await new Agents(links, { onSkip }).renew(agent.lifecycle));
  expect(onSkip.mock.calls).toEqual([[dan.lifecycle]]);
  expect([await owed('cid'), await owed('dan')]).toEqual([2, 0]);
});

test('a place in another stream, or beyond the end, hides no new mail and shows no old', async () => {
  for (const [actor, other, expected] of [
    ['younger', { incarnation: 'x', at: 1 }, 4],
    ['older', { incarnation: 'x', frontier: 0 }, 1],
    ['shorter', { frontier: 99 }, 1],
  ] as const) {
    const agent = await addAmidMail(actor);
    await rewrite(agent, { ...agent.row.directBegin, ...other });
    await loseDurable(agent);
    value(await agents.renew(agent.lifecycle));
    await sendTo(actor);
    await expect.poll(() => owed(actor), { message: actor }).toBe(expected);
  }
});

test('a missing durable is made with no write to the rights, and a renewal learns its place', async () => {
  const cid = await addAmidMail('cid');
  await rewrite(cid, { ...cid.row.directBegin, frontier: 99 });
  await loseDurable(cid);
  value(await agents.retire(local('bob')));
  const rows = value(await agents.list());
  // Beside a retirement, as in a backup, one that is missing may have just been removed.
  expect(value(await makeMissingDurables(links, rows, vi.fn(), { makes: false }))).toBe(0);
  expect(value(await makeMissingDurables(links, rows, vi.fn()))).toBe(1);
  expect(value(await agents.list())).toEqual(rows);
  await sendTo('cid');
  value(await agents.renew(cid.lifecycle));
  await loseDurable(cid);
  value(await agents.renew(cid.lifecycle));
  expect(await owed('cid')).toBe(1);
});

test('direct messages that are skipped are told of, also where nobody learns that the durable was made', async () => {
  const agent = await addAmidMail('unplaced');
  await loseDurable(agent);
  const rows = [{ ...agent, row: { ...agent.row, directBegin: undefined } }];
  const making = vi.spyOn(JetStreamApi.prototype, 'durableCreate');
  making.mockResolvedValueOnce({ kind: 'unknown', cause: 'timeout' });
  const onSkip = vi.fn();
  expect(await makeMissingDurables(links, rows, onSkip)).toMatchObject({ kind: 'unknown' });
  making.mockRestore();
  expect(onSkip.mock.calls).toEqual([[agent.lifecycle]]);
});

test('nothing in a restored stream that ends before a lifecycle began is for it', async () => {
  const cid = await addAmidMail('cid');
  await rewrite(cid, { ...cid.row.directBegin, at: Date.now() + 1_000 });
  await loseDurable(cid);
  value(await agents.renew(cid.lifecycle));
  expect(await owed('cid')).toBe(0);
});
