import { openLink, Publisher } from '@plane3/link';
import { copyMessageId, done, entryId, HEADER, refused } from '@plane3/protocol';
import type { HandOver, StoredEntry } from '@plane3/reader';
import {
  chargeStoreContract,
  deadLettersContract,
  directContract,
  entryStoreContract,
  handOverCases,
} from '@plane3/reader/contract';
import {
  letterOf,
  NatsCharges,
  NatsConfirmations,
  NatsCrashJournal,
  NatsDeadLetters,
  NatsEntryStore,
  NatsMarks,
} from '@plane3/reader/nats';
import { eventually, type NatsProc, startRelay } from '@plane3/testkit';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { must, Space, startBroker } from './broker.ts';
import { directRig } from './direct-rig.ts';
import { memberKey } from './world.ts';

let nats: NatsProc;
let spaces: Space[] = [];
let made = 0;
beforeAll(async () => {
  nats = await startBroker();
});
afterEach(async () => {
  for (const s of spaces) await s.close();
  spaces = [];
});
afterAll(() => nats.stop());

const fresh = async (): Promise<Space> => {
  const s = await Space.make(nats, `s${++made}`);
  spaces.push(s);
  return s;
};

describe('entry store on the broker', () => {
  test.each(entryStoreContract)('$name', ({ run }) =>
    run(async () => {
      const s = await fresh();
      return {
        store: new NatsEntryStore({ api: s.api, names: s.names }),
        put: async ({ member, ...o }) => (await s.put(member, o)).storeSeq,
      };
    }),
  );
});

const publish = (to: HandOver, entry: StoredEntry, isAllowed = (_: StoredEntry) => true) =>
  new Promise((ok) => to.publish({ entry, handOver: 1, incarnation: 'd1', isAllowed }, ok));

describe.each([
  ['one by one', undefined],
  ['in batches', 1],
])('hand-over on the broker, %s', (_, batchFrom) => {
  test.each(handOverCases('stored'))('$name', ({ run }) =>
    run(async () => {
      const s = await fresh();
      s.batchFrom = batchFrom;
      return {
        handOver: s.handOver(),
        confirmations: new NatsConfirmations({ link: s.link, names: s.names }),
        newFence: () => s.newFence(),
        ackNext: async (member, count, body) => s.ack(await s.pull(member, count), body),
      };
    }),
  );

  test('a copy that has waited for its turn, as on a cluster, is judged when that comes', async () => {
    const s = await fresh();
    s.batchFrom = batchFrom;
    s.publisher.inTurns();
    const handOver = s.handOver();
    must(await handOver.open());
    const bob = memberKey('bob');
    const entries = [await s.put(bob), await s.put(bob), await s.put(bob)];
    const forbidden = new Set<unknown>();
    const isAllowed = (entry: unknown): boolean => !forbidden.has(entry);
    const answers = entries.map((entry) => publish(handOver, entry, isAllowed));
    forbidden.add(entries[1]);
    expect(await Promise.all(answers)).toMatchObject(
      ['done', 'unknown', 'done'].map((kind) => ({ kind })),
    );
    expect(must(await handOver.list())).toHaveLength(2);
  });

  test('the fence that an unanswered copy names is raised, and later copies wait for that', async () => {
    const s = await fresh();
    s.batchFrom = batchFrom;
    const relay = await startRelay(s.nats.url);
    const link = await openLink({
      name: 'cut',
      servers: [relay.url],
      transport: { kind: 'plain' },
    });
    onTestFinished(() => link.close().then(() => relay.stop()));
    const renewals: ((fence: number | undefined) => void)[] = [];
    const handOver = s.handOver(link, new Publisher(link), {
      renewFence: () => new Promise((ok) => renewals.push(ok)),
      raiseAfterMs: 1,
    });
    handOver.useFence(await s.newFence());
    must(await handOver.open());
    const bob = memberKey('bob');
    const [astray, later] = [await s.put(bob), await s.put(bob)];
    relay.hold('toServer');
    const unanswered = publish(handOver, astray);
    await eventually(() => relay.heldBytes('toServer') > 0);
    relay.cut();
    relay.release();
    expect(await unanswered).toMatchObject({ kind: 'unknown' });
    await eventually(() => renewals.length === 1);
    renewals[0]?.(undefined);
    await eventually(() => renewals.length === 2 && link.connected);
    const fence = await s.newFence();
    const stored = publish(handOver, later);
    renewals[1]?.(fence);
    expect(await stored).toMatchObject({ kind: 'done' });
    expect(renewals).toHaveLength(2);
  });
});

describe('hand-over on the broker', () => {
  test('a copy that waits for its turn is not sent once the port is closed', async () => {
    const s = await fresh();
    s.publisher.inTurns();
    const handOver = s.handOver();
    must(await handOver.open());
    const bob = memberKey('bob');
    const answers = [await s.put(bob), await s.put(bob)].map((entry) => publish(handOver, entry));
    await handOver.close();
    expect(await Promise.all(answers)).toMatchObject([{ kind: 'done' }, { kind: 'unknown' }]);
    expect(must(await s.handOver().list())).toHaveLength(1);
  });

  test('a removal that waits behind others is not sent once the port is closed', async () => {
    const s = await fresh();
    const handOver = s.handOver();
    const entry = await s.put(memberKey('bob'));
    await publish(handOver, entry);
    const copySeq = must(await handOver.list())[0]?.copySeq ?? 0;
    const ahead = Array.from({ length: 1_024 }, (_, n) => handOver.removeCopy(copySeq + 1 + n));
    const last = handOver.removeCopy(copySeq);
    await handOver.close();
    await Promise.all([...ahead, last]);
    expect(must(await s.handOver().list())).toHaveLength(1);
  });
});

