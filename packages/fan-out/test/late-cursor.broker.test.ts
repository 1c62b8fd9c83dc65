import type { Publisher } from '@plane3/link';
import { done, unknown } from '@plane3/protocol';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { NatsCopyStore } from '../src/nats/index.ts';
import { Mesh, NAMES } from './broker.ts';

let mesh: Mesh;
beforeEach(async () => {
  mesh = await Mesh.start();
});
afterEach(() => mesh.stop());

const NOTE = { writer: 'test', at: 0, revisions: {} };
const at = (seq: number) => ({ incarnation: 'chat1', seq, storeFloor: 0, deadFloor: 0 });

function storeOn(publisher: Publisher): NatsCopyStore {
  const store = new NatsCopyStore({ api: mesh.tools.api, publisher, names: NAMES, shard: 0 });
  store.useFence(0);
  return store;
}

test.each([
  ['none before it', 0, 1],
  ['one behind it', 1, 1],
  ['more behind it than are kept', 3, 5],
])(
  'a cursor that lands late, from a connection that broke, takes none back: %s',
  async (_, before, behind) => {
    const { publisher } = mesh.tools;
    const store = storeOn(publisher);
    let seq = 0;
    const write = () => store.writeCursor(at(++seq), NOTE);
    for (let n = 0; n < before; n++) await write();
    const held = vi.spyOn(publisher, 'publish').mockResolvedValueOnce(unknown('disconnected'));
    await write();
    const [late] = held.mock.calls;
    held.mockRestore();
    // As fan-out recovers: it reads the cursor, proves the fence by writing it again, and goes on.
    await store.readCursor();
    await store.writeCursor(at(before), NOTE);
    for (let n = 0; n < behind; n++) await write();
    expect(late && (await publisher.publish(...late)).kind).toBe('done');

    const next = storeOn(publisher);
    expect(await next.readCursor()).toEqual(done(at(seq)));
    await next.writeCursor(at(++seq), NOTE);
    expect(await storeOn(publisher).readCursor()).toEqual(done(at(seq)));
  },
);

test('nor does one that follows the same cursor as the next: a stop writes again without reading', async () => {
  const { publisher } = mesh.tools;
  const store = storeOn(publisher);
  await store.writeCursor(at(1), NOTE);
  const held = vi.spyOn(publisher, 'publish').mockResolvedValueOnce(unknown('disconnected'));
  await store.writeCursor(at(2), NOTE);
  const [late] = held.mock.calls;
  held.mockRestore();
  await store.writeCursor(at(3), NOTE);
  expect(late && (await publisher.publish(...late)).kind).toBe('done');
  expect(await storeOn(publisher).readCursor()).toEqual(done(at(3)));
});
