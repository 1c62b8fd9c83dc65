import { cpSync, readdirSync, rmSync } from 'node:fs';
import { Bucket, JetStreamApi, type Link, Publisher } from '@plane3/link';
import {
  bucketStream,
  bucketSubject,
  chatSubject,
  handOverDurable,
  handOverSubject,
  historyDurable,
  type Lifecycle,
  lifecycleKey,
  type Principal,
} from '@plane3/protocol';
import { type Minted, spacePaths, TrustStore, userKeyOf } from '@plane3/space';
import {
  AdminLinks,
  type Agent,
  Agents,
  endStrays,
  listChannels,
  setChannel,
} from '@plane3/space/nats';
import { eventually } from '@plane3/testkit';
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  expect,
  onTestFinished,
  test,
  vi,
} from 'vitest';
import { newRoot, PLAIN, SpaceBroker } from './support/broker.ts';

let broker: SpaceBroker;
let links: AdminLinks;
let agents: Agents;
let all: Link;
beforeAll(async () => {
  broker = await SpaceBroker.provisioned();
});
afterAll(() => broker.stop());
beforeEach(() => {
  links = broker.adminLinks();
  agents = new Agents(links);
});
afterEach(() => links.close());

const local = (actor: string) => ({ owner: 'local', actor });
const ask = (actor: string, read: string[] = ['team'], write: string[] = ['team']) => ({
  ...local(actor),
  read,
  write,
});
const value = <T>(o: { kind: string } & Partial<{ value: T }>): T => {
  if (o.kind !== 'done') throw new Error(JSON.stringify(o));
  return o.value as T;
};
const api = async (): Promise<JetStreamApi> => {
  all = await broker.connect(await broker.mint('delivery', {}));
  return new JetStreamApi(all);
};
const connects = async (minted: Minted): Promise<boolean> => {
  try {
    const link = await broker.connect(minted);
    await link.close();
    return true;
  } catch (e) {
    expect(e).toMatchObject({ code: 'credential-refused' });
    return false;
  }
};

test('an agent has its row before its credential, and durables of exactly its own', async () => {
  const poster = await broker.connect(
    (value(await agents.add(ask('poster'))) as Agent & { minted: Minted }).minted,
  );
  const publisher = new Publisher(poster);
  await publisher.publish(
    `${broker.names.prefix}.inst.local.bob.local.poster`,
    new Uint8Array(1),
    undefined,
  );
  publisher.close();
  const bob = value(await agents.add({ ...ask('bob'), role: 'reviewer', name: 'Bob' }));
  expect(bob.row).toMatchObject({
    name: 'bob',
    allowSubscribe: ['team'],
    issuedAllowSubscribe: ['team'],
    revision: 1,
  });
  const { streams, prefix } = broker.names;
  const operator = new JetStreamApi(await links.get('provisioner'));
  const id = `local-bob-${bob.lifecycle.uid}`;
  const dlv = value(await operator.consumerInfo(streams.dlv, `dlv_${id}`));
  expect(dlv.config).toMatchObject({
    filter_subject: handOverSubject(prefix, bob.lifecycle),
    ack_policy: 'explicit',
    ack_wait: 60e9,
    max_deliver: -1,
  });
  const dm = value(await operator.consumerInfo(streams.dm, `dm_${id}`));
  expect(dm.config).toMatchObject({
    filter_subject: `${prefix}.inst.local.bob.*.*`,
    opt_start_seq: 2,
  });
  expect(dm.num_pending).toBe(0);
  expect(
    value(await operator.consumerInfo(streams.task, 'svc_reviewer')).config.filter_subject,
  ).toBe(`${prefix}.svc.reviewer.*.*`);
  expect(await connects(bob.minted)).toBe(true);
});