test('a mark keeps its span, and one that an older daemon wrote is read without', async () => {
  const s = await fresh();
  const bucket = s.names.buckets.state;
  await s.makeBucket(bucket);
  const marks = new NatsMarks({ link: s.link, publisher: s.publisher, bucket });
  const [ann, bob] = [memberKey('ann'), memberKey('bob')];
  const mark = { entryIds: new Set(['a', 'b']), span: { first: 7, last: 90 } };
  must(await marks.save(ann, mark));
  must(await s.publisher.publish(`$KV.${bucket}.confirmed.${bob}`, Buffer.from('["c"]'), []));
  expect(Object.fromEntries(must(await marks.load()))).toEqual({
    [ann]: mark,
    [bob]: { entryIds: new Set(['c']) },
  });
});

describe('failures of entries on the broker', () => {
  test.each(chargeStoreContract)('$name', ({ run }) =>
    run(async () => {
      const s = await fresh();
      await s.makeBucket(s.names.buckets.state);
      const { link, publisher, names } = s;
      return { daemon: () => new NatsCharges({ link, publisher, bucket: names.buckets.state }) };
    }),
  );
  test('the daemon of one shard is not taken for a dead one by that of another', async () => {
    const s = await fresh();
    await s.makeBucket(s.names.buckets.state);
    const { link, publisher, names } = s;
    const of = (shard: number) =>
      new NatsCrashJournal({ link, publisher, bucket: names.buckets.state, shard });
    const note = { incarnation: 'd0', at: 1, ends: 0 };
    must(await of(0).write(note));
    expect(await of(1).read()).toEqual({ kind: 'done', value: undefined });
    must(await of(1).write(undefined));
    expect(await of(0).read()).toEqual({ kind: 'done', value: note });
  });
  test('what just fits into the member store fits into the dead letters, and is an entry there too', async () => {
    const s = await fresh();
    const { api, publisher, names } = s;
    const { dead } = names.streams;
    await s.makeStream(dead, [`${names.prefix}.dead.>`], { allow_direct: true, discard: 'new' });
    const member = `local.bob.${'b'.repeat(26)}`;
    const entry = { member, incarnation: 'c1', seq: 7, generation: 1 };
    const id = entryId(entry);
    const subject = `${names.prefix}.dinbox.${member}`;
    const fence = must(
      await publisher.publish(`${names.prefix}.dinbox._fence.0`, new Uint8Array(0), []),
    );
    // As fan-out writes a copy.
    const headers = [
      [HEADER.msgId, copyMessageId(id, `f${fence.seq}`)],
      [HEADER.channel, 'general'],
      [HEADER.from, 'local.sender'],
      [HEADER.expectSubjectSeq, String(fence.seq)],
      [HEADER.expectSubject, `${names.prefix}.dinbox._fence.0`],
    ] as const;
    let body: Uint8Array = new Uint8Array(s.link.nc.info?.max_payload ?? 0);
    while ((await publisher.publish(subject, body, headers)).kind !== 'done')
      body = body.subarray(1);
    const store = new NatsEntryStore({ api, names });
    const { entries } = must(await store.read(member, 1, { entries: 1, bytes: 1 }));
    const port = new NatsDeadLetters({
      api,
      publisher,
      names,
      holdsFence: async () => done(undefined),
    });
    must(await port.open());
    const [stored] = entries;
    if (stored === undefined) throw new Error('no entry');
    const charge = {
      entryId: id,
      attempts: 1,
      reason: 'too-large',
      detail: '',
      firstAt: 1,
      lastAt: 1,
    } as const;
    must(await port.bury({ entry: stored, charge: { ...charge, condemned: true } }, false));
    const letter = must(await api.nextOf(dead, `${names.prefix}.dead.${member}`, 1));
    const found = letter && letterOf(names.prefix, letter)?.entry;
    expect([found?.entryId, found?.channel, found?.body.length]).toEqual([
      id,
      'general',
      body.length,
    ]);
  });
  test.each(deadLettersContract)('$name', ({ run }) =>
    run(async () => {
      const s = await fresh();
      const { api, publisher, names } = s;
      const { dead } = names.streams;
      await s.makeStream(dead, [`${names.prefix}.dead.>`], { allow_direct: true, discard: 'new' });
      let holder = 0;
      return {
        daemon: () => {
          const me = ++holder;
          const holdsFence = async () =>
            me === holder ? done(undefined) : refused('fence-lost', 'another fence');
          return new NatsDeadLetters({ api, publisher, names, holdsFence });
        },
        letters: async (member) => {
          const subject = `${names.prefix}.dead.${member}`;
          const { messages } = must(await api.batchOf(dead, subject, 1, 100));
          return messages.map((m) => {
            const letter = letterOf(names.prefix, m);
            return [letter?.entry.entryId ?? '', letter?.entry.body.length ?? -1] as const;
          });
        },
      };
    }),
  );
});

describe('direct hand-over on the broker', () => {
  test.each(handOverCases('sent'))('$name', ({ run }) => run(async () => directRig(await fresh())));
  test.each(directContract)('$name', ({ run }) => run(async () => directRig(await fresh())));
});
