import { randomBytes } from 'node:crypto';
import { JetStreamApi, type Link } from '@plane3/link';
import { bucketStream } from '@plane3/protocol';
import { Agents, copyIn, copyOut, type SnapshotHead } from '@plane3/space/nats';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { SpaceBroker } from './support/broker.ts';

let broker: SpaceBroker;
let link: Link;
let stream: string;
let head: SnapshotHead;
const pieces: Uint8Array[] = [];
beforeAll(async () => {
  broker = await SpaceBroker.provisioned();
  stream = bucketStream(broker.names.buckets.channels);
  const copied = await copyOut(await broker.links.get('backup-vault'), stream, (p) => {
    pieces.push(p.slice());
  });
  if (copied.kind !== 'done') throw new Error(JSON.stringify(copied));
  head = copied.value;
  link = await broker.links.get('restorer-vault');
});
afterAll(() => broker.stop());

/** Puts the copy back on a broker of which the last answer, when it has read all of it, is `last`. */
async function putBack(last: (ask: () => Promise<never>, timeoutMs: number) => Promise<never>) {
  const gone = await link.nc.request(`$JS.API.STREAM.DELETE.${stream}`, '', { timeout: 30_000 });
  expect(gone.json()).not.toHaveProperty('error');
  const { request } = link.nc;
  const asked = vi.spyOn(link.nc, 'request').mockImplementation((subject, body, o) => {
    const ask = () => request.call(link.nc, subject, body, o) as Promise<never>;
    return body?.length === 0 ? last(ask, o?.timeout ?? 0) : ask();
  });
  try {
    return await copyIn(link, stream, head, pieces);
  } finally {
    asked.mockRestore();
  }
}

test('a broker that reads a large store for half an hour has put it back all the same', async () => {
  const slow = (ask: () => Promise<never>, timeoutMs: number) =>
    timeoutMs < 30 * 60_000 ? Promise.reject(new Error('timeout')) : ask();
  expect(await putBack(slow)).toMatchObject({
    kind: 'done',
    value: { state: { messages: head.state.messages } },
  });
});

test('one that is gone is not waited for', async () => {
  const never = () => {
    void link.redial();
    return new Promise<never>(() => {});
  };
  expect(await putBack(never)).toMatchObject({ kind: 'unknown' });
});

test.each([
  ['one piece', 1, 100],
  ['many', 20, 500_000],
])(
  'a call that the broker does twice, as while it takes a token, gives no two copies of %s',
  async (_, posts, bytes) => {
    const added = await new Agents(broker.links).add({
      owner: 'local',
      actor: 'ann',
      read: [],
      write: ['a'],
    });
    if (added.kind !== 'done') throw new Error(JSON.stringify(added));
    const { nc } = await broker.connect(added.value.minted);
    const { prefix, streams } = broker.names;
    for (let n = 0; n < posts; n++)
      await nc.request(`${prefix}.chat.local.ann.a`, randomBytes(bytes), { timeout: 30_000 });
    const { call } = JetStreamApi.prototype;
    using _twice = vi.spyOn(JetStreamApi.prototype, 'call').mockImplementation(async function (
      this: JetStreamApi,
      ...args
    ) {
      const [first] = await Promise.all([call.apply(this, args), call.apply(this, args)]);
      return first;
    });
    for (let round = 0; round < 5; round++) {
      const got: Uint8Array[] = [];
      const copied = await copyOut(await broker.links.get('backup'), streams.chat, (p) =>
        got.push(p.slice()),
      );
      const archives = Buffer.concat(got).toString('latin1').split('S2sTwO').length - 1;
      if (copied.kind === 'done') expect(archives).toBe(1);
      else expect(copied).toEqual({ kind: 'unknown', cause: 'the broker sent two copies at once' });
    }
  },
);