test('adding again continues the lifecycle; other rights are refused', async () => {
  const first = value(await agents.add(ask('again')));
  const second = value(await agents.add(ask('again')));
  expect(second.lifecycle).toEqual(first.lifecycle);
  expect(await connects(second.minted)).toBe(true);
  for (const other of [ask('again', ['other']), { ...ask('again'), name: 'else' }])
    expect(await agents.add(other)).toMatchObject({ kind: 'refused', reason: 'already-exists' });
});

test('narrowing takes hand-overs back, ends the old connection and keeps it out over a restart', async () => {
  const before = value(await agents.add(ask('dave', ['team', 'ops'])));
  const held = await broker.connect(before.minted);
  const delivery = await api();
  const subject = handOverSubject(broker.names.prefix, before.lifecycle);
  const publisher = new Publisher(all);
  value(await publisher.publish(subject, new Uint8Array(1), undefined));
  publisher.close();

  const after = value(await agents.set(local('dave'), { read: ['team'] }));
  expect(after.row).toMatchObject({
    allowSubscribe: ['team'],
    allowPublish: ['team'],
    revision: 2,
  });
  expect(after.revision).toBeGreaterThan(before.revision);
  expect(value(await delivery.lastOf(broker.names.streams.dlv, subject))).toBeUndefined();
  await expect.poll(() => held.connected).toBe(false);
  expect(await connects(before.minted)).toBe(false);

  const narrowed = await broker.connect(after.minted);
  expect(
    await narrowed.subscribe(`${broker.names.prefix}.chat.*.*.ops`, () => undefined),
  ).toMatchObject({
    reason: 'permission-denied',
  });

  // The configuration still preloads the token from before the revocation.
  await broker.nats.restart();
  expect(await connects(before.minted)).toBe(false);
  expect(await connects(after.minted)).toBe(true);
});

test('a renewal keeps the user, ends nobody, and a narrowing later ends every older credential', async () => {
  const first = value(await agents.add(ask('gwen')));
  const held = await broker.connect(first.minted);
  const keyOf = () => userKeyOf(first.minted.creds);
  const keeping = new Agents(links, { lifetimeMs: 60_000, keyOf });
  const renewed = value(await keeping.renew(local('gwen')));
  const added = value(await keeping.add(ask('gwen')));
  for (const next of [renewed, added]) {
    expect(next.minted.userKey).toBe(first.minted.userKey);
    // The first credential outlives them: a revocation has to last as long.
    expect(next.row.keys).toEqual(first.row.keys);
  }
  const fresh = value(await agents.renew(local('gwen')));
  expect(fresh.minted.userKey).not.toBe(first.minted.userKey);
  expect(held.connected).toBe(true);
  expect(fresh.row.keys).toHaveLength(2);
  const narrowed = value(await agents.set(local('gwen'), { read: [] }));
  for (const old of [first, renewed, fresh]) expect(await connects(old.minted)).toBe(false);
  expect(await connects(narrowed.minted)).toBe(true);
  const again = value(await agents.set(local('gwen'), { read: ['team'] }));
  expect(again.row.keys).toHaveLength(2);
  // A revoked key never comes back: the broker would refuse whatever it is signed with.
  const anew = value(await keeping.renew(local('gwen')));
  expect(anew.minted.userKey).not.toBe(first.minted.userKey);
  expect(await connects(anew.minted)).toBe(true);
});

test('a hand-over durable that went with the broker is not made anew over copies that lie there', async () => {
  const { lifecycle } = value(await agents.add(ask('returned')));
  const { prefix, streams } = links.names;
  const remover = new JetStreamApi(await links.get('deprovisioner'));
  value(await remover.consumerDelete(streams.dlv, handOverDurable(lifecycle)));
  const daemon = new Publisher(await links.get('delivery'));
  value(await daemon.publish(handOverSubject(prefix, lifecycle), Buffer.from('left'), undefined));
  value(await agents.renew(local('returned')));
  const api = new JetStreamApi(await links.get('provisioner'));
  const durable = value(await api.consumerInfo(streams.dlv, handOverDurable(lifecycle)));
  expect(durable.num_pending).toBe(0);
});

