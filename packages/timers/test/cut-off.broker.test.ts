import { ELECTED_WITHIN_MS, JetStreamApi, type Link, openLink } from '@plane3/link';
import { fireDurable, spaceNames } from '@plane3/protocol';
import { streamSpec, streamSpecs } from '@plane3/space';
import { eventually, startNats, startRelay } from '@plane3/testkit';
import { EndpointTimers } from '@plane3/timers';
import { expect, onTestFinished, test, vi } from 'vitest';

const names = spaceNames('main');
const instance = { names, endpoint: 'flow', instanceId: 'a'.repeat(26), epoch: '1' };

async function open(...servers: string[]): Promise<Link> {
  const link = await openLink({ name: 'run', servers, transport: { kind: 'plain' } });
  onTestFinished(() => link.close());
  return link;
}

async function makeStreams(admin: Link): Promise<void> {
  for (const role of ['timer-requests', 'timers', 'records'] as const) {
    const { config } = streamSpec(streamSpecs(names, {}), role);
    await new JetStreamApi(admin).call(`STREAM.CREATE.${config.name}`, config);
  }
}

test.each<[string, (t: EndpointTimers) => Promise<{ readonly kind: string }>]>([
  ['asks for a timer', (t) => t.request('a', 1)],
  ['listens for fires', (t) => t.onExpired(() => {})],
])('an endpoint that %s leaves a broker that reaches no stream', async (_, act) => {
  const [whole, cutOff] = [await startNats(), await startNats({ jetstream: false })];
  onTestFinished(async () => void (await Promise.all([whole.stop(), cutOff.stop()])));
  const admin = await open(whole.url);
  await makeStreams(admin);
  const atCutOff = async (): Promise<Link> => {
    const link = await open(whole.url, cutOff.url);
    return link.brokerRun === admin.brokerRun ? atCutOff() : link;
  };
  const links = { space: await atCutOff(), records: await atCutOff() };
  const timers = new EndpointTimers({ ...instance, ...links });
  let aheadMs = 0;
  const now = performance.now.bind(performance);
  using _now = vi.spyOn(performance, 'now').mockImplementation(() => now() + aheadMs);
  for (let tries = 0; (await act(timers)).kind !== 'done'; tries++) {
    expect(tries).toBeLessThan(20);
    await eventually(
      async () =>
        (await links.space.flush()).kind === 'done' &&
        (await links.records.flush()).kind === 'done',
    );
    aheadMs += 10_000;
  }
  await timers.close();
});

// What a cluster is asked while it elects is never answered, though the durable may serve long before.
test.each([
  ['pulls again long before an election is over', 0],
  ['does not pull over a connection that it is leaving', ELECTED_WITHIN_MS],
])('an endpoint that asks for its durable in vain %s', async (_, passesMs) => {
  const nats = await startNats();
  const [relay, another] = [await startRelay(nats.port), await startRelay(nats.port)];
  onTestFinished(async () => void (await Promise.all([relay.stop(), another.stop(), nats.stop()])));
  another.refuse(true);
  const servers = [relay.url, another.url];
  const patient = { transport: { kind: 'plain' }, pingIntervalMs: 60_000 } as const;
  const link = await openLink({ name: 'run', servers, ...patient });
  onTestFinished(() => link.close());
  await makeStreams(link);
  using _isClustered = vi.spyOn(link, 'isClustered', 'get').mockReturnValue(true);
  const timers = new EndpointTimers({ ...instance, space: link, records: link });
  expect((await timers.onExpired(() => {})).kind).toBe('done');
  await eventually(() => relay.captured('toServer').includes('MSG.NEXT'));
  let aheadMs = 0;
  const now = performance.now.bind(performance);
  using _now = vi.spyOn(performance, 'now').mockImplementation(() => now() + aheadMs);
  using leaves = vi.spyOn(link, 'dialAnother');
  const nextPull = new Promise<{ afterMs: number; left: number }>((ok) =>
    relay.onceSeen('toServer', 'CONSUMER.CREATE', () => {
      const askedMs = now();
      aheadMs = passesMs;
      relay.hold('toClient');
      relay.onceSeen('toServer', 'MSG.NEXT', () =>
        ok({ afterMs: now() - askedMs, left: leaves.mock.calls.length }),
      );
    }),
  );
  // Ends the pull that waits, as a change of its leader does.
  const durable = `${names.streams.timers}.${fireDurable(instance.instanceId)}`;
  await new JetStreamApi(await open(nats.url)).call(`CONSUMER.DELETE.${durable}`);
  const { afterMs, left } = await nextPull;
  relay.release();
  await timers.close();
  expect(afterMs).toBeLessThan(ELECTED_WITHIN_MS - 1_000);
  expect(left).toBe(0);
});
