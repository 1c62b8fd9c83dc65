// The grant fixes the subject of a consumer's creation, not its body (ADR 78).
import { JetStreamApi, Publisher } from '@plane3/link';
import {
  anycastSubject,
  bucketStream,
  bucketSubject,
  directDurable,
  directSubject,
  done,
  handOverDurable,
  handOverSubject,
  historyDurable,
  lifecycleKey,
  roleDurable,
  unknown,
} from '@plane3/protocol';
import {
  type AdminLinks,
  Agents,
  endForbiddenReads,
  hiddenReads,
  type IssuedAgent,
} from '@plane3/space/nats';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { noPostFilter } from '../src/grants/operator.ts';
import { endHiddenReads } from '../src/nats/hidden-reads.ts';
import { SpaceBroker } from './support/broker.ts';
import { value } from './support/value.ts';

let broker: SpaceBroker;
let links: AdminLinks;
let agents: Agents;
beforeAll(async () => {
  broker = await SpaceBroker.provisioned();
  links = broker.adminLinks();
  agents = new Agents(links);
});
afterAll(async () => {
  await links.close();
  await broker.stop();
});

let count = 0;
const add = (read: string[], write: string[] = []) =>
  value(agents.add({ owner: 'local', actor: `a${++count}`, read, write }));

/** Mallory's history of `secret` is pushed to one who may not read it. Answers how many copies of a new post that gets. */
async function leakOf(mallory: IssuedAgent, more: object, times: number) {
  const { prefix, streams } = broker.names;
  const pal = await add(['open'], ['secret']);
  const to = `${prefix}.hand.${lifecycleKey(pal.lifecycle)}`;
  const palLink = await broker.connect(pal.minted);
  const made = new Set<string>();
  let copies = 0;
  await value(palLink.subscribe(to, () => void copies++));
  const link = await broker.connect(mallory.minted);
  const name = historyDurable(mallory.lifecycle);
  const filter = `${prefix}.chat.*.*.secret`;
  const config = { name, filter_subject: filter, ack_policy: 'none', deliver_subject: to, ...more };
  for (let n = 0; n < times; n++) {
    const call = `CONSUMER.CREATE.${streams.chat}.${name}.${filter}`;
    const body = { stream_name: streams.chat, config: { ...config, deliver_policy: 'new' } };
    made.add((await value(new JetStreamApi(link).call<{ name: string }>(call, body))).name);
  }
  await link.close();
  const subject = `${prefix}.chat.local.${pal.lifecycle.actor}.secret`;
  await value(new Publisher(palLink).publish(subject, new Uint8Array(1), undefined));
  await expect.poll(() => copies, { message: 'the trick works' }).toBe(made.size);
  /** By the broker's word on each name, which no list shows. */
  return async (): Promise<number> => {
    const api = new JetStreamApi(await links.get('deprovisioner'));
    const found = await Promise.all([...made].map((n) => api.consumerInfo(streams.chat, n)));
    return found.filter((o) => o.kind === 'done').length;
  };
}

const ACTS = {
  set: (who: IssuedAgent) => agents.set(who.lifecycle, { read: ['open'] }),
  retire: (who: IssuedAgent) => agents.retire(who.lifecycle),
  revoke: (who: IssuedAgent) => agents.revoke(who.lifecycle),
  'the look for forbidden reads': () => endForbiddenReads(links),
};
const BODIES = [{ direct: true }, { direct: true, sourcing: true }];

test.each(
  Object.entries(ACTS).flatMap(([name, act]) => BODIES.map((b) => [name, b, act] as const)),
)('%s ends the reads of history that were made with %j', async (_, body, act) => {
  const mallory = await add(['secret']);
  const left = await leakOf(mallory, body, 5);
  expect(await left()).toBeGreaterThan(0);
  expect(await value(hiddenReads(links))).not.toEqual([]);
  await value<unknown>(act(mallory));
  expect([await left(), await value(hiddenReads(links))]).toEqual([0, []]);
});

