import { JetStreamApi, type Link, openLink } from '@plane3/link';
import { spaceNames } from '@plane3/protocol';
import { streamSpec, streamSpecs } from '@plane3/space';
import { eventually, startNats } from '@plane3/testkit';
import { EndpointTimers } from '@plane3/timers';
import { expect, onTestFinished, test, vi } from 'vitest';

const names = spaceNames('main');

async function open(...servers: string[]): Promise<Link> {
  const link = await openLink({ name: 'run', servers, transport: { kind: 'plain' } });
  onTestFinished(() => link.close());
  return link;
}

test.each<[string, (t: EndpointTimers) => Promise<{ readonly kind: string }>]>([
  ['asks for a timer', (t) => t.request('a', 1)],
  ['listens for fires', (t) => t.onExpired(() => {})],
])('an endpoint that %s leaves a broker that reaches no stream', async (_, act) => {
  const [whole, cutOff] = [await startNats(), await startNats({ jetstream: false })];
  onTestFinished(async () => void (await Promise.all([whole.stop(), cutOff.stop()])));
  const admin = await open(whole.url);
  for (const role of ['timer-requests', 'timers', 'records'] as const) {
    const { config } = streamSpec(streamSpecs(names, {}), role);
    await new JetStreamApi(admin).call(`STREAM.CREATE.${config.name}`, config);
  }
  const atCutOff = async (): Promise<Link> => {
    const link = await open(whole.url, cutOff.url);
    return link.brokerRun === admin.brokerRun ? atCutOff() : link;
  };
  const links = { space: await atCutOff(), records: await atCutOff() };
  const timers = new EndpointTimers({
    names,
    endpoint: 'flow',
    instanceId: 'a'.repeat(26),
    epoch: '1',
    ...links,
  });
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