test('a credential that was signed while the clock ran ahead is refused like any other', async () => {
  vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 3_600_000);
  const { minted } = value(await agents.add(ask('early', ['team', 'ops'])));
  vi.restoreAllMocks();
  value(await agents.set(local('early'), { read: ['team'] }));
  expect(await connects(minted)).toBe(false);
});

test('who is kept out stays so when the folder of the revocations is lost', async () => {
  const eve = value(await agents.add(ask('eve')));
  value(await agents.retire(local('eve')));
  rmSync(broker.paths.revokedFolder, { recursive: true });
  value(await agents.add(ask('other')));
  value(await agents.retire(local('other'))); // tells the broker anew who is
  expect(await connects(eve.minted)).toBe(false);
  // Else the resolver alone would know, and no backup.
  expect(readdirSync(broker.paths.revokedFolder)).toContain(eve.minted.userKey);
});

test('who is kept out stays so when keys of an earlier time tell a broker that runs elsewhere', async () => {
  const root = newRoot();
  onTestFinished(() => rmSync(root, { recursive: true }));
  cpSync(broker.paths.trustFile, spacePaths(root, 'main').trustFile);
  const gone = value(await agents.add(ask('gone_since')));
  value(await agents.add(ask('gone_next')));
  value(await agents.retire(gone.lifecycle));
  const restored = new AdminLinks({
    trust: new TrustStore(root).open('main'),
    names: broker.names,
    servers: [broker.nats.url],
    transport: PLAIN,
  });
  onTestFinished(() => restored.close());
  value(await new Agents(restored).retire(local('gone_next')));
  expect(await connects(gone.minted)).toBe(false);
});

test('one that was added twice at once is narrowed and revoked as a whole, or the one that is named', async () => {
  const twin = new Agents(links);
  const first = value(await agents.add(ask('twin', ['team', 'ops'])));
  vi.spyOn(twin, 'find').mockResolvedValueOnce({ kind: 'done', value: undefined }); // looked before
  const second = value(await twin.add(ask('twin', ['team', 'ops'])));
  const narrowed = value(await agents.set(local('twin'), { read: ['team'] }));
  expect(narrowed.lifecycle).toEqual(second.lifecycle);
  for (const { minted } of [first, second]) expect(await connects(minted)).toBe(false);
  const twins = value(await agents.list()).filter((a) => a.lifecycle.actor === 'twin');
  expect(twins.map((a) => a.row.allowSubscribe)).toEqual([['team'], ['team']]);

  value(await agents.revoke(first.lifecycle));
  expect(await connects(narrowed.minted)).toBe(true);
  value(await agents.revoke(local('twin')));
  expect(await connects(narrowed.minted)).toBe(false);
  expect(await agents.revoke({ ...local('twin'), uid: 'a'.repeat(26) })).toMatchObject({
    reason: 'unknown-agent',
  });
});

test('no history consumer outlives the credential that made it, however that ends', async () => {
  const { streams, prefix } = broker.names;
  const dana = value(await agents.add(ask('dana', ['team', 'ops'])));
  const name = historyDurable(dana.lifecycle);
  const filter = `${prefix}.chat.*.*.ops`;
  const followOps = async (minted: Minted): Promise<void> => {
    const link = await broker.connect(minted);
    // Nothing in the broker ends a consumer with its maker, and its filter is not judged again.
    value(
      await new JetStreamApi(link).call(`CONSUMER.CREATE.${streams.chat}.${name}.${filter}`, {
        stream_name: streams.chat,
        config: { name, durable_name: name, filter_subject: filter, ack_policy: 'none' },
      }),
    );
    await link.close();
  };
  const look = async (minted: Minted) => {
    const link = await broker.connect(minted);
    const found = await new JetStreamApi(link).consumerInfo(streams.chat, name);
    await link.close();
    return found;
  };

  await followOps(dana.minted);
  const narrowed = value(await agents.set(local('dana'), { read: ['team'] }));
  expect(await look(narrowed.minted)).toMatchObject({ reason: 'not-found' });

  const widened = value(await agents.set(local('dana'), { read: ['team', 'ops'] }));
  await followOps(widened.minted);
  value(await agents.revoke(local('dana')));
  const renewed = value(await agents.renew(local('dana')));
  expect(await look(renewed.minted)).toMatchObject({ reason: 'not-found' });

  await followOps(renewed.minted);
  value(await agents.retire(local('dana')));
  const admin = new JetStreamApi(await links.get('deprovisioner'));
  expect(await admin.consumerInfo(streams.chat, name)).toMatchObject({ reason: 'not-found' });
});

