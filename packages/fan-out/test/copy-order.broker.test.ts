import type { Answer } from '@plane3/fan-out';
import type { NatsCopyStore, NatsCopyStoreOptions } from '@plane3/fan-out/nats';
import { JetStreamApi } from '@plane3/link';
import { entryId, HEADER } from '@plane3/protocol';
import { afterAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { Mesh, NAMES } from './broker.ts';

const MEMBER = `local.bob.${'u'.repeat(26)}`;

const mesh = await Mesh.start();
beforeEach(() => mesh.remake(NAMES.streams.inbox, { allow_atomic: true }));
afterAll(() => mesh.stop());

async function storeOf(o: Partial<NatsCopyStoreOptions>): Promise<NatsCopyStore> {
  const store = mesh.store(await mesh.access(), o);
  await store.scan({ storeFloor: 0 }, () => {}); // as every daemon begins
  store.useFence(await mesh.raiseFence());
  return store;
}

function put(store: NatsCopyStore, seq: number, bytes: number): Promise<Answer> {
  const messageId = entryId({ incarnation: 'a1', seq, member: MEMBER, generation: 1 });
  return new Promise((ok) =>
    store.put({ member: MEMBER, shared: [], messageId, body: new Uint8Array(bytes) }, ok),
  );
}

const upTo = (n: number): number[] => Array.from({ length: n }, (_, i) => i + 1);

/** Sequences of the posts, as their copies lie in the store. */
const posts = async (): Promise<number[]> =>
  (await mesh.copies()).map((text) => Number.parseInt(text, 10));

test('a member’s copies keep their order when more is given at once than a broker reads at once', async () => {
  const store = await storeOf({});
  const [together, all] = [2_000, 3_000];
  let given = 0;
  const next = async (): Promise<void> => {
    if (given === all) return;
    expect(await put(store, ++given, 8_000)).toMatchObject({ kind: 'stored', duplicate: false });
    await next();
  };
  await Promise.all(Array.from({ length: together }, next));
  expect(await posts()).toEqual(upTo(all));
});

/** A copy that is there already ends a run early, as one that another shard writes in its midst does. */
test('beside other shards no copy comes behind those of later posts', async () => {
  const store = await storeOf({ shards: 2 });
  await put(store, 30, 10);
  await Promise.all(upTo(200).map((seq) => put(store, seq, 10)));
  expect(await posts()).toEqual([30, ...upTo(200).filter((seq) => seq !== 30)]);
});

test('nor does a copy that is too large for a batch overtake the smaller ones before it', async () => {
  const store = await storeOf({ batchFrom: 2 });
  await Promise.all(upTo(200).map((seq) => put(store, seq, seq % 10 < 2 ? 70_000 : 10)));
  expect(await posts()).toEqual(upTo(200));
});

test.each([
  [1, true],
  [3, false],
])(
  'with %i replicas copies go in runs: %s; one that broke would stop a cluster’s stream',
  async (replicas, inRuns) => {
    await mesh.remake(NAMES.streams.inbox, { allow_atomic: false });
    const { streamInfo } = JetStreamApi.prototype;
    const said = vi.spyOn(JetStreamApi.prototype, 'streamInfo');
    onTestFinished(() => said.mockRestore());
    said.mockImplementation(async function (this: JetStreamApi, ...of) {
      const info = await streamInfo.apply(this, of);
      if (info.kind === 'done') Object.assign(info.value.config, { num_replicas: replicas });
      return info;
    });
    const store = await storeOf({});
    const answers = await Promise.all(upTo(8).map((seq) => put(store, seq, 10)));
    const { api } = await mesh.access();
    const last = await api.atSeq(
      NAMES.streams.inbox,
      (answers.at(-1) as { storeSeq: number }).storeSeq,
    );
    expect(last.kind === 'done' && last.value?.header(HEADER.expectLastId) !== undefined).toBe(
      inRuns,
    );
  },
);
