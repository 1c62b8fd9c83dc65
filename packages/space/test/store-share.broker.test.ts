import { Publisher } from '@plane3/link';
import { bucketSubject, chatSubject } from '@plane3/protocol';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { agentsBytesMax, vaultBytesMax } from '../src/store-bytes.ts';
import { SpaceBroker } from './support/broker.ts';

const POSTER = { owner: 'local', actor: 'poster' };
const STORE_BYTES = 32 << 20;
let broker: SpaceBroker;
beforeAll(async () => {
  broker = await SpaceBroker.start('main', { storeBytesMax: STORE_BYTES });
  for (const account of ['space', 'vault'] as const) await broker.provision(account);
});
afterAll(() => broker.stop());

test('agents cannot fill the broker so far that no lease is renewed and no member can make room, though copies have taken all their room', async () => {
  const { names } = broker;
  const rights = { allowSubscribe: ['team'], allowPublish: ['team'] };
  const agent = await broker.mint('agent', rights, { ...POSTER, uid: 'u'.repeat(26) });
  const posting = new Publisher(await broker.connect(agent));
  const deciding = new Publisher(await broker.connect(await broker.mint('delivery-vault', {})));
  const body = new Uint8Array(256 << 10);
  const subject = chatSubject(names.prefix, POSTER, 'team');
  const entries = `${names.prefix}.dinbox.local.bob.${'b'.repeat(26)}`;
  const agents = { bytes: 0, bytesMax: agentsBytesMax(STORE_BYTES) };
  for (let left = vaultBytesMax(STORE_BYTES, agents); left > 0; left -= body.length)
    expect(await deciding.publish(entries, body, undefined)).toMatchObject({ kind: 'done' });
  let posts = 0;
  let last = await posting.publish(subject, body, undefined);
  for (; last.kind === 'done'; posts++) last = await posting.publish(subject, body, undefined);
  expect(last).toMatchObject({ kind: 'refused', reason: 'store-full' });
  expect(posts).toBeGreaterThan(40);
  const row = bucketSubject(names.buckets.state, 'still');
  expect(await deciding.publish(row, body, undefined)).toMatchObject({ kind: 'done' });
});
