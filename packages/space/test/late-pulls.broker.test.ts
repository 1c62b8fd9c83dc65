// Pulls that a revoked key has left behind its revocation, on a single broker (ADR 154).
import { JetStreamApi } from '@plane3/link';
import { directDurable, handOverDurable, unknown } from '@plane3/protocol';
import { type AdminLinks, Agents, LatePulls } from '@plane3/space/nats';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { SpaceBroker } from './support/broker.ts';
import { value } from './support/value.ts';

let broker: SpaceBroker;
let links: AdminLinks;
let agents: Agents;
let api: JetStreamApi;
beforeAll(async () => {
  broker = await SpaceBroker.provisioned();
  links = broker.adminLinks();
  agents = new Agents(links);
  api = new JetStreamApi(await links.get('deprovisioner'));
});
afterEach(() => vi.restoreAllMocks());
afterAll(async () => {
  await links.close();
  await broker.stop();
});

let count = 0;
/** An agent at both of whose durables a pull waits. */
async function pulling() {
  const asked = { owner: 'local', actor: `a${++count}`, read: ['open'], write: [] };
  const { lifecycle, minted, row } = await value(agents.add(asked));
  const link = await broker.connect(minted);
  const reply = `${link.inboxPrefix}.pulls`;
  await value(link.subscribe(reply, () => {}));
  const durables = [
    [broker.names.streams.dlv, handOverDurable(lifecycle)],
    [broker.names.streams.dm, directDurable(lifecycle)],
  ] as const;
  const waiting = () =>
    Promise.all(
      durables.map(async ([stream, name]) => {
        const o = await api.consumerInfo(stream, name);
        return o.kind === 'done' ? o.value.num_waiting : 'missing';
      }),
    );
  const pull = async (which = [0, 1]) => {
    for (const [i, [stream, name]] of durables.entries())
      if (which.includes(i))
        link.publish(`$JS.API.CONSUMER.MSG.NEXT.${stream}.${name}`, Buffer.from('9'), { reply });
    for (const i of which) await expect.poll(async () => (await waiting())[i]).toBe(1);
  };
  await pull();
  return { lifecycle, keys: row.keys.map((k) => k.key), waiting, pull };
}

function due(keys: readonly string[], looks = 1): LatePulls {
  const pulls = new LatePulls(looks);
  pulls.add(keys);
  return pulls;
}

/** The daemon makes that for hand-overs again. */
const ENDED = ['missing', 0];

test('those of the agent whose key it was end, and of all where nothing tells whose it was', async () => {
  const [eve, other] = [await pulling(), await pulling()];
  expect(await value(due(eve.keys).look(links))).toEqual({ ended: 2, failed: undefined });
  expect([await eve.waiting(), await other.waiting()]).toEqual([ENDED, [1, 1]]);
  await value(due(['UDROPPED']).look(links));
  expect(await other.waiting()).toEqual(ENDED);
});

test('a durable that fails stays due alone', async () => {
  const eve = await pulling();
  const purge = vi.spyOn(JetStreamApi.prototype, 'purge').mockResolvedValue(unknown('timeout'));
  const pulls = due(eve.keys, 2);
  const ended: number[] = [];
  for (let look = 0; look < 3; look++) {
    const looked = await value(pulls.look(links));
    expect(looked.failed).toMatchObject({ member: eve.lifecycle });
    ended.push(looked.ended);
    if (look < 2) await eve.pull([1]);
  }
  expect(ended).toEqual([1, 1, 0]);
  purge.mockRestore();
  for (const isDue of [true, false]) {
    await value(pulls.look(links));
    expect(pulls.isDue).toBe(isDue);
  }
  expect(await eve.waiting()).toEqual(['missing', 1]);
});

test('one that was removed and not made again is made at the next look', async () => {
  const eve = await pulling();
  vi.spyOn(JetStreamApi.prototype, 'durableCreate').mockResolvedValueOnce(unknown('disconnected'));
  const pulls = due(eve.keys);
  await value(pulls.look(links));
  expect(await eve.waiting()).toEqual(['missing', 'missing']);
  await value(pulls.look(links));
  expect([await eve.waiting(), pulls.isDue]).toEqual([ENDED, false]);
});

