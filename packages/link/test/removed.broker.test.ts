// Also on the simulated broker: without this list no daemon started in seed 100750056.
import { JetStreamApi, Publisher } from '@plane3/link';
import { expect, test } from 'vitest';
import { broker, createStream, link, utf8 } from './support/links.ts';

test('removed sequences behind the first message are counted, and listed with the last one', async () => {
  const l = await link((await broker()).url);
  const api = new JetStreamApi(l);
  await createStream(l, 'S', { subjects: ['s'] });
  for (let i = 0; i < 5; i++) await new Publisher(l).publish('s', utf8(''), undefined);
  for (const seq of [1, 3, 5]) await api.deleteSeq('S', seq);
  expect(await api.streamInfo('S')).toHaveProperty('value.state.num_deleted', 2);
  const listed = await api.streamInfo('S', { listsRemoved: true });
  expect(listed).toHaveProperty('value.state.deleted', [3, 5]);
});
