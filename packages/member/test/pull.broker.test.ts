import { JetStreamApi, openLink, Publisher } from '@plane3/link';
import { done, unknown } from '@plane3/protocol';
import { startNats } from '@plane3/testkit';
import { expect, onTestFinished, test, vi } from 'vitest';
import { PullConsumer } from '../src/pull.ts';

async function stream() {
  const nats = await startNats();
  onTestFinished(() => nats.stop());
  const link = await openLink({ name: 'test', servers: [nats.url], transport: { kind: 'plain' } });
  onTestFinished(() => link.close());
  const api = new JetStreamApi(link);
  await api.call('STREAM.CREATE.S', { name: 'S', subjects: ['s'] });
  return { link, api, publisher: new Publisher(link) };
}

test('a pull is answered also where its messages use up its bytes exactly', async () => {
  const { link, api, publisher } = await stream();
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

// An election can end one without a status.
test('a pull that a cluster has dropped is missed long before its end, and one that stands is not, though this process has stalled', async () => {
  const { link, api, publisher } = await stream();
  await api.consumerCreate('S', { durable_name: 'c', ack_policy: 'explicit' });
  using _isClustered = vi.spyOn(link, 'isClustered', 'get').mockReturnValue(true);
  const pulls = new PullConsumer(link, 'S', 'c');
  const long = { batch: 1, waitMs: 600_000 };
  const stands = pulls.pull(long, () => {});
  using drops = vi.spyOn(link, 'publish').mockImplementationOnce(() => {});
  const dropped = pulls.pull(long, () => {});
  await link.flush();
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 6_500); // beyond a heartbeat and its grace
  expect(await dropped.answer).toEqual(unknown('no answer to a pull'));
  await publisher.publish('s', new Uint8Array(1), undefined);
  expect(await stands.answer).toEqual(done(1));

  // It was only held up. Left standing, it would take a message that wakes nobody.
  const [subject = '', body = new Uint8Array(), o] = drops.mock.calls[0] ?? [];
  using ends = vi.spyOn(link, 'flush');
  const sooner = { ...JSON.parse(Buffer.from(body).toString()), idle_heartbeat: 1e8 };
  link.publish(subject, Buffer.from(JSON.stringify(sooner)), o);
  const waiting = () => api.consumerInfo('S', 'c');
  await expect.poll(() => ends).toHaveBeenCalled();
  await expect.poll(waiting).toMatchObject({ value: { num_waiting: 0 } });
});