test('the row of an agent that is shut out covers no read: a revoked key has begun it', async () => {
  const mallory = await add(['secret']);
  const left = await leakOf(mallory, {}, 1);
  await value(endForbiddenReads(links));
  expect(await left()).toBe(1);
  broker.trust.revoke('space', mallory.minted.userKey, Date.now() + 60_000);
  await value(endForbiddenReads(links));
  expect(await left()).toBe(0);
});

test('a read whose deletion nobody answers shields no other, and is tried again', async () => {
  const left = await leakOf(await add(['secret']), { direct: true, sourcing: true }, 3);
  // As on a cluster, where its agent keeps making it anew and it has no leader yet.
  const deletion = vi.spyOn(JetStreamApi.prototype, 'consumerDelete');
  onTestFinished(() => deletion.mockRestore());
  deletion.mockResolvedValueOnce(unknown('timeout'));
  await value(endHiddenReads(links));
  expect(await left()).toBe(0);
});

test('who ends reads can make none: to make one is also to redirect what another has unconfirmed', async () => {
  const api = new JetStreamApi(await links.get('deprovisioner'));
  const config = { name: 'stand_in', filter_subject: noPostFilter(broker.names) };
  expect(await api.consumerCreate(broker.names.streams.chat, config)).toMatchObject({
    reason: 'permission-denied',
  });
});

/** As on a cluster where a broker with an empty disk gives the first answer about each durable. */
function besideEmptyBroker(from: 'at once' | 'once reads are being ended'): void {
  const api = JetStreamApi.prototype;
  const { consumerInfo, streamInfo } = api;
  const asked = new Set<string>();
  const deletions = vi.spyOn(api, 'consumerDelete');
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(api, 'isClustered', 'get').mockReturnValue(true);
  vi.spyOn(api, 'streamInfo').mockImplementation(async function (this: JetStreamApi, ...a) {
    const o = await streamInfo.apply(this, a);
    if (o.kind === 'done' && a[0] !== broker.names.streams.chat) o.value.config.num_replicas = 3;
    return o;
  });
  vi.spyOn(api, 'consumerInfo').mockImplementation(async function (this: JetStreamApi, s, name) {
    const o = await consumerInfo.call(this, s, name);
    if (o.kind !== 'done' || (from !== 'at once' && deletions.mock.calls.length === 0)) return o;
    if (asked.has(name)) return done({ ...o.value, cluster: { leader: 'n0' } });
    asked.add(name);
    return done({ ...o.value, num_waiting: 0 });
  });
}

test.each([
  ['set', 'nothing'],
  ['revoke', 'nothing'],
  ['set', 'all zeros'],
] as const)(
  '%s ends pulls that wait in the inbox of another; a broker with an empty disk says %s',
  async (act, says) => {
    const { prefix, streams } = broker.names;
    const [eve, pal] = [await add(['open']), await add(['open'])];
    const [eveLink, palLink] = [await broker.connect(eve.minted), await broker.connect(pal.minted)];
    const reply = `${palLink.inboxPrefix}.stolen`;
    const stolen: string[] = [];
    await value(
      palLink.subscribe(reply, (m) => void (m.data.length > 0 && stolen.push(m.string()))),
    );
    const durables = [
      [streams.dm, directDurable(eve.lifecycle)],
      [streams.dlv, handOverDurable(eve.lifecycle)],
    ] as const;
    for (const [stream, name] of durables)
      eveLink.publish(`$JS.API.CONSUMER.MSG.NEXT.${stream}.${name}`, Buffer.from('99'), { reply });
    const send = async (text: string): Promise<void> => {
      const daemon = await broker.connect(await broker.mint('delivery', {}));
      for (const [link, subject] of [
        [palLink, directSubject(prefix, eve.lifecycle, pal.lifecycle)],
        [daemon, handOverSubject(prefix, eve.lifecycle)],
      ] as const)
        await value(new Publisher(link).publish(subject, Buffer.from(text), undefined));
    };
    await send('before');
    await expect.poll(() => stolen).toEqual(['before', 'before']);

    if (says !== 'nothing') besideEmptyBroker('once reads are being ended');
    await value<unknown>(ACTS[act](eve));
    await value(agents.renew(eve.lifecycle));
    await send('after');
    const api = new JetStreamApi(await links.get('deprovisioner'));
    const infos = () => Promise.all(durables.map(([s, name]) => value(api.consumerInfo(s, name))));
    // The broker counts a message a moment after it has acknowledged it (ADR 50).
    const counts = async () => (await infos()).map((s) => [s.num_waiting, s.num_pending]);
    // The direct message that was not confirmed is hers still; the daemon hands the entry over anew.
    await expect.poll(counts).toEqual([
      [0, 2],
      [0, 1],
    ]);
  },
);