test.each(['retire', 'revoke'] as const)(
  '%s: no follower of a bucket outlives the agent that made it; those of others go on',
  async (end) => {
    const { prefix, buckets } = broker.names;
    const eva = await broker.connect(value(await agents.add(ask(`eva_${end}`))).minted);
    const ben = await broker.connect(value(await agents.add(ask(`ben_${end}`))).minted);
    const follow = async (link: Link, name: string, bucket: string, to?: string): Promise<void> => {
      const filter_subject = bucketSubject(bucket, '>');
      const config = {
        durable_name: name,
        filter_subject,
        deliver_subject: to,
        ack_policy: 'explicit',
      };
      value(await new JetStreamApi(link).consumerCreate(bucketStream(bucket), config as never));
    };
    const left = async (bucket: string): Promise<string[]> => {
      const admin = new JetStreamApi(await links.get('deprovisioner'));
      const call = `CONSUMER.LIST.${bucketStream(bucket)}`;
      return value(await admin.call<{ consumers: { name: string }[] }>(call)).consumers.map(
        (c) => c.name,
      );
    };
    const heard = value(await ben.subscribe(`${ben.inboxPrefix}.his`, () => undefined));
    const followed = [buckets.presence, buckets.channels];
    for (const bucket of followed) {
      await follow(ben, 'his', bucket, heard.subject);
      await follow(eva, 'pulled', bucket);
      await follow(eva, 'to_herself', bucket, `${eva.inboxPrefix}.x`);
      await follow(eva, 'to_a_stream', bucket, `${prefix}.chat.local.ben.team`);
      // Somebody listens there: the subject shows in what he posts.
      for (let i = 0; i < 120; i++) await follow(eva, `to_another_${i}`, bucket, heard.subject);
    }
    // No change of rights waits for them to be ended: somebody may go on making them.
    value(await agents.set(local(`eva_${end}`), { read: ['team'] }));
    for (const bucket of followed) expect(await left(bucket)).toHaveLength(124);
    expect(await agents[end](local(`eva_${end}`))).toMatchObject({ kind: 'done' });
    for (const bucket of followed) {
      expect(await left(bucket)).toHaveLength(100);
      expect(await left(bucket)).toContain('his');
    }
    value(await agents.retire(local(`ben_${end}`)));
    await eventually(async () => {
      value(await endStrays(links));
      return (await Promise.all(followed.map(left))).flat().length === 0;
    });
  },
);

test.each([
  ['set', 'provisioner', (who: Principal) => agents.set(who, { read: ['team'] })],
  ['retire', 'deprovisioner', (who: Principal) => agents.retire(who)],
] as const)(
  'a %s that fails half way leaves nobody with the rights of before',
  async (how, at, act) => {
    const who = local(`half_${how}`);
    const { minted } = value(await agents.add(ask(who.actor, ['team', 'ops'])));
    const get = links.get.bind(links);
    vi.spyOn(links, 'get').mockImplementation(async (profile) => {
      if (profile === at) throw new Error('the broker is gone');
      return get(profile);
    });
    await expect(act(who)).rejects.toThrow('the broker is gone');
    expect(await connects(minted)).toBe(false);
  },
);