test('none stays of an agent that is retired in between', async () => {
  const eve = await pulling();
  const { durableCreate } = JetStreamApi.prototype;
  vi.spyOn(JetStreamApi.prototype, 'durableCreate').mockImplementationOnce(async function (
    this: JetStreamApi,
    ...args
  ) {
    await value(agents.retire(eve.lifecycle));
    return durableCreate.apply(this, args);
  });
  await value(due(eve.keys).look(links));
  expect(await eve.waiting()).toEqual(['missing', 'missing']);
});

test('a revoked key is noted from before the push until its command has ended its pulls (ADR 155)', async () => {
  const [eve, other] = [await pulling(), await pulling()];
  const { letIn } = links.trust;
  vi.spyOn(JetStreamApi.prototype, 'consumerDelete').mockResolvedValue(unknown('timeout'));
  expect(await agents.revoke(eve.lifecycle)).toMatchObject({ kind: 'unknown' });
  vi.restoreAllMocks();
  await value(agents.revoke(other.lifecycle));
  expect(letIn.list()).toEqual(eve.keys);
  await value(agents.revoke(eve.lifecycle));
  expect(letIn.list()).toEqual([]);
});

test('so is one of a command that was killed before its push, by whoever tells the broker', async () => {
  const [eve, other] = [await pulling(), await pulling()];
  const [key = ''] = eve.keys;
  links.trust.revoke('space', key, Date.now() + 3_600_000);
  expect(await links.brokersLettingIn([key])).toEqual(new Map([[key, 1]]));
  await value(agents.revoke(other.lifecycle));
  expect(links.trust.letIn.list()).toEqual([key]);
  expect(await links.brokersLettingIn([key])).toEqual(new Map([[key, 0]]));
});

test('the record of a revocation tells whose key it was, when the row has dropped it', async () => {
  const [eve, other] = [await pulling(), await pulling()];
  await value(agents.revoke(eve.lifecycle));
  const { row } = await value(agents.renew(eve.lifecycle));
  expect(row.keys.map((k) => k.key)).not.toContain(eve.keys[0]);
  links.trust.revoke('space', String(eve.keys[0]), Date.UTC(2099, 0)); // as learned from a broker
  await value(due(eve.keys).look(links));
  expect(await other.waiting()).toEqual([1, 1]);
});

test.each(['a stop', 'a silent broker'])(
  'direct messages lack their durable one agent at a time, and behind %s no further one',
  async (fault) => {
    const three = [await pulling(), await pulling(), await pulling()];
    const direct = async () => (await Promise.all(three.map((a) => a.waiting()))).map((w) => w[1]);
    const stop = new AbortController();
    const { durableCreate } = JetStreamApi.prototype;
    vi.spyOn(JetStreamApi.prototype, 'durableCreate').mockImplementation(async function (
      this: JetStreamApi,
      ...args
    ) {
      if (fault !== 'a stop') return unknown('timeout');
      stop.abort();
      return durableCreate.apply(this, args);
    });
    const pulls = due(three.flatMap((a) => a.keys));
    await value(pulls.look(links, stop.signal));
    expect((await direct()).sort()).toEqual(fault === 'a stop' ? [0, 1, 1] : [1, 1, 'missing']);
    vi.restoreAllMocks();
    await value(pulls.look(links));
    expect([await direct(), pulls.isDue]).toEqual([[0, 0, 0], false]);
  },
);

test('no broker lets in a key that has expired, whether or not it knows of the revocation', async () => {
  const [key = ''] = (await pulling()).keys;
  links.trust.revoke('space', key, Date.now() - 2 * 3_600_000);
  expect(links.trust.revocations('space')).toHaveProperty(key);
  expect(await links.brokersLettingIn([key])).toEqual(new Map([[key, 0]]));
});