test('the pulls at a role are counted by its leader, past a lost answer and one of all zeros', async () => {
  const who = { owner: 'local', actor: 'counted', read: [], write: [], role: 'count' };
  const link = await broker.connect((await value(agents.add(who))).minted);
  const next = `$JS.API.CONSUMER.MSG.NEXT.${broker.names.streams.task}.${roleDurable('count')}`;
  const reply = `${link.inboxPrefix}.tasks`;
  await value(link.subscribe(reply, () => {}));
  link.publish(next, Buffer.from('1'), { reply });
  await expect.poll(() => agents.pullsAt('count')).toEqual(done(1));
  expect(await agents.pullsAt('nobodys')).toEqual(done(0));

  besideEmptyBroker('at once');
  vi.mocked(JetStreamApi.prototype.consumerInfo).mockResolvedValueOnce(unknown('timeout'));
  expect(await agents.pullsAt('count')).toEqual(done(1));
});

// The broker reads this time and cannot write it: of a list with such a consumer it sends no byte.
const UNWRITABLE = {
  deliver_policy: 'by_start_time',
  opt_start_time: '2020-12-31T23:59:59+24:00',
  mem_storage: true,
  inactive_threshold: 1e15,
};

async function spoilList(by: IssuedAgent, stream: string, name: string, filter: string) {
  const api = new JetStreamApi(await broker.connect(by.minted));
  const config = { name, filter_subject: filter, ack_policy: 'none', ...UNWRITABLE };
  await api.call(`CONSUMER.CREATE.${stream}.${name}.${filter}`, { stream_name: stream, config });
  const admin = new JetStreamApi(await links.get('deprovisioner'));
  const list = () => admin.call(`CONSUMER.LIST.${stream}`);
  expect(await list(), 'the trick works').toMatchObject({ kind: 'unknown' });
  return list;
}

test('a read that spoils the list hides no other, and is ended with it', async () => {
  const [mallory, spoiler] = [await add(['secret']), await add(['open'])];
  const left = await leakOf(mallory, { direct: true }, 1);
  const { prefix, streams } = broker.names;
  const name = historyDurable(spoiler.lifecycle);
  const list = await spoilList(spoiler, streams.chat, name, `${prefix}.chat.*.*.open`);
  expect(await value(endForbiddenReads(links))).toBe(2);
  expect(await left()).toBe(0);
  await value(list());
});

test('hidden reads are ended although no list comes', async () => {
  const left = await leakOf(await add(['secret']), { direct: true }, 1);
  vi.spyOn(JetStreamApi.prototype, 'consumerList').mockResolvedValue(unknown('timeout'));
  onTestFinished(() => void vi.restoreAllMocks());
  expect(await endForbiddenReads(links)).toMatchObject({ kind: 'unknown' });
  expect(await left()).toBe(0);
});

