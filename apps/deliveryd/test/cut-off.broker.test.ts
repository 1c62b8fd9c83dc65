import { accountStorage, JetStreamApi, type Link, openLink } from '@plane3/link';
import { eventually, startNats } from '@plane3/testkit';
import { expect, test } from 'vitest';
import { leaveCutOff } from '../src/cut-off.ts';

const isAnswered = async (link: Link): Promise<boolean> =>
  (await accountStorage(new JetStreamApi(link))).kind === 'done';

test('a connection leaves a broker that answers pings and no question about a stream', async () => {
  const brokers = [await startNats({ jetstream: false }), await startNats()];
  const servers = brokers.map((b) => b.url);
  const open = () => openLink({ name: 'test', servers, transport: { kind: 'plain' } });
  let link = await open();
  // The client begins with any of them. One that had refused it would be left out for good.
  while (await isAnswered(link)) {
    await link.close();
    link = await open();
  }
  let left = 0;
  leaveCutOff(link, [], () => left++, 50);
  await eventually(() => isAnswered(link));
  expect(left).toBeGreaterThan(0);
  await link.close();
  for (const broker of brokers) await broker.stop();
});
