// While the broker takes a token its imports of JetStream's API are gone for a moment (ADR 133).
import { JetStreamApi } from '@plane3/link';
import { expect, onTestFinished, test } from 'vitest';
import { SpaceBroker } from './support/broker.ts';

test('calls beside changes of keys are all answered', async () => {
  const broker = await SpaceBroker.provisioned();
  onTestFinished(() => broker.stop());
  const api = new JetStreamApi(await broker.links.get('provisioner'), { timeoutMs: 30_000 });
  let isPushing = true;
  const kinds = new Set<string>();
  const callers = Array.from({ length: 16 }, async () => {
    while (isPushing) kinds.add((await api.streamInfo(broker.names.streams.chat)).kind);
  });
  for (let n = 0; n < 10; n++) await broker.links.push('space');
  isPushing = false;
  await Promise.all(callers);
  expect([...kinds]).toEqual(['done']);
});