test.each(['presence', 'channels'] as const)(
  'a retirement ends the follower of %s that spoils the list, and no honest one',
  async (which) => {
    const [mallory, honest] = [await add(['open']), await add(['open'])];
    const bucket = broker.names.buckets[which];
    const [stream, filter] = [bucketStream(bucket), bucketSubject(bucket, '>')];
    const link = await broker.connect(honest.minted);
    const to = `${link.inboxPrefix}.follows`;
    await value(link.subscribe(to, () => {}));
    const config = { name: 'honest', filter_subject: filter, deliver_subject: to };
    await value(new JetStreamApi(link).consumerCreate(stream, config));
    const list = await spoilList(mallory, stream, 'spoils', filter);
    await value(agents.retire(mallory.lifecycle));
    expect(await value(list())).toMatchObject({ consumers: [{ name: 'honest' }] });
  },
);

/** Eve's pull for tasks waits in the inbox of one without a role. */
async function pullOfRole(hasColleague: boolean) {
  const { prefix, streams } = broker.names;
  const role = `r${++count}`;
  const withRole = () =>
    value(agents.add({ owner: 'local', actor: `a${++count}`, read: [], write: [], role }));
  const [eve, pal] = [await withRole(), await add([])];
  if (hasColleague) await withRole();
  const [eveLink, palLink] = [await broker.connect(eve.minted), await broker.connect(pal.minted)];
  const reply = `${palLink.inboxPrefix}.stolen`;
  let stolen = 0;
  await value(palLink.subscribe(reply, (m) => void (m.data.length > 0 && stolen++)));
  const durable = roleDurable(role);
  const pull = `$JS.API.CONSUMER.MSG.NEXT.${streams.task}.${durable}`;
  eveLink.publish(pull, Buffer.from('99'), { reply });
  const subject = anycastSubject(prefix, role, pal.lifecycle);
  await value(new Publisher(palLink).publish(subject, new Uint8Array(1), undefined));
  await expect.poll(() => stolen, { message: 'the trick works' }).toBe(1);
  const api = new JetStreamApi(await links.get('provisioner'));
  return { eve, state: () => value(api.consumerInfo(streams.task, durable)) };
}

test.each([
  ['set', false],
  ['retire', false],
  ['revoke', false],
  ['revoke', true],
] as const)(
  '%s ends a pull for tasks, and loses none (others have the role: %s)',
  async (act, hasColleague) => {
    const { eve, state } = await pullOfRole(hasColleague);
    await value<unknown>(ACTS[act](eve));
    expect(await state()).toMatchObject({ num_waiting: 0, num_pending: 1 });
  },
);

test('a broker with an empty disk hides no pull for tasks', async () => {
  const { eve, state } = await pullOfRole(false);
  besideEmptyBroker('once reads are being ended');
  await value(ACTS.retire(eve));
  expect(await state()).toMatchObject({ num_waiting: 0, num_pending: 1 });
});

test.each(['set', 'retire'] as const)(
  'on one broker %s takes no task from the others of a role',
  async (act) => {
    const { eve, state } = await pullOfRole(true);
    await value<unknown>(ACTS[act](eve));
    expect(await state()).toMatchObject({ num_waiting: 1, num_ack_pending: 1 });
  },
);

test('a creation that the first deletion has overtaken is ended too', async () => {
  const mallory = await add(['secret']);
  const left = await leakOf(mallory, {}, 1);
  vi.spyOn(JetStreamApi.prototype, 'consumerDelete').mockResolvedValueOnce(done(false));
  onTestFinished(() => void vi.restoreAllMocks());
  await value(ACTS.set(mallory));
  expect(await left()).toBe(0);
});

test.each(['retire', 'revoke'] as const)(
  '%s refuses the known keys of who keeps the rows from being read',
  async (act) => {
    const { lifecycle, minted } = await add(['open']);
    const key = { lifecycle, publicKey: minted.userKey, expiresAtMs: Date.now() + 60_000 };
    const jammed = new Agents(links, { issuedTo: async () => [key] });
    const isOut = () => key.publicKey in links.trust.revocations('space');
    vi.spyOn(jammed, 'list').mockImplementation(async () =>
      isOut() ? agents.list() : unknown('timeout'),
    );
    await value<unknown>(jammed[act](lifecycle));
    await expect(broker.connect(minted)).rejects.toMatchObject({ code: 'credential-refused' });
  },
);
