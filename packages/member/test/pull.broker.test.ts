import { JetStreamApi, openLink, Publisher } from '@plane3/link';
import { done } from '@plane3/protocol';
import { startNats } from '@plane3/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { PullConsumer } from '../src/pull.ts';

test('a pull is answered also where its messages use up its bytes exactly', async () => {
  const nats = await startNats();
  onTestFinished(() => nats.stop());
  const link = await openLink({ name: 'test', servers: [nats.url], transport: { kind: 'plain' } });
  onTestFinished(() => link.close());
  const api = new JetStreamApi(link);
  await api.call('STREAM.CREATE.S', { name: 'S', subjects: ['s'] });
  const publisher = new Publisher(link);
  for (let n = 0; n < 3; n++) await publisher.publish('s', new Uint8Array(100), [['A', 'b']]);
  const head = `s$JS.ACK.S.c.1.1.1.${Date.now()}000000.2NATS/1.0\r\nA: b\r\n\r\n`;
  const pull = async (name: string, spareBytes: number) => {
    await api.consumerCreate('S', { durable_name: name, ack_policy: 'explicit' });
    const bytesMax = 2 * (head.length + 100) + spareBytes;
    return new PullConsumer(link, 'S', name).pull({ batch: 9, waitMs: 0, bytesMax }, () => {})
      .answer;
  };
  expect(await pull('a', -1)).toEqual(done(1));
  expect(await pull('b', 1)).toEqual(done(2));
  expect(await pull('c', 0)).toEqual(done(2));
});