test.each(['set', 'retire'] as const)(
  'so does a %s that is killed as soon as its row says so',
  async (act) => {
    const who = local(`killed_${act}`);
    const { minted } = value(await agents.add(ask(who.actor)));
    const { put } = Bucket.prototype;
    const spy = vi.spyOn(Bucket.prototype, 'put');
    onTestFinished(() => spy.mockRestore());
    await new Promise((written) => {
      spy.mockImplementation(function (this: Bucket, ...args) {
        written(put.apply(this, args));
        return new Promise(() => {});
      });
      void agents[act](who, { read: [] });
    });
    expect(await connects(minted)).toBe(false);
  },
);

test.each(['renew', 'add'] as const)(
  "%s signs nothing for another agent's key, whose holder would read the answers",
  async (act) => {
    const other = value(await agents.add(ask('key_holder'))).minted;
    const who = ask(`mixed_up_${act}`);
    value(await agents.add(who));
    const mixedUp = new Agents(links, { keyOf: () => userKeyOf(other.creds) });
    expect(value(await mixedUp[act](who)).minted.userKey).not.toBe(other.userKey);
  },
);

test('a key that was renewed beside a change of rights is refused for as long as that lasts', async () => {
  const who = local('overtaken');
  const { minted } = value(await new Agents(links, { lifetimeMs: 60_000 }).add(ask(who.actor)));
  const before = await agents.list();
  const renewer = new Agents(links, { keyOf: () => userKeyOf(minted.creds) });
  const { row } = value(await renewer.renew(who));
  const overtaken = async () => {
    vi.spyOn(agents, 'list').mockResolvedValueOnce(before);
    expect(await agents.retire(who)).toMatchObject({ reason: 'conflict' });
  };
  const refusedUntilS = () => links.trust.revocations('space')[minted.userKey];
  const endS = Math.ceil(Number(row.keys[0]?.expiresAt) / 1_000);
  await overtaken();
  value(await agents.set(who, { read: [] }));
  expect(refusedUntilS()).toBe(endS);
  await overtaken();
  expect(refusedUntilS()).toBe(endS);
});

test.each(['revocation', 'renewal'])(
  'no credential outlasts a revocation where the %s is overtaken by the other',
  async (slow) => {
    const who = local(`slow_${slow}`);
    const { minted } = value(await new Agents(links, { lifetimeMs: 60_000 }).add(ask(who.actor)));
    const renewer = new Agents(links, { keyOf: () => userKeyOf(minted.creds) });
    if (slow === 'revocation') {
      const before = await agents.list();
      const { row } = value(await renewer.renew(who));
      vi.spyOn(agents, 'list').mockResolvedValueOnce(before);
      value(await agents.revoke(who));
      const endS = Math.ceil(Number(row.keys[0]?.expiresAt) / 1_000);
      expect(links.trust.revocations('space')[minted.userKey]).toBe(endS);
      return;
    }
    const rights = await links.bucket('acl');
    vi.spyOn(links, 'bucket').mockImplementationOnce(() => agents.revoke(who).then(() => rights));
    expect(await renewer.renew(who)).toMatchObject({ kind: 'refused', reason: 'conflict' });
    expect(await connects(value(await renewer.renew(who)).minted)).toBe(true);
  },
);

