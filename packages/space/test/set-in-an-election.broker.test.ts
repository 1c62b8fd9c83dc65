import { JetStreamApi, NO_LEADER } from '@plane3/link';
import { Agents } from '@plane3/space/nats';
import { expect, onTestFinished, test, vi } from 'vitest';
import { SpaceBroker } from './support/broker.ts';
import { value } from './support/value.ts';

test('a change of rights gives a new key, whichever of its calls finds no leader', async () => {
  const broker = await SpaceBroker.provisioned();
  const links = broker.adminLinks();
  onTestFinished(() => links.close().then(() => broker.stop()));
  const agents = new Agents(links);
  const bob = { owner: 'local', actor: 'bob' };
  await value(agents.add({ ...bob, read: ['a'], write: [] }));
  const { call } = JetStreamApi.prototype;
  const spy = vi.spyOn(JetStreamApi.prototype, 'call');
  onTestFinished(() => void vi.restoreAllMocks());
  const failed: string[] = [];
  let unled = 0;
  for (let calls = 1; unled < calls; unled++) {
    let subject = '';
    calls = 0;
    spy.mockImplementation(async function (this: JetStreamApi, ...args) {
      if (calls++ !== unled) return call.apply(this, args);
      [subject] = args;
      return NO_LEADER;
    });
    if ((await agents.set(bob, { read: [`c${unled}`] })).kind !== 'done') failed.push(subject);
  }
  expect([failed, unled > 10]).toEqual([[], true]);
}, 120_000);