test.each(
  (['set', 'retire', 'revoke'] as const).flatMap((act) =>
    (['older', 'gone', 'unreadable'] as const).map((row) => [act, row] as const),
  ),
)('%s ends a credential whose row is %s', async (act, how) => {
  const who = local(`${how}_${act}`);
  const { lifecycle, row } = value(await agents.add(ask(who.actor)));
  const { minted, revision } = value(await agents.set(who, { read: ['team', 'ops'] }));
  const [rights, key] = [await links.bucket('acl'), lifecycleKey(lifecycle)];
  const body = Buffer.from(how === 'older' ? JSON.stringify(row) : '{');
  value(await (how === 'gone' ? rights.remove(key, revision) : rights.put(key, body)));
  if (act === 'set' && how !== 'older') value(await agents.add(ask(who.actor)));
  const host = new Agents(links, {
    issuedTo: async () => [{ ...minted, publicKey: minted.userKey }],
  });
  expect(await connects(minted)).toBe(true);
  value<unknown>(await host[act](who, {}));
  expect(await connects(minted)).toBe(false);
  if (act === 'retire')
    expect(value(await agents.lives(who))).toMatchObject([
      { lifecycle, row: { retiredAt: expect.any(Number) } },
    ]);
});

test('rights that fit into no credential change nothing', async () => {
  const many = Array.from({ length: 400 }, (_, i) => `a-channel-of-many-${i}`);
  const dora = value(await agents.add(ask('dora')));
  const refusal = { code: 'settings-invalid' };
  await expect(agents.set(local('dora'), { read: many })).rejects.toMatchObject(refusal);
  expect(value(await agents.find(local('dora')))?.revision).toBe(dora.revision);
  await expect(agents.add(ask('many', many))).rejects.toMatchObject(refusal);
  expect(value(await agents.find(local('many')))).toBeUndefined();
});

test('two narrowings at once: one wins, the other comes after it or is told of the conflict', async () => {
  value(await agents.add(ask('race', ['a', 'b', 'c'])));
  const other = new Agents(links);
  const both = await Promise.all([
    agents.set(local('race'), { read: ['a'] }),
    other.set(local('race'), { read: ['b'] }),
  ]);
  // Which of the two happens is a matter of time; that one overwrites the other unseen is not.
  const won = both.filter((o) => o.kind === 'done').map((o) => value(o).row);
  for (const o of both) if (o.kind !== 'done') expect(o).toMatchObject({ reason: 'conflict' });
  expect([[2], [3], [2, 3]]).toContainEqual(won.map((row) => row.revision).sort());
  const last = won.reduce((a, b) => (a.revision > b.revision ? a : b));
  expect(value(await agents.find(local('race')))?.row).toMatchObject({
    revision: last.revision,
    allowSubscribe: last.allowSubscribe,
  });
});

test.each([
  ['narrowed', (a: Agents, who: Principal) => a.set(who, { read: ['team'] })],
  ['retired', (a: Agents, who: Principal) => a.retire(who)],
])('a renewal that was held up while its agent was %s issues nothing', async (how, act) => {
  const who = local(`late_${how}`);
  value(await agents.add(ask(who.actor, ['team', 'ops'])));
  const others = broker.adminLinks();
  const other = new Agents(others);
  const get = links.get.bind(links);
  vi.spyOn(links, 'get').mockImplementation(async (profile) => {
    // The new row is written, the credential not yet signed: here a laptop is shut.
    if (profile === 'provisioner') value<unknown>(await act(other, who));
    return get(profile);
  });
  expect(await agents.renew(who)).toMatchObject({ kind: 'refused', reason: 'conflict' });
  await others.close();
});

test('a retired agent leaves a tombstone and nothing else; retiring again changes nothing', async () => {
  const carol = value(await agents.add(ask('carol')));
  const held = await broker.connect(carol.minted);
  const [gone] = value(await agents.retire(local('carol')));
  expect(gone?.row).toMatchObject({ allowSubscribe: [], issuedAllowSubscribe: [], name: 'carol' });
  expect(gone?.row.retiredAt).toBeGreaterThan(0);
  const operator = new JetStreamApi(await links.get('provisioner'));
  const id = `local-carol-${carol.lifecycle.uid}`;
  for (const [stream, name] of [
    [broker.names.streams.dlv, `dlv_${id}`],
    [broker.names.streams.dm, `dm_${id}`],
  ] as const)
    expect(await operator.consumerInfo(stream, name)).toMatchObject({ reason: 'not-found' });
  await expect.poll(() => held.connected).toBe(false);
  expect(await connects(carol.minted)).toBe(false);
  const [again] = value(await agents.retire(local('carol')));
  expect(again?.revision).toBe(gone?.revision);
  expect(value(await agents.retire(local('nobody')))).toEqual([]);
});

test('a name may be used again, a lifecycle may not', async () => {
  const first = value(await agents.add(ask('erin')));
  value(await agents.retire(local('erin')));
  const second = value(await agents.add(ask('erin', ['ops'])));
  expect(second.lifecycle.uid).not.toBe(first.lifecycle.uid);
  const erins = value(await agents.list()).filter((a) => a.lifecycle.actor === 'erin');
  expect(erins.map((a) => a.row.retiredAt === undefined)).toEqual([false, true]);
  // Should its retirement have been cut off: that one life is refused, and the new one goes on.
  expect(value(await agents.revoke(first.lifecycle))).toEqual([first.minted.userKey]);
  expect(await connects(second.minted)).toBe(true);
  expect(await agents.set(local('nobody'), { read: [] })).toMatchObject({
    reason: 'unknown-agent',
  });
});

test('an agent without any channel still connects and may publish no post', async () => {
  const mute = value(await agents.add(ask('mute', [], [])));
  const link = await broker.connect(mute.minted);
  const denied = vi.fn();
  link.onDenied(denied);
  link.publish(
    chatSubject(broker.names.prefix, mute.lifecycle as Lifecycle, 'team'),
    new Uint8Array(1),
  );
  await link.flush();
  await expect.poll(() => denied).toHaveBeenCalledOnce();
});

test('channel configuration is changed by field and listed with the defaults', async () => {
  value(await setChannel(links, 'team', { deliveryClass: 'durable', description: 'x' }));
  const live = value(await setChannel(links, 'team', { deliveryClass: 'live' }));
  expect(live.config).toEqual({ deliveryClass: 'live', description: 'x' });
  // Written again, the record would be younger than posts that came under it (ADR 42).
  const again = value(await setChannel(links, 'team', { deliveryClass: 'live' }));
  expect(again).toEqual({ ...live, before: live.config });
  value(await setChannel(links, '=defaults', { deliveryClass: 'durable' }));
  expect(value(await listChannels(links)).map((c) => c.channel)).toEqual(['=defaults', 'team']);
  for (const bad of ['team.*', '', 'a b'])
    await expect(setChannel(links, bad, {})).rejects.toMatchObject({ code: 'settings-invalid' });
});

test('without a broker nothing is claimed', async () => {
  const { trust, names } = broker;
  const dead = new AdminLinks({ trust, names, servers: ['127.0.0.1:1'], transport: PLAIN });
  await expect(new Agents(dead).add(ask('x'))).rejects.toMatchObject({
    code: 'broker-unreachable',
  });
});

test.each([
  ['retire', 'consumerDelete'],
  ['retire', 'purge'],
  ['retire', 'call'],
  ['revoke', 'consumerDelete'],
  ['set', 'consumerDelete'],
  ['set', 'purge'],
] as const)('%s is finished though the first answer to each %s is lost', async (act, method) => {
  const who = local(`${act}_${method}`);
  value(await agents.add(ask(who.actor)));
  const real = JetStreamApi.prototype[method];
  const lost = new Set<string>();
  const spy = vi.spyOn(JetStreamApi.prototype, method);
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(async function (this: JetStreamApi, ...args: [string, unknown?]) {
    const answer = await Reflect.apply(real, this, args);
    const [what] = args;
    if (lost.has(what) || (method === 'call' && !what.startsWith('CONSUMER.LIST'))) return answer;
    lost.add(what);
    return { kind: 'unknown', cause: 'timeout' };
  });
  value<unknown>(await agents[act](who, { read: [] }));
  expect(lost.size).toBeGreaterThan(0);
});
